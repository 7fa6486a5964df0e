<?xml version="1.0"?>
<!-- Activation.java explains the variable. -->
<configuration>
  <property>
    <name>mapreduce.outputcommitter.factory.scheme.hdfs</name>
    <value>${sparkd.writes.hdfs-committer}</value>
  </property>
  <property>
    <name>sparkd.writes.hdfs-committer</name>
    <value>org.apache.hadoop.mapreduce.lib.output.FileOutputCommitterFactory</value>
  </property>
</configuration>

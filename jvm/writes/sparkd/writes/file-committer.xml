<?xml version="1.0"?>
<!-- Activation.java explains the variable. -->
<configuration>
  <property>
    <name>mapreduce.outputcommitter.factory.scheme.file</name>
    <value>${sparkd.writes.file-committer}</value>
  </property>
  <property>
    <name>sparkd.writes.file-committer</name>
    <value>org.apache.hadoop.mapreduce.lib.output.FileOutputCommitterFactory</value>
  </property>
</configuration>

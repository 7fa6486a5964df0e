<?xml version="1.0"?>
<!-- Activation.java explains the variable. -->
<configuration>
  <property>
    <name>fs.AbstractFileSystem.s3a.impl</name>
    <value>${sparkd.writes.s3-file-context}</value>
  </property>
  <property>
    <name>sparkd.writes.s3-file-context</name>
    <value>org.apache.hadoop.fs.s3a.S3A</value>
  </property>
</configuration>

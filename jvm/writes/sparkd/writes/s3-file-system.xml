<?xml version="1.0"?>
<!-- Activation.java explains the variable. -->
<configuration>
  <property>
    <name>fs.s3a.impl</name>
    <value>${sparkd.writes.s3-file-system}</value>
  </property>
  <property>
    <name>sparkd.writes.s3-file-system</name>
    <value>org.apache.hadoop.fs.s3a.S3AFileSystem</value>
  </property>
</configuration>

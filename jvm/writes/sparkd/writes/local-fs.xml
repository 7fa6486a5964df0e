<?xml version="1.0"?>
<!-- Activation.java explains the variable. -->
<configuration>
  <property>
    <name>fs.AbstractFileSystem.file.impl</name>
    <value>${sparkd.writes.local-fs}</value>
  </property>
  <property>
    <name>sparkd.writes.local-fs</name>
    <value>org.apache.hadoop.fs.local.LocalFs</value>
  </property>
</configuration>

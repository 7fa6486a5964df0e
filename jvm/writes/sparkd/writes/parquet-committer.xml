<?xml version="1.0"?>
<!-- Activation.java explains the variable. -->
<configuration>
  <property>
    <name>spark.sql.parquet.output.committer.class</name>
    <value>${sparkd.writes.parquet-committer}</value>
  </property>
  <property>
    <name>sparkd.writes.parquet-committer</name>
    <value>org.apache.parquet.hadoop.ParquetOutputCommitter</value>
  </property>
</configuration>

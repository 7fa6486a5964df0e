"""Print the total sales of each city. The executors read the uploaded data, so the workers need no shared storage."""

from pyspark.sql import SparkSession, functions

spark = SparkSession.builder.appName("sales report").getOrCreate()
sales = spark.read.csv("data/sales.csv", header=True, inferSchema=True)
totals = sales.groupBy("city").agg(functions.sum("amount").alias("total")).orderBy("city")
totals.show()
spark.stop()

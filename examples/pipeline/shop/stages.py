"""The pipeline's stages. Each stage overwrites the output of one day, so it can be repeated."""

from pyspark.sql import SparkSession, functions


def load(spark: SparkSession, data: str, day: str) -> None:
    """Convert the day's orders from CSV to Parquet. A malformed row fails the stage."""
    schema = "city STRING, product STRING, quantity INT"
    orders = spark.read.csv(f"{data}/incoming/{day}/orders.csv", schema=schema, header=True, mode="FAILFAST")
    orders.write.mode("overwrite").parquet(f"{data}/orders/day={day}")


def report(spark: SparkSession, data: str, day: str) -> None:
    """Add up the day's revenue of each city."""
    schema = "product STRING, price DECIMAL(9, 2)"
    prices = spark.read.csv(f"{data}/incoming/{day}/prices.csv", schema=schema, header=True, mode="FAILFAST")
    orders = spark.read.parquet(f"{data}/orders/day={day}").join(prices, "product", "left")
    price = functions.coalesce("price", functions.raise_error(functions.concat(functions.lit("No price for "), "product")))
    revenue = orders.groupBy("city").agg(functions.sum(orders.quantity * price).alias("revenue"))
    revenue.write.mode("overwrite").parquet(f"{data}/revenue/day={day}")

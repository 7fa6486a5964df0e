"""The catalog of tables that spark_catalog_url configures: its settings, its setup, and the tables that it lacks."""

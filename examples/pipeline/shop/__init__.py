"""A nightly pipeline that loads the orders of one day, and reports their revenue."""

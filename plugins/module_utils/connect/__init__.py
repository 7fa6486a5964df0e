"""The readiness check of Spark Connect servers, and the settings that modules read."""

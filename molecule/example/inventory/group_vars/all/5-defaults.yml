---
# The users' jobs verify that they get this time zone, and also the recommended dynamic allocation.
spark_defaults: "{{ quick_applications | combine(secret_settings, {'spark.sql.session.timeZone': 'Pacific/Apia'}) }}"

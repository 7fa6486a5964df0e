---
# No schedule uses this URL. The search for secrets covers it.
spark_notification_urls:
  molecule: http://127.0.0.1/hooks/only-for-molecule

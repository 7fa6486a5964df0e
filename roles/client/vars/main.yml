---
_client_rest_masters: >-
  {{ cluster_masters | spark_ha.standalone.endpoints(hostvars, 'spark_rest_port')
     | map('regex_replace', '^', 'https://' if cluster_option.cluster_secure else '') | join(',') }}
_client_proxy_users: "{{ cluster_option.client_proxy_users or [client_name] }}"

---
argument_specs:
  main:
    short_description: Write the settings and credentials of a client outside the cluster
    description:
      - playbooks/client.yml runs this role. It reads the secrets from a master and changes no host.
      - Writes env.sh, spark-defaults.conf and the client's tokens, keys and CA certificates to client_dir on the controller.
    options:
      client_name:
        description: Name in the bundle's token, which the cluster records as the submitter. The default is your user name.
        type: str
        default: !unsafe "{{ lookup('ansible.builtin.env', 'USER') or 'client' }}"
      client_role:
        description: >-
          An operator can submit and kill applications. A viewer's bundle contains neither Spark's secret nor a key store. With
          spark_separate_users, client_name must be a user and gets that user's role and secret, unless this variable is viewer.
        choices: [operator, viewer]
        default: operator
      client_dir:
        description: Directory of the bundle on the controller, which is created with mode 0700. An existing bundle is updated.
        type: path
        default: !unsafe "{{ cluster_output_dir }}/clients/{{ cluster_name }}-{{ client_name }}"
      client_route:
        description: Whether sparkd commands reach the masters by their names (direct), at public addresses, or through ssh tunnels.
        choices: [direct, public, tunnel]
        default: direct
      client_addresses:
        description: For the route public, each master's HOST or HOST:PORT by inventory name. The default is the master's ansible_host.
        type: dict
        default: {}
      client_tunnel_port:
        description: For the route tunnel, the first local port. Each master uses two ports.
        type: int
        default: 16066
      client_host_names:
        description: Names and IP addresses of the client's machine, for the certificate of its drivers' web UIs (secure clusters only).
        type: list
        elements: str
        default: []
      client_proxy_users:
        description: Accounts on the client's machine that the bundle's REST proxy serves, as names or uids. The default is client_name.
        type: list
        elements: str
        default: []
      client_spark_defaults:
        description: >-
          Additional properties for the bundle's spark-defaults.conf. They override the cluster's defaults.
        type: dict
        default: {}

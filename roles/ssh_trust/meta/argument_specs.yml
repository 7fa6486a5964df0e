---
argument_specs:
  main:
    short_description: Configure passwordless ssh for the Spark user between all hosts
    description:
      - Creates a key on each host, authorizes the keys, and writes the hosts' real keys to known_hosts. Removes the keys of hosts that left
        the inventory, and preserves the user's own lines. Verifies changes with real logins.
      - On a secure cluster without separate users, a host that runs no jobs does not accept the keys of workers and Connect hosts.
    options:
      ssh_trust_enabled:
        description: >-
          If false, remove the generated key and the cluster's lines in the Spark user's ssh files. start-all.sh, start-workers.sh and the
          matching stop scripts then cannot reach the workers.
        type: bool
        default: true
      ssh_trust_full_mesh:
        description: >-
          If true, hosts that run no jobs also accept the keys of workers and Connect hosts, so every job can log in to them. An open
          cluster and a cluster with separate users always accept all keys.
        type: bool
        default: false
      ssh_trust_rotate:
        description: >-
          Replace the Spark user's key on all hosts in this run, close its ssh sessions, and remove every other key from its authorized_keys
          and authorized_keys2.
        type: bool
        default: false
      ssh_trust_extra_sources:
        description: IP addresses or networks from which a host's key is accepted in addition to its own addresses, such as a NAT gateway.
        type: list
        elements: str
        default: []
      ssh_trust_port:
        description: Port on which peers reach the host's sshd. Default is ansible_port, or 22.
        type: int
        default: !unsafe "{{ ansible_port | default(22) }}"
      ssh_trust_verify:
        description: >-
          Verify logins after keys or trust files have changed. A master logs in to itself and every changed host, and any other host to
          itself and one changed host. The next run repeats a failed login.
        type: bool
        default: true
      ssh_trust_verify_unchanged:
        description: Verify logins as if every key had changed, for example after a change of the firewall or of sshd_config.
        type: bool
        default: false
      ssh_trust_login_timeout_s:
        description: Timeout of one login, in seconds.
        type: int
        default: 15
      ssh_trust_first_login_password:
        description: Password of ansible_user on a host that accepts no key yet. If empty, no key is installed.
        default: ""
      ssh_trust_first_login_fingerprint:
        description: Fingerprint of one of the host's keys (SHA256:...), checked before the password is sent.
        default: ""
      ssh_trust_first_login_host_key_policy:
        description: Which host keys are accepted. Required if no fingerprint is set.
        choices: ["", known_hosts, accept_new]
        default: ""
      ssh_trust_first_login_known_hosts:
        description: File on the controller where the checked host key is kept.
        type: str
        default: ~/.ssh/known_hosts
      ssh_trust_first_login_private_key_file:
        description: Private key that Ansible uses afterwards. Default is ansible_ssh_private_key_file, or ~/.ssh/id_ed25519.
        type: str
        default: !unsafe "{{ ansible_ssh_private_key_file | default('~/.ssh/id_ed25519') }}"
      ssh_trust_first_login_public_key:
        description: Public key to install on the host. Default is the .pub file beside the private key.
        type: str
        default: !unsafe >-
          {{ lookup('ansible.builtin.file', ssh_trust_first_login_private_key_file ~ '.pub', errors='ignore') | default('', true) }}

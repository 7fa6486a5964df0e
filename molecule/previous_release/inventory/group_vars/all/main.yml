---
# The example inventory is not used, because it may set variables that the previous release rejects.
cluster_secure: true
spark_job_limits: true
spark_shuffle_service: true
spark_python_packages: ["pandas>=2.2,<3", "pyarrow>=18"]
previous_checkout: "{{ lookup('ansible.builtin.env', 'MOLECULE_PROJECT_DIRECTORY') }}/.cache/previous-release"
previous_backup: "{{ previous_checkout }}/backup.json"

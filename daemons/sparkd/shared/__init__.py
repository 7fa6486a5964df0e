"""Rules that sparkd and the Ansible plugins both apply. These modules import no other part of sparkd.

causes         puts the causes of health problems before their symptoms
class_archive  selects the class data archive with which a JVM starts faster
connectors     the jars and Spark properties of each connector
disk_space     the free space below which a worker deletes files
expiry         when an approaching expiry causes a warning
health         the thresholds and messages of `sparkd check` and status.yml
health_metrics extracts the values for those rules from a daemon's metrics
index_conflicts
               finds a name under which two package indexes have different packages
native_engine  the property, the files and the Spark versions of the native engine
network_rules  the health rules for names, listeners and blocked ports
pip_config     reads pip's settings and translates them for uv
secret_keys    the definition of a secret, and redaction
tcp_probe      looks up names, and tests TCP addresses and connections
text_files     reads the files that users write, up to a size limit
uv_logins      finds a rejected index login in uv's output
versions       the Python versions that site.yml installs and that each Spark version supports
"""

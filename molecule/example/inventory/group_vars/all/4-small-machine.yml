---
# The drill starts only one shell, because all containers share the cores of one machine.
drill_shells: [option]
# Each host needs almost two CPU minutes to build its class data archive, so only one host builds it.
spark_class_archive: "{{ inventory_hostname == 'ha1' }}"

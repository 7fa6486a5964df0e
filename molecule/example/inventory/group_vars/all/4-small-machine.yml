---
# The drill starts only one shell, because all containers share the cores of one machine.
drill_shells: [option]
# The release gate covers check mode, the word count, and the class data archives, which need almost two CPU minutes on each host.
brief: true
spark_class_archive: false

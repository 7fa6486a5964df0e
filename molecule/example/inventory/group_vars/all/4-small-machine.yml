---
# The drill starts only one shell, because all containers share the cores of one machine.
drill_shells: [option]

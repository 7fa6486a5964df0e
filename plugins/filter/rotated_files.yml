---
DOCUMENTATION:
  name: rotated_files
  short_description: Select the files that a rotation of the cluster secret changes
  description:
    - Select the files that a rotation of the cluster secret changes.
    - This filter is internal to the collection's roles.
  author: spark-ha contributors (!UNKNOWN)
  positional: directory
  options:
    _input:
      description: A host's secret files, as entries for the module C(host_files).
      type: list
      elements: dict
      required: true
    directory:
      description: Select only the files in this directory.
      type: str

EXAMPLES: |
  files: "{{ secret_files | spark_ha.standalone.rotated_files }}"

RETURN:
  _value:
    description: The selected entries.
    type: list
    elements: dict

---
argument_specs:
  main:
    short_description: Download the software for a controller without network access
    description: Writes spark/, downloads/, wheels/, controller/ and SHA256SUMS to bundle_dir, for use as cluster_bundle. Contacts no host.
    options:
      bundle_dir:
        description: Output directory, which must be new, empty or an earlier bundle. A relative path starts at the working directory.
        type: path
        default: dist/bundle
      bundle_host_platforms:
        description: Python versions and architectures of the hosts, such as `3.12-x86_64`. Empty means all that sparkd supports.
        type: list
        elements: str
        default: []
      bundle_controller_platforms:
        description: Platforms of the offline controller, `3.15-x86_64` or `3.15-aarch64`. Empty means both.
        type: list
        elements: str
        default: []

---
name: CI

"on":
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      # The S3 test installs its server with micromamba.
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none, post-cleanup: none}
      # The lab containers need root. On Ubuntu, scripts/bootstrap installs no browser, so the tests use the runner's Chrome.
      - name: Run all tests
        run: |
          sudo chown -R root:root .
          sudo env CHROMIUM="$(command -v google-chrome)" .ci/run

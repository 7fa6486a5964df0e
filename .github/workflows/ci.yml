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
  # .ci/run defines the parts and their commands.
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: List the parts
        id: list
        shell: bash
        run: |
          names=$(.ci/run --list | jq --raw-input --null-input --compact-output '[inputs]')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.part }}
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-python@v6
        with: {python-version-file: pyproject.toml}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: "25"}
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none, post-cleanup: none}
      - name: Check the runner's Podman
        run: .ci/check-podman
      # The lab containers need root. On Ubuntu, scripts/bootstrap installs no browser, so the tests use the runner's Chrome.
      - name: Run the part
        env:
          PART: ${{ matrix.part }}
        run: |
          sudo chown -R root:root .
          sudo env PATH="$PATH" CHROMIUM="$(command -v google-chrome)" .ci/run "$PART"

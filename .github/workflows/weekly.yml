---
name: Weekly

"on":
  schedule:
    - cron: 17 2 * * 6
  workflow_dispatch:

permissions:
  contents: read

jobs:
  outdated:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with: {python-version-file: pyproject.toml}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: "25"}
      - name: Compare the pinned downloads with their newest releases
        run: make outdated

  # scripts/release-check defines the parts and their commands.
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-python@v6
        with: {python-version-file: pyproject.toml}
      - name: List the parts
        id: list
        shell: bash
        run: |
          scripts/bootstrap
          names=$(make release-check PARTS=--weekly-names | jq --raw-input --null-input --compact-output '[inputs]')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.part }}
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    env:
      PART: ${{ matrix.part }}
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
      - name: Install the version of oauth2-proxy that the manual names
        if: matrix.part == 'keycloak' || matrix.part == 'interop'
        run: |
          go install github.com/oauth2-proxy/oauth2-proxy/v7@v7.15.6
          sudo install "$(go env GOPATH)/bin/oauth2-proxy" /usr/local/bin/
      - name: Check the runner's Podman
        run: .ci/check-podman
      # The lab containers need root. On Ubuntu, scripts/bootstrap installs no browser, so the tests use the runner's Chrome.
      - name: Run the part
        run: |
          sudo chown -R root:root .
          sudo env PATH="$PATH" CHROMIUM="$(command -v google-chrome)" make release-check PARTS="$PART"
      # A job that reaches its timeout is cancelled.
      - name: Make the reports readable
        if: failure() || cancelled()
        run: sudo chown -R "$USER" reports
      - uses: actions/upload-artifact@v4
        if: failure() || cancelled()
        with:
          name: reports-${{ matrix.part }}
          path: reports

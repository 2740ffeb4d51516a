name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    name: ${{ matrix.parts }}
    strategy:
      fail-fast: false
      matrix:
        # Every part of .ci/run, once.
        parts:
          - quick packages browser lint
          - swarm papers
          - processes compatibility
          - robustness etcd-users
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      # .ci/run installs Debian packages. The tests kill process groups, so an init process must reap the orphans.
      image: debian:bookworm
      options: --init
    steps:
      - name: Install what the .NET SDK and the checkout need
        run: apt-get update -q && apt-get install -q -y --no-install-recommends ca-certificates curl git libicu72 procps
      - uses: actions/checkout@v5
        with:
          # The compatibility checks build the released versions from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - name: Install micromamba, with which .ci/run installs Kubernetes
        if: contains(matrix.parts, 'etcd-users')
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run extended ${{ matrix.parts }}

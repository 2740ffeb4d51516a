name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    name: ${{ matrix.parts || 'default' }}
    strategy:
      fail-fast: false
      matrix:
        # A push or a pull request gets the default run. A scheduled or manual run has every part once, extended.
        parts: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request') && '[""]' || '[
          "extended lint quick medium packages browser website",
          "extended swarm papers",
          "extended processes compatibility",
          "extended robustness etcd-users"]') }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      # .ci/run installs Debian packages. The tests kill process groups, so an init process must reap the orphans.
      image: debian:bookworm
      options: --init
    steps:
      - name: Install what the .NET SDK, Node.js and the checkout need
        run: >-
          apt-get update -q &&
          apt-get install -q -y --no-install-recommends ca-certificates curl git libatomic1 libicu72 procps
      - uses: actions/checkout@v5
        with:
          # The compatibility checks build the released versions from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install micromamba, with which .ci/run installs Kubernetes
        if: contains(matrix.parts, 'etcd-users')
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run ${{ matrix.parts }}

  quick:
    name: quick on ${{ matrix.os }}
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          # The version number follows from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet test -c Release

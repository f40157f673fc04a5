name: CI

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  affected:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # nx compares with the base branch
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npx nx affected -t typecheck lint test --base "origin/$GITHUB_BASE_REF"
      - run: npx oxfmt --check

  everything:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # The engines come from Debian. The trials make network namespaces, which needs root and a privileged container.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: tools/engines/.cache
          key: engines-${{ runner.arch }}-${{ hashFiles('tools/engines/src/Engine.ts', 'tools/engines/**/go.sum') }}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: ${{ github.event_name == 'schedule' && '.ci/nightly' || '.ci/run' }}

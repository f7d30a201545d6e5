# SPDX-License-Identifier: MIT
# Runs .ci/run on a fresh Debian with the toolchain. That script installs all else that it needs.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  tests:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:12
      # Tests wait for killed processes to vanish, so an init has to reap them.
      options: --init
    steps:
      - name: Install what the next steps need
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # tests/upgrade takes the previous release from git
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          cache: false
      - name: Install GCC, CMake, Python and Node.js
        run: |
          deploy/toolchain /opt/toolchain
          echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: results
          path: |
            build/results
            build/plain/screenshots

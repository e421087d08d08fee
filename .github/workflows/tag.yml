name: tag
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
      options: --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          # The tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: the tag names the version, which the changelog has as released
        run: |
          test "$GITHUB_REF_NAME" = "v$(node --print 'require("./package.json").version')"
          grep --line-regexp --fixed-strings "## ${GITHUB_REF_NAME#v}" CHANGELOG.md
      - run: .ci/run
  package:
    needs: ci
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: npm ci
      - run: npm pack
      - uses: actions/upload-artifact@v6
        with:
          name: package
          path: destiny-*.tgz

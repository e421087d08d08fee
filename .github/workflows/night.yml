name: night
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  soak:
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
      options: --init
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          # The tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/install --all
      - run: npm run soak -- --minutes 300
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: test-results
          path: test-results
  test262:
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
      options: --init
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: npm ci
      - run: npm run build
      - run: node --no-warnings --experimental-vm-modules tools/test262.mjs

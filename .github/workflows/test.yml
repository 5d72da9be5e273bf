name: test
on:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
jobs:
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false} # lint and some tests need earlier releases
      - uses: ./.github/actions/make
        with: {arguments: test}

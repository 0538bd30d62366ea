name: govulncheck

# On a schedule, because a vulnerability can be published without any commit here.
on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable # the latest govulncheck may need it; this Go's standard library is checked too
      # This checks the library with the shop's versions of its dependencies. Those in its own go.mod are minimums.
      - run: go run golang.org/x/vuln/cmd/govulncheck@latest -tags nomsgpack ./... "$(go -C once list -m)/..."

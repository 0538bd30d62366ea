version: 2

updates:
  # once and once/onceriver are left out on purpose. Their go.mod files name the oldest versions that they support, and
  # raising one would force that upgrade on every service that imports the library. The shop's go.mod selects the
  # versions that the shop runs with.
  - package-ecosystem: gomod
    directories:
      - /
      - /examples
      - /examples/billing
      - /examples/credits
      - /examples/databasesql
      - /examples/marketplace
      - /internal/dev/spectest
      - /tools
    schedule:
      interval: weekly
    ignore:
      # These are replaced by directories of this repository.
      - dependency-name: once
      - dependency-name: once/onceriver
      - dependency-name: shop
      # 2.13.0 needs Go 1.27, which would fail the whole pull request. Remove this when Go 1.26 is no longer supported.
      - dependency-name: github.com/Shopify/toxiproxy/v2
        versions: [">= 2.13.0"]
    groups: # one pull request, because the modules that import the shop must follow its versions
      go:
        patterns: ["*"]

  - package-ecosystem: npm
    directory: /examples/bullmq
    schedule:
      interval: weekly

  - package-ecosystem: docker
    directory: /
    schedule:
      interval: weekly

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly

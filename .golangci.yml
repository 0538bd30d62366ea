version: "2"

run:
  build-tags: [nomsgpack, slow, sidebyside]

linters:
  default: standard
  enable: [lll, misspell, revive]
  settings:
    errcheck:
      exclude-functions:
        - (github.com/jackc/pgx/v5.Tx).Rollback
    lll:
      line-length: 120
      tab-width: 4
    misspell:
      locale: US
    revive:
      rules:
        - name: exported
          arguments: [disable-stuttering-check]
        - name: package-comments
  exclusions:
    presets: [std-error-handling]
    rules:
      # Examples leave out the error handling of their cleanup.
      - linters: [errcheck]
        path: example_test\.go
        source: defer
      # Struct tags and URLs cannot be wrapped.
      - linters: [lll]
        source: 'help:"|^\s*// https?://'
      # make rename writes a module path of any length into strings, doc links and go commands.
      - linters: [lll]
        source: '["\[][a-z0-9-]+\.[\w./-]+/("|cmd/|internal/)|^//\tgo (get|install|mod) '
      # A module path can also have any spelling.
      - linters: [misspell]
        source: '["\[][a-z0-9-]+\.[\w.-]+/|^//\tgo (get|install|mod) '

formatters:
  enable: [gofmt]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

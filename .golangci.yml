# Linters for code that is newer than the released commit 18a9a77, tests included. Older code
# improves where a change touches it. The rules that no ready-made linter knows, such as the purity
# of fsm and ring, are tests in internal/tidy.
version: "2"

run:
  timeout: 20m
  build-tags: [integration]
  # Two checkouts on one machine take turns, instead of one failing.
  allow-serial-runners: true

linters:
  default: none
  enable:
    - errcheck
    - govet
    - ineffassign
    - lll
    - nolintlint
    - revive
    - staticcheck
    - unused
  settings:
    errcheck:
      # Nothing can be done about a failed Close of something that was only read, or about a
      # temporary folder that stays. A deferred Close after an explicit one is a safety net.
      exclude-functions:
        - (io.Closer).Close
        - (net.Conn).Close
        - (*os.File).Close
        - os.RemoveAll
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    lll:
      line-length: 100
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: empty-block
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
        - name: file-length-limit
          arguments: [{ max: 600 }]
          exclude: [TEST]
        - name: function-length
          arguments: [0, 90]
          exclude: [TEST]
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: time-naming
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
        - name: var-declaration
        - name: var-naming
          arguments: [[], [], [{ skip-package-name-checks: true }]]
  exclusions:
    rules:
      # These files have long lines of the first release. They were moved, and have changed too much
      # for Git to recognize them, so new-from-rev takes all their lines for new.
      - linters: [lll]
        path: ^internal/native/native_test\.go$
      - linters: [lll]
        path: ^raftnode/internal/(bootstrap/join|metrics/metrics)\.go$
      - linters: [lll]
        path: /rest/(openapi(_test)?|routes_(events|locks|pools|sessions)|shape(_pools)?|stream)\.go$

issues:
  new-from-rev: 18a9a77
  max-issues-per-linter: 0
  max-same-issues: 0

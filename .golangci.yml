# The default linters. hack/lint.sh says which code they apply to.
version: "2"
run:
  allow-serial-runners: true
linters:
  default: standard
  exclusions:
    rules:
      # A file that was written needs its Close checked all the same: localfile does that.
      - linters: [errcheck]
        text: 'Error return value of `(.*\.Close|fmt\.Fprint(f|ln)?)` is not checked'
      # Existing backups have these kinds of key, and age before 1.3, which distributions still ship, cannot decrypt with the hybrid ones.
      - linters: [staticcheck]
        text: 'filippo\.io/age.* is deprecated: (X25519|SSH) keys are not post-quantum'
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false

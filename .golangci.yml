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
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false

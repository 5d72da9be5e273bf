name: make
description: Prepare a runner for labs, and run make as root
inputs:
  arguments:
    description: The targets and variables
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with: {go-version: 1.27.x, check-latest: true, cache: false}
    - uses: mamba-org/setup-micromamba@v2
      with: {init-shell: none, micromamba-binary-path: "${{ runner.temp }}/bin/micromamba"}
    # Labs need the disk space of these toolchains, and Docker's policy drops their bridged traffic.
    - shell: bash
      run: |
        sudo rm -rf /usr/local/lib/android /usr/share/dotnet /usr/local/.ghcup
        sudo iptables -P FORWARD ACCEPT
        sudo chown -R root: .
    - shell: bash
      env: {ARGUMENTS: "${{ inputs.arguments }}"}
      run: sudo env PATH="$PATH:$RUNNER_TEMP/bin" make $ARGUMENTS

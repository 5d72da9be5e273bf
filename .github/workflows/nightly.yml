name: nightly
on:
  schedule: [{cron: "17 1 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  shards:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix: {shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: ./.github/actions/make
        with: {arguments: "test-release RESUME= SHARD=${{ matrix.shard }}/12"}

  online:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix: {target: [vulncheck, test-downloads]}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: ./.github/actions/make
        with: {arguments: "${{ matrix.target }}"}

  acceptance:
    name: acceptance on ${{ matrix.name }}
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: Ubuntu
            url: https://cloud-images.ubuntu.com/noble/current/noble-server-cloudimg-amd64.img
          - name: Rocky Linux
            url: https://dl.rockylinux.org/pub/rocky/9/images/x86_64/Rocky-9-GenericCloud-Base.latest.x86_64.qcow2
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - name: Download the image, and add the packages that a lab cannot install
        env: {URL: "${{ matrix.url }}"}
        run: |
          curl -fsSL --retry 3 -o "$RUNNER_TEMP/image" "$URL"
          sudo apt-get update
          sudo apt-get install -y guestfs-tools
          sudo virt-customize -a "$RUNNER_TEMP/image" --install nftables,iptables,kmod --truncate /etc/machine-id
      - uses: ./.github/actions/make
        with: {arguments: "scenario NAME=vm-image-acceptance QUORATE_E2E_CLOUD_IMAGE=${{ runner.temp }}/image"}

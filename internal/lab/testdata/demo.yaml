# Written by "quorate lab up demo": the hosts are systemd-nspawn containers on
# this machine, in 10.77.5.0/24. "quorate lab down demo" removes them.
apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: demo}
spec:
  kubernetes: {version: v1.37.3, flavour: systemd}
  controlPlaneEndpoint: api.demo.lab:8443
  etcd: {topology: external}
  network: {podCIDR: 10.244.0.0/16, serviceCIDR: 10.96.0.0/12, cni: bridge, proxyMode: nftables}
  # What a container cannot do: its cgroups may be version 1, which the kubelet
  # refuses unless told otherwise; it may not lower an OOM score below its own;
  # nf_conntrack_max belongs to the machine; and all hosts share the machine's
  # disk, of which less than 15% may be free. Real hosts need none of this.
  kubeletConfiguration:
    failCgroupV1: false
    oomScoreAdj: 0
    evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%}
    imageGCHighThresholdPercent: 100
  kubeProxyConfiguration: {conntrack: {maxPerCore: 0}, oomScoreAdj: 0}
  ssh:
    user: root
    keyFile: "/a b/de\"mo.key"
    knownHostsFile: "/x/demo.known_hosts"
  hosts:
    - {name: cp1, address: 10.77.5.11, roles: [control-plane]}
    - {name: cp2, address: 10.77.5.12, roles: [control-plane]}
    - {name: cp3, address: 10.77.5.13, roles: [control-plane]}
    - {name: w1, address: 10.77.5.21, roles: [worker]}
    - {name: etcd1, address: 10.77.5.31, roles: [etcd]}
    - {name: etcd2, address: 10.77.5.32, roles: [etcd]}
    - {name: etcd3, address: 10.77.5.33, roles: [etcd]}
    # lb1 10.77.5.41 is a bare host, for a balancer of your own.

# Every section said, in flow and block style alike.
apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata: {name: lab}
spec:
  kubernetes: {version: v1.36.3, flavour: systemd}
  controlPlaneEndpoint: api.lab.internal:8443
  loadBalancer: {kind: nginx}
  certSANs: [203.0.113.7, "*.lab.example", "fd00::1"]
  pki: {keyAlgorithm: RSA-2048, certificateDays: 30}
  network: {podCIDR: 10.200.0.0/16, serviceCIDR: 10.97.0.0/16, proxyMode: iptables}
  encryption: {provider: aescbc}
  addons: {metricsServer: true}
  components:
    kube-apiserver:
      extraArgs: {event-ttl: 2h, v: "2", api-audiences: [a, b]}
      extraEnvs: [{name: GOMEMLIMIT, value: 3GiB}]
    etcd: {extraArgs: {heartbeat-interval: "200"}}
  kubeletConfiguration:
    failCgroupV1: false
    oomScoreAdj: 0
    nodeStatusUpdateFrequency: 4s
    evictionHard: {memory.available: 50Mi}
    logging: {flushFrequency: 5s, verbosity: 2}
  kubeSchedulerConfiguration:
    profiles: [{schedulerName: packed, pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: {type: MostAllocated}}}]}]
  kubeProxyConfiguration:
    apiVersion: kubeproxy.config.k8s.io/v1alpha1
    kind: KubeProxyConfiguration
    oomScoreAdj: 0
    conntrack: {maxPerCore: 0, min: 0}
  ssh: {user: root, keyFile: id_ed25519, knownHostsFile: known_hosts}
  hosts:
    - {name: cp1, address: 10.88.0.11, roles: [control-plane, worker]}
    - {name: cp2, address: 10.88.0.12, internalAddress: 10.99.0.12, roles: [control-plane]}
    - name: cp3
      address: 127.0.0.1
      internalAddress: 10.88.0.13
      roles: [control-plane]
      ssh: {port: 2203, jump: me@bastion.example:22}
    - name: w1.lab
      address: 127.0.0.1
      internalAddress: 10.88.0.21
      roles: [worker]
      labels: {example.com/rack: r1}
      kubelet: {extraArgs: {node-labels: "a=b"}, resolvConf: /etc/resolv.upstream.conf}
      taints: [{key: example.com/gpu, value: a100, effect: NoSchedule}]
      ssh: {user: ops, port: 2221, sudoPasswordFile: secret}

apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata:
  name: lab
spec:
  kubernetes:
    version: v1.36.3
    flavour: systemd
  controlPlaneEndpoint: api.lab.internal:8443
  loadBalancer:
    kind: nginx
  certSANs:
    - 203.0.113.7
    - '*.lab.example'
    - fd00::1
  pki:
    keyAlgorithm: RSA-2048
    certificateDays: 30
    caDays: 3650
  etcd:
    topology: stacked
  network:
    podCIDR: 10.200.0.0/16
    serviceCIDR: 10.97.0.0/16
    nodeCIDRMaskSize: 24
    cni: bridge
    proxyMode: iptables
    dnsDomain: cluster.local
    nodePortRange: 30000-32767
  encryption:
    provider: aescbc
  security: privileged
  addons:
    metricsServer: true
  components:
    etcd:
      extraArgs:
        heartbeat-interval: "200"
    kube-apiserver:
      extraArgs:
        api-audiences:
          - a
          - b
        event-ttl: 2h
        v: "2"
      extraEnvs:
        - name: GOMEMLIMIT
          value: 3GiB
  kubeletConfiguration:
    evictionHard:
      memory.available: 50Mi
    failCgroupV1: false
    logging:
      flushFrequency: 5s
      verbosity: 2
    nodeStatusUpdateFrequency: 4s
    oomScoreAdj: 0
  kubeSchedulerConfiguration:
    profiles:
      - pluginConfig:
          - args:
              scoringStrategy:
                type: MostAllocated
            name: NodeResourcesFit
        schedulerName: packed
  kubeProxyConfiguration:
    apiVersion: kubeproxy.config.k8s.io/v1alpha1
    conntrack:
      maxPerCore: 0
      min: 0
    kind: KubeProxyConfiguration
    oomScoreAdj: 0
  artifacts:
    source: auto
  ssh:
    user: root
    keyFile: /lab/id_ed25519
    knownHostsFile: /lab/known_hosts
  hosts:
    - name: cp1
      address: 10.88.0.11
      internalAddress: 10.88.0.11
      roles:
        - control-plane
        - worker
    - name: cp2
      address: 10.88.0.12
      internalAddress: 10.99.0.12
      roles:
        - control-plane
    - name: cp3
      address: 127.0.0.1
      internalAddress: 10.88.0.13
      roles:
        - control-plane
      ssh:
        port: 2203
        jump: me@bastion.example:22
    - name: w1.lab
      address: 127.0.0.1
      internalAddress: 10.88.0.21
      roles:
        - worker
      labels:
        example.com/rack: r1
      taints:
        - key: example.com/gpu
          value: a100
          effect: NoSchedule
      kubelet:
        extraArgs:
          node-labels: a=b
        resolvConf: /etc/resolv.upstream.conf
      ssh:
        user: ops
        port: 2221
        sudoPasswordFile: /lab/secret

# A quorate cluster file. Preview changes with quorate plan; make them with quorate apply.
# Commented keys show their defaults; quorate schema prints a JSON Schema of all keys.
apiVersion: quorate.dev/v1alpha1
kind: Cluster
metadata:
  name: prod
spec:
  kubernetes:
    version: v1.37.3

  # The newest patch releases that quorate knew when it wrote this file; quorate status reports
  # newer ones. Components that are listed here keep their version when you upgrade Kubernetes.
  artifacts:
    versions: {etcd: 3.7.5, containerd: 2.3.8, runc: 1.5.4}

  # The name and port that all clients use to reach the API servers. On every host it resolves
  # to the node-local load balancer; for external clients, point it to one or more control
  # plane nodes in DNS. Do not use port 6443: the API server itself listens on it.
  controlPlaneEndpoint: api.prod.internal:8443
  # certSANs: [203.0.113.7]          # extra names and addresses for the API server certificates

  # network:
  #   podCIDR: 10.244.0.0/16         # must not contain any host's address
  #   serviceCIDR: 10.96.0.0/12      # same here
  #   cni: bridge                    # bridge, none or the path of a manifest
  #   proxyMode: nftables            # nftables, iptables or ipvs

  # A maintenance timer on every node renews certificates and saves an etcd snapshot every 6 hours.
  keep: {}

  # SSH settings, if your SSH configuration does not already provide them. A host can override
  # any of these in an ssh block of its own.
  # ssh:
  #   user: root
  #   port: 22
  #   keyFile: ~/.ssh/id_ed25519     # default: ssh-agent, then ~/.ssh/id_*
  #   jump: user@bastion:22

  # One control plane node works; three tolerate one failure and five tolerate two. An even
  # number adds no fault tolerance. address is for SSH; internalAddress (default: the same) is
  # for cluster traffic. Roles: control-plane, worker, or both.
  hosts:
    - {name: cp1, address: 10.0.0.11, roles: [control-plane]}
    - {name: cp2, address: 10.0.0.12, roles: [control-plane]}
    - {name: cp3, address: 10.0.0.13, roles: [control-plane]}
    - {name: w1, address: 10.0.0.21, roles: [worker]}

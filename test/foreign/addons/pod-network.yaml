apiVersion: v1
kind: ServiceAccount
metadata: {name: pod-network, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: pod-network}
rules: [{apiGroups: [""], resources: [nodes], verbs: [list, watch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: pod-network}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pod-network}
subjects: [{kind: ServiceAccount, name: pod-network, namespace: kube-system}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: pod-network, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: pod-network}}
  template:
    metadata: {labels: {k8s-app: pod-network}}
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      serviceAccountName: pod-network
      tolerations: [{operator: Exists}]
      containers:
        - name: pod-network
          image: example/pod-network:1
          env: [{name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}, {name: CHAINED, value: "@CHAINED@"}]
          securityContext: {capabilities: {add: [NET_ADMIN]}}
          volumeMounts: [{name: bin, mountPath: /opt/cni/bin}, {name: conf, mountPath: /etc/cni/net.d}]
      volumes:
        - {name: bin, hostPath: {path: /opt/cni/bin, type: DirectoryOrCreate}}
        - {name: conf, hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}}

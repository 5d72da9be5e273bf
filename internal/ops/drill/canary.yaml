apiVersion: v1
kind: ConfigMap
data:
  Corefile: |
    .:1053 {
        health :8080
    }
---
apiVersion: v1
kind: Service
spec:
  type: NodePort
  selector: { {{.Label}}: {{.Name}} }
  ports: [{port: 80, targetPort: 8080, protocol: TCP}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
spec:
  maxUnavailable: 1
{{- if .EvictUnhealthy}}
  unhealthyPodEvictionPolicy: AlwaysAllow
{{- end}}
  selector: {matchLabels: { {{.Label}}: {{.Name}} }}
---
apiVersion: apps/v1
kind: Deployment
spec:
  replicas: {{.Replicas}}
  revisionHistoryLimit: 0
  strategy: {rollingUpdate: {maxSurge: 2, maxUnavailable: 2}}
  selector: {matchLabels: { {{.Label}}: {{.Name}} }}
  template:
    metadata:
      labels: { {{.Label}}: {{.Name}}, quorate.dev/round: "{{.Round}}"}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      nodeSelector: {kubernetes.io/os: linux}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchFields:
{{- range .Avoid}}
              - {key: metadata.name, operator: NotIn, values: [{{printf "%q" .}}]}
{{- end}}
{{- if .On}}
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, preference: {matchFields: [{key: metadata.name, operator: In, values: [{{printf "%q" .On}}]}]}}
{{- end}}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {quorate.dev/round: "{{.Round}}"}}}
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
      - {key: node-role.kubernetes.io/master, operator: Exists, effect: NoSchedule}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: {{.Toleration}} }
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: {{.Toleration}} }
      securityContext: {runAsNonRoot: true, runAsUser: 65532{{if .Seccomp}}, seccompProfile: {type: RuntimeDefault} {{end}} }
      volumes: [{name: config, configMap: {name: {{.Name}} }}]
      containers:
      - name: canary
        image: {{printf "%q" .Image}}
        imagePullPolicy: IfNotPresent
        args: [-conf, /etc/coredns/Corefile]
        volumeMounts: [{name: config, mountPath: /etc/coredns}]
        resources: {requests: {cpu: 10m, memory: 20Mi}}
        readinessProbe: {httpGet: {path: /health, port: 8080}, periodSeconds: 1}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          # The project's program asks for this one, and does not start without.
          capabilities: {drop: [ALL], add: [NET_BIND_SERVICE]}

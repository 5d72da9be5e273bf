# Three replicas of PostgreSQL. Patroni keeps its state in ConfigMaps and in the pods' annotations.
apiVersion: v1
kind: ConfigMap
metadata: {name: patroni}
data:
  patroni.yaml: |
    scope: postgres
    kubernetes: {namespace: default, labels: {app: postgres}}
    restapi: {listen: "0.0.0.0:8008"}
    watchdog: {mode: "off"}
    bootstrap:
      initdb: [data-checksums, no-sync, {encoding: UTF8}, {locale: C}]
      pg_hba: [host all all all trust, host replication all all trust]
      dcs:
        # failsafe_mode stays off, so a primary that cannot reach the API for retry_timeout steps down.
        ttl: 30
        retry_timeout: 10
        loop_wait: 3
        synchronous_mode: true
        synchronous_mode_strict: true
        postgresql:
          use_pg_rewind: true
          parameters: {shared_buffers: 16MB, huge_pages: "off", jit: "off", wal_retrieve_retry_interval: 1s}
    postgresql:
      listen: 0.0.0.0:5432
      data_dir: /data/postgres
      bin_dir: /usr/lib/postgresql/15/bin
      basebackup: {checkpoint: fast}
      authentication:
        superuser: {username: postgres, password: unused}
        replication: {username: standby, password: unused}
        rewind: {username: rewind, password: unused}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: postgres}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: postgres}
rules:
- {apiGroups: [""], resources: [configmaps], verbs: [get, list, watch, create, patch]}
- {apiGroups: [""], resources: [pods], verbs: [list, watch, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: postgres}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: postgres}
subjects: [{kind: ServiceAccount, name: postgres, namespace: default}]
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: Service
metadata: {name: postgres}
spec: {clusterIP: None, selector: {app: postgres}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: postgres}
spec:
  replicas: 3
  serviceName: postgres
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: postgres}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  template:
    metadata:
      labels: {app: postgres, cluster-name: postgres} # Patroni selects by its labels and its scope
    spec:
      serviceAccountName: postgres
      shareProcessNamespace: true # as PID 1, Patroni 3.0.2 logs from its SIGCHLD handler, which can deadlock it
      volumes: [{name: config, configMap: {name: patroni}}]
      containers:
      - name: postgres
        image: localhost/quorate-patroni:1
        imagePullPolicy: Never
        command: [patroni, /config/patroni.yaml]
        env:
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: PATRONI_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "$(POD_IP):5432"}
        - {name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(POD_IP):8008"}
        ports: [{containerPort: 5432, hostPort: 5432}]
        resources: {requests: {cpu: 250m}}
        volumeMounts: [{name: config, mountPath: /config}, {name: data, mountPath: /data}]
        # Patroni's own /readiness also passes on a standby that does not stream. The threshold outlasts a change of primary.
        readinessProbe:
          exec:
            command: [sh, -c, 'test "`psql -XAt -c "$0"`" = t', "@SERVES@"]
          periodSeconds: 5
          timeoutSeconds: 10
          failureThreshold: 6

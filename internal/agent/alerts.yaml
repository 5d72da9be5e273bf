# Alerts on the metrics of quorate keep.
groups:
  - name: quorate
    rules:
      - alert: QuorateNoQuorum
        expr: max by (cluster) (quorate_etcd_quorum) == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "No reporting host of {{ $labels.cluster }} can reach an etcd quorum. Run quorate status."
      - alert: QuorateMemberSilent
        expr: min by (cluster, name) (quorate_etcd_member_answers) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The etcd member on {{ $labels.name }} is not responding to another member's host. Run quorate status."
      - alert: QuorateMemberBehind
        expr: max by (cluster, name) (quorate_etcd_member_behind_entries) > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The etcd member on {{ $labels.name }} is lagging. Check its disk and its network."
      - alert: QuorateEtcdAlarm
        expr: max by (cluster) (quorate_etcd_alarms) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "etcd of {{ $labels.cluster }} has raised an alarm. Run quorate etcd alarm."
      - alert: QuorateDatabaseNearQuota
        expr: max by (cluster, host) (quorate_etcd_database_bytes / quorate_etcd_quota_bytes) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The database on {{ $labels.host }} is above 80% of its quota. Run quorate etcd defrag, or raise the quota."
      - alert: QuorateAPIServerSilent
        expr: min by (cluster, host) (quorate_api_answers) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The API server on {{ $labels.host }} is failing to list nodes. Run quorate status."
      - alert: QuorateHostMissing
        expr: max by (cluster, name) (quorate_host_missing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} is in the cluster file but missing from the cluster. Run quorate plan."
      - alert: QuorateNodeNotReady
        expr: max by (cluster, name) (quorate_node_ready) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The node {{ $labels.name }} is not Ready. Run quorate status."
      - alert: QuorateCertificateEnds
        expr: min by (cluster, host, certificate) ((quorate_certificate_end_timestamp_seconds - time()) / quorate_certificate_life_seconds) < 0.08
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The certificate {{ $labels.certificate }} on {{ $labels.host }} expires soon or has expired. Run quorate status."
      - alert: QuorateCertificateNotRenewed
        expr: >-
          min by (cluster, host, certificate) (
            0.08 <= (quorate_certificate_end_timestamp_seconds{certificate!~"ca|kubelet-client|kubelet-server-current"} - time())
              / quorate_certificate_life_seconds < 0.25
            and quorate_certificate_end_timestamp_seconds - time() < 90 * 86400)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.certificate }} on {{ $labels.host }} expires within 90 days and was not renewed. Run quorate doctor."
      - alert: QuorateCAExpires
        expr: 30 <= (min by (cluster, ca) (quorate_ca_end_timestamp_seconds) - time()) / 86400 < 180
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.ca }} of {{ $labels.cluster }} expires within 180 days, and nothing renews it. Run quorate doctor."
      - alert: QuorateCAExpiresSoon
        expr: (min by (cluster, ca) (quorate_ca_end_timestamp_seconds) - time()) / 86400 < 30
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The certificate {{ $labels.ca }} of {{ $labels.cluster }} expires within 30 days or has expired. Run quorate doctor."
      - alert: QuorateSnapshotOld
        expr: time() - max by (cluster, place) (quorate_snapshot_timestamp_seconds) > on (cluster) group_left 2 * max by (cluster) (quorate_snapshot_interval_seconds)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No host of {{ $labels.cluster }} reports a recent snapshot in {{ $labels.place }}. Run quorate status."
      - alert: QuorateBackupFails
        expr: max by (cluster, host) (quorate_backup_failures) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.host }} cannot save or upload a backup. Run quorate status."
      - alert: QuorateBackupKeysOld
        expr: time() - max by (cluster) (quorate_backup_keys_timestamp_seconds) > 2 * max by (cluster) (quorate_snapshot_interval_seconds)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No host of {{ $labels.cluster }} has uploaded the cluster's keys recently. Run quorate status."
      - alert: QuorateRecorderDown
        expr: min by (cluster, host) (quorate_history_recorder_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The history recorder is not running on {{ $labels.host }}. Run quorate status."
      - alert: QuorateHistoryBehind
        expr: max by (cluster, host, place) (quorate_history_lag_seconds) > 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.host }} has recent changes to etcd that are not in the history in {{ $labels.place }}. Run quorate status."
      - alert: QuorateKeepFails
        expr: max by (cluster, host) (quorate_keep_problems) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The maintenance timer is failing on {{ $labels.host }}. Run quorate status."
      - alert: QuorateKeepSilent
        expr: time() - max by (cluster, host) (max_over_time(quorate_keep_round_timestamp_seconds[1d])) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No recent run of the maintenance timer was seen on {{ $labels.host }}. Check the host, its timer and the scrape."

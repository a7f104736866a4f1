# Alert rules for Prometheus. `promtool test rules alerts_test.yml` tests them.
groups:
  - name: rustidocs
    rules:
      - alert: RustidocsDown
        expr: up{job=~"rustidocs|rustidocs-node"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          action: Start it. If it is already running, check the Prometheus Targets page for errors.

      - alert: RustidocsClusterUnreachable
        expr: rustidocs_cluster_answers == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot reach its cluster."
          action: Start the nodes or fix the network. See the service log for details.

      # The service closes a document whose edits stay pending too long, so the gauge alone would miss an
      # outage.
      - alert: RustidocsEditsNotSaved
        expr: >-
          increase(rustidocs_away_total[5m]) > 0
          or (rustidocs_edits_waiting > 0 and increase(rustidocs_saved_seconds_count[2m]) == 0)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Edits from {{ $labels.instance }} are not being saved in time."
          action: Check /healthz as an administrator for details. Ask users to keep their tabs open.

      - alert: RustidocsSavingSlow
        expr: histogram_quantile(0.99, rate(rustidocs_saved_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is taking more than a second to save some edits."
          action: Look for a busy disk or a slow network, including on the replicas.

      - alert: RustidocsSnapshotsFail
        expr: increase(rustidocs_snapshot_failures_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots."
          action: Check its log, then the nodes' memory and disk usage.

      # Every service instance reports on all machines, so deduplicate to one alert per machine.
      - alert: RustidocsMachineDown
        expr: min by (machine) (rustidocs_machine_up) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "A node on {{ $labels.machine }} is not responding."
          action: Start it, or replace it (see docs/hosting/cluster.md). Keep all other machines running.

      # RustidocsMachineDown covers machines that are not responding.
      - alert: RustidocsProblem
        expr: max by (machine, kind) (rustidocs_problem{kind!="not_responding"}) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.machine }} has a problem: {{ $labels.kind }}."
          action: Run rustidocs-server doctor for details and a suggested fix.

      # A cluster with fewer than three machines is always at risk, so an alert would not be useful.
      - alert: RustidocsClusterAtRisk
        expr: max(rustidocs_cluster_at_risk) == 1 and count(count by (machine) (rustidocs_machine_up)) >= 3
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Losing a single machine would cause an outage.
          action: Run rustidocs-server doctor for details. Keep all machines running.

      - alert: RustidocsReplicaBehind
        expr: max by (machine) (rustidocs_machine_lag_bytes) > 16 * 1024 * 1024
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A replica on {{ $labels.machine }} is more than 16 MiB behind."
          action: Check that machine's disk and network.

      - alert: RustidocsBackupOld
        expr: time() - max(rustidocs_last_backup_timestamp_seconds) > 2 * 86400
        labels: { severity: warning }
        annotations:
          summary: The last complete backup is more than two days old.
          action: Check the services' logs, or run rustidocs-server backup and check its output.

      - alert: RustidocsBackupMissing
        expr: max(rustidocs_cluster_answers) == 1 unless max(rustidocs_last_backup_timestamp_seconds)
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: No backup has ever completed.
          action: Start the service with --backups (see docs/hosting/backup.md).

      - alert: RustidocsDiskLow
        expr: >-
          rustidocs_disk_free_bytes / rustidocs_disk_bytes < 0.1
          or rustidocs_node_disk_free_bytes / rustidocs_node_disk_size_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has less than 10% free disk space."
          action: Free up space or expand the disk. Edits cannot be saved when it is full.

      - alert: RustidocsOpenFilesHigh
        expr: >-
          rustidocs_open_files / rustidocs_open_files_max > 0.8
          or rustidocs_node_open_files / rustidocs_node_open_files_max > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is near its open file limit."
          action: Raise the limit (LimitNOFILE under systemd), or spread the clients over more machines.

  - name: rustidocs-node
    rules:
      - alert: RustidocsNodeLogFailed
        expr: rustidocs_node_log_failed == 1
        labels: { severity: critical }
        annotations:
          summary: "The log on {{ $labels.instance }} is corrupt or cannot be written."
          action: Check INFO persistence. Free up space and restart the node, or repair it (see docs/hosting/backup.md).

      - alert: RustidocsNodeClusterDown
        expr: rustidocs_node_cluster_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees the cluster as down."
          action: Find the failed nodes with CLUSTER NODES. Start them or fix the network.

      - alert: RustidocsNodeReplicaDisconnected
        expr: rustidocs_node_primary_link_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The replica {{ $labels.instance }} is disconnected from its primary."
          action: Check its log, masterauth, the certificates and the network.

      # A cache with eviction enabled is expected to be full.
      - alert: RustidocsNodeMemoryHigh
        expr: >-
          rustidocs_node_memory_used_bytes / (rustidocs_node_memory_max_bytes > 0) > 0.9
          unless increase(rustidocs_node_evicted_keys_total[1h]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is using more than 90% of maxmemory."
          action: Raise maxmemory, or add nodes. Never enable eviction on a node that stores documents.

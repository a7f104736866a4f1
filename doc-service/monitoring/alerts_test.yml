# Alert tests: `promtool test rules alerts_test.yml`. Input series have one sample per minute. The tests query
# which alerts are firing, so they also catch false alarms and do not duplicate the alert text.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a restart is no alert, but a longer absence is
    interval: 1m
    input_series:
      - { series: 'up{job="rustidocs", instance="a"}', values: 1 0 1x10 }
      - { series: 'up{job="rustidocs-node", instance="b"}', values: 1 0x10 }
      - { series: 'up{job="other", instance="c"}', values: 0x10 }
    promql_expr_test:
      - expr: &firing count by (alertname, instance, machine) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="RustidocsDown", instance="b"}', value: 1 }

  - name: the cluster is away
    interval: 1m
    input_series:
      - { series: 'rustidocs_cluster_answers{instance="a"}', values: 1 0x10 }
      - { series: 'rustidocs_node_cluster_up{instance="b"}', values: 1 0x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples: []
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="RustidocsClusterUnreachable", instance="a"}', value: 1 }
          - { labels: '{alertname="RustidocsNodeClusterDown", instance="b"}', value: 1 }

  - name: edits are stuck or given up, but a busy service is well
    interval: 1m
    input_series:
      - { series: 'rustidocs_edits_waiting{instance="a"}', values: 3x10 }
      - { series: 'rustidocs_saved_seconds_count{instance="a"}', values: 7x10 }
      - { series: 'rustidocs_away_total{instance="b"}', values: 0 0 2x10 }
      - { series: 'rustidocs_edits_waiting{instance="c"}', values: 3x10 }
      - { series: 'rustidocs_saved_seconds_count{instance="c"}', values: 0+60x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="RustidocsEditsNotSaved", instance="a"}', value: 1 }
          - { labels: '{alertname="RustidocsEditsNotSaved", instance="b"}', value: 1 }

  - name: saving is slow
    interval: 1m
    input_series:
      - { series: 'rustidocs_saved_seconds_bucket{instance="a", le="1.0"}', values: 0+90x20 }
      - { series: 'rustidocs_saved_seconds_bucket{instance="a", le="4.0"}', values: 0+100x20 }
      - { series: 'rustidocs_saved_seconds_bucket{instance="a", le="+Inf"}', values: 0+100x20 }
      - { series: 'rustidocs_saved_seconds_bucket{instance="b", le="1.0"}', values: 0+100x20 }
      - { series: 'rustidocs_saved_seconds_bucket{instance="b", le="4.0"}', values: 0+100x20 }
      - { series: 'rustidocs_saved_seconds_bucket{instance="b", le="+Inf"}', values: 0+100x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RustidocsSavingSlow", instance="a"}', value: 1 }

  - name: snapshots fail again and again, not once
    interval: 1m
    input_series:
      - { series: 'rustidocs_snapshot_failures_total{instance="a"}', values: 0+1x20 }
      - { series: 'rustidocs_snapshot_failures_total{instance="b"}', values: 0 1x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="RustidocsSnapshotsFail", instance="a"}', value: 1 }

  - name: one of three machines dies, and two services see it
    interval: 1m
    input_series:
      - { series: 'rustidocs_machine_up{instance="a", machine="one"}', values: 1x20 }
      - { series: 'rustidocs_machine_up{instance="a", machine="two"}', values: 1x20 }
      - { series: 'rustidocs_machine_up{instance="a", machine="three"}', values: 1 0x20 }
      - { series: 'rustidocs_machine_up{instance="b", machine="three"}', values: 1 0x20 }
      - { series: 'rustidocs_cluster_at_risk{instance="a"}', values: 0 1x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="RustidocsMachineDown", machine="three"}', value: 1 }
      - expr: *firing
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="RustidocsMachineDown", machine="three"}', value: 1 }
          - { labels: '{alertname="RustidocsClusterAtRisk"}', value: 1 }

  - name: two services report the same problem
    interval: 1m
    input_series:
      - { series: 'rustidocs_problem{instance="a", machine="two", kind="log_failed"}', values: 1x20 }
      - { series: 'rustidocs_problem{instance="b", machine="two", kind="log_failed"}', values: 1x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="RustidocsProblem", machine="two"}', value: 1 }

  - name: a single machine is no alert
    interval: 1m
    input_series:
      - { series: 'rustidocs_machine_up{instance="a", machine="one"}', values: 1x20 }
      - { series: 'rustidocs_cluster_at_risk{instance="a"}', values: 1x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: replicas do not keep up
    interval: 1m
    input_series:
      - { series: 'rustidocs_machine_lag_bytes{machine="one"}', values: 20000000x20 }
      - { series: 'rustidocs_machine_lag_bytes{machine="two"}', values: 4096x20 }
      - { series: 'rustidocs_node_primary_link_up{instance="a"}', values: 0x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="RustidocsReplicaBehind", machine="one"}', value: 1 }
          - { labels: '{alertname="RustidocsNodeReplicaDisconnected", instance="a"}', value: 1 }

  - name: the backup gets old
    interval: 1m
    input_series:
      - { series: 'rustidocs_cluster_answers{instance="a"}', values: 1x3000 }
      - { series: 'rustidocs_last_backup_timestamp_seconds{instance="a"}', values: 0x3000 }
    promql_expr_test:
      - expr: *firing
        eval_time: 47h
        exp_samples: []
      - expr: *firing
        eval_time: 49h
        exp_samples:
          - { labels: '{alertname="RustidocsBackupOld"}', value: 1 }

  - name: there is no backup
    interval: 1m
    input_series:
      - { series: 'rustidocs_cluster_answers{instance="a"}', values: 1x1500 }
    promql_expr_test:
      - expr: *firing
        eval_time: 23h
        exp_samples: []
      - expr: *firing
        eval_time: 25h
        exp_samples:
          - { labels: '{alertname="RustidocsBackupMissing"}', value: 1 }

  - name: disks fill up
    interval: 1m
    input_series:
      - { series: 'rustidocs_disk_free_bytes{instance="a"}', values: 20-1x20 }
      - { series: 'rustidocs_disk_bytes{instance="a"}', values: 100x20 }
      - { series: 'rustidocs_node_disk_free_bytes{instance="b"}', values: 20-1x20 }
      - { series: 'rustidocs_node_disk_size_bytes{instance="b"}', values: 100x20 }
      - { series: 'rustidocs_node_log_failed{instance="b"}', values: 0x19 1 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="RustidocsDiskLow", instance="a"}', value: 1 }
          - { labels: '{alertname="RustidocsDiskLow", instance="b"}', value: 1 }
          - { labels: '{alertname="RustidocsNodeLogFailed", instance="b"}', value: 1 }

  - name: open files run out
    interval: 1m
    input_series:
      - { series: 'rustidocs_open_files{instance="a"}', values: 70+1x20 }
      - { series: 'rustidocs_open_files_max{instance="a"}', values: 100x20 }
      - { series: 'rustidocs_node_open_files{instance="b"}', values: 70+1x20 }
      - { series: 'rustidocs_node_open_files_max{instance="b"}', values: 100x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="RustidocsOpenFilesHigh", instance="a"}', value: 1 }
          - { labels: '{alertname="RustidocsOpenFilesHigh", instance="b"}', value: 1 }

  - name: memory runs out, unless the node evicts or has no limit
    interval: 1m
    input_series:
      - { series: 'rustidocs_node_memory_used_bytes{instance="a"}', values: 95x10 }
      - { series: 'rustidocs_node_memory_max_bytes{instance="a"}', values: 100x10 }
      - { series: 'rustidocs_node_memory_used_bytes{instance="b"}', values: 95x10 }
      - { series: 'rustidocs_node_memory_max_bytes{instance="b"}', values: 100x10 }
      - { series: 'rustidocs_node_evicted_keys_total{instance="b"}', values: 0+5x10 }
      - { series: 'rustidocs_node_memory_used_bytes{instance="c"}', values: 95x10 }
      - { series: 'rustidocs_node_memory_max_bytes{instance="c"}', values: 0x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="RustidocsNodeMemoryHigh", instance="a"}', value: 1 }

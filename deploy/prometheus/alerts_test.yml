# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - name: one node is gone, then all are, and come back
    interval: 15s
    input_series:
      - {series: 'up{job="cartd", instance="a"}', values: '1x20 0x60'}
      - {series: 'up{job="cartd", instance="b"}', values: '1x40 0x20 1x20'}
      - {series: 'up{job="node", instance="c"}', values: '1x80'}
    alert_rule_test:
      - {eval_time: 6m45s, alertname: CartdNodeUnreachable, exp_alerts: []}
      - eval_time: 8m
        alertname: CartdNodeUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: cartd, instance: a}
            exp_annotations:
              summary: a cannot be scraped
              description: It shows no metrics for 2 minutes, so no other alert tells how it is.
              runbook_url: docs/operations.md#no-metrics-come
      - {eval_time: 10m, alertname: CartdNoNodes, exp_alerts: []}
      - eval_time: 12m
        alertname: CartdNoNodes
        exp_alerts: &none
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No node of cartd can be scraped
              description: "Prometheus has no targets of the job cartd, or none of them answers: all nodes are gone, or nobody watches them."
              runbook_url: docs/operations.md#no-metrics-come
      - {eval_time: 16m, alertname: CartdNoNodes, exp_alerts: []}

  - name: there are no targets, from the beginning or suddenly
    interval: 15s
    input_series:
      - {series: 'up{job="cartd", instance="a"}', values: '_x20 1x20 stale _x40'}
    alert_rule_test:
      - {eval_time: 2m, alertname: CartdNoNodes, exp_alerts: *none}
      - {eval_time: 8m, alertname: CartdNoNodes, exp_alerts: []}
      - {eval_time: 12m, alertname: CartdNoNodes, exp_alerts: *none}
      - {eval_time: 12m, alertname: CartdNodeUnreachable, exp_alerts: []}

  - name: the database goes away, and comes back
    interval: 15s
    input_series:
      - {series: 'cartd_store_reachable{instance="a"}', values: '1x4 0x20 1x20'}
      - {series: 'cartd_store_stalled_seconds{instance="a"}', values: '0x4 0+15x20 0x20'}
    alert_rule_test:
      - {eval_time: 1m45s, alertname: CartdDatabaseDown, exp_alerts: []}
      - eval_time: 3m
        alertname: CartdDatabaseDown
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: a cannot reach the database
              description: Other nodes hold writes meanwhile, in memory alone. What is lost with them is lost.
              runbook_url: docs/operations.md#the-database-is-down
      - {eval_time: 3m, alertname: CartdStoreStalled, exp_alerts: []} # fires only if the store is reachable
      - {eval_time: 8m, alertname: CartdDatabaseDown, exp_alerts: []}

  - name: one of three nodes is lost, and not replaced
    interval: 15s
    input_series:
      - {series: 'cartd_members{instance="a"}', values: '3x20 2x400'}
      - {series: 'cartd_peers_linked{instance="a"}', values: '2x20 1x400'}
      - {series: 'cartd_peers_needed{instance="a"}', values: '1x420'}
    alert_rule_test:
      - {eval_time: 6m, alertname: CartdNodeLost, exp_alerts: []}
      - eval_time: 8m
        alertname: CartdNodeLost
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: a sees fewer nodes than it did
              description: 2 nodes are alive, and there were more within the hour.
              runbook_url: docs/operations.md#a-node-is-lost
      - {eval_time: 8m, alertname: CartdTooFewHolders, exp_alerts: []}
      - {eval_time: 70m, alertname: CartdNodeLost, exp_alerts: []} # after an hour, the removal counts as intentional

  - name: somebody without the key
    interval: 15s
    input_series:
      - {series: 'cartd_gossip_refused_total{instance="a", reason="gossip-key"}', values: '0x4 3x100'}
      - {series: 'cartd_gossip_refused_total{instance="a", reason="link-replaced"}', values: '0x4 3x100'}
    alert_rule_test:
      - eval_time: 2m
        alertname: CartdPeerPortRefusals
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, reason: gossip-key}
            exp_annotations:
              summary: "a refuses what comes to its peer ports: gossip-key"
              description: "3 times in 10 minutes. A node with the wrong key, or somebody who has no business there."
              runbook_url: docs/operations.md#the-peer-ports-refuse-something
      - {eval_time: 20m, alertname: CartdPeerPortRefusals, exp_alerts: []}

  - name: a region is cut off, and catches up
    interval: 15s
    input_series:
      - {series: 'cartd_region_reachable{instance="a", region="us"}', values: '1x4 0x20 1x40'}
      - {series: 'cartd_region_lag_seconds{instance="a", region="us"}', values: '0x25 300x4 0x36'}
      - {series: 'cartd_region_crossings_total{instance="a", region="us", what="dropped"}', values: '0x4 0+3x10 30x50'}
    alert_rule_test:
      - {eval_time: 1m45s, alertname: CartdRegionUnreachable, exp_alerts: []}
      - eval_time: 3m
        alertname: CartdRegionUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, region: us}
            exp_annotations:
              summary: a cannot reach the region us
              description: Both take writes, and neither gets the other's, if it is there at all.
              runbook_url: docs/operations.md#a-region-cannot-be-reached
      - {eval_time: 7m, alertname: CartdRegionUnreachable, exp_alerts: []}
      - {eval_time: 7m, alertname: CartdRegionLag, exp_alerts: []} # a brief lag after reconnecting is normal
      - {eval_time: 7m, alertname: CartdCrossingsDropped, exp_alerts: []}

  - name: a region lags, and drops go on
    interval: 15s
    input_series:
      - {series: 'cartd_region_reachable{instance="a", region="us"}', values: '1x80'}
      - {series: 'cartd_region_lag_seconds{instance="a", region="us"}', values: '0x10 8x70'}
      - {series: 'cartd_region_crossings_total{instance="a", region="us", what="dropped"}', values: '0x4 0+4x76'}
    alert_rule_test:
      - {eval_time: 4m, alertname: CartdRegionLag, exp_alerts: []}
      - eval_time: 6m
        alertname: CartdRegionLag
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, region: us}
            exp_annotations:
              summary: What a gets from the region us is old
              description: Up to 8s, and should be a few milliseconds more than the way takes.
              runbook_url: docs/operations.md#a-region-lags
      - eval_time: 18m
        alertname: CartdCrossingsDropped
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, region: us, what: dropped}
            exp_annotations:
              summary: a drops what is on its way to or from the region us
              description: 80 items in 5 minutes. Repair makes up for it, later.
              runbook_url: docs/operations.md#a-region-lags

  - name: the clocks of a region are off, and it takes nothing
    interval: 15s
    input_series:
      - {series: 'cartd_region_reachable{instance="a", region="us"}', values: '1x80'}
      - {series: 'cartd_region_need_sync{instance="a", region="us"}', values: '0x4 2x2 0x10 2x60'}
      - {series: 'cartd_region_clock_offset_seconds{instance="a", region="us"}', values: '0x16 -600x60'}
      - {series: 'cartd_payloads_refused_total{instance="a", reason="over-memory"}', values: '0x4 1x12 1+1x60'}
    alert_rule_test:
      - {eval_time: 6m, alertname: CartdRegionNeedsSync, exp_alerts: []}
      - {eval_time: 6m, alertname: CartdChangesRefused, exp_alerts: []} # a single earlier rejection does not fire
      - eval_time: 12m
        alertname: CartdRegionNeedsSync
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, region: us}
            exp_annotations:
              summary: a and the region us are not in sync
              description: "With 2 processes there for 5 minutes: what one side has, the other may lack, or refuse. cartd status of both says more."
              runbook_url: docs/operations.md#a-region-lags
      - eval_time: 12m
        alertname: CartdRegionClock
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, region: us}
            exp_annotations:
              summary: The clocks of the region us are off those of a
              description: They are 10m 0s apart, and decide between what both regions write.
              runbook_url: docs/operations.md#a-clock-is-off
      - eval_time: 12m
        alertname: CartdChangesRefused
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, reason: over-memory}
            exp_annotations:
              summary: "a refuses changes from other nodes: over-memory"
              description: "For 5 minutes. Only those that sent them hold them: for want of --memory here, or because of a clock."
              runbook_url: docs/operations.md#a-peer-lags

  - name: a disk that fills is told of in time, and a store that grows; not those that are merely large
    interval: 1m
    input_series:
      - {series: 'cartd_store_disk_bytes{instance="a"}', values: '107374182400x40'}
      - {series: 'cartd_store_free_bytes{instance="a"}', values: '34359738368-67108864x40'}
      - {series: 'cartd_store_size_bytes{instance="a"}', values: '1073741824+67108864x40'}
      - {series: 'cartd_store_disk_bytes{instance="b"}', values: '107374182400x40'}
      - {series: 'cartd_store_free_bytes{instance="b"}', values: '21474836480-1048576x40'}
      - {series: 'cartd_store_size_bytes{instance="b"}', values: '85899345920+1048576x40'}
    alert_rule_test:
      - eval_time: 16m
        alertname: CartdDiskFilling
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: The disk of a is filling up
              description: "31GiB are free: less than a tenth, or too little for 12 more hours like the last."
              runbook_url: docs/operations.md#room-is-running-out
      - eval_time: 16m
        alertname: CartdStoreGrowing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: The store of a grows fast
              description: "By 1GiB in 30 minutes: somebody may be making carts to fill it."
              runbook_url: docs/operations.md#room-is-running-out

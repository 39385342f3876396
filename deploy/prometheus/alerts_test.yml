# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - name: one node goes down, then all do, then one recovers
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
              summary: "a cannot be scraped"
              description: "Scrapes have failed for 2 minutes, so other alerts for this node cannot fire. Check that it is running and that its admin port is reachable."
              runbook_url: docs/operations.md#metrics-are-missing
      - {eval_time: 10m, alertname: CartdNoNodes, exp_alerts: []}
      - eval_time: 12m
        alertname: CartdNoNodes
        exp_alerts: &none
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "No cartd node can be scraped"
              description: "The Prometheus job cartd has no targets, or none of them responds. Either all nodes are down or scraping is misconfigured."
              runbook_url: docs/operations.md#metrics-are-missing
      - {eval_time: 16m, alertname: CartdNoNodes, exp_alerts: []}

  - name: targets are missing at the start or disappear later
    interval: 15s
    input_series:
      - {series: 'up{job="cartd", instance="a"}', values: '_x20 1x20 stale _x40'}
    alert_rule_test:
      - {eval_time: 2m, alertname: CartdNoNodes, exp_alerts: *none}
      - {eval_time: 8m, alertname: CartdNoNodes, exp_alerts: []}
      - {eval_time: 12m, alertname: CartdNoNodes, exp_alerts: *none}
      - {eval_time: 12m, alertname: CartdNodeUnreachable, exp_alerts: []}

  - name: the database goes down and recovers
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
              summary: "a cannot reach the database"
              description: "Unsaved writes are held only in the memory of the nodes, and are lost if those nodes fail."
              runbook_url: docs/operations.md#the-database-is-down
      - {eval_time: 3m, alertname: CartdStoreStalled, exp_alerts: []} # fires only if the store is reachable
      - {eval_time: 8m, alertname: CartdDatabaseDown, exp_alerts: []}

  - name: one of three nodes is lost, and not replaced
    interval: 15s
    input_series:
      - {series: 'cartd_members{instance="a"}', values: '3x20 2x400'}
      - {series: 'cartd_members_lost{instance="a"}', values: '0x20 1x240 0x159'}
      - {series: 'cartd_peers_linked{instance="a"}', values: '2x20 1x400'}
      - {series: 'cartd_peers_needed{instance="a"}', values: '1x420'}
    alert_rule_test:
      - {eval_time: 6m, alertname: CartdNodeLost, exp_alerts: []}
      - eval_time: 8m
        alertname: CartdNodeLost
        exp_alerts: &lost
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a has lost a cluster member"
              description: "2 nodes are alive, fewer than earlier in the last hour."
              runbook_url: docs/operations.md#a-node-is-lost
      - {eval_time: 8m, alertname: CartdTooFewHolders, exp_alerts: []}
      - {eval_time: 70m, alertname: CartdNodeLost, exp_alerts: []} # after an hour, the removal counts as intentional

  - name: five nodes are scaled in to three, then one is lost and replaced
    interval: 15s
    input_series:
      - {series: 'cartd_members{instance="a"}', values: '5x19 4x19 3x39 2x39 3x39'}
      - {series: 'cartd_members_lost{instance="a"}', values: '0x79 1x39 0x39'}
    alert_rule_test:
      - {eval_time: 9m, alertname: CartdNodeLost, exp_alerts: []}
      - {eval_time: 19m, alertname: CartdNodeLost, exp_alerts: []}
      - {eval_time: 23m, alertname: CartdNodeLost, exp_alerts: *lost}
      - {eval_time: 31m, alertname: CartdNodeLost, exp_alerts: []}

  - name: gossip arrives with the wrong key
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
              summary: "a is rejecting traffic on its peer ports: gossip-key"
              description: "3 rejections in 10 minutes. The source may be a node with the wrong cluster key or an unauthorized client."
              runbook_url: docs/operations.md#the-peer-ports-reject-traffic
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
              summary: "a cannot reach region us"
              description: "The remote region is down or partitioned. Each side keeps accepting writes, but does not receive the other's."
              runbook_url: docs/operations.md#a-region-cannot-be-reached
      - {eval_time: 7m, alertname: CartdRegionUnreachable, exp_alerts: []}
      - {eval_time: 7m, alertname: CartdRegionLag, exp_alerts: []} # a brief lag after reconnecting is normal
      - {eval_time: 7m, alertname: CartdCrossingsDropped, exp_alerts: []}

  - name: a region lags and traffic keeps being dropped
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
              summary: "Replication from region us to a is lagging"
              description: "Changes arrive up to 8s late. The lag is normally a few milliseconds above the network delay."
              runbook_url: docs/operations.md#a-region-lags
      - eval_time: 18m
        alertname: CartdCrossingsDropped
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, region: us, what: dropped}
            exp_annotations:
              summary: "a is dropping replication traffic to or from region us"
              description: "80 items were dropped in 5 minutes. Repair delivers the changes later."
              runbook_url: docs/operations.md#a-region-lags

  - name: a region has skewed clocks and changes are rejected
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
              summary: "a is out of sync with region us"
              description: "Repair with 2 nodes in that region has not finished for 5 minutes. One side may be missing or rejecting the other's changes. Run cartd status in both regions."
              runbook_url: docs/operations.md#a-region-lags
      - eval_time: 12m
        alertname: CartdRegionClock
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, region: us}
            exp_annotations:
              summary: "Clocks differ between a and region us"
              description: "They differ by 10m 0s. Timestamps decide conflicting writes between regions, so check time synchronization."
              runbook_url: docs/operations.md#a-clock-is-off
      - eval_time: 12m
        alertname: CartdChangesRefused
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, reason: over-memory}
            exp_annotations:
              summary: "a is rejecting changes from peers: over-memory"
              description: "This has lasted 5 minutes, so only the senders hold these changes. Either this node has reached --memory or a clock is wrong."
              runbook_url: docs/operations.md#a-peer-lags

  - name: memory that stays full fires, but a burst does not
    interval: 15s
    input_series:
      - {series: 'cartd_carts_memory_full{instance="a"}', values: '0x4 1x20'}
      - {series: 'cartd_carts_memory_full{instance="b"}', values: '0x10 1x2 0x10'}
    alert_rule_test:
      - eval_time: 3m
        alertname: CartdMemoryFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "The memory of a is full"
              description: "Carts that cannot be evicted have filled --memory, so shoppers get 503. Keep the nodes running, and bring the database back."
              runbook_url: docs/operations.md#memory-is-full

  - name: a filling disk and a growing store fire, but a large stable store does not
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
              summary: "The disk of a is filling up"
              description: "31GiB are free. That is under 10% of the disk, or will run out within 12 hours at the last hour's rate."
              runbook_url: docs/operations.md#disk-space-is-running-low
      - eval_time: 16m
        alertname: CartdStoreGrowing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "The store of a is growing quickly"
              description: "It grew by 1GiB in 30 minutes. A client may be creating carts to fill the disk."
              runbook_url: docs/operations.md#disk-space-is-running-low

  - name: a failing endpoint fires, but a rare error or a single one on a quiet node does not
    interval: 1m
    input_series:
      - {series: 'cartd_shop_request_duration_seconds_count{instance="a",endpoint="quote"}', values: '0+100x10'}
      - {series: 'cartd_shop_errors_total{instance="a",endpoint="quote",cause="timeout"}', values: '0+30x10'}
      - {series: 'cartd_shop_errors_total{instance="a",endpoint="quote",cause="invalid"}', values: '0+20x10'}
      - {series: 'cartd_shop_request_duration_seconds_count{instance="a",endpoint="catalog"}', values: '0+100x10'}
      - {series: 'cartd_shop_errors_total{instance="a",endpoint="catalog",cause="timeout"}', values: '0+1x10'}
      - {series: 'cartd_shop_request_duration_seconds_count{instance="b",endpoint="quote"}', values: '0x6 1x4'}
      - {series: 'cartd_shop_errors_total{instance="b",endpoint="quote",cause="timeout"}', values: '0x6 1x4'}
    alert_rule_test:
      - eval_time: 10m
        alertname: CartdShopFailing
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, endpoint: quote}
            exp_annotations:
              summary: "Requests from a to the shop's quote endpoint are failing"
              description: "50% of them fail, so shoppers cannot check out or pay. Carts stay writable."
              runbook_url: docs/operations.md#the-shops-endpoint-fails

  - name: an overload fires once it lasts, but a short one does not
    interval: 30s
    input_series:
      - {series: 'cartd_requests_shed_total{instance="a",priority="read"}', values: '0x4 900x14 900+900x19 18000x10'}
      - {series: 'cartd_requests_shed_total{instance="a",priority="write"}', values: '0x19 0+600x19 11400x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: CartdOverloaded, exp_alerts: []}
      - eval_time: 15m
        alertname: CartdOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a is overloaded"
              description: "It refuses 50 requests per second, reads first. Payments are not refused."
              runbook_url: docs/operations.md#a-node-is-overloaded
      - {eval_time: 23m, alertname: CartdOverloaded, exp_alerts: []}

  - name: a refund that stays owed fires once for all nodes, but one that is made after a few tries does not
    interval: 1m
    input_series:
      - {series: 'cartd_payment_refunds_oldest_unaccepted_seconds{instance="a"}', values: '0+60x10 0x8 0+60x20 0x5'}
      - {series: 'cartd_payment_refunds_oldest_unaccepted_seconds{instance="b"}', values: '0+60x10 0x8 0+60x20 0x5'}
    alert_rule_test:
      - {eval_time: 10m, alertname: CartdRefundFailing, exp_alerts: []}
      - eval_time: 40m
        alertname: CartdRefundFailing
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A refund keeps failing"
              description: "A shopper's payment bought nothing, and has not been refunded for 20m 0s."
              runbook_url: docs/operations.md#a-refund-fails
      - {eval_time: 42m, alertname: CartdRefundFailing, exp_alerts: []}

  - name: a refund that the provider has accepted does not fire
    interval: 1m
    input_series:
      - {series: 'cartd_payment_refunds_oldest_owed_seconds{instance="a"}', values: '0+60x60'}
      - {series: 'cartd_payment_refunds_oldest_unaccepted_seconds{instance="a"}', values: '0x29 0+60x30'}
    alert_rule_test:
      - {eval_time: 30m, alertname: CartdRefundFailing, exp_alerts: []}
      - eval_time: 50m
        alertname: CartdRefundFailing
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A refund keeps failing"
              description: "A shopper's payment bought nothing, and has not been refunded for 20m 0s."
              runbook_url: docs/operations.md#a-refund-fails

  - name: debits in progress are not overdue
    interval: 1m
    input_series:
      - {series: 'cartd_payment_attempts_overdue{instance="a"}', values: '2x29 3x29'}
      - {series: 'cartd_payment_attempts_slow{instance="a"}', values: '2x59'}
    alert_rule_test:
      - {eval_time: 29m, alertname: CartdPaymentsOverdue, exp_alerts: []}
      - eval_time: 50m
        alertname: CartdPaymentsOverdue
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Payment attempts are still pending after their checkouts expired"
              description: "1 attempts block other checkouts of their carts. Shoppers may have paid without getting an order."
              runbook_url: docs/operations.md#a-payment-stays-pending

  - name: withheld refunds fire once for all nodes, and a further one is a new alert
    interval: 1m
    input_series:
      - {series: 'cartd_payment_refunds_withheld{instance="a"}', values: '1x9 2x9 0x5'}
      - {series: 'cartd_payment_refunds_withheld{instance="b"}', values: '1x9 2x9 0x5'}
    alert_rule_test:
      - eval_time: 5m
        alertname: CartdRefundWithheld
        exp_alerts:
          - exp_labels: {severity: warning, refunds: "1"}
            exp_annotations:
              summary: "Staff must decide on a refund"
              description: "1 payments have no order in the ledger. Refund each at the provider, unless this payment paid for one of your orders."
              runbook_url: docs/operations.md#a-refund-is-withheld
      - eval_time: 15m
        alertname: CartdRefundWithheld
        exp_alerts:
          - exp_labels: {severity: warning, refunds: "2"}
            exp_annotations:
              summary: "Staff must decide on a refund"
              description: "2 payments have no order in the ledger. Refund each at the provider, unless this payment paid for one of your orders."
              runbook_url: docs/operations.md#a-refund-is-withheld
      - {eval_time: 21m, alertname: CartdRefundWithheld, exp_alerts: []}

  - name: each double sale alerts for an hour, even if it is found before the first scrape
    interval: 1m
    input_series:
      # a finds one at 10m and one at 2h30m, and misses the scrapes around 40m.
      - {series: 'cartd_checkouts_sold_twice{job="cartd", instance="a"}', values: '0x9 1x24 stale _x13 1x99 2x150'}
      - {series: 'process_start_time_seconds{job="cartd", instance="a"}', values: '0x300'}
      # b finds one at its start, and again after a restart at 3h40m.
      - {series: 'cartd_checkouts_sold_twice{job="cartd", instance="b"}', values: '1x300'}
      - {series: 'process_start_time_seconds{job="cartd", instance="b"}', values: '0x219 13200x80'}
    promql_expr_test:
      - {expr: &twice 'count by (instance) (ALERTS{alertname="CartdSoldTwice"})', eval_time: 5m, exp_samples: [&b {labels: '{instance="b"}', value: 1}]}
      - {expr: *twice, eval_time: 1h, exp_samples: [&a {labels: '{instance="a"}', value: 1}, *b]}
      - {expr: *twice, eval_time: 1h15m, exp_samples: []}
      - {expr: *twice, eval_time: 1h45m, exp_samples: []}
      - {expr: *twice, eval_time: 2h35m, exp_samples: [*a]}
      - {expr: *twice, eval_time: 3h35m, exp_samples: []}
      - {expr: *twice, eval_time: 3h45m, exp_samples: [*b]}
      - {expr: *twice, eval_time: 4h50m, exp_samples: []}

# Prometheus alerts for cartd, one per failure mode. Prefix each runbook_url with the address of your copy of docs/.
#
# Severity "critical" should page someone: writes are being rejected or could be lost, or a region is cut off. Severity
# "warning" can wait until the next morning.
#
# A node that is down exports no metrics, so the first two alerts use Prometheus's own `up` metric. They assume that the
# scrape job is named cartd. For another name, run:
#   sed -i 's/job="cartd"/job="NAME"/' alerts.yml
groups:
  - name: cartd
    rules:
      - alert: CartdNoNodes
        expr: absent(up{job="cartd"} == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No node of cartd can be scraped"
          description: "Prometheus has no targets of the job cartd, or none of them answers: all nodes are gone, or nobody watches them."
          runbook_url: docs/operations.md#no-metrics-come

      - alert: CartdNodeUnreachable
        expr: up{job="cartd"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: "It shows no metrics for 2 minutes, so no other alert tells how it is."
          runbook_url: docs/operations.md#no-metrics-come

      - alert: CartdWritesRefused
        expr: rate(cartd_writes_not_durable_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses writes"
          description: "Writes are answered 503, {{ $value | humanize }} a second: neither enough nodes nor the database hold them in time, or the clock of the node is off."
          runbook_url: docs/operations.md#writes-are-refused

      - alert: CartdRequestsFail
        expr: >-
          sum without (method, route, status) (rate(cartd_http_request_duration_seconds_count{status="5xx", route!="/readyz"}[5m]))
          / sum without (method, route, status) (rate(cartd_http_request_duration_seconds_count{route!="/readyz"}[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Requests at {{ $labels.instance }} fail"
          description: "{{ $value | humanizePercentage }} are answered with a status of 500 or more."
          runbook_url: docs/operations.md#requests-fail

      - alert: CartdPanics
        expr: increase(cartd_http_panics_total[10m]) > 0 or increase(cartd_peer_http_panics_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} ran into a defect of cartd"
          description: "Handlers of requests panicked. These were answered 500, and the log has where it was."
          runbook_url: docs/operations.md#requests-fail

      - alert: CartdRequestsSlow
        expr: >-
          histogram_quantile(0.99,
          sum without (method, route, status) (rate(cartd_http_request_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Requests at {{ $labels.instance }} are slow"
          description: "One in a hundred takes more than {{ $value | humanizeDuration }}."
          runbook_url: docs/operations.md#requests-are-slow

      - alert: CartdNotReady
        expr: cartd_ready == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "Its /readyz says 503 for 2 minutes. The checks in the answer say why."
          runbook_url: docs/operations.md#a-node-does-not-become-ready

      - alert: CartdNodeLost
        expr: cartd_members < max_over_time(cartd_members[1h])
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} sees fewer nodes than it did"
          description: "{{ $value }} nodes are alive, and there were more within the hour."
          runbook_url: docs/operations.md#a-node-is-lost

      - alert: CartdTooFewHolders
        expr: cartd_peers_linked < cartd_peers_needed
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has too few other nodes to hold writes"
          description: "{{ $value }} other nodes are linked: writes depend on the database alone."
          runbook_url: docs/operations.md#a-node-is-lost

      - alert: CartdDatabaseDown
        expr: cartd_store_reachable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot reach the database"
          description: "Other nodes hold writes meanwhile, in memory alone. What is lost with them is lost."
          runbook_url: docs/operations.md#the-database-is-down

      - alert: CartdDatabaseEmptied
        expr: cartd_store_emptied == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The database of {{ $labels.instance }} was emptied"
          description: "Carts that no node has are answered 503 until somebody restores a backup, or says that there is none."
          runbook_url: docs/operations.md#the-database-was-emptied

      - alert: CartdStoreStalled
        expr: cartd_store_stalled_seconds > 10 and cartd_store_reachable == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The store of {{ $labels.instance }} takes nothing"
          description: "It can be reached, and has taken no commit for {{ $value | humanizeDuration }}: a full disk, a lock, a standby, a right that is missing. cartd status says which."
          runbook_url: docs/operations.md#the-disk-is-full

      - alert: CartdDiskFilling
        expr: >-
          cartd_store_free_bytes < 0.1 * cartd_store_disk_bytes
          or cartd_store_free_bytes < 0.4 * cartd_store_disk_bytes and predict_linear(cartd_store_free_bytes[1h], 12 * 3600) < 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} is filling up"
          description: "{{ $value | humanize1024 }}B are free: less than a tenth, or too little for 12 more hours like the last."
          runbook_url: docs/operations.md#room-is-running-out

      # At this rate, 37 days of carts take 888 GiB. Lower the threshold to suit your disk.
      - alert: CartdStoreGrowing
        expr: cartd_store_size_bytes - min_over_time(cartd_store_size_bytes[30m]) > 512 * 1024 * 1024
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The store of {{ $labels.instance }} grows fast"
          description: "By {{ $value | humanize1024 }}B in 30 minutes: somebody may be making carts to fill it."
          runbook_url: docs/operations.md#room-is-running-out

      - alert: CartdCartsRefused
        expr: cartd_store_refused_carts > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The store of {{ $labels.instance }} refuses carts"
          description: "It takes the rest, and refuses what is in {{ $value }} carts: nodes alone hold what was written to them."
          runbook_url: docs/operations.md#the-database-refuses

      - alert: CartdDatabaseSlow
        expr: histogram_quantile(0.99, rate(cartd_store_commit_duration_seconds_bucket[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Commits of {{ $labels.instance }} are slow"
          description: "One in a hundred takes more than {{ $value | humanizeDuration }}."
          runbook_url: docs/operations.md#the-database-is-slow

      - alert: CartdBacklogGrowing
        expr: cartd_oldest_unsaved_seconds > 15
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The database is behind what {{ $labels.instance }} holds"
          description: "The oldest write that the database lacks is {{ $value | humanizeDuration }} old, and should be 5 s at most."
          runbook_url: docs/operations.md#the-database-is-slow

      - alert: CartdUnderReplicated
        expr: cartd_carts_under_replicated > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has carts that could be lost with one node"
          description: "Of {{ $value }} carts the database lacks writes that too few live nodes are known to hold."
          runbook_url: docs/operations.md#carts-are-under-replicated

      - alert: CartdSlotsUnderReplicated
        expr: cartd_slots_under_replicated > 0 and cartd_peers_linked >= cartd_peers_needed
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} sees slots with too few live owners"
          description: "{{ $value }} of 4096 slots. Their writes go to other nodes, or to the database, until the lost owners are replaced."
          runbook_url: docs/operations.md#slots-lack-owners

      - alert: CartdSlotsHeld
        expr: cartd_slots{role="held"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not get rid of slots that it does not own"
          description: "{{ $value }} slots for 15 minutes: their owners do not take what it has of them."
          runbook_url: docs/operations.md#slots-are-held-for-long

      - alert: CartdRegionUnreachable
        expr: cartd_region_reachable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot reach the region {{ $labels.region }}"
          description: "Both take writes, and neither gets the other's, if it is there at all."
          runbook_url: docs/operations.md#a-region-cannot-be-reached

      - alert: CartdRegionUnfilled
        expr: cartd_region_unfilled_slots > 0 and cartd_region_reachable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} was cut off from the region {{ $labels.region }} before it had its carts"
          description: "In {{ $value }} of 4096 slots, carts that are not here are answered 503."
          runbook_url: docs/operations.md#a-region-is-being-filled

      - alert: CartdRegionDivided
        expr: cartd_region_divided == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Two groups of nodes tell {{ $labels.instance }} that they are the region {{ $labels.region }}"
          description: "It is cut in two, or two regions have one name. Writes cross to and from one of them only."
          runbook_url: docs/operations.md#two-regions-have-one-name

      - alert: CartdRegionLag
        expr: cartd_region_lag_seconds > 5 and cartd_region_reachable == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "What {{ $labels.instance }} gets from the region {{ $labels.region }} is old"
          description: "Up to {{ $value | humanizeDuration }}, and should be a few milliseconds more than the way takes."
          runbook_url: docs/operations.md#a-region-lags

      - alert: CartdCrossingsDropped
        expr: increase(cartd_region_crossings_total{what="dropped"}[5m]) > 0 and on (instance, region) cartd_region_reachable == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} drops what is on its way to or from the region {{ $labels.region }}"
          description: "{{ $value | humanize }} items in 5 minutes. Repair makes up for it, later."
          runbook_url: docs/operations.md#a-region-lags

      - alert: CartdRegionNeedsSync
        expr: cartd_region_need_sync > 0 and on (instance, region) cartd_region_reachable == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} and the region {{ $labels.region }} are not in sync"
          description: "With {{ $value }} processes there for 5 minutes: what one side has, the other may lack, or refuse. cartd status of both says more."
          runbook_url: docs/operations.md#a-region-lags

      - alert: CartdReplicationLag
        expr: cartd_link_lag_seconds > 5 and cartd_link_up == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} lags behind {{ $labels.instance }}"
          description: "The oldest change that it has not acknowledged is {{ $value | humanizeDuration }} old."
          runbook_url: docs/operations.md#a-peer-lags

      - alert: CartdNeedsSync
        expr: cartd_link_needs_sync == 1 and cartd_link_up == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} is not brought up to date by {{ $labels.instance }}"
          description: "Something was lost on the way to it 5 minutes ago or longer, and repair does not come to an end."
          runbook_url: docs/operations.md#a-peer-lags

      - alert: CartdClockSkew
        expr: abs(cartd_clock_offset_seconds) > 10
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} is off"
          description: "It and those of the other nodes are {{ $value | humanizeDuration }} apart. From a minute on the node is not ready."
          runbook_url: docs/operations.md#a-clock-is-off

      - alert: CartdRegionClock
        expr: abs(cartd_region_clock_offset_seconds) > 10
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The clocks of the region {{ $labels.region }} are off those of {{ $labels.instance }}"
          description: "They are {{ $value | humanizeDuration }} apart, and decide between what both regions write."
          runbook_url: docs/operations.md#a-clock-is-off

      - alert: CartdChangesRefused
        expr: sum by (instance, reason) (increase(cartd_payloads_refused_total[2m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses changes from other nodes: {{ $labels.reason }}"
          description: "For 5 minutes. Only those that sent them hold them: for want of --memory here, or because of a clock."
          runbook_url: docs/operations.md#a-peer-lags

      - alert: CartdPeerPortRefusals
        expr: sum by (instance, reason) (increase(cartd_gossip_refused_total{reason=~"gossip-(key|plaintext|label|compressed|size|crowd|region)|link-(plaintext|protocol|label|region|crowd|wire)|frame-.*"}[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses what comes to its peer ports: {{ $labels.reason }}"
          description: "{{ $value | humanize }} times in 10 minutes. A node with the wrong key, or somebody who has no business there."
          runbook_url: docs/operations.md#the-peer-ports-refuse-something

      # These rejections occur for a few seconds when a node restarts at the same address. They persist if a node has
      # the wrong key.
      - alert: CartdPeerIdentity
        expr: sum by (instance, reason) (increase(cartd_gossip_refused_total{reason=~"link-(certificate|identity)"}[1m])) > 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses a process at its link port: {{ $labels.reason }}"
          description: "For 3 minutes. A node with the wrong key, or somebody who has no business there."
          runbook_url: docs/operations.md#the-peer-ports-refuse-something

      - alert: CartdCartInDoubt
        expr: cartd_store_damaged_carts > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Stored carts are damaged, as {{ $labels.instance }} found"
          description: "{{ $value }} of those that it has read fail their checksum."
          runbook_url: docs/operations.md#a-cart-is-in-doubt

      - alert: CartdFile
        expr: cartd_file_good == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use the file of --{{ $labels.flag }}"
          description: "It goes on with what was in it before (of API keys: with the good lines alone), and does not start again with this file."
          runbook_url: docs/operations.md#a-file-is-no-good

      - alert: CartdCustomersUnserved
        expr: cartd_customers_served == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} serves no customers"
          description: "Its customer key is the wrong one, or it has no keys for their tokens. Guests are served."
          runbook_url: docs/operations.md#customers-are-not-served

      - alert: CartdTokenKeysStale
        expr: cartd_token_keys_stale == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot fetch --jwks"
          description: "For 10 minutes. The keys from before stay good until it is restarted; tokens of new ones are refused."
          runbook_url: docs/operations.md#customers-are-not-served

      - alert: CartdLedgerDown
        expr: cartd_ledger_reachable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The ledger does not answer {{ $labels.instance }}"
          description: "Checkouts are refused with 503 there. Carts go on."
          runbook_url: docs/operations.md#nothing-is-sold

      - alert: CartdLedgersDiffer
        expr: cartd_ledgers_differ == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} knows of a node with another ledger"
          description: "No checkout is opened or completed until all have the same --ledger-url. Carts go on."
          runbook_url: docs/operations.md#nothing-is-sold

      - alert: CartdLedgerIncomplete
        expr: cartd_ledger_incomplete == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The ledger of {{ $labels.instance }} is missing checkouts"
          description: "It was emptied, replaced or rolled back. Unknown checkouts get 503 until it is restored or accepted."
          runbook_url: docs/operations.md#the-ledger-is-lost

      - alert: CartdSoldTwice
        expr: cartd_checkouts_sold_twice > 0
        labels:
          severity: critical
        annotations:
          summary: "Units were sold twice, as {{ $labels.instance }} found"
          description: "The ledger lost {{ $value }} of its sales and sold their units again. The log names the checkouts."
          runbook_url: docs/operations.md#something-was-sold-twice

      - alert: CartdCartsUncleared
        expr: max(cartd_checkouts_uncleared) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Carts still have what was sold"
          description: "Of {{ $value }} sales, for 5 minutes. It cannot be sold again."
          runbook_url: docs/operations.md#a-cart-still-has-what-was-sold

      - alert: CartdWebhooksUnsent
        expr: max(cartd_webhooks_oldest_unsent_seconds) > 600
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Webhooks are not delivered"
          description: "The oldest has waited for {{ $value | humanizeDuration }}. After 75 hours it is given up."
          runbook_url: docs/operations.md#webhooks-are-not-delivered

      - alert: CartdWebhooksGivenUp
        expr: max(cartd_webhooks_given_up) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Webhooks were given up"
          description: "{{ $value }} are not tried again until cartd webhooks resend."
          runbook_url: docs/operations.md#webhooks-are-not-delivered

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
          summary: "No cartd node can be scraped"
          description: "The Prometheus job cartd has no targets, or none of them responds. Either all nodes are down or scraping is misconfigured."
          runbook_url: docs/operations.md#metrics-are-missing

      - alert: CartdNodeUnreachable
        expr: up{job="cartd"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: "Scrapes have failed for 2 minutes, so other alerts for this node cannot fire. Check that it is running and that its admin port is reachable."
          runbook_url: docs/operations.md#metrics-are-missing

      - alert: CartdWritesRefused
        expr: rate(cartd_writes_not_durable_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is rejecting writes"
          description: "{{ $value | humanize }} writes per second fail with 503. Either they reach neither a write quorum nor the database in time, or the node's clock is wrong."
          runbook_url: docs/operations.md#writes-are-rejected

      - alert: CartdRequestsFail
        expr: >-
          sum without (method, route, status) (rate(cartd_http_request_duration_seconds_count{status="5xx", route!="/readyz"}[5m]))
          / sum without (method, route, status) (rate(cartd_http_request_duration_seconds_count{route!="/readyz"}[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Requests to {{ $labels.instance }} are failing"
          description: "{{ $value | humanizePercentage }} of requests return a 5xx status."
          runbook_url: docs/operations.md#requests-fail

      - alert: CartdOverloaded
        expr: sum without (priority) (rate(cartd_requests_shed_total[1m])) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is overloaded"
          description: "It refuses {{ $value | humanize }} requests per second, reads first. Payments are not refused."
          runbook_url: docs/operations.md#a-node-is-overloaded

      - alert: CartdPanics
        expr: increase(cartd_http_panics_total[10m]) > 0 or increase(cartd_peer_http_panics_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "A request handler panicked on {{ $labels.instance }}"
          description: "This is a bug in cartd. The affected requests returned 500, and the log shows where the panic occurred."
          runbook_url: docs/operations.md#requests-fail

      - alert: CartdRequestsSlow
        expr: >-
          histogram_quantile(0.99,
          sum without (method, route, status) (rate(cartd_http_request_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Requests to {{ $labels.instance }} are slow"
          description: "The 99th percentile of request latency is {{ $value | humanizeDuration }}."
          runbook_url: docs/operations.md#requests-are-slow

      - alert: CartdNotReady
        expr: cartd_ready == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "/readyz has returned 503 for 2 minutes. Its response lists the failing checks."
          runbook_url: docs/operations.md#a-node-does-not-become-ready

      # A node that stops cleanly is not lost.
      - alert: CartdNodeLost
        expr: cartd_members < max_over_time(cartd_members[1h]) unless cartd_members_lost == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has lost a cluster member"
          description: "{{ $value }} nodes are alive, fewer than earlier in the last hour."
          runbook_url: docs/operations.md#a-node-is-lost

      - alert: CartdTooFewHolders
        expr: cartd_peers_linked < cartd_peers_needed
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has too few peers for a write quorum"
          description: "Only {{ $value }} peers are linked, so writes depend on the database alone."
          runbook_url: docs/operations.md#a-node-is-lost

      - alert: CartdDatabaseDown
        expr: cartd_store_reachable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot reach the database"
          description: "Unsaved writes are held only in the memory of the nodes, and are lost if those nodes fail."
          runbook_url: docs/operations.md#the-database-is-down

      - alert: CartdTwoPrimaries
        expr: cartd_second_primary == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Two PostgreSQL servers accept writes: {{ $labels.in_use }} and {{ $labels.server }}"
          description: "{{ $labels.instance }} uses {{ $labels.in_use }}, but either server may have the latest sales. Run cartd status before you stop one."
          runbook_url: docs/operations.md#two-database-servers-accept-writes

      - alert: CartdDatabaseEmptied
        expr: cartd_store_emptied == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The database of {{ $labels.instance }} was emptied"
          description: "Requests for carts that no node has in memory return 503 until you restore a backup or accept the loss."
          runbook_url: docs/operations.md#the-database-was-emptied

      - alert: CartdStoreStalled
        expr: cartd_store_stalled_seconds > 10 and cartd_store_reachable == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Commits are failing on {{ $labels.instance }}"
          description: "The store is reachable, but no commit has succeeded for {{ $value | humanizeDuration }}. Possible causes are a full disk, a lock, a standby or a missing privilege. Run cartd status for the cause."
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
          description: "{{ $value | humanize1024 }}B are free. That is under 10% of the disk, or will run out within 12 hours at the last hour's rate."
          runbook_url: docs/operations.md#disk-space-is-running-low

      # At this rate, 37 days of carts take 888 GiB. Lower the threshold to suit your disk.
      - alert: CartdStoreGrowing
        expr: cartd_store_size_bytes - min_over_time(cartd_store_size_bytes[30m]) > 512 * 1024 * 1024
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The store of {{ $labels.instance }} is growing quickly"
          description: "It grew by {{ $value | humanize1024 }}B in 30 minutes. A client may be creating carts to fill the disk."
          runbook_url: docs/operations.md#disk-space-is-running-low

      - alert: CartdCartsRefused
        expr: cartd_store_refused_carts > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The store of {{ $labels.instance }} is rejecting some carts"
          description: "{{ $value }} carts are quarantined because the store rejects them while accepting others. Their unsaved changes exist only on the nodes."
          runbook_url: docs/operations.md#the-database-rejects-writes-or-logins

      - alert: CartdDatabaseSlow
        expr: histogram_quantile(0.99, rate(cartd_store_commit_duration_seconds_bucket[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Commits on {{ $labels.instance }} are slow"
          description: "The 99th percentile of commit latency is {{ $value | humanizeDuration }}."
          runbook_url: docs/operations.md#the-database-is-slow

      - alert: CartdBacklogGrowing
        expr: cartd_oldest_unsaved_seconds > 15
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Unsaved writes are building up on {{ $labels.instance }}"
          description: "The oldest unsaved write is {{ $value | humanizeDuration }} old. Writes are normally saved in under a second."
          runbook_url: docs/operations.md#the-database-is-slow

      - alert: CartdMemoryFull
        expr: cartd_carts_memory_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The memory of {{ $labels.instance }} is full"
          description: "Carts that cannot be evicted have filled --memory, so shoppers get 503. Keep the nodes running, and bring the database back."
          runbook_url: docs/operations.md#memory-is-full

      - alert: CartdUnderReplicated
        expr: cartd_carts_under_replicated > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has under-replicated carts"
          description: "{{ $value }} carts have unsaved writes that too few live nodes are known to hold. One more node failure could lose them."
          runbook_url: docs/operations.md#carts-are-under-replicated

      - alert: CartdSlotsUnderReplicated
        expr: cartd_slots_under_replicated > 0 and cartd_peers_linked >= cartd_peers_needed
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} sees slots with too few live owners"
          description: "{{ $value }} of 4096 slots have too few live owners. Their writes go to other nodes or to the database until the lost owners are replaced."
          runbook_url: docs/operations.md#slots-have-too-few-owners

      - alert: CartdSlotsHeld
        expr: cartd_slots{role="held"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Slot handover is stuck on {{ $labels.instance }}"
          description: "The node has held {{ $value }} slots that it does not own for 15 minutes, because their owners have not accepted the data."
          runbook_url: docs/operations.md#a-handover-does-not-finish

      - alert: CartdRegionUnreachable
        expr: cartd_region_reachable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot reach region {{ $labels.region }}"
          description: "The remote region is down or partitioned. Each side keeps accepting writes, but does not receive the other's."
          runbook_url: docs/operations.md#a-region-cannot-be-reached

      - alert: CartdRegionUnfilled
        expr: cartd_region_unfilled_slots > 0 and cartd_region_reachable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} lost contact with region {{ $labels.region }} before the initial sync finished"
          description: "{{ $value }} of 4096 slots were never synced. In those slots, requests for carts that this region does not have return 503."
          runbook_url: docs/operations.md#a-region-is-being-filled

      - alert: CartdRegionDivided
        expr: cartd_region_divided == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} sees two separate groups of nodes named region {{ $labels.region }}"
          description: "Either that region is partitioned, or two regions have the same --region name. Writes replicate to and from only one of the groups."
          runbook_url: docs/operations.md#two-regions-have-one-name

      - alert: CartdRegionLag
        expr: cartd_region_lag_seconds > 5 and cartd_region_reachable == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Replication from region {{ $labels.region }} to {{ $labels.instance }} is lagging"
          description: "Changes arrive up to {{ $value | humanizeDuration }} late. The lag is normally a few milliseconds above the network delay."
          runbook_url: docs/operations.md#a-region-lags

      - alert: CartdCrossingsDropped
        expr: increase(cartd_region_crossings_total{what="dropped"}[5m]) > 0 and on (instance, region) cartd_region_reachable == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is dropping replication traffic to or from region {{ $labels.region }}"
          description: "{{ $value | humanize }} items were dropped in 5 minutes. Repair delivers the changes later."
          runbook_url: docs/operations.md#a-region-lags

      - alert: CartdRegionNeedsSync
        expr: cartd_region_need_sync > 0 and on (instance, region) cartd_region_reachable == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is out of sync with region {{ $labels.region }}"
          description: "Repair with {{ $value }} nodes in that region has not finished for 5 minutes. One side may be missing or rejecting the other's changes. Run cartd status in both regions."
          runbook_url: docs/operations.md#a-region-lags

      - alert: CartdReplicationLag
        expr: cartd_link_lag_seconds > 5 and cartd_link_up == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} lags behind {{ $labels.instance }}"
          description: "The oldest change that the peer has not acknowledged is {{ $value | humanizeDuration }} old."
          runbook_url: docs/operations.md#a-peer-lags

      - alert: CartdNeedsSync
        expr: cartd_link_needs_sync == 1 and cartd_link_up == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Repair from {{ $labels.instance }} to {{ $labels.peer }} is not finishing"
          description: "The peer may have missed changes at least 5 minutes ago, and repair has not yet brought it up to date."
          runbook_url: docs/operations.md#a-peer-lags

      - alert: CartdClockSkew
        expr: abs(cartd_clock_offset_seconds) > 10
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} is off"
          description: "It differs from the other nodes' clocks by {{ $value | humanizeDuration }}. At one minute, the node stops being ready. Check time synchronization."
          runbook_url: docs/operations.md#a-clock-is-off

      - alert: CartdRegionClock
        expr: abs(cartd_region_clock_offset_seconds) > 10
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Clocks differ between {{ $labels.instance }} and region {{ $labels.region }}"
          description: "They differ by {{ $value | humanizeDuration }}. Timestamps decide conflicting writes between regions, so check time synchronization."
          runbook_url: docs/operations.md#a-clock-is-off

      - alert: CartdChangesRefused
        expr: sum by (instance, reason) (increase(cartd_payloads_refused_total[2m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is rejecting changes from peers: {{ $labels.reason }}"
          description: "This has lasted 5 minutes, so only the senders hold these changes. Either this node has reached --memory or a clock is wrong."
          runbook_url: docs/operations.md#a-peer-lags

      - alert: CartdPeerPortRefusals
        expr: sum by (instance, reason) (increase(cartd_gossip_refused_total{reason=~"gossip-(key|plaintext|label|compressed|size|crowd|region)|link-(plaintext|protocol|label|region|crowd|wire)|frame-.*"}[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is rejecting traffic on its peer ports: {{ $labels.reason }}"
          description: "{{ $value | humanize }} rejections in 10 minutes. The source may be a node with the wrong cluster key or an unauthorized client."
          runbook_url: docs/operations.md#the-peer-ports-reject-traffic

      # These rejections occur for a few seconds when a node restarts at the same address. They persist if a node has
      # the wrong key.
      - alert: CartdPeerIdentity
        expr: sum by (instance, reason) (increase(cartd_gossip_refused_total{reason=~"link-(certificate|identity)"}[1m])) > 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "A peer is failing authentication on the link port of {{ $labels.instance }}: {{ $labels.reason }}"
          description: "This has lasted 3 minutes. The source may be a node with the wrong cluster key or an unauthorized client."
          runbook_url: docs/operations.md#the-peer-ports-reject-traffic

      - alert: CartdCartInDoubt
        expr: cartd_store_damaged_carts > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} found damaged carts in the store"
          description: "{{ $value }} of the stored carts that the node has read fail their checksum."
          runbook_url: docs/operations.md#a-stored-cart-is-damaged

      - alert: CartdFile
        expr: cartd_file_good == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reload the --{{ $labels.flag }} file"
          description: "The node keeps using the previous contents (for API keys, only the valid lines). Fix the file before restarting, or the node will not start."
          runbook_url: docs/operations.md#a-file-cannot-be-reloaded

      - alert: CartdCustomersUnserved
        expr: cartd_customers_served == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot serve logged-in customers"
          description: "The node has the wrong customer key, or no keys to verify an identity provider's JWTs. Guests are not affected."
          runbook_url: docs/operations.md#customers-are-not-served

      - alert: CartdTokenKeysStale
        expr: cartd_token_keys_stale == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot fetch an identity provider's keys"
          description: "Fetching has failed for 10 minutes. The cached keys stay valid, but JWTs signed with new keys get 503."
          runbook_url: docs/operations.md#customers-are-not-served

      - alert: CartdShopFailing
        expr: >-
          sum without (cause) (rate(cartd_shop_errors_total[5m])) / rate(cartd_shop_request_duration_seconds_count[5m]) > 0.1
          and sum without (cause) (increase(cartd_shop_errors_total[5m])) > 2
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Requests from {{ $labels.instance }} to the shop's {{ $labels.endpoint }} endpoint are failing"
          description: "{{ $value | humanizePercentage }} of them fail, so shoppers cannot check out or pay. Carts stay writable."
          runbook_url: docs/operations.md#the-shops-endpoint-fails

      - alert: CartdShopOverloaded
        expr: rate(cartd_shop_shed_total[1m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Too many calls on {{ $labels.instance }} are waiting for the shop's {{ $labels.endpoint }} endpoint"
          description: "Some adds get no price, some quotes no total, or some payments a 503. The endpoint is slow or has too few workers, or a client is sending made-up SKUs."
          runbook_url: docs/operations.md#the-shops-endpoint-fails

      - alert: CartdShopEndpointMissing
        expr: cartd_shop_endpoint_missing == 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} lacks a --catalog-url or --quote-url that another node has"
          description: "This node quotes no totals and opens no checkouts, because it could charge a different amount."
          runbook_url: docs/operations.md#nodes-differ-in-their-endpoints

      - alert: CartdPaymentsOverdue
        expr: max(cartd_payment_attempts_overdue - cartd_payment_attempts_slow) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Payment attempts are still pending after their checkouts expired"
          description: "{{ $value }} attempts block other checkouts of their carts. Shoppers may have paid without getting an order."
          runbook_url: docs/operations.md#a-payment-stays-pending

      - alert: CartdRefundFailing
        expr: max(cartd_payment_refunds_oldest_unaccepted_seconds) > 900
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A refund keeps failing"
          description: "A shopper's payment bought nothing, and has not been refunded for {{ $value | humanizeDuration }}."
          runbook_url: docs/operations.md#a-refund-fails

      - alert: CartdRefundWithheld
        # The count is a label, so that a silence for the refunds that staff have reviewed does not hide a further one.
        expr: count_values("refunds", max(cartd_payment_refunds_withheld) > 0)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Staff must decide on a refund"
          description: "{{ $labels.refunds }} payments have no order in the ledger. Refund each at the provider, unless this payment paid for one of your orders."
          runbook_url: docs/operations.md#a-refund-is-withheld

      - alert: CartdLedgerDown
        expr: cartd_ledger_reachable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot reach the ledger"
          description: "Checkout requests to this node return 503. Carts are not affected."
          runbook_url: docs/operations.md#checkout-is-unavailable

      - alert: CartdLedgersDiffer
        expr: cartd_ledgers_differ == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} sees a node that uses a different ledger"
          description: "Checkouts cannot be opened or completed until all nodes use the same ledger on the same server. Carts are not affected."
          runbook_url: docs/operations.md#checkout-is-unavailable

      - alert: CartdLedgerCopied
        expr: cartd_ledger_copied == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} sees a node that uses the same ledger on another server"
          description: "One of the two servers is a copy. Both keep selling, so carts and limited units can be sold twice."
          runbook_url: docs/operations.md#a-copy-of-the-ledger-is-in-use

      - alert: CartdLedgerIncomplete
        expr: cartd_ledger_incomplete == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The ledger of {{ $labels.instance }} is missing checkouts"
          description: "The ledger was emptied, replaced or rolled back. Requests for unknown checkouts and for new holds return 503 until you restore it or accept the loss."
          runbook_url: docs/operations.md#the-ledger-is-lost

      - alert: CartdSoldTwice
        # Fires for an hour after the count has risen. increase() would miss a sale that is found before a node's first scrape.
        expr: >-
          cartd_checkouts_sold_twice > 0 unless (
            cartd_checkouts_sold_twice == last_over_time(cartd_checkouts_sold_twice[1d] offset 1h)
            and on (job, instance) time() - process_start_time_seconds > 65 * 60
          )
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} found units that were sold twice"
          description: "The ledger lost {{ $value }} sales, and their units were sold again. The node's log names the checkouts."
          runbook_url: docs/operations.md#items-were-sold-twice

      - alert: CartdCartsUncleared
        expr: max(cartd_checkouts_uncleared) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Sold units have not been cleared from carts"
          description: "The units of {{ $value }} sales have stayed in their carts for 5 minutes. They cannot be sold again."
          runbook_url: docs/operations.md#sold-items-stay-in-a-cart

      - alert: CartdWebhooksUnsent
        expr: max(cartd_webhooks_oldest_unsent_seconds) > 600
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Webhooks are not being delivered"
          description: "The oldest undelivered webhook is {{ $value | humanizeDuration }} old. Retries stop after 75 hours."
          runbook_url: docs/operations.md#webhooks-are-not-delivered

      - alert: CartdWebhooksGivenUp
        expr: max(cartd_webhooks_given_up) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Webhooks have run out of retries"
          description: "{{ $value }} webhooks will not be retried until you run cartd webhooks resend."
          runbook_url: docs/operations.md#webhooks-are-not-delivered

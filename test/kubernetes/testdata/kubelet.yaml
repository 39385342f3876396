kind: KubeletConfiguration
apiVersion: kubelet.config.k8s.io/v1beta1
clusterDomain: cluster.local
clusterDNS: [10.200.0.1]

# Only the test's own network namespace can reach the kubelet.
authorization:
  mode: AlwaysAllow
authentication:
  webhook:
    enabled: false
  anonymous:
    enabled: true

# An image that was removed could not be pulled again.
imageGCHighThresholdPercent: 100
evictionHard:
  memory.available: 100Mi

# The worker has no iptables, and little CPU time.
makeIPTablesUtilChains: false
localStorageCapacityIsolation: false
runtimeRequestTimeout: 10m
containerLogMonitorInterval: 10m
volumeStatsAggPeriod: 10m

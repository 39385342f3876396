# Values that use every option of the chart. No node runs with them.
image: {repository: registry.shop.example/cartd, tag: v0.1.0, pullPolicy: Always}
imagePullSecrets: [{name: registry}]
region: eu
settings:
  tolerate: 2
  replicas: 4
  daily-carts: 2000000
  products-stock: true
  jwt-issuer: shop
  trusted-proxy: [10.42.0.0/16, 10.43.0.0/16]
  webhook-url: http://127.0.0.1:3000/hooks/cartd
database: {secret: everything, key: database, mount: true}
ledger: {secret: everything, key: ledger, mount: true}
clusterKey: {secret: everything, key: cluster}
shop: {secret: everything, apiKeysFile: api, customerKeyFile: customer, jwtSecretFile: jwt, webhookSecretFile: webhook}
products: {configMap: everything, file: products.csv}
memoryMiB: 256
resources:
  limits: {cpu: "2", memory: 1Gi}
drainSeconds: 0
flushSeconds: 300
persistence: {size: 512Mi, storageClass: fast}
spread: {hosts: ScheduleAnyway, zones: DoNotSchedule}
service: {type: LoadBalancer, port: 80, annotations: {shop.example/internal: "true"}}
wan: {enabled: true, join: ["127.0.0.2:7948"], from: [{ipBlock: {cidr: 10.8.0.0/16}}]}
ingress: {enabled: true, className: traefik, host: "*.shop.example", paths: [/v1], tlsSecret: tls, annotations: {shop.example/team: carts}}
autoscaling: {enabled: true, minReplicas: 4}
serviceMonitor: {enabled: true, labels: {release: monitoring}}
alerts: {enabled: true, labels: {release: monitoring}, runbookBaseURL: "https://git.shop.example/cartd/", disabled: [CartdStoreGrowing]}
podAnnotations: {shop.example/team: carts}
podLabels: {team: carts}
serviceAccountName: default
priorityClassName: system-cluster-critical
nodeSelector: {kubernetes.io/os: linux}
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - {weight: 1, preference: {matchExpressions: [{key: pool, operator: In, values: [carts]}]}}
tolerations: [{key: carts, operator: Exists}]
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null} # as on OpenShift
extraEnv: [{name: GODEBUG, value: schedtrace=2147483647}]
extraVolumes: [{name: scratch, emptyDir: {}}]
extraVolumeMounts: [{name: scratch, mountPath: /scratch}]

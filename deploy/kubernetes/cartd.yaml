# A three-node region on an existing PostgreSQL database. It needs an image, and the Secrets cartd-cluster-key and
# cartd-database. To sell, it also needs API keys in the Secret cartd-shop, products in the ConfigMap cartd-products, and
# the ConfigMap cartd-settings from settings.env, which sets CARTD_API_KEYS_FILE and CARTD_PRODUCTS.
# "Without Helm" in docs/kubernetes.md has the commands.
#
# `make manifest` generates the rest of this file from the Helm chart.
---
# Source: cartd/templates/networkpolicy.yaml
# The API is open to all clients, and the peer ports only to other nodes. The admin listener has no authentication, so
# only nodes and Prometheus may reach it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: cartd
  labels:
    app.kubernetes.io/name: cartd
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: cartd
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: api}
    - ports:
        - {port: gossip}
        - {port: gossip-udp, protocol: UDP}
        - {port: link}
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: cartd
    - ports:
        - {port: admin}
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: cartd
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring

---
# Source: cartd/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cartd
  labels:
    app.kubernetes.io/name: cartd
spec:
  maxUnavailable: 1 # the same as --tolerate
  selector:
    matchLabels:
      app.kubernetes.io/name: cartd

---
# Source: cartd/templates/service-nodes.yaml
# Discovery for peers and Prometheus. It includes unready pods, because nodes must find each other before they become ready.
apiVersion: v1
kind: Service
metadata:
  name: cartd-nodes
  labels:
    app.kubernetes.io/name: cartd
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: cartd
  ports:
    - {name: gossip, port: 7946, targetPort: gossip}
    - {name: gossip-udp, port: 7946, targetPort: gossip-udp, protocol: UDP}
    - {name: link, port: 7947, targetPort: link}

---
# Source: cartd/templates/service.yaml
# The public API, served by ready nodes only.
apiVersion: v1
kind: Service
metadata:
  name: cartd
  labels:
    app.kubernetes.io/name: cartd
spec:
  selector:
    app.kubernetes.io/name: cartd
  ports:
    - {name: api, port: 8080, targetPort: api}

---
# Source: cartd/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cartd
  labels:
    app.kubernetes.io/name: cartd
spec:
  replicas: 3
  serviceName: cartd-nodes
  podManagementPolicy: Parallel # the first node may not become ready until a second one is running
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: cartd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: cartd
    spec:
      enableServiceLinks: false # a Service would inject CARTD_PORT and other variables that are not settings
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120 # --drain-time + --flush-time + 50 s
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints: # so that one host or zone failure takes down as few nodes as possible
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor # otherwise a control-plane host, which takes no pod, limits each other host to one
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: cartd
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: cartd
      containers:
        - name: cartd
          image: registry.example/cartd:TAG
          command: [cartd, serve]
          args:
            - --listen=:8080
            - --admin-listen=:8081
            - --gossip-listen=:7946
            - --link-listen=:7947
            - --advertise-host=$(POD_IP)
            - --join=cartd-nodes:7946
            - --cluster-key-file=/etc/cartd/cluster.keys
            - --memory=1024MiB
            - --drain-time=10s
            - --flush-time=60s
          envFrom: # further CARTD_ variables
            - configMapRef: {name: "cartd-settings", optional: true}
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: CARTD_REGION # never change the name of a running region
              value: "local"
            - name: CARTD_ZONE # if empty, as before Kubernetes 1.35, losing a zone can lose writes; see docs/kubernetes.md
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - name: CARTD_DATABASE_URL
              valueFrom:
                secretKeyRef: {name: "cartd-database", key: "url"}
            - name: CARTD_LEDGER_URL # for several regions; a single region keeps the ledger in its own database
              valueFrom:
                secretKeyRef: {name: "cartd-ledger", key: "url", optional: true}
            - name: CARTD_DATA_DIR # for changes that are still unsaved when the node stops
              value: /var/lib/cartd
          ports:
            - {name: api, containerPort: 8080}
            - {name: admin, containerPort: 8081}
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            - {name: link, containerPort: 7947}
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 3072Mi
            requests:
              cpu: "1"
              memory: 3072Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: cluster-key, mountPath: /etc/cartd, readOnly: true}
            - {name: shop, mountPath: /etc/cartd-shop, readOnly: true}
            - {name: shop-products, mountPath: /etc/cartd-products, readOnly: true}
            - {name: unsaved, mountPath: /var/lib/cartd}
      volumes:
        - name: cluster-key
          secret: {secretName: "cartd-cluster-key", defaultMode: 0440}
        - name: shop # API keys, and the keys for customers and webhooks
          secret: {secretName: "cartd-shop", defaultMode: 0440, optional: true}
        - name: shop-products
          configMap: {name: "cartd-products", optional: true}
  volumeClaimTemplates:
    - metadata:
        name: unsaved
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 2Gi}

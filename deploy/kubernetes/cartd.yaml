# A region of three nodes on a PostgreSQL that is there already. docs/deployment.md says under "Kubernetes" what to make
# first, two Secrets and an image, and how to apply this.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cartd
  labels: {app.kubernetes.io/name: cartd}
spec:
  replicas: 3
  serviceName: cartd-nodes
  podManagementPolicy: Parallel # a node alone may have to wait for a second one before it is ready
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: cartd}
  template:
    metadata:
      labels: {app.kubernetes.io/name: cartd}
    spec:
      enableServiceLinks: false # the Service cartd would set CARTD_PORT and others, which are no settings
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120 # --drain-time, --flush-time and 50 s
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532 # which may read the key, and write to the volume
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints: # what fails together should be one node
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app.kubernetes.io/name: cartd}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: cartd}
      containers:
        - name: cartd
          image: registry.example/cartd:TAG # yours
          command: [cartd, serve]
          args:
            - --listen=:8080
            - --admin-listen=:8081
            - --gossip-listen=:7946
            - --link-listen=:7947
            - --advertise-host=$(POD_IP)
            - --join=cartd-nodes:7946
            - --cluster-key-file=/etc/cartd/cluster.keys
            - --memory=1GiB
            - --drain-time=10s # until no proxy of the cluster sends requests here any more
            - --flush-time=1m
            # For customers and webhooks, with the Secret cartd-shop:
            # - --customer-key-file=/etc/cartd-shop/customer.key
            # - --jwks=https://login.shop.example/.well-known/jwks.json
            # - --jwt-issuer=https://login.shop.example/
            # - --jwt-audience=carts
            # - --webhook-url=https://shop.example/hooks/cartd
            # - --webhook-secret-file=/etc/cartd-shop/webhook.secret
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: CARTD_ZONE # empty before Kubernetes 1.35, which does no harm
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - name: CARTD_DATABASE_URL
              valueFrom:
                secretKeyRef: {name: cartd-database, key: url}
            - name: CARTD_LEDGER_URL # for several regions; one alone sells by its own database
              valueFrom:
                secretKeyRef: {name: cartd-ledger, key: url, optional: true}
            - name: CARTD_DATA_DIR # of what the database lacks when the node stops
              value: /var/lib/cartd
            - name: GOMEMLIMIT # nine tenths of the limit below, less --memory: Go does not count resting carts
              value: 1740MiB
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
          resources: # three times --memory
            requests: {cpu: "1", memory: 3Gi}
            limits: {memory: 3Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: cluster-key, mountPath: /etc/cartd, readOnly: true}
            - {name: shop, mountPath: /etc/cartd-shop, readOnly: true}
            - {name: unsaved, mountPath: /var/lib/cartd}
      volumes:
        - name: cluster-key
          secret: {secretName: cartd-cluster-key, defaultMode: 0440}
        - name: shop
          secret: {secretName: cartd-shop, defaultMode: 0440, optional: true}
  volumeClaimTemplates:
    - metadata:
        name: unsaved
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 2Gi} # twice --memory
---
# The API, at nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: cartd
  labels: {app.kubernetes.io/name: cartd}
spec:
  selector: {app.kubernetes.io/name: cartd}
  ports:
    - {name: api, port: 8080, targetPort: api}
---
# Where nodes find each other, which they have to before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: cartd-nodes
  labels: {app.kubernetes.io/name: cartd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: cartd}
  ports:
    - {name: gossip, port: 7946, targetPort: gossip}
    - {name: gossip-udp, port: 7946, targetPort: gossip-udp, protocol: UDP}
    - {name: link, port: 7947, targetPort: link}
---
# As many as --tolerate.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cartd
  labels: {app.kubernetes.io/name: cartd}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: cartd}
---
# The API is for all, the ports of nodes for nodes, and the operators' listener, which asks for no key, for them and Prometheus.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: cartd
  labels: {app.kubernetes.io/name: cartd}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: cartd}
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
            matchLabels: {app.kubernetes.io/name: cartd}
    - ports:
        - {port: admin}
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: cartd}
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}

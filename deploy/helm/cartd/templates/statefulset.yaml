apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "cartd.metadata" . | nindent 2 }}
spec:
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ int .Values.replicas }}
  {{- else }}
  {{- /* Removing the field from a running StatefulSet would scale it to one pod. */}}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cartd.name" .) }}
  replicas: {{ .spec.replicas }}
  {{- end }}
  {{- end }}
  serviceName: {{ include "cartd.name" . }}-nodes
  podManagementPolicy: Parallel # the first node may not become ready until a second one is running
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- include "cartd.labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "cartd.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      enableServiceLinks: false # a Service would inject CARTD_PORT and other variables that are not settings
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds .Values.flushSeconds 50 }} # --drain-time + --flush-time + 50 s
      {{- range $field := list "imagePullSecrets" "serviceAccountName" "priorityClassName" "nodeSelector" "affinity" "tolerations" }}
      {{- with get $.Values $field }}
      {{- toYaml (dict $field .) | nindent 6 }}
      {{- end }}
      {{- end }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      topologySpreadConstraints: # so that one host or zone failure takes down as few nodes as possible
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread.hosts }}
          nodeTaintsPolicy: Honor # otherwise a control-plane host, which takes no pod, limits each other host to one
          labelSelector:
            matchLabels:
              {{- include "cartd.labels" . | nindent 14 }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.spread.zones }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              {{- include "cartd.labels" . | nindent 14 }}
      containers:
        - name: cartd
          image: {{ .Values.image.repository }}:{{ .Values.image.tag }}
          {{- with .Values.image.pullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          command: [cartd, serve]
          args:
            {{- include "cartd.args" . | nindent 12 }}
          {{- with .Values.settingsConfigMap }}
          envFrom: # further CARTD_ variables
            - configMapRef: {name: {{ quote . }}, optional: true}
          {{- end }}
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: CARTD_REGION # never change the name of a running region
              value: {{ include "cartd.region" . | quote }}
            - name: CARTD_ZONE # if empty, as before Kubernetes 1.35, losing a zone can lose writes; see docs/kubernetes.md
              valueFrom:
                fieldRef: {fieldPath: {{ .Values.zoneFieldPath | default "metadata.labels['topology.kubernetes.io/zone']" | quote }}}
            {{- with .Values.database }}
            {{- if .mount }}
            - name: CARTD_DATABASE_URL_FILE
              value: /etc/cartd-database/{{ .key }}
            {{- else }}
            - name: CARTD_DATABASE_URL
              valueFrom:
                secretKeyRef: {name: {{ quote .secret }}, key: {{ quote .key }}}
            {{- end }}
            {{- end }}
            {{- with .Values.ledger }}
            {{- if .mount }}
            - name: CARTD_LEDGER_URL_FILE
              value: /etc/cartd-ledger/{{ .key }}
            {{- else }}
            - name: CARTD_LEDGER_URL # for several regions; a single region keeps the ledger in its own database
              valueFrom:
                secretKeyRef: {name: {{ quote .secret }}, key: {{ quote .key }}, optional: true}
            {{- end }}
            {{- end }}
            - name: CARTD_DATA_DIR # for changes that are still unsaved when the node stops
              value: /var/lib/cartd
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: api, containerPort: 8080}
            - {name: admin, containerPort: 8081}
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            - {name: link, containerPort: 7947}
            {{- if .Values.wan.enabled }}
            - {name: wan, containerPort: 7948}
            - {name: wan-udp, containerPort: 7948, protocol: UDP}
            {{- end }}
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
            {{- include "cartd.resources" . | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: cluster-key, mountPath: /etc/cartd, readOnly: true}
            - {name: shop, mountPath: /etc/cartd-shop, readOnly: true}
            - {name: shop-products, mountPath: /etc/cartd-products, readOnly: true}
            {{- range $name := list "database" "ledger" }}
            {{- if (get $.Values $name).mount }}
            - {name: {{ $name }}, mountPath: /etc/cartd-{{ $name }}, readOnly: true}
            {{- end }}
            {{- end }}
            - {name: unsaved, mountPath: /var/lib/cartd}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: cluster-key
          secret: {secretName: {{ quote .Values.clusterKey.secret }}, defaultMode: 0440}
        - name: shop # API keys, and the keys for customers and webhooks
          secret: {secretName: {{ quote .Values.shop.secret }}, defaultMode: 0440, optional: true}
        - name: shop-products
          configMap: {name: {{ quote .Values.products.configMap }}, optional: true}
        {{- range $name := list "database" "ledger" }}
        {{- if (get $.Values $name).mount }}
        - name: {{ $name }}
          secret: {secretName: {{ quote (get $.Values $name).secret }}, defaultMode: 0440}
        {{- end }}
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - name: unsaved
          emptyDir: {}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: unsaved
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.persistence.size }}}
  {{- end }}

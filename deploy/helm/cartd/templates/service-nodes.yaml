# Discovery for peers and Prometheus. It includes unready pods, because nodes must find each other before they become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cartd.name" . }}-nodes
  labels:
    {{- include "cartd.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "cartd.labels" . | nindent 4 }}
  ports:
    - {name: gossip, port: 7946, targetPort: gossip}
    - {name: gossip-udp, port: 7946, targetPort: gossip-udp, protocol: UDP}
    - {name: link, port: 7947, targetPort: link}
    {{- if .Values.serviceMonitor.enabled }}
    - {name: admin, port: 8081, targetPort: admin}
    {{- end }}

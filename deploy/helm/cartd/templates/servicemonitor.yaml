{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "cartd.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "cartd.labels" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: admin
      interval: {{ .Values.serviceMonitor.interval }}
      honorLabels: true # the operator's label endpoint would displace cartd's
      relabelings:
        - {action: replace, targetLabel: job, replacement: cartd} # as the alerts and the dashboard expect
        - {action: replace, targetLabel: instance, sourceLabels: [namespace, pod], separator: /} # survives a new pod address
{{- end }}

{{- if .Values.disruptionBudget.enabled -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "cartd.metadata" . | nindent 2 }}
spec:
  maxUnavailable: {{ get .Values.settings "tolerate" | default 1 | int }} # the same as --tolerate
  selector:
    matchLabels:
      {{- include "cartd.labels" . | nindent 6 }}
{{- end }}

{{- if .Values.alerts.enabled -}}
{{- $groups := (.Files.Get "alerts.yml" | fromYaml).groups | required "the chart's alerts.yml must be a link to, or a copy of, deploy/prometheus/alerts.yml" -}}
{{- $unknown := .Values.alerts.disabled -}}
{{- range $group := $groups -}}
  {{- $rules := list -}}
  {{- range .rules -}}
    {{- $unknown = without $unknown .alert -}}
    {{- if not (has .alert $.Values.alerts.disabled) -}}
      {{- $_ := set .annotations "runbook_url" (print $.Values.alerts.runbookBaseURL .annotations.runbook_url) -}}
      {{- $rules = append $rules . -}}
    {{- end -}}
  {{- end -}}
  {{- $_ := set $group "rules" $rules -}}
{{- end -}}
{{- with $unknown -}}
  {{- fail (print "alerts.disabled names alerts that do not exist: " (join ", " .)) -}}
{{- end -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "cartd.metadata" . | nindent 2 }}
    {{- with .Values.alerts.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}

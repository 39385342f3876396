{{/* The name of the release's objects. */}}
{{- define "cartd.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-cartd") (contains "cartd" .Release.Name) -}}
{{- if gt (len $name) 52 -}}
{{- fail (printf "the name %s is longer than a StatefulSet's 52 characters; choose a shorter release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The label of all objects, which is also the selector. A StatefulSet's selector is immutable, so never add to it. */}}
{{- define "cartd.labels" -}}
app.kubernetes.io/name: {{ include "cartd.name" . }}
{{- end }}

{{/* The name and labels of an object. */}}
{{- define "cartd.metadata" -}}
name: {{ include "cartd.name" . }}
labels:
  {{- include "cartd.labels" . | nindent 2 }}
{{- end }}

{{/* The region's name. With several regions it must be chosen, because two regions with one name do not replicate. */}}
{{- define "cartd.region" -}}
{{- if and .Values.wan.enabled (not .Values.region) -}}
{{- fail "region must be set with wan.enabled; a region that is already running without a name is called local" -}}
{{- end -}}
{{- .Values.region | default "local" -}}
{{- end }}

{{/* The arguments of cartd serve. */}}
{{- define "cartd.args" -}}
- --listen=:8080
- --admin-listen=:8081
- --gossip-listen=:7946
- --link-listen=:7947
- --advertise-host=$(POD_IP)
- --join={{ include "cartd.name" . }}-nodes:7946
- --cluster-key-file=/etc/cartd/{{ .Values.clusterKey.key }}
- --memory={{ int .Values.memoryMiB }}MiB
- --drain-time={{ int .Values.drainSeconds }}s
- --flush-time={{ int .Values.flushSeconds }}s
{{- if .Values.wan.enabled }}
- --wan-listen=:7948
{{- range .Values.wan.join }}
- {{ print "--join-wan=" . | quote }}
{{- end }}
{{- end }}
{{- range $value, $flag := dict "apiKeysFile" "api-keys-file" "customerKeyFile" "customer-key-file" "jwtSecretFile" "jwt-secret-file" "webhookSecretFile" "webhook-secret-file" }}
{{- with get $.Values.shop $value }}
- --{{ $flag }}=/etc/cartd-shop/{{ . }}
{{- end }}
{{- end }}
{{- with .Values.products.file }}
- --products=/etc/cartd-products/{{ . }}
{{- end }}
{{- range $flag, $values := .Values.settings }}
{{- include "cartd.checkSetting" $flag }}
{{- range ternary $values (list $values) (kindIs "slice" $values) }}
{{- if regexMatch "PRIVATE KEY-----|(^|,)\"?secret=" (toString .) }}
{{- fail (printf "settings.%s would put a secret into the StatefulSet; give the path of a file in the Secret shop.secret" $flag) }}
{{- end }}
{{- /* Without toJson, a large number would be printed with an exponent. */}}
- {{ printf "--%s=%s" $flag (ternary . (toJson .) (kindIs "string" .)) | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* Fails for a flag that must not be given in settings. */}}
{{- define "cartd.checkSetting" -}}
{{- if has . (list "cluster-key" "api-keys" "customer-key" "jwt-secret" "webhook-secret" "database-url" "ledger-url") }}
{{- fail (printf "settings.%s would put a secret into the StatefulSet; name a Secret in clusterKey, shop, database or ledger" .) }}
{{- end }}
{{- if has . (list "bind" "listen" "admin-listen" "gossip-listen" "link-listen" "wan-listen" "advertise-host" "join" "join-wan" "region" "memory" "drain-time" "flush-time" "data-dir" "cluster-key-file") }}
{{- fail (printf "settings.%s is set by the chart; see values.yaml for the value that changes it" .) }}
{{- end }}
{{- end }}

{{/* The container's resources. The memory request and limit default to each other, or else to three times --memory,
but at least 256 MiB. */}}
{{- define "cartd.resources" -}}
{{- $given := deepCopy (.Values.resources | default dict) }}
{{- $memory := coalesce ($given.limits).memory ($given.requests).memory (printf "%dMi" (max 256 (mul 3 .Values.memoryMiB))) }}
{{- toYaml (merge $given (dict "requests" (dict "memory" $memory) "limits" (dict "memory" $memory))) }}
{{- end }}

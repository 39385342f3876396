# The public API, served by ready nodes only.
apiVersion: v1
kind: Service
metadata:
  {{- include "cartd.metadata" . | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  externalTrafficPolicy: Local # keeps the shoppers' addresses, which the rate limits need
  {{- end }}
  selector:
    {{- include "cartd.labels" . | nindent 4 }}
  ports:
    - {name: api, port: {{ int .Values.service.port }}, targetPort: api}

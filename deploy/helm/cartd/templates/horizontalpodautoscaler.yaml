{{- if .Values.autoscaling.enabled -}}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "cartd.metadata" . | nindent 2 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: {{ include "cartd.name" . }}}
  minReplicas: {{ int .Values.autoscaling.minReplicas }}
  maxReplicas: {{ int .Values.autoscaling.maxReplicas }}
  metrics: # CPU only, because a node fills --memory with cached carts at any load
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ int .Values.autoscaling.targetCPUUtilization }}}
  behavior:
    scaleDown: # one pod per grace period, so that each hands its carts to nodes that stay
      policies:
        - {type: Pods, value: 1, periodSeconds: {{ add .Values.drainSeconds .Values.flushSeconds 50 | min 1800 }}}
{{- end }}

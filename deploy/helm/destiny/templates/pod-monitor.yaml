{{- if .Values.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "destiny.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "destiny.labels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: status
      relabelings:
        # The alerts expect a job whose name begins with "destiny".
        - { targetLabel: job, replacement: "destiny/{{ .Release.Namespace }}/{{ .Release.Name }}" }
{{- end }}

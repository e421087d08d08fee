{{- range $machine := .Values.machines }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $machine }}
  labels: {{- include "destiny.labels" $ | nindent 4 }}
spec:
  clusterIP: None
  # Replicas become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector: {{- include "destiny.labels" $ | nindent 4 }}
    destiny/machine: "{{ $machine }}"
  ports:
    - { name: mesh, port: 7100 }
    - { name: client, port: 7101 }
    - { name: http, port: 7102 }
    - { name: status, port: 7103 }
{{- end }}

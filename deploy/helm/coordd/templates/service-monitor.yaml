{{- if .Values.serviceMonitor.enabled -}}
{{- $name := include "coordd.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.serviceMonitor.labels }}
spec:
  jobLabel: app
  # Only the headless Service, so that each node is scraped once, even if it is not ready.
  selector: {matchLabels: {app: {{ $name }}, service: nodes}}
  endpoints:
    - port: http
      scheme: https
      interval: {{ quote .Values.serviceMonitor.interval }}
      basicAuth:
        username: {name: {{ .Values.serviceMonitor.credentialsSecret }}, key: username}
        password: {name: {{ .Values.serviceMonitor.credentialsSecret }}, key: password}
      tlsConfig:
        serverName: {{ $name }}
        ca: {secret: {name: {{ include "coordd.secretName" . }}, key: ca.pem}}
      # A pod keeps its name when it restarts, but not its address.
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}

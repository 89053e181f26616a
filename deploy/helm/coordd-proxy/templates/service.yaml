{{- $name := include "coordd-proxy.name" . -}}
{{- $service := .Values.service | default dict -}} {{- /* --reuse-values may lack it */ -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  # The alert rules treat every job whose name begins with "coordd" as a cluster.
  labels:
    coordd-proxy: {{ $name }}
    job: proxy-coordd
    {{- with omit ($service.labels | default dict) "coordd-proxy" "job" }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with $service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ $service.type | default "ClusterIP" }}
  selector: {coordd-proxy: {{ $name }}}
  sessionAffinity: ClientIP # a proxy closes the connections of a queue worker in a safe order
  ports:
    - {name: redis, port: 6379}
    - {name: http, port: 7481}
{{- with .Values.clients }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: {{ $name }}}
spec:
  podSelector: {matchLabels: {coordd-proxy: {{ $name }}}}
  policyTypes: [Ingress]
  ingress:
    - {ports: [{port: 6379}], from: {{ toJson . }}}
    - {ports: [{port: 7481}]}
{{- end }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.serviceMonitor.labels }}
spec:
  jobLabel: job
  selector: {matchLabels: {coordd-proxy: {{ $name }}}}
  endpoints: [{port: http, interval: 15s}]
{{- end }}

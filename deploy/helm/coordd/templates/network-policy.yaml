{{- if .Values.networkPolicy.enabled -}}
{{- $name := include "coordd.name" . -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: {{ $name }}}
spec:
  podSelector: {matchLabels: {app: {{ $name }}}}
  policyTypes: [Ingress]
  ingress:
    # The nodes may use every port.
    - from:
        - podSelector: {matchLabels: {app: {{ $name }}}}
    # Clients and Prometheus.
    - ports: [{port: 7379}, {port: 7480}]
      {{- with .Values.networkPolicy.clients }}
      from:
        - podSelector: {matchLabels: {app: {{ $name }}-backup}}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .Values.networkPolicy.workers }}
    # Workers that take part in gossip.
    - ports: [{port: 7680}, {port: 7680, protocol: UDP}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}

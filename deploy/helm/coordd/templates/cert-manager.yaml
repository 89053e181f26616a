{{- if dig "enabled" false (.Values.certManager | default dict) }}
{{- $name := include "coordd.name" . }}
{{- $cluster := "coordd" }}
{{- range concat (.Values.initArgs | default list) (.Values.extraArgs | default list) }}
{{- if hasPrefix "--cluster-name=" . }}{{ $cluster = trimPrefix "--cluster-name=" . }}{{ end }}
{{- end }}
{{- $service := printf "%s.%s.svc" $name .Release.Namespace }}
{{- $pods := printf "*.%s-nodes.%s.svc" $name .Release.Namespace }}
{{- $names := list $name $service $pods }}
{{- $addresses := list }}
{{- /* The policy of another issuer may refuse these names, which would stop the renewals. */}}
{{- if not .Values.certManager.serverIssuerRef }}
{{- $names = concat $names (list (trimSuffix ".svc" $service) (print $service ".cluster.local")
  (print $pods ".cluster.local") "localhost") }}
{{- $addresses = list "127.0.0.1" "::1" }}
{{- end }}
{{- range .Values.initHosts }}
{{- if regexMatch ":|^[0-9.]+$" . }}{{ $addresses = append $addresses . }}
{{- else }}{{ $names = append $names . }}{{ end }}
{{- end }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: {{ $name }}-nodes-ca, labels: {app: {{ $name }}}}
spec:
  ca: {secretName: {{ $name }}-nodes-ca}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: {{ $name }}-node, labels: {app: {{ $name }}}}
spec:
  secretName: {{ $name }}-node
  issuerRef: {name: {{ $name }}-nodes-ca}
  commonName: {{ $name }}
  uris: [{{ printf "coordd://cluster/%s/node" $cluster | quote }}]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
---
{{- if not .Values.certManager.serverIssuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: {{ $name }}-ca, labels: {app: {{ $name }}}}
spec:
  ca: {secretName: {{ $name }}-ca}
---
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: {{ $name }}-server, labels: {app: {{ $name }}}}
spec:
  secretName: {{ $name }}-server
  issuerRef: {{ .Values.certManager.serverIssuerRef | default (dict "name" (print $name "-ca")) | toJson }}
  commonName: {{ $name }}
  dnsNames: {{ toJson (uniq $names) }}
  {{- with $addresses }}
  ipAddresses: {{ toJson (uniq .) }}
  {{- end }}
  usages: [digital signature, server auth]
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
{{- end }}

{{- define "coordd-proxy.name" -}}
{{- .Values.fullnameOverride | default .Release.Name -}}
{{- end }}

{{/* The value of --endpoints. An omitted value must never move proxies to another cluster. */}}
{{- define "coordd-proxy.endpoints" -}}
{{- $endpoints := join "," .Values.endpoints -}}
{{- $namespace := .Release.Namespace -}}
{{- if not $endpoints -}}
  {{- $current := lookup "apps/v1" "Deployment" $namespace (include "coordd-proxy.name" .) -}}
  {{- range dig "spec" "template" "spec" "containers" list $current -}}
    {{- range .args -}}
      {{- if and (not $endpoints) (hasPrefix "--endpoints=" .) -}}
        {{- $endpoints = trimPrefix "--endpoints=" . -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if not $endpoints -}}
  {{- if not (lookup "v1" "Service" $namespace "coordd-nodes") -}}
    {{- $namespace = "default" -}}
  {{- end -}}
  {{- $suffix := printf "coordd-nodes.%s.svc:7379" $namespace -}}
  {{- $endpoints = printf "coordd-0.%s,coordd-1.%s,coordd-2.%s" $suffix $suffix $suffix -}}
{{- end -}}
{{- $endpoints -}}
{{- end }}

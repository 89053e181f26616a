{{/* The name begins with "coordd", because the alert rules select jobs by that prefix. */}}
{{- define "coordd.name" -}}
{{- $name := .Release.Name -}}
{{- if not (hasPrefix "coordd" $name) }}{{ $name = printf "coordd-%s" $name }}{{ end -}}
{{- if gt (len $name) 45 }}{{ fail "the release name is too long for the name of the CronJob" }}{{ end -}}
{{- $name -}}
{{- end }}

{{- define "coordd.secretName" -}}
{{- .Values.secretName | default (include "coordd.name" .) -}}
{{- end }}

{{- define "coordd.podSecurity" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "coordd.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{/*
Refuses an upgrade while a node is not ready. With the Parallel policy, the StatefulSet controller
restarts the last pod without regard to the others or to the disruption budget. If no node is ready,
there is no quorum to lose. Unlike a hook, a lookup needs no password of a coordd user.
*/}}
{{- define "coordd.checkReady" -}}
{{- if and .Release.IsUpgrade (ne (int .Values.skipReadyCheckAtRevision) .Release.Revision) -}}
  {{- $name := include "coordd.name" . -}}
  {{- $current := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- $anyReady := false -}}
  {{- $down := list -}}
  {{- range $i := until (int (dig "spec" "replicas" 0 $current)) -}}
    {{- $podName := printf "%s-%d" $name $i -}}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName -}}
    {{- $ready := false -}}
    {{- range dig "status" "conditions" list $pod -}}
      {{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) -}}
    {{- end -}}
    {{- if and $ready (not (dig "metadata" "deletionTimestamp" "" $pod)) -}}
      {{- $anyReady = true -}}
    {{- else if lt $i (int $.Values.replicas) -}}
      {{- $down = append $down $podName -}}
    {{- end -}}
  {{- end -}}
  {{- if and $anyReady $down -}}
    {{- fail (print "not ready: " (join ", " $down) ". An upgrade would restart another node, "
      "and could cost the quorum. Repair the cluster first, or accept the risk with "
      "--set skipReadyCheckAtRevision=" .Release.Revision) -}}
  {{- end -}}
{{- end -}}
{{- end }}

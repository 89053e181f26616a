{{/* Not empty if a pod is ready and not terminating. */}}
{{- define "coordd.isReady" -}}
{{- if not (dig "metadata" "deletionTimestamp" "" .) -}}
  {{- range dig "status" "conditions" list . -}}
    {{- if and (eq .type "Ready") (eq .status "True") }}yes{{ end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/*
Not empty if a pod's node has exited because it was removed from the cluster. Pods of charts before
0.7 have only the exit code, which other fatal errors share.
*/}}
{{- define "coordd.isRemoved" -}}
{{- range dig "status" "containerStatuses" list . -}}
  {{- $exit := dig "state" "terminated" (dig "lastState" "terminated" dict .) . -}}
  {{- if $exit.message -}}
    {{- if contains "was removed from its cluster" $exit.message }}yes{{ end -}}
  {{- else if eq (int $exit.exitCode) 70 }}yes{{ end -}}
{{- end -}}
{{- end }}

{{/*
Refuses an upgrade that drops a member, or while a node is not ready. With the Parallel policy, the
StatefulSet controller restarts the last pod without regard to the others or to the disruption
budget. If no node is ready, there is no quorum to lose. Unlike a hook, a lookup needs no password
of a coordd user.
*/}}
{{- define "coordd.checkQuorum" -}}
{{- if .Release.IsUpgrade -}}
  {{- $name := include "coordd.name" . -}}
  {{- $wanted := int .Values.replicas -}}
  {{- $skip := eq (int .Values.skipReadyCheckAtRevision) .Release.Revision -}}
  {{- $nodes := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- $current := int (dig "spec" "replicas" 0 $nodes) -}}
  {{- $anyReady := false -}}
  {{- $undoesGrowth := false -}}
  {{- $down := list -}}
  {{- $members := list -}}
  {{- $unknown := list -}}
  {{- range $i := untilStep (ternary $wanted 0 $skip) $current 1 -}}
    {{- $podName := printf "%s-%d" $name $i -}}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName -}}
    {{- /* After replicas is raised, the old pods restart only when the new ones are members. */ -}}
    {{- range dig "spec" "containers" list $pod -}}
      {{- if has (print "--bootstrap-expect=" $wanted) .args }}{{ $undoesGrowth = true }}{{ end -}}
    {{- end -}}
    {{- if include "coordd.isReady" $pod -}}
      {{- $anyReady = true -}}
      {{- if ge $i $wanted }}{{ $members = append $members $podName }}{{ end -}}
    {{- else if lt $i $wanted -}}
      {{- $down = append $down $podName -}}
    {{- else if not (or $undoesGrowth (include "coordd.isRemoved" $pod)) -}}
      {{- $unknown = append $unknown $podName -}}
    {{- end -}}
  {{- end -}}
  {{- $override := print "--set skipReadyCheckAtRevision=" .Release.Revision -}}
  {{- if $members -}}
    {{- fail (print "replicas=" $wanted " would drop members: " (join ", " $members) ". Keep them "
      "with --set replicas=" $current ", or run \"coordd members remove\" for each and wait until "
      "its pod is not ready") -}}
  {{- else if and $anyReady $down -}}
    {{- fail (print "not ready: " (join ", " $down) ". An upgrade would restart another node, "
      "and could cost the quorum. Repair the cluster first, or accept the risk with " $override) -}}
  {{- else if and $anyReady $unknown -}}
    {{- fail (print "replicas=" $wanted " would drop pods that may be members: "
      (join ", " $unknown) ". If \"coordd members\" does not list them, pass " $override) -}}
  {{- end -}}
{{- end -}}
{{- end }}

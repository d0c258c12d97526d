{{- /* A list of maps as one in YAML. A later map wins, because Kustomize rejects a key that appears twice. */}}
{{- define "netchecker.merged" -}}
{{- $all := dict }}
{{- range . }}{{ range $key, $value := . }}{{ $_ := set $all $key $value }}{{ end }}{{ end }}
{{- toYaml $all }}
{{- end }}

{{- /* A text as the value of a label. Flux appends +HASH to the chart's version. */}}
{{- define "netchecker.labelValue" -}}
{{ regexReplaceAll "[-_.]+$" (. | replace "+" "_" | trunc 63) "" }}
{{- end }}

{{- /* The labels of (list . MAP ...): commonLabels, the given maps and the standard labels. */}}
{{- define "netchecker.labelsWith" -}}
{{- $top := first . }}
{{- $standard := dict "app.kubernetes.io/name" "netchecker" "app.kubernetes.io/part-of" "netchecker" }}
{{- $_ := set $standard "app.kubernetes.io/instance" $top.Release.Name }}
{{- $_ := set $standard "app.kubernetes.io/version" (include "netchecker.labelValue" $top.Chart.AppVersion) }}
{{- $_ := set $standard "app.kubernetes.io/managed-by" $top.Release.Service }}
{{- include "netchecker.merged" (concat (list $top.Values.commonLabels) (rest .) (list $standard)) }}
{{- end }}

{{- /* The labels of an object, as (list . MAP ...). Pods lack the chart's version, or each commit would restart them. */}}
{{- define "netchecker.objectLabels" -}}
{{- $chart := (first .).Chart }}
{{- $version := include "netchecker.labelValue" (printf "%s-%s" $chart.Name $chart.Version) }}
{{- include "netchecker.labelsWith" (append . (dict "helm.sh/chart" $version)) }}
{{- end }}

{{- define "netchecker.labels" -}}
{{ include "netchecker.objectLabels" (list .) }}
{{- end }}

{{- /*
The metadata of a pod, as (list . APP COMPONENT ANNOTATIONS). A service mesh proxy would accept TCP probes and gossip in
place of the peer, and keep a pod from completing. None enters the host network.
*/}}
{{- define "netchecker.podMetadata" -}}
{{- $top := first . }}
{{- $labels := dict "app" (index . 1) "app.kubernetes.io/component" (index . 2) }}
{{- $annotations := index . 3 }}
{{- if not (hasSuffix "-hostnet" (index . 1)) }}
{{- $_ := set $labels "sidecar.istio.io/inject" "false" }}
{{- $_ := set $labels "istio.io/dataplane-mode" "none" }}
{{- $_ := set $annotations "linkerd.io/inject" "disabled" }}
{{- end -}}
labels:
  {{- include "netchecker.labelsWith" (list $top $top.Values.podLabels $labels) | nindent 2 }}
{{- if or $annotations $top.Values.podAnnotations }}
annotations:
  {{- include "netchecker.merged" (list $annotations $top.Values.podAnnotations) | nindent 2 }}
{{- end }}
{{- end }}

{{- define "netchecker.nodeSelector" -}}
nodeSelector:
  {{- include "netchecker.merged" (list . (dict "kubernetes.io/os" "linux")) | nindent 2 }}
{{- end }}

{{- /* The part of a pod's spec that all pods share which run netcheck once. */}}
{{- define "netchecker.taskPod" -}}
{{- include "netchecker.pullSecrets" . }}
restartPolicy: Never
{{ include "netchecker.nodeSelector" .Values.server.nodeSelector }}
{{- with .Values.server.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsGroup: 65532
  {{- if ne (include "netchecker.platform" .) "openshift" }}
  runAsUser: 65532
  fsGroup: 65532
  {{- end }}
  seccompProfile:
    type: RuntimeDefault
{{- end }}

{{- /* The same for their container. */}}
{{- define "netchecker.taskContainer" -}}
image: {{ include "netchecker.image" (list . "server") | quote }}
imagePullPolicy: {{ .Values.images.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
{{ include "netchecker.unusedProbe" . }}
resources:
  {{- toYaml .Values.agent.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "netchecker.unusedProbe" -}}
# For admission policies that demand a probe. The pod ends before this one begins.
livenessProbe: {tcpSocket: {port: 1}, initialDelaySeconds: 86400}
{{- end }}

{{- define "netchecker.serviceType" -}}
{{ (.Values.service).type | default "NodePort" }}
{{- end }}

{{- /* With --reuse-values, a value that the installed chart did not have is nil. */}}
{{- define "netchecker.platform" -}}
{{ .Values.platform | default (.Capabilities.APIVersions.Has "security.openshift.io/v1" | ternary "openshift" "kubernetes") }}
{{- end }}

{{- /* "true" if the host network has agents, otherwise empty. */}}
{{- define "netchecker.hostAgents" -}}
{{- if and (ne (toString .Values.agent.hostAgents) "false") (ne (include "netchecker.platform" .) "gke-autopilot") }}true{{ end }}
{{- end }}

{{- /* The name of a second host network, otherwise empty. */}}
{{- define "netchecker.network" -}}
{{ (.Values.network).name | default "" }}
{{- end }}

{{- /* What ends the names outside the release's namespace, so that each network has its own. */}}
{{- define "netchecker.suffix" -}}
{{- with include "netchecker.network" . }}-{{ . }}{{ end }}
{{- end }}

{{- /* A class's preemptionPolicy cannot be changed, so the name of a class that the chart creates includes it. */}}
{{- define "netchecker.priorityClass" -}}
{{ .Values.priorityClass.name }}{{ if .Values.priorityClass.create }}-non-preempting{{ include "netchecker.suffix" . }}{{ end }}
{{- end }}

{{- /* The class of a short-lived pod. Without one, it would preempt pods of a negative priority. */}}
{{- define "netchecker.taskPriority" -}}
{{- if .Values.priorityClass.create }}priorityClassName: {{ include "netchecker.priorityClass" . }}{{ end }}
{{- end }}

{{- define "netchecker.dnsNamespace" -}}
{{ .Values.server.dnsNamespace | default (eq (include "netchecker.platform" .) "openshift" | ternary "openshift-dns" "kube-system") }}
{{- end }}

{{- /* The intended coverage gaps, including those that other values cause, separated by commas. */}}
{{- define "netchecker.ignoreGaps" -}}
{{- $gaps := .Values.server.ignoreGaps | default list }}
{{- if not (include "netchecker.hostAgents" .) }}{{ $gaps = append $gaps "network:host" }}{{ end }}
{{- if eq (include "netchecker.platform" .) "gke-autopilot" }}{{ $gaps = append $gaps "dns_service" }}{{ end }}
{{- join "," $gaps }}
{{- end }}

{{- /* The checks that do not run, including those that other values turn off, separated by commas. */}}
{{- define "netchecker.disabledChecks" -}}
{{- $off := .Values.server.disableChecks | default list }}
{{- $isAutopilot := eq (include "netchecker.platform" .) "gke-autopilot" }}
{{- if or (eq (toString (.Values.canary).enabled) "false") $isAutopilot }}
{{- if not (has "canary" $off) }}{{ $off = append $off "canary" }}{{ end }}
{{- end }}
{{- /* Autopilot rejects the Role in kube-system. */}}
{{- if or (eq (toString .Values.server.watchPodEvents) "false") $isAutopilot }}
{{- if not (has "pod-events" $off) }}{{ $off = append $off "pod-events" }}{{ end }}
{{- end }}
{{- if include "netchecker.network" . }}{{ $off = list "canary" "pod-events" }}{{ end }}
{{- join "," $off }}
{{- end }}

{{- /* "true" if the canary runs, otherwise empty. */}}
{{- define "netchecker.canary" -}}
{{- if not (has "canary" (include "netchecker.disabledChecks" . | splitList ",")) }}true{{ end }}
{{- end }}

{{- define "netchecker.keys" -}}
{{ .Values.keys.existingSecret | default "netchecker-keys" }}
{{- end }}

{{- /* "true" if lookup reaches a cluster. It does not in helm template, which Argo CD runs. */}}
{{- define "netchecker.isConnected" -}}
{{- if lookup "v1" "Service" "default" "kubernetes" }}true{{ end }}
{{- end }}

{{- define "netchecker.scheme" -}}
{{ ternary "HTTPS" "HTTP" .Values.server.webConfig.tls }}
{{- end }}

{{- define "netchecker.join" -}}
- -join=netchecker-servers:{{ .Values.agent.gossipPort }},netchecker-agents:{{ .Values.agent.gossipPort }}
{{- end }}

{{- define "netchecker.env" -}}
- {name: MY_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
- {name: MY_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: MY_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
- {name: MY_POD_IPS, valueFrom: {fieldRef: {fieldPath: status.podIPs}}}
- {name: MY_HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
{{- end }}

{{- define "netchecker.logFlag" -}}
{{- if eq (get .Values "logFormat") "json" }}- -log-format=json{{ end }}
{{- end }}

{{- /* server.args and server.extraEnv as one text, in which a flag has the same name in both. */}}
{{- define "netchecker.givenFlags" -}}
{{ list .Values.server.args (get .Values.server "extraEnv") | toJson | lower | replace "_" "-" }}
{{- end }}

{{- /*
server.extraEnv. With a proxy, NO_PROXY also lists what is inside the cluster, since the clients of Kubernetes and etcd
would use the proxy too. The user's own list may come from a Secret, so it is renamed and the kubelet joins the two.
*/}}
{{- define "netchecker.serverExtraEnv" -}}
{{- $given := get .Values.server "extraEnv" | default list }}
{{- $hasProxy := false }}
{{- range $given }}{{ if has (upper .name) (list "HTTP_PROXY" "HTTPS_PROXY") }}{{ $hasProxy = true }}{{ end }}{{ end }}
{{- if $hasProxy }}
  {{- $direct := list "$(KUBERNETES_SERVICE_HOST)" ".svc" ".cluster.local" }}
  {{- range .Values.store.etcd.endpoints }}{{ $direct = append $direct (urlParse .).hostname }}{{ end }}
  {{- $env := list }}
  {{- range $variable := $given }}
    {{- if eq (upper .name) "NO_PROXY" }}
      {{- $variable = set (omit . "name") "name" (printf "GIVEN_%s" .name) }}
      {{- $direct = append $direct (printf "$(%s)" $variable.name) }}
    {{- end }}
    {{- $env = append $env $variable }}
  {{- end }}
  {{- $given = append $env (dict "name" "NO_PROXY" "value" (join "," $direct)) }}
{{- end }}
{{- with $given }}{{ toYaml . }}{{ end }}
{{- end }}

{{- /* "true" if the servers must run on different nodes, otherwise empty. */}}
{{- define "netchecker.serversApart" -}}
{{- if and (eq (get .Values.server "podAntiAffinity") "hard") (gt (int .Values.server.replicas) 1) }}true{{ end }}
{{- end }}

{{- /* "true" if the server's NetworkPolicy admits only the listed clients, otherwise empty. */}}
{{- define "netchecker.isRestricted" -}}
{{- if and .Values.networkPolicy.create (eq (toString (get .Values.networkPolicy "allowExternal")) "false") }}true{{ end }}
{{- end }}

{{- /* The image of (list . "server") or (list . "agent"). */}}
{{- define "netchecker.image" -}}
{{- $top := index . 0 }}
{{- $image := index $top.Values.images (index . 1) }}
{{- $registry := $top.Values.images.registry | default "" | lower | trimSuffix "/" }}
{{- $registry = $registry | trimPrefix "https://" | trimPrefix "http://" | trimPrefix "oci://" | trimPrefix "docker://" }}
{{- if and $registry (not (contains "/" $image.name)) }}{{ $registry }}/{{ end }}
{{- $image.name }}:{{ $image.tag | default $top.Chart.AppVersion }}
{{- end }}

{{- define "netchecker.pullSecrets" -}}
{{- with .Values.images.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "netchecker.gossipPorts" -}}
- {name: gossip, containerPort: {{ .Values.agent.gossipPort }}, protocol: TCP}
{{- end }}

{{- define "netchecker.headless" -}}
clusterIP: None
publishNotReadyAddresses: true
ports:
  - {name: gossip, protocol: TCP, port: {{ .Values.agent.gossipPort }}, targetPort: gossip}
{{- end }}

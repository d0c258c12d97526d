{{- /* What the schema cannot say. */ -}}
{{- range $program := list "server" "agent" }}
{{- $tag := (index $.Values.images $program).tag | toString }}
{{- if regexMatch "^v2\\.[0-4]\\.0(@|$)" $tag }}
{{- fail (printf "images.%s.tag %s: this chart needs the images of %s; name them, and upgrade with --reset-then-reuse-values in place of --reuse-values" $program $tag $.Chart.AppVersion) }}
{{- end }}
{{- end }}
{{- $data := .Values.store.data }}
{{- if and $data.existingClaim $data.hostPath }}
{{- fail "store.data: want existingClaim or hostPath, not both" }}
{{- end }}
{{- if and $data.hostPath (not .Values.server.node) }}
{{- fail "store.data.hostPath: want server.node too, the node that has the folder" }}
{{- end }}
{{- if and (or $data.existingClaim $data.hostPath) (ne (int .Values.server.replicas) 1) }}
{{- fail "server.replicas: only one server can have store.data open" }}
{{- end }}
{{- if and $data.hostPath (eq (include "netchecker.platform" .) "openshift") }}
{{- fail "store.data.hostPath: OpenShift admits no hostPath; want store.data.existingClaim, or platform=kubernetes and an SCC of your own" }}
{{- end }}
{{- $web := .Values.server.webConfig }}
{{- if and $web.tls (not $web.secretName) }}
{{- fail "server.webConfig.tls: want server.webConfig.secretName too, the Secret that has web.yml" }}
{{- end }}
{{- if and .Values.monitoring.caSecret (not $web.tls) }}
{{- fail "monitoring.caSecret: want server.webConfig.tls too, without which there is no HTTPS" }}
{{- end }}
{{- if regexMatch "(^|,)severity=" (include "netchecker.alertLabels" .) }}
{{- fail "monitoring: the alert of a finding has that finding's severity; want severity only in the labels of another rule" }}
{{- end }}
{{- if and .Values.notifications.alertmanager.secretName (not .Values.notifications.alertmanager.urls) }}
{{- fail "notifications.alertmanager.secretName: want notifications.alertmanager.urls too" }}
{{- end }}
{{- if and .Values.notifications.otlp.secretName (not .Values.notifications.otlp.endpoint) }}
{{- fail "notifications.otlp.secretName: want notifications.otlp.endpoint too" }}
{{- end }}
{{- if ne (empty .Values.notifications.webhook.url) (empty .Values.notifications.webhook.secretName) }}
{{- fail "notifications.webhook: want url and secretName, or neither" }}
{{- end }}
{{- if eq (int .Values.agent.probePort) (int .Values.agent.gossipPort) }}
{{- fail "agent.gossipPort: agent.probePort is the same" }}
{{- end }}
{{- if eq (int .Values.server.port) (int .Values.agent.gossipPort) }}
{{- fail "agent.gossipPort: server.port is the same" }}
{{- end }}
{{- if ne (empty (.Values.network).name) (empty (.Values.network).cidr) }}
{{- fail "network: want name and cidr, or neither" }}
{{- end }}
{{- if include "netchecker.network" . }}
{{- if not (include "netchecker.hostAgents" .) }}
{{- fail "network: a second network needs agents in the host network" }}
{{- end }}
{{- if or (has (int .Values.agent.probePort) (list 8095 8096)) (has (int .Values.agent.gossipPort) (list 8095 8096)) }}
{{- fail "network: want agent.probePort and agent.gossipPort that no other release has, such as 8195 and 8196" }}
{{- end }}
{{- if .Values.server.nodeConditions }}
{{- fail "network: want no server.nodeConditions, which the first release writes" }}
{{- end }}
{{- end }}
{{- if and (include "netchecker.serversApart" .) .Values.server.node }}
{{- fail "server.podAntiAffinity: with server.node, the servers cannot run on different nodes; want soft" }}
{{- end }}
{{- if eq (include "netchecker.account" (list . "server")) (include "netchecker.account" (list . "agent")) }}
{{- fail "agent.serviceAccount.name: server.serviceAccount.name is the same; want an account without the server's rights" }}
{{- end }}
{{- if and ((.Values.route).main).enabled (not (get .Values.route.main "parentRefs")) }}
{{- fail "route.main.enabled: want route.main.parentRefs too, the Gateway that serves the route" }}
{{- end }}
{{- $interval := include "netchecker.interval" . | include "netchecker.seconds" | atoi }}
{{- if gt $interval 60 }}
{{- fail "monitoring.interval: want at most 1m, or the alerts would come and go between two scrapes" }}
{{- end }}
{{- if gt (get .Values.monitoring "scrapeTimeout" | default "1s" | include "netchecker.seconds" | atoi) $interval }}
{{- fail "monitoring.scrapeTimeout: want at most monitoring.interval, or the operator ignores the monitors" }}
{{- end }}
{{- $policy := .Values.networkPolicy }}
{{- if include "netchecker.isRestricted" . }}
{{- if ne (include "netchecker.serviceType" .) "ClusterIP" }}
{{- fail "networkPolicy.allowExternal=false: want service.type=ClusterIP, since a node port gives every client the address of a node" }}
{{- end }}
{{- if and (include "netchecker.hostAgents" .) (ne (include "netchecker.platform" .) "openshift") (not (get $policy "nodeCIDRs")) }}
{{- fail "networkPolicy.allowExternal=false: want networkPolicy.nodeCIDRs too, the addresses of the agents in the host network, such as [192.0.2.0/24]" }}
{{- end }}
{{- else if and $policy.create (or (get $policy "nodeCIDRs") (get $policy "ingress")) }}
{{- fail "networkPolicy: nodeCIDRs and ingress restrict nothing while every client is admitted; want networkPolicy.allowExternal=false too" }}
{{- end }}

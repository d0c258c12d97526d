{{- /* What the schema cannot say. */ -}}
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
{{- if and .Values.monitoring.authSecret (not $web.secretName) }}
{{- fail "monitoring.authSecret: want server.webConfig.secretName too, without which there are no passwords" }}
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

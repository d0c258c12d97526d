# The manifests of a release name its own registry, which is removed first.
apiVersion: builtin
kind: ImageTagTransformer
metadata:
  name: plain-server-image
imageTag: {name: .*/netchecker-server, newName: netchecker-server}
---
apiVersion: builtin
kind: ImageTagTransformer
metadata:
  name: plain-agent-image
imageTag: {name: .*/netchecker-agent, newName: netchecker-agent}
---
apiVersion: builtin
kind: ReplacementTransformer
metadata:
  name: add-the-registry
replacements:
  - source: {kind: ConfigMap, name: netchecker-registry, fieldPath: data.registry}
    targets:
      - select: {group: apps, labelSelector: app.kubernetes.io/part-of=netchecker}
        fieldPaths: [spec.template.spec.containers.0.image]
        options: {delimiter: /, index: -1}
      - select: {kind: CronJob, name: netchecker-canary}
        fieldPaths: [spec.jobTemplate.spec.template.spec.containers.0.image]
        options: {delimiter: /, index: -1}
---
apiVersion: builtin
kind: PatchTransformer
metadata:
  name: drop-the-setting
target: {kind: ConfigMap, name: netchecker-registry}
patch: |
  $patch: delete
  apiVersion: v1
  kind: ConfigMap
  metadata: {name: netchecker-registry}

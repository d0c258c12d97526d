apiVersion: builtin
kind: PatchTransformer
metadata:
  name: keep-system-roles
target: {group: rbac.authorization.k8s.io, name: "netchecker-server-(dns|system-events)"}
patch: |
  - {op: replace, path: /metadata/namespace, value: kube-system}
---
apiVersion: builtin
kind: PatchTransformer
metadata:
  name: keep-api-role
target: {group: rbac.authorization.k8s.io, name: netchecker-server-api}
patch: |
  - {op: replace, path: /metadata/namespace, value: default}
---
# Kustomize does not update the subjects of a RoleBinding that is in another namespace than they are.
apiVersion: builtin
kind: ReplacementTransformer
metadata:
  name: bind-the-server
replacements:
  - source: {kind: ServiceAccount, name: netchecker-server, fieldPath: metadata.namespace}
    targets:
      - select: {kind: RoleBinding, name: netchecker-server-dns}
        fieldPaths: [subjects.0.namespace]
      - select: {kind: RoleBinding, name: netchecker-server-api}
        fieldPaths: [subjects.0.namespace]
      - select: {kind: RoleBinding, name: netchecker-server-system-events}
        fieldPaths: [subjects.0.namespace]

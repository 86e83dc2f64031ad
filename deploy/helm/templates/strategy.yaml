{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* Kubernetes added `rollingUpdate` to the StatefulSet of 0.6.0, and refuses it beside OnDelete. A server-side apply
cannot remove a field that nobody owns, so this hook does. */}}
{{- if dig "spec" "updateStrategy" "rollingUpdate" nil (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name) }}
{{- $name := print .Release.Name "-strategy" }}
{{- $metadata := include "ringkeep.metadata" (list . "strategy" "rollout") | fromYaml }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $_ := set $metadata "annotations" $hook }}
apiVersion: v1
kind: ConfigMap
metadata: {{ toJson $metadata }}
data:
  api.sh: | {{- .Files.Get "scripts/api.sh" | nindent 4 }}
  strategy.sh: | {{- .Files.Get "scripts/strategy.sh" | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{ toJson $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ toJson $metadata }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [patch], resourceNames: [{{ quote .Release.Name }}]}
---
{{- $_ = set $hook "helm.sh/hook-weight" "1" }}
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
---
{{- $_ = set $hook "helm.sh/hook-weight" "2" }}
apiVersion: batch/v1
kind: Job
metadata: {{ toJson $metadata }}
spec:
  backoffLimit: 2
  template:
    metadata:
      labels: {{- include "ringkeep.selector" (list . "rollout") | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "ringkeep.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      containers:
        - name: strategy
          {{- include "ringkeep.container" (list . 993) | nindent 10 }}
          command: [bash, /config/strategy.sh]
          env:
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
          resources: {{ toJson .Values.setup.resources }}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 32Mi}
{{- end }}

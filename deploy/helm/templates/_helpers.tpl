{{/* SPDX-License-Identifier: Apache-2.0 */}}
{{/* A template that describes one component takes (list $ "COMPONENT"). */}}

{{- define "ringkeep.selector" -}}
app.kubernetes.io/name: ringkeep
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list $ "COMPONENT") or (list $ "NAME" "COMPONENT"). */}}
{{- define "ringkeep.metadata" -}}
name: {{ (first .).Release.Name }}{{ with index . 1 }}-{{ . }}{{ end }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "ringkeep.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{- define "ringkeep.passwords" -}}
{{ .Values.passwordSecret | default (print .Release.Name "-passwords") | quote }}
{{- end }}

{{- define "ringkeep.domain" -}}
{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ringkeep.any" -}}
{{ ternary "[::]" "0.0.0.0" .Values.ipv6 }}
{{- end }}

{{- define "ringkeep.pod" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  fsGroup: {{ int64 .Values.firstId | default 2000 }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
priorityClassName: {{ quote .Values.priorityClassName }}
{{- end }}

{{/* Takes (list $ USER-ID), from 990 to 1000. With firstId, the users follow that id, which is the fsGroup. */}}
{{- define "ringkeep.user" -}}
{{ add (int64 (first .).Values.firstId | default 989) (sub (last .) 989) }}
{{- end }}

{{/* Takes (list $ USER-ID). */}}
{{- define "ringkeep.container" -}}
{{- $image := (first .).Values.image -}}
image: "{{ required "set image.repository to where you pushed the image of deploy/Dockerfile" $image.repository }}:{{ $image.tag | default (first .).Chart.AppVersion }}"
imagePullPolicy: {{ $image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  runAsUser: {{ include "ringkeep.user" . }}
  runAsGroup: {{ include "ringkeep.user" . }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The volumes `client` and `password`. Takes (list $ "CLIENT" "KEYRING"). The pod waits until every item exists. */}}
{{- define "ringkeep.clientVolumes" -}}
- name: client
  secret:
    secretName: {{ (first .).Release.Name }}-client-{{ index . 1 }}
    defaultMode: 288 # 0440
    items:
      {{- range list "ringkeep.conf" "client.key" "client.crt" "ca.crt" "login.state" }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
      {{- if (first .).Values.setup.enabled }}{{/* Without the Job, the Secret may lack this item. */}}
      - {key: login.state.slots, path: login.state.slots}
      {{- end }}
- name: password
  secret:
    secretName: {{ include "ringkeep.passwords" (first .) }}
    defaultMode: 288
    items:
      - {key: keyring-{{ last . }}, path: pin}
      {{- range get (first .).Values.clients (index . 1) | default list }}
      - {key: keyring-{{ . }}, path: keyring-{{ . }}}
      {{- end }}
{{- end }}

{{/* The volume `monitoring`, with which a script reads the members' metrics. */}}
{{- define "ringkeep.scrapeVolume" -}}
- name: monitoring
  secret:
    secretName: {{ .Release.Name }}-monitoring
    defaultMode: 288 # 0440
    items: [{key: token, path: token}, {key: tls.crt, path: tls.crt}]
{{- end }}

{{- define "ringkeep.budget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "ringkeep.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # or pods that serve nobody would block every drain
  selector:
    matchLabels: {{- include "ringkeep.selector" . | nindent 6 }}
{{- end }}

{{/* A service account and its role, whose rules must follow. */}}
{{- define "ringkeep.account" -}}
{{- $release := (first .).Release -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "ringkeep.metadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "ringkeep.metadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $release.Name }}-{{ last . }}}
subjects:
  - {kind: ServiceAccount, name: {{ $release.Name }}-{{ last . }}, namespace: {{ quote $release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "ringkeep.metadata" . | nindent 2 }}
{{- end }}

{{/* A Job cannot be changed, so each gets a new name. As Helm's hook it would deadlock with `helm install --wait`. */}}
{{- define "ringkeep.runName" -}}
{{ last . }}-{{ (first .).Release.Revision }}-{{ print (toJson (first .).Values) (first .).Chart.Version | sha256sum | trunc 6 }}
{{- end }}

{{/* A Job, whose template must follow. Takes (list $ "NAME" "COMPONENT"). */}}
{{- define "ringkeep.job" -}}
apiVersion: batch/v1
kind: Job
metadata: {{- include "ringkeep.metadata" . | nindent 2 }}
  annotations: # Argo CD's revision is always 1, so the name alone would not run the Job again
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
spec:
  backoffLimit: 0 # a failure needs the operator, and a wrong password must not be tried again
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions: [{type: DisruptionTarget, status: "True"}]
{{- end }}

{{- define "ringkeep.spread" -}}
preferredDuringSchedulingIgnoredDuringExecution:
  {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - weight: 100
    podAffinityTerm:
      topologyKey: {{ . }}
      labelSelector:
        matchLabels: {{- include "ringkeep.selector" $ | nindent 10 }}
  {{- end }}
{{- end }}

{{- define "ringkeep.memberConfig" -}}
[monitoring]
listen = {{ include "ringkeep.any" . }}:9410
token = /monitoring/token
[rest]
certificate = /monitoring/tls.crt
key = /monitoring/tls.key
[backup]
folder = /backup/files
every_hours = {{ int .Values.backup.everyHours }}
keep = {{ int .Values.backup.keep }}
{{ .Values.members.config }}
{{- end }}

{{- define "ringkeep.gatewayConfig" -}}
[gateway]
client = /client/ringkeep.conf
[transit]
listen = {{ include "ringkeep.any" . }}:8200
certificate = /tls/tls.crt
key = /tls/tls.key
memory_mib = {{ int .Values.gateway.memoryMiB }}
connections = {{ int .Values.gateway.connections }}
[monitoring]
listen = {{ include "ringkeep.any" . }}:8201
[mount]
name = transit
keyring = {{ .Values.gateway.keyring }}
pin_file = /password/pin
{{ .Values.gateway.config }}
{{- end }}

{{/* The KMIP settings as JSON, which is empty if KMIP is off. `helm upgrade --reuse-values` omits a new chart's defaults. */}}
{{- define "ringkeep.kmip" -}}
{{- $given := .Values.gateway.kmip | default dict }}
{{- $address := printf "%s-gateway.%s.svc:5696" .Release.Name .Release.Namespace }}
{{- if and .Values.gateway.enabled $given.enabled }}
{{- dict "keyring" ($given.keyring | default "kmip") "address" ($given.address | default $address) | toJson }}
{{- else }}{}
{{- end }}
{{- end }}

{{- define "ringkeep.kmipConfig" -}}
{{- $kmip := include "ringkeep.kmip" . | fromJson -}}
[kmip]
name = {{ .Release.Name }}-gateway
listen = {{ include "ringkeep.any" . }}:5696
address = {{ $kmip.address }}
certificate = /tls/tls.crt
key = /tls/tls.key
ca = /tls/ca.crt
{{- if eq $kmip.keyring .Values.gateway.keyring }}
mount = transit
{{- else }}
keyring = {{ $kmip.keyring }}
pin_file = /kmip-password/pin
{{- end }}
{{- end }}

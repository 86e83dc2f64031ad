# SPDX-License-Identifier: Apache-2.0
# docs/operations/kubernetes.md explains how to use this chart.
image:
  repository: "" # required: where you pushed the image of deploy/Dockerfile
  tag: "" # by default, the chart's version
  pullPolicy: IfNotPresent
  pullSecrets: [] # such as [{name: registry}]

# Your Secret with the keys so, po, co and domain, and keyring-NAME for each keyring. By default, RELEASE-passwords.
passwordSecret: ""
clusterDomain: cluster.local
ipv6: false # true if the pods' primary addresses are IPv6

# These apply to every pod.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
# On OpenShift, the start of the namespace's range of user ids. The pods use it and the next 11; 0 means the image's users.
# It is the number before the slash in the namespace's annotation openshift.io/sa.scc.uid-range.
# Never change it after the installation, because these users own the members' files.
firstId: 0

# A Job runs `ringkeep apply` at each installation and upgrade. It never deletes anything.
setup:
  enabled: true
  createCluster: true # false: take over an existing or restored cluster; clients without a Secret get new keys
  waitSeconds: 600 # for a member to start, also in the other Jobs
  policies: [] # HSM policies, such as [so_reset=1]
  keyGraceDays: null # days for which new keyrings keep a destroyed key; null leaves the cluster's setting, 7 at first
  resources: # also for the other Jobs and the Deployment RELEASE-withdrawal
    requests: {cpu: 50m, memory: 32Mi}
    limits: {memory: 128Mi}

# Keyrings and their policies, such as {payments: {policies: [strict=1]}}. The gateway's and the example's are implied.
keyrings: {}
# Clients and their keyrings, such as {web: [payments]}. Each gets the Secret RELEASE-client-NAME.
clients: {}

members:
  count: 3
  unseal: true # give each member an unseal key, with which it returns after all members were down
  # Up to three ways to encrypt that key, such as {transit: {encrypt: COMMAND, decrypt: COMMAND}}. Without any, a secret in
  # the Secret RELEASE-unseal encrypts it. The commands run in the members' image, which has curl, jq and openssl, and find
  # your Secret RELEASE-unseal-files in /etc/ringkeep/unseal. Admit their servers in networkPolicy.memberEgress.
  unsealWays: {}
  antiAffinity: required # one member per node; "preferred" suits a test cluster
  # A new pod counts as ready only after this time, so that cached DNS answers expire before the next one is replaced.
  settleSeconds: 35
  config: "" # further sections of ringkeepd.conf
  allowSwap: false # run even if the core's keys could be swapped to disk
  maintenance: false # keep the pods, but stop the daemons, for `ringkeep check` and `ringkeep cluster recover`
  # Kubernetes does not let these change after the installation. An empty class is the cluster's default.
  volumes:
    data: {size: 10Gi, storageClass: ""} # also holds the audit files; to limit them, set [audit] keep_days in `config`
    mtk: {size: 1Gi, storageClass: ""} # the key that seals the core's state; exclude it from snapshots
    backup: {size: 10Gi, storageClass: ""}
  # The requests add up to 256 MiB, which is enough for a small cluster. The core's CPU limit sets its worker count.
  # A daemon grows with the number of writes (docs/reference/ports-and-limits.md), so raise its request if you write often.
  # Only `core` mounts the core's state and MTK. `admin` runs your commands, and its port 1796 accepts only the setup Job.
  resources:
    core:
      requests: {cpu: 250m, memory: 168Mi}
      limits: {cpu: 2, memory: 512Mi}
    daemon:
      requests: {cpu: 250m, memory: 56Mi}
      limits: {memory: 1Gi}
    admin:
      requests: {cpu: 10m, memory: 20Mi}
      limits: {memory: 128Mi}
    unseal:
      requests: {cpu: 10m, memory: 12Mi}
      limits: {memory: 32Mi}

backup:
  everyHours: 24 # 0 disables scheduled backups
  keep: 14

gateway:
  enabled: true
  count: 2
  keyring: transit
  client: gateway # its name as a client; after `client revoke`, choose a new one
  tlsSecret: "" # a Secret with tls.crt and tls.key; by default, a self-signed certificate in RELEASE-gateway-tls
  # The gateway checks a Kubernetes login with the token that the pod presents, and trusts the CAs of Kubernetes and of the system.
  tokenReview: false # check with the gateway's own service account instead, which gets the cluster role system:auth-delegator
  # KMIP on port 5696, for `ringkeep app add NAME --kmip`. Add the password keyring-kmip first.
  kmip:
    enabled: false
    keyring: kmip # created with the policy readable_derived, unless `keyrings` lists it
    address: "" # HOST:PORT for the applications' settings; by default, the Service's
  # Further sections of gateway.conf. For a [mount2], add `clients: {gateway: [NAME]}` and use /password/keyring-NAME.
  config: ""
  # The memory limit must cover memoryMiB, 128 KiB for each connection, and another 128 MiB.
  memoryMiB: 256
  connections: 2048
  resources:
    requests: {cpu: 100m, memory: 64Mi}
    limits: {memory: 640Mi}

# An application that signs every few seconds with a key in the keyring "example".
example:
  enabled: false

# Pods of this namespace with the label RELEASE-client=true may use the members and the gateway. The first three lists
# admit more, such as [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}].
networkPolicy:
  enabled: true
  clients: []
  gatewayClients: []
  scrapers:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
  memberEgress: [] # egress rules besides those for DNS and the other members

# Objects for the Prometheus Operator.
monitoring:
  podMonitors: false
  rules: "" # --set-file monitoring.rules=deploy/monitoring/alerts.yml
  labels: {} # those by which your Prometheus selects them

# docs/operations/proxy.md explains how to install this chart.

# The image, with its registry and tag.
image: coordd
imagePullSecrets: []

# The name of the Service and the other objects. The default is the name of the release, which a
# parent chart may use itself.
fullnameOverride: ""

# The output of "coordd move status NAME --json". With it, a pod starts while coordd is down.
record: ""

# The Redis ports of the coordd nodes. Name each node, so that a proxy can leave one that stalls.
# If this is empty, an upgrade keeps the current endpoints. An installation uses the release
# "coordd" of its own namespace if there is one, and otherwise that of the namespace "default".
# "helm template" and Argo CD can look up neither, so they always use "default".
endpoints: [] # such as coordd-0.coordd-nodes.NAMESPACE.svc:7379

# A Secret that is mounted at /etc/coordd-proxy. Changed passwords apply without a restart.
secretName: coordd-proxy
tls: true # to coordd, with the Secret's key "ca.pem"
user: proxy # at coordd, with the key "password"; empty for a cluster without users
redisUser: default # with the key "redis-password"; empty for a Redis without AUTH

# One of these is required, because clients send their Redis passwords to the proxies.
listenTLS: false # for clients, with the Secret's keys "tls.crt" and "tls.key"
insecure: false # accept clients without TLS or a password, in a trusted network

# Further flags of "coordd proxy", such as --coordd-user=app.
extraArgs: []

replicas: 2
cpu: 500m
memory: 512Mi
# Further requests and limits of every container, such as {limits: {cpu: 4}} for a ResourceQuota.
resources: {}
nodeSelector: {}
tolerations: []
affinity: {}
podLabels: {}
podAnnotations: {}
serviceAccountName: "" # an existing one; its token is not mounted
extraVolumes: []
extraVolumeMounts: []

# Each replaces the whole default, which meets the "restricted" Pod Security Standard as user 65532.
# Where the platform assigns users and groups, as OpenShift does, set podSecurityContext to
# {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}.
podSecurityContext: {}
securityContext: {} # of the containers

# The Service to which clients connect.
service:
  type: ClusterIP
  labels: {}
  annotations: {}

# How long a terminating pod keeps serving while Services and load balancers stop routing to it.
drainSeconds: 5
# How long it stays ready before that, for a load balancer that resets the connections of unhealthy
# targets, as AWS's Network Load Balancer does.
preStopSeconds: 0

# Who may connect to the Redis port, as NetworkPolicy peers. Empty admits every source.
clients: []

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}

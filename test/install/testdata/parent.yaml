coordd:
  <<: &platform
    enabled: false
    podSecurityContext: {runAsNonRoot: true}
    securityContext: {runAsGroup: 1000}
    serviceAccountName: own
    resources: {limits: {cpu: 4}}
    extraVolumes: &volumes [{name: extra, emptyDir: {}}]
    extraVolumeMounts: &mounts [{name: extra, mountPath: /extra}]
  backup:
    enabled: true
    serviceAccountName: own
    extraVolumes: *volumes
    upload: {image: busybox, command: [cp, -r, /backup, /extra], volumeMounts: *mounts}
coordd-proxy:
  <<: *platform
  fullnameOverride: redis
  listenTLS: true
  record: '{"move": "shop"}'

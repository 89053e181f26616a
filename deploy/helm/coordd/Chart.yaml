apiVersion: v2
name: coordd
description: A distributed lock service with fencing tokens, for Redis clients and others.
type: application
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.30.0-0" # the image has no shell, so the preStop hook needs the sleep action
home: https://github.com/coordd/coordd

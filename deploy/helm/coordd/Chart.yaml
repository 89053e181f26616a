apiVersion: v2
name: coordd
description: A distributed lock service with fencing tokens, for Redis clients and others.
type: application
version: 0.16.0
appVersion: "0.16.0"
kubeVersion: ">=1.30.0-0"
home: https://github.com/coordd/coordd

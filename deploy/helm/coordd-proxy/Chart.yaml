apiVersion: v2
name: coordd-proxy
description: The proxies through which locks move from Redis to coordd.
type: application
version: 0.16.0
appVersion: "0.16.0"
home: https://github.com/coordd/coordd

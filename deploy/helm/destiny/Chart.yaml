apiVersion: v2
name: destiny
description: Replicas of a Byzantine fault-tolerant Destiny cluster
type: application
version: 0.9.1
appVersion: 0.9.1
kubeVersion: ">=1.25.0-0"

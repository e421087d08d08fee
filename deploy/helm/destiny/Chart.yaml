apiVersion: v2
name: destiny
description: Replicas of a Byzantine fault-tolerant Destiny cluster
type: application
version: 0.10.0
appVersion: 0.10.0
kubeVersion: ">=1.25.0-0"

apiVersion: v2
name: coterie
description: Coterie agents that elect their leader by a Lease and find each other through a headless Service.
type: application
version: 2.0.0
appVersion: 2.0.0
kubeVersion: ">=1.30.0-0"

# Each machine M gets a stateful set, a service and a volume, all named RELEASE-M, and needs a secret of that name (deploy/README.md).
# A single stateful set would have to give every pod the keys of all replicas.
machines: [0, 1, 2, 3]

image:
  # No image is published. Build one as deploy/README.md shows, and push it to your own registry.
  repository: destiny
  # The chart's appVersion if empty.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The path of your service's module in the image; the key-value store if empty.
program: ""

storage:
  size: 20Gi
  # The default class if empty. Every vote waits for this disk. It must be a block device, not NFS or SMB.
  className: ""

# The cache of the state follows limits.memory. Without that limit it follows the node's memory, and a large state
# can take 1.4 GiB more than this request.
resources:
  requests: { cpu: "1", memory: 1Gi }

# No two replicas on one value of this label. Empty allows it, for trials.
topologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []

# Makes a PodMonitor for the Prometheus operator.
podMonitor: false

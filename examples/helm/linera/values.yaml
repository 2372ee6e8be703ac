# docs/guides/deploy.md has instructions and lists what is untested.

# Required: the image built from the Containerfile and pushed to your registry.
image: ""
# Required: the region of this Kubernetes cluster, such as eu-west-1.
region: ""
# A Secret with ca.crt and ca.key, from `linera-admin cert create-ca`.
authority: linera-authority

# At least 3, unless `join` is set. Decommission the last pods before you scale down.
nodes: 3
# Set this before you use examples/scale-statefulset. `helm upgrade` then keeps the current number of pods, and ignores `nodes`.
autoscaled: false
# Nodes of an existing cluster in another region. If empty, the first three pods bootstrap a new cluster.
join: []
clusterDomain: cluster.local

storage:
  size: 100Gi
  className: ""
resources:
  requests: {cpu: 1, memory: 4Gi}
  limits: {memory: 4Gi}

# Additional names for the certificates of new nodes, such as the name of a load balancer.
names: []
# Additional flags for linera-node.
flags: []

# Backups need a bucket or a shared volume.
backup:
  # A prefix such as s3://bucket/linera, and a Secret whose key "credentials" contains the file for --backup-credentials.
  # The nodes pick up a changed Secret without a restart.
  s3: ""
  secret: ""
  # A ReadWriteMany PersistentVolumeClaim, which is mounted at /var/lib/linera-backups.
  claim: ""

# For key commands and sidecars. These are added to the pod unchanged.
serviceAccountName: ""
env: []
volumes: []
volumeMounts: []
sidecars: []

# docs/deploy.md has the steps, and says what was never run.

# Required: the image of the Containerfile, in your registry.
image: ""
# Required: the region of this Kubernetes cluster, such as eu-west-1.
region: ""
# A Secret with ca.crt and ca.key, from `linera-admin cert create-ca`.
authority: linera-authority

# At least 3, unless `join` is set. Decommission the last pods before you lower it.
nodes: 3
# Nodes of a cluster that runs in another region. Without them, the first three pods found a cluster.
join: []
clusterDomain: cluster.local

storage:
  size: 100Gi
  className: ""
resources:
  requests: {cpu: 1, memory: 4Gi}
  limits: {memory: 4Gi}

# More names for the certificate of a new node, such as a load balancer's.
names: []
# More flags of linera-node.
flags: []

# Backups need a bucket or a shared volume.
backup:
  # A prefix such as s3://bucket/linera, and a Secret with the key "credentials": the file of --backup-credentials.
  # The nodes pick up a changed Secret without a restart.
  s3: ""
  secret: ""
  # A ReadWriteMany PersistentVolumeClaim, which is mounted at /var/lib/linera-backups.
  claim: ""

# For key commands and sidecars. These are added to the pod as they are.
serviceAccountName: ""
env: []
volumes: []
volumeMounts: []
sidecars: []

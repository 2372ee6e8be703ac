# Three nodes with TLS on one machine, each labelled with a region. docs/guides/deploy.md has instructions and lists what is untested.
# If you copy this file, also copy ../helm/linera/start-node.
#
#     docker compose up -d && docker compose run --rm sql
name: linera

x-node: &node
  image: ${LINERA_IMAGE:-linera}
  pull_policy: never # build it from the Containerfile
  entrypoint: [bash, /start-node, --backup-to, /var/lib/linera-backups]
  configs: [{source: start-node, target: /start-node}]
  depends_on: {authority: {condition: service_completed_successfully}}
  restart: unless-stopped
  stop_grace_period: 1m
  healthcheck:
    test: [CMD, curl, -sfo, /dev/null, "http://127.0.0.1:8432/ready"]
    interval: 5s
    start_period: 1m

services:
  # Creates the certificate authority (CA) and the administrator's certificate on the first run.
  authority:
    image: ${LINERA_IMAGE:-linera}
    pull_policy: never
    entrypoint:
      - bash
      - -ec
      - |
        cd /var/lib/linera
        [ -e ca.key ] || linera-admin cert create-ca --certs .
        [ -e client.admin.key ] || linera-admin cert create-client admin --admin --certs .
    volumes: [authority:/var/lib/linera]

  west:
    <<: *node
    environment: {ADVERTISE: west, REGION: us-west-2, JOIN: "west,east,europe", LINERA_CERTS: /var/lib/linera/certs}
    volumes: [west:/var/lib/linera, authority:/authority:ro, backups:/var/lib/linera-backups]
    ports: [127.0.0.1:5432:5432, 127.0.0.1:8432:8432]

  east:
    <<: *node
    environment: {ADVERTISE: east, REGION: us-east-1, JOIN: "west,east,europe", LINERA_CERTS: /var/lib/linera/certs}
    volumes: [east:/var/lib/linera, authority:/authority:ro, backups:/var/lib/linera-backups]
    ports: [127.0.0.1:5433:5432, 127.0.0.1:8433:8432]

  europe:
    <<: *node
    environment: {ADVERTISE: europe, REGION: eu-west-1, JOIN: "west,east,europe", LINERA_CERTS: /var/lib/linera/certs}
    volumes: [europe:/var/lib/linera, authority:/authority:ro, backups:/var/lib/linera-backups]
    ports: [127.0.0.1:5434:5432, 127.0.0.1:8434:8432]

  sql:
    image: ${LINERA_IMAGE:-linera}
    pull_policy: never
    profiles: [client]
    entrypoint: [linera-sql, "postgresql://admin@west,east,europe/defaultdb"]
    environment:
      PGSSLMODE: verify-full
      PGSSLROOTCERT: /var/lib/linera/ca.crt
      PGSSLCERT: /var/lib/linera/client.admin.crt
      PGSSLKEY: /var/lib/linera/client.admin.key
    volumes: [authority:/var/lib/linera:ro]
    depends_on: {west: {condition: service_healthy}}

configs:
  start-node: {file: ../helm/linera/start-node}

volumes: {authority: {}, backups: {}, west: {}, east: {}, europe: {}}

# Three nodes with TLS on one machine, each labelled with a region. docs/deploy.md has the steps, and says what was never run.
#
#     docker compose up -d && docker compose run --rm sql
name: linera

x-node: &node
  image: ${LINERA_IMAGE:-linera}
  pull_policy: never # build it from the Containerfile
  entrypoint: [bash, /start-node]
  configs: [{source: start-node, target: /start-node}]
  depends_on: {authority: {condition: service_completed_successfully}}
  restart: unless-stopped
  stop_grace_period: 1m
  healthcheck:
    # The image has no curl.
    test: [CMD, bash, -c, 'exec 3<>/dev/tcp/127.0.0.1/8432 && printf "GET /ready HTTP/1.0\r\n\r\n" >&3 && head -n 1 <&3 | grep -q " 200 "']
    interval: 5s
    start_period: 1m

services:
  # Makes the authority and the administrator's certificate, once.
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
    environment: {ADVERTISE: west, REGION: us-west-2, JOIN: "west,east,europe"}
    volumes: [west:/var/lib/linera, authority:/authority:ro]
    ports: [127.0.0.1:5432:5432, 127.0.0.1:8432:8432]

  east:
    <<: *node
    environment: {ADVERTISE: east, REGION: us-east-1, JOIN: "west,east,europe"}
    volumes: [east:/var/lib/linera, authority:/authority:ro]
    ports: [127.0.0.1:5433:5432, 127.0.0.1:8433:8432]

  europe:
    <<: *node
    environment: {ADVERTISE: europe, REGION: eu-west-1, JOIN: "west,east,europe"}
    volumes: [europe:/var/lib/linera, authority:/authority:ro]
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

volumes: {authority: {}, west: {}, east: {}, europe: {}}

# An image with the Debian package in it, from a clone or an unpacked tarball:
#
#     podman build -t linera .                    # or: docker build -f Containerfile -t linera .
#     podman run -p 127.0.0.1:5432:5432 -v linera:/var/lib/linera linera --insecure
#     linera-sql -U postgres
#
# Arguments are more flags of linera-node. Without --insecure the node has TLS and wants passwords: see --password-file.
FROM debian:12-slim AS build
# npm fetches uPlot, which draws the charts of the console.
RUN apt-get update && apt-get install -y --no-install-recommends make npm ca-certificates
WORKDIR /src
COPY . .
RUN make deb

FROM debian:12-slim
COPY --from=build /src/linera_*.deb /tmp/
# Kubernetes can check runAsNonRoot only for a number. 100 and 101 are what the package would get, so existing volumes keep their owner.
RUN groupadd --system --gid 101 linera && useradd --system --uid 100 --gid 101 --home-dir /var/lib/linera --shell /usr/sbin/nologin linera
# vault-store-key needs curl and jq.
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /tmp/linera_*.deb curl jq && \
    rm -rf /tmp/linera_*.deb /var/lib/apt/lists/*
USER 100:101
VOLUME /var/lib/linera
# For clients inside the container: a node that listens beyond loopback asks superusers for credentials.
ENV LINERA_CERTS=/var/lib/linera/certs
EXPOSE 5432 7432 8432
ENTRYPOINT ["linera-node", "--store", "/var/lib/linera", "--user", "postgres", \
    "--sql", "0.0.0.0:5432", "--rpc", "0.0.0.0:7432", "--http", "0.0.0.0:8432"]

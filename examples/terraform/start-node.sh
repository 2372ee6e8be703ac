#!/bin/bash
# The first boot of a node: install the package, and start the service. main.tf puts the variables in front of this text.
set -euo pipefail

package=$(mktemp --suffix .deb)
curl --fail --silent --show-error --location --retry 10 --output "$package" "$PACKAGE_URL"
sha256sum --check --quiet <<<"$PACKAGE_SHA256  $package"
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install -y -o DPkg::Lock::Timeout=300 "$package"
rm "$package"

# With the authority's key, the node signs and renews its own certificate.
install -d -o linera -g linera -m 700 /var/lib/linera/certs
install -o linera -g linera -m 600 /dev/stdin /var/lib/linera/certs/ca.crt <<<"$CA_CRT"
install -o linera -g linera -m 600 /dev/stdin /var/lib/linera/certs/ca.key <<<"$CA_KEY"

options="--sql $ADDRESS:5432 --rpc $ADDRESS:7432 --http $ADDRESS:8432 --user admin --locality $LOCALITY --join $JOIN${EXPECT:+ --expect $EXPECT}"
echo "LINERA_NODE_OPTIONS=\"$options\"" >/etc/default/linera-node
systemctl enable --now --no-block linera-node

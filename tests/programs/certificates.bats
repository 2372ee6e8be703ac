#!/usr/bin/env bats
# Certificates and join tokens on real nodes: each guard with the input that it must refuse.
load common
load cluster
load named-nodes

# refused REASON FLAG...: a new node that wants to join node a ends, and says why.
refused() {
    run timeout 30 linera-node --store "$(mktemp -d -p .)" --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc 127.0.0.1:0 --join "$(address a rpc)" "${@:2}" 3>&-
    echo "$output"
    [[ $status == [12] && ${lines[-1]} == *"$1"* ]]
}
# The same, and node a logs the reason too. It suppresses lines that follow each other closely.
refused_and_logged() { eventually refused_once "$@"; }
refused_once() { refused "$@" && grep -q "connection of a node refused.*$1" a.log; }

serial() { openssl x509 -noout -serial -in "$1" | cut -d= -f2; }
shown_by() { openssl s_client -connect "$(address "$1" rpc)" </dev/null 2>/dev/null | serial /dev/stdin; }
shows() { [ "$(shown_by "$1")" = "$(serial "$2")" ]; }
doctor_says() { admin "$1" doctor --format json | grep -q "$2"; }

@test "a node that listens beyond loopback makes an authority; its token brings in a node, and appears in no output" {
    start a --rpc 0.0.0.0:0 --advertise 127.0.0.1 --log-level debug
    start b --join "127.0.0.1:$(address a rpc | cut -d: -f2)" --token @a/certs/join-token --log-level debug
    [ "$(sql b 'select 1')" = 1 ]
    eventually test -e b/certs/ca.key
    openssl verify -x509_strict -CAfile a/certs/ca.crt b/certs/node.crt a/certs/client.postgres.crt
    [ "$(stat -c %a a/certs/{join-token,*.key} b/certs/*.key | sort -u)" = 600 ]
    [ "$(files_with -F "$(cut -d. -f3 a/certs/join-token)" .)" = ./a/certs/join-token ]
    [ "$(files_with -F "$(sed -n 3p a/certs/ca.key)" . | sort | xargs)" = './a/certs/ca.key ./b/certs/ca.key' ]
    stop b
    start b --token @a-file-that-is-gone
}

@test "a node without TLS, without a token, or with a certificate of another authority is refused" {
    start a --certs a/certs
    refused_and_logged 'TLS is required'
    refused 'without a certificate or a join token' --certs empty
    linera-admin cert create-ca --certs other
    linera-admin cert create-node localhost --certs other --out foreign
    refused 'another authority' --certs foreign
    cat a/certs/ca.crt >>foreign/ca.crt # now node a is the side that objects
    refused_and_logged 'another authority' --certs foreign
    mkdir posing
    cp a/certs/ca.crt posing
    for kind in crt key; do cp "a/certs/client.postgres.$kind" "posing/node.$kind"; done
    refused "not a node's" --certs posing
    fails 'alert protocol version' openssl s_client -tls1_2 -connect "$(address a rpc)" </dev/null
    [ "$(admin a node list --format json | jq '.nodes | length')" = 1 ]
}

@test "a token that is expired, revoked, changed, used up or of another cluster is refused" {
    start a --certs a/certs
    admin a join-token create --valid 1s >short
    admin a join-token create --format json >made
    admin a join-token revoke "$(jq -r .join_token.id made)"
    refused_and_logged 'token is revoked' --token "$(jq -r .join_token.token made)"
    eventually eval 'admin a join-token list | grep -q expired'
    refused_and_logged 'token is expired' --token @short
    refused 'token is unknown' --token "$(<short)0"
    refused 'token is malformed' --token a/certs/join-token
    linera-admin cert init --certs other
    refused 'another authority than the join token' --token @other/join-token
    admin a join-token create >once
    refused 'holds the authority of another cluster' --token @once --certs other
    refused 'node 1 runs at' --token @once --advertise 127.0.0.1 --rpc "127.0.0.2:$(address a rpc | cut -d: -f2)"
    join b a --token @once
    eventually test -e b/certs/ca.key
    refused 'token is used up' --token @once
    refused 'token is used up' --token @once --join "$(address b rpc)"
}

@test "three new nodes bootstrap a cluster with one token from cert init" {
    local at
    read -ra at < <(free_ports | sed -E 's/ [0-9]+$//; s/[0-9]+/127.0.0.1:&/g')
    local flags=(--join "${at[0]},${at[1]},${at[2]}" --expect 3 --token @made/join-token)
    linera-admin cert init --certs made --uses 2
    fails 'has an authority already' linera-admin cert init --certs made
    launch b --rpc "${at[1]}" "${flags[@]}"
    launch c --rpc "${at[2]}" "${flags[@]}"
    start a --rpc "${at[0]}" "${flags[@]}" --certs made
    eventually test -s b.ready -a -s c.ready
    refused 'token is used up' --token @made/join-token
}

@test "the cluster admits nodes after its first node is lost, and a damaged store is rebuilt without a token" {
    three_with_tls
    stop a
    rm -r a
    admin b join-token create >token
    eventually doctor_says b 'add a node with --join and --token'
    refused 'TLS is required' --store a --join "$(address c rpc)" --log-level info
    [[ -e a/identity && $output != *'node stopped'* ]]
    join a c --token @token
    [ -e a/certs/tls-only ] # the refused start has not made it a node that ran without TLS
    stop a
    touch a/damaged
    start a
    [ "$(address a node)" = 5 ]
    refused 'TLS is required'
}

# Writes through one node, by new connections that trust only ./trusted.crt, until ./load.stop appears.
keep_writing() {
    until [ -e load.stop ]; do
        sql "$1" 'begin; insert into t default values; commit' 'sslmode=verify-full&sslrootcert=trusted.crt' 2>>load.errors && echo >>load.done
    done
}
has_written() { [ "$(wc -l <load.done)" -ge "$1" ]; }
await_writes() { eventually has_written $(($(wc -l <load.done) + 6)); }

@test "certificates and the authority are rotated and revoked under load without a failed statement" {
    local writers=() broken
    three_with_tls
    cp -r b/certs old
    cp a/certs/ca.crt trusted.crt
    touch load.done
    for name in a b c; do
        keep_writing $name 3>&- &
        writers+=($!)
    done
    await_writes
    broken=$(cat ./*.log | grep -c 'connection.* ended' || true)

    fails 'node 2 depends on' admin a cert revoke "$(serial old/node.crt)" --yes
    admin a cert rotate
    [ "$(shown_by b)" != "$(serial old/node.crt)" ]
    admin a cert revoke "$(serial old/node.crt)" --yes
    await_writes
    fails 'depends on' admin a cert revoke "$(serial old/ca.crt)" --yes
    admin b cert rotate --authority
    await_writes
    cp c/certs/ca.crt next.crt && mv next.crt trusted.crt
    await_writes
    admin c cert revoke "$(serial old/ca.crt)" --yes
    await_writes

    touch load.stop
    wait "${writers[@]}"
    diff /dev/null load.errors
    [ "$(sql a 'select count(*) from t')" = "$(wc -l <load.done)" ]
    [ "$(cat ./*.log | grep -c 'connection.* ended')" = "$broken" ]
    [ "$(grep -c BEGIN a/certs/ca.crt)" = 1 ]
    refused 'another authority' --certs old
}

@test "a node that has missed a rotation of the authority catches up; after a revocation it needs a token" {
    three_with_tls
    first=$(serial a/certs/ca.crt)
    stop c
    admin a cert rotate --authority
    fails 'node 3 does not answer' admin a cert revoke "$first" --yes
    start c
    eventually cmp -s a/certs/ca.key c/certs/ca.key
    admin a cert revoke "$first" --yes
    second=$(serial a/certs/ca.crt)
    stop c
    admin a cert rotate --authority
    admin a cert revoke "$second" --force --yes
    launch c
    eventually grep -q 'needs --join and --token' c.log
    eventually doctor_says a 'with --join and --token'
    stop c
    start c --token "$(admin a join-token create)"
    [ "$(address c node)" = 3 ]
}

@test "a revoked certificate is refused, also after a restart" {
    start a --certs a/certs
    linera-admin cert create-client postgres --certs a/certs --out client
    linera-admin cert create-node localhost --certs a/certs --out spare
    local with='sslmode=verify-full&sslrootcert=client/ca.crt&sslcert=client/client.postgres.crt&sslkey=client/client.postgres.key'
    sql a 'select 1' "$with"
    fails 'hexadecimal digits' admin a cert revoke xyz --yes
    admin a cert revoke "$(serial client/client.postgres.crt)" --yes
    admin a cert revoke "$(serial spare/node.crt | tr A-F a-f)" --yes
    stop a
    start a
    fails 'certificate revoked' sql a 'select 1' "$with"
    refused_and_logged 'revoked' --certs spare
}

@test "a node with a certificate needs no token, and renews it with all its names" {
    start a --certs a/certs
    fails 'neither a host name' linera-admin cert create-node 'db,URI:x' --certs a/certs --out b/certs
    fails 'no slash' linera-admin cert create-client ../x --certs a/certs
    linera-admin cert create-node db.example --valid 1h --certs a/certs --out b/certs
    join b a
    eventually openssl x509 -checkend 86400 -in b/certs/node.crt
    openssl verify -CAfile a/certs/ca.crt -verify_hostname db.example b/certs/node.crt
    eventually shows b b/certs/node.crt
}

# own_certificate DIRECTORY DAYS: the command of the runbook.
own_certificate() {
    mkdir -p "$1"
    cp ca.crt "$1"
    openssl req -x509 -CA ca.crt -CAkey ca.key -days "$2" -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /OU=linera-node/CN=db \
        -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1 -keyout "$1/node.key" -out "$1/node.crt" 2>/dev/null
}

@test "an own authority works without its key; doctor warns before expiry; a broken file leaves the old certificate in use" {
    openssl req -x509 -newkey rsa:2048 -noenc -days 900 -subj /CN=ours -keyout ca.key -out ca.crt 2>/dev/null
    own_certificate of-a 300
    own_certificate of-b 5
    start a --certs of-a
    join b a --certs of-b
    eventually doctor_says a certificate-expires
    fails "authority's key" admin a cert rotate
    fails "authority's key" admin a join-token create
    mv of-b/node.crt before.crt
    head -5 before.crt >of-b/node.crt
    eventually doctor_says a certificate-files
    shows b before.crt
    own_certificate of-b 300
    eventually shows b of-b/node.crt
    run admin a doctor
    [[ $output != *certificate* ]]
}

@test "a cluster on loopback moves to TLS node by node, and then refuses plain peers" {
    start a
    join b a
    join c a
    eventually has_three_copies
    sql a 'create table t (k serial primary key)'
    linera-admin cert init --certs a/certs
    for name in a b c; do
        [ ! -e a/certs/tls-only ]
        stop $name
        start $name --token @a/certs/join-token
        for gateway in a b c; do sql $gateway 'insert into t default values'; done
        [ $name = c ] || doctor_says a plain-peers
    done
    eventually test -e a/certs/tls-only -a -e b/certs/tls-only -a -e c/certs/tls-only
    stop a
    start a
    refused 'TLS is required'
}

@test "--insecure warns at each start" {
    for _ in 1 2; do
        start a --insecure
        stop a
    done
    [ "$(grep -c 'insecure: anyone' a.log)" = 2 ]
    [ ! -e a/certs ]
}

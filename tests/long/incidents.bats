#!/usr/bin/env bats
# Six incidents, as seen by an operator who does not know the cause: the doctor's first finding names the cause within 30 s, and its
# advice resolves it. The cluster has TLS and passwords, and does not trust loopback.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster
load ../programs/named-nodes

secure_cluster() {
    three_with_tls --chaos
    sql a "create user app password 'app-secret'; create user watcher in role pg_monitor;
           create table stock (item text primary key, n int); insert into stock values ('MARK', 0), ('other', 0); grant all on stock to app"
    as_admin a settings set auth.rules "$STRICT_RULES"
    as_admin a token create watcher >watcher.token
    install -D -t trusting a/certs/ca.crt
    eventually is_well
}

# The operator has a monitor's token. Without a quorum it takes the administrator's certificate, as the runbook says.
as_watcher() { LINERA_API_TOKEN_FILE=watcher.token linera-admin --http "https://$(address a http)" --certs trusting "$@"; }
ASK=(as_watcher)
is_well() { "${ASK[@]}" doctor >findings 2>/dev/null; }
is_first() {
    "${ASK[@]}" doctor -F json 2>/dev/null | jq '.findings[0]' >finding
    [ "$(jq -r .rule finding)" = "$1" ]
}
# names RULE PATTERN: within 30 s of the call.
names() {
    local since=$SECONDS
    eventually is_first "$1" || { cat finding; return 1; }
    echo "# $1 after $((SECONDS - since)) s: $(jq -r '.what + "; " + .advice' finding)" >&3
    # shellcheck disable=SC2053 # a pattern
    [[ $(jq -r .what finding) == $2 ]]
}
follow_advice() {
    local words
    read -ra words < <(jq -r '.advice | sub(".*linera-admin "; "")' finding)
    as_admin a "${words[@]}"
}
app_at() { echo "postgresql://app:app-secret@$(address "$1" sql)/defaultdb?sslmode=require"; }
app() { psql -X -qAt "$(app_at "$1")" -c "$2"; }
fault() { curl -fsS --cacert a/certs/ca.crt --cert a/certs/client.postgres.crt --key a/certs/client.postgres.key "https://$(address "$1" http)/api/v1/faults" "${@:2}"; }
crash() {
    kill -KILL "$(<"$1.pid")"
    wait "$(<"$1.pid")" || true
    rm "$1.pid"
}
keep_writing() {
    while [ ! -e load.stop ]; do app a 'insert into stock values (random(), 0)' || true; sleep 0.2; done >/dev/null 2>&1 3>&- &
}

@test "the doctor names a blocker, a long transaction and a hot key, and a monitor sees no value of theirs" {
    secure_cluster
    { echo "begin; update stock set n = 1 where item = 'MARK';"; until [ -e load.stop ]; do sleep 0.2; done; } 3>&- | psql -Xq "$(app_at b)" 3>&- &
    is_open() { as_watcher session list --state open | grep -q 'update stock'; }
    eventually is_open
    as_admin a settings set doctor.long_transaction_ms 1000
    names long-transaction 'session 2* (app, psql; idle in transaction for * s) has been in one transaction for *'
    as_admin a settings reset doctor.long_transaction_ms
    app c "update stock set n = 2 where item = 'MARK'" 3>&- &
    waiter=$!
    names blocker 'session 2* (app, psql; idle in transaction for * s) blocks 1 session; * for a row of defaultdb.public.stock; *update stock*'
    { cat finding; as_watcher locks; as_watcher session list; } >seen
    run -4 as_watcher session kill "$(jq .session finding)"
    follow_advice
    wait "$waiter"
    eventually is_well

    echo "update stock set n = n + 1 where item = 'MARK'" >hot.sql
    pgbench -n -c 8 -T 300 -f hot.sql --max-tries 0 "$(app_at b)" >/dev/null 2>&1 3>&- &
    load=$!
    names hot-key 'one key of defaultdb.public.stock is hot: *statement: update stock set n = n + ?1 where item = ?2'
    { cat finding; as_watcher range list --hot -F table; as_watcher statement top; as_watcher events; } >>seen
    run -4 as_watcher range list --hot --values
    [[ $(as_admin a range list --hot --values -F table) == *'item = MARK'*'update stock set'* ]]
    as_admin a debug zip report.zip
    kill "$load"
    eventually is_well
    unzip -q report.zip
    refute grep -ri -e MARK -e 4d41524b -e app-secret seen linera-debug ./*.log
}

@test "the doctor names a slow disk and a full one" {
    secure_cluster
    keep_writing
    fault c -d '{"kind": "disk-slow", "ms": 300}'
    names slow-disk 'the disk of node 3 is slow: *'
    run -5 as_admin a check disk -F tsv
    [[ $(grep 'is slow' <<<"$output") == 3* ]]
    follow_advice
    fault c -X DELETE
    as_admin a node undrain 3
    eventually is_well

    stop b
    BAD_DISK_FULL=$PWD/space BAD_DISK_LEFT=$PWD/space on_bad_disk start b --chaos
    eventually is_well
    echo 0 >space
    names store-read-only 'store 2 of node 2 rejects writes: its disk is full'
    run -5 as_admin a check disk -F tsv
    [[ $(grep -i 'no space' <<<"$output") == 2* ]]
    rm space
    eventually is_well
}

@test "the doctor names a dead node and a lost quorum" {
    secure_cluster
    crash c
    names node-down 'node 3 has *'
    crash b
    ASK=(as_admin a)
    names quorum-lost 'range 1 is unavailable: 1 of its 3 voters are live'
    as_admin a locks
    as_admin a debug zip report.zip
    unzip -p report.zip linera-debug/findings.json | grep -q quorum-lost
    launch b --chaos
    launch c --chaos
    eventually is_well
    app a 'update stock set n = 3'
}

@test "the doctor names a worker that has stalled" {
    start a
    sql a 'select count(*) from generate_series(1, 100000000000)' 3>&- &
    has_stalled() {
        kill -STOP "$(<a.pid)"
        sleep 2.1
        kill -CONT "$(<a.pid)"
        admin a doctor -F json | jq -e '.notes[] | select(.rule == "worker-stalled") | .what | test("its process was stalled")'
    }
    until_true 60 has_stalled
    admin a session kill "$(admin a session list -F tsv --no-header | cut -f 1)"
}

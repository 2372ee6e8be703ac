#!/usr/bin/env bats
# linera-admin backup and restore as an operator uses them, with a directory. tests/long/backup-verbs.bats has what takes longer.
bats_require_minimum_version 1.5.0
load common
load cluster
load backup-verbs

@test "full and incremental backups are listed, shown, verified, and restored into another cluster" {
    new_node
    make_shop
    full=$(linera-admin backup create backups/a --incremental | cut -f 1)
    shop 'delete from orders where id > 4000'
    second=$(create --incremental)
    [ "$(kinds)" = 'full incremental' ]
    [ "$(json '.backup | .id + " " + .parent + " " + .scope' backup show "$URL")" = "$second $full cluster" ]
    [ "$(json .backup.id backup show "$URL" "${full:0:8}")" = "$full" ]
    [ "$(json '.places[] | .url + " " + .last_backup' backup status)" = "$URL $second" ]
    fails 0 'no faults' backup verify "$URL"
    job=$(linera-admin backup create "$URL-2" --database shop --table orders --detach | cut -f 1)
    soon has succeeded json .job.state job show "$job"
    soon fails 0 "job $job (backup) has succeeded" events
    "$BATS_TEST_DIRNAME/check-openapi" "$ROOT/docs/openapi.yaml" "$LINERA_HTTP" "url=$URL" \
        archives faults warnings notes findings schedules sessions refusals tenants tokens entries violations errors slots subscriptions waits

    new_node
    [ "$(json .job.state restore "$URL")" = succeeded ]
    [ "$(shop 'select count(*) from orders')" = 4000 ]
    soon fails 0 '(restore from backup) has succeeded' events
    fails 1 'exists' restore "$URL" --database shop
    linera-admin restore "$URL" --backup "$full" --database shop --table orders --into before
    linera-admin restore "$URL-2" --database shop --table orders --into again
    [ "$(shop 'select (select count(*) from before), count(*) from again')" = '5000|4000' ]
}

@test "the archive restores a time in each of its forms, and the doctor names it when it stalls or is paused" {
    new_node
    make_shop
    job=$(json .job.id backup archive "$URL" --interval 100ms)
    soon has current json '.places[0].archive' backup status
    exact=$(shop 'delete from orders where id > 10' && q 'select linera_hlc()')
    time=$(q 'select now()')
    shop 'drop table orders'
    soon is_archived "$(q 'select linera_hlc()')"
    [ "$(json '.archives | length' backup list "$URL")" = 1 ]
    [[ $(rules) != *job* && $(rules) != *archive* ]]
    linera-admin restore "$URL" --as-of "$exact" --database shop --table orders
    linera-admin restore "$URL" --as-of "$time" --database shop --into shop2
    [ "$(shop 'select count(*) from orders') $(PGDATABASE=shop2 q 'select count(*) from orders')" = '10 10' ]
    [ "$(json '.tables[] | select(.table == "public.orders").rows' backup verify "$URL" --restore --as-of "$exact")" = 10 ]
    fails 1 'These can be restored: any time from' restore "$URL" --as-of -1d --database shop --into shop3
    fails 1 'with its zone' restore "$URL" --as-of '2030-01-31 09:00'

    linera-admin job pause "$job"
    [ "$(rules)" = archive-paused ]
    mv "$URL" moved && touch "$URL"
    linera-admin job resume "$job"
    soon has archive-stalled rules
    rm "$URL" && mv moved "$URL"
    soon has '' rules
    linera-admin job cancel "$job"
    [ "$(json '.places[0].archive' backup status)" = null ]
}

@test "a backup that is forgotten or lost does not count, and the archive replaces it" {
    new_node
    make_shop
    linera-admin backup forget "$URL" "$(create)"
    [ "$(json '.places | length' backup status)" = 0 ]

    first=$(create)
    linera-admin backup archive "$URL" --interval 100ms
    soon has current json '.places[0].archive' backup status
    rm "$URL/backups/$first" # as another cluster's forget does, or a bucket's expiry rule
    soon has full kinds
    shop 'delete from orders where id > 10'
    soon is_archived "$(q 'select linera_hlc()')"
    linera-admin restore "$URL" --database shop --into shop2
    [ "$(PGDATABASE=shop2 q 'select count(*) from orders')" = 10 ]
    fails 0 'has lost its last backup' events
}

@test "a backup is not treated as lost when its directory is unmounted just before the archive reads it" {
    export BAD_DISK_UNMOUNT=$URL
    on_bad_disk new_node
    make_shop
    linera-admin backup archive "$URL" --interval 100ms
    soon has current json '.places[0].archive' backup status
    mkdir "$URL.away"
    soon test ! -e "$URL" # `backup status` reads the backup too, and must not come first
    soon has stalled json '.places[0].archive' backup status
    [[ $(linera-admin events) != *'has lost its last backup'* ]]

    mv -T "$URL.away" "$URL"
    soon is_archived "$(q 'select linera_hlc()')"
    [ "$(kinds)" = full ]
}

@test "an increment does not build on a chain that lacks a file or a manifest" {
    new_node
    make_shop
    for lost in 'data/ID/*-0' backups/ID; do
        full=$(create)
        [ "$(json .backup.kind backup create "$URL" --incremental)" = incremental ]
        # shellcheck disable=SC2086 # it is a pattern
        rm "$URL"/${lost/ID/$full}
        [ "$(json .backup.kind backup create "$URL" --incremental)" = full ]
    done
    fails 0 'cannot be continued' events
}

@test "an archive whose directory is permanently lost starts again, as the doctor advises" {
    new_node
    make_shop
    job=$(json .job.id backup archive "$URL" --interval 100ms)
    soon has current json '.places[0].archive' backup status
    mv "$URL" lost
    soon has archive-stalled rules
    fails 5 "job cancel $job" doctor
    linera-admin job cancel "$job"
    soon has cancelled json .job.state job show "$job"
    linera-admin backup archive "$URL" --interval 100ms
    soon is_archived "$(q 'select linera_hlc()')"
    linera-admin restore "$URL" --database shop --into shop2
}

@test "a new cluster's backup of itself does not hide the lost cluster, and the error for a missing table names the restore point" {
    new_node
    make_shop
    old=$(create)
    new_node
    create
    fails 1 '(this one) has backup' restore "$URL"
    fails 1 'Choose another restore point' restore "$URL" --database shop
    linera-admin restore "$URL" --backup "$old"
    [ "$(shop 'select count(*) from orders')" = 5000 ]

    shop 'create table "Or""d.ers" (k int)'
    linera-admin backup create "$URL-2" --database shop --table '"Or""d.ers"'
    fails 0 'no faults' backup verify "$URL-2" --restore
}

@test "forget keeps what kept backups need, and prune frees the rest" {
    new_node
    make_shop
    first=$(create)
    create --incremental
    create
    shop 'delete from orders where id = 1'
    create --incremental
    fails 1 'either the ids' backup forget "$URL"
    fails 1 'either the ids' backup forget "$URL" "$first" --keep-last 1
    fails 1 'need' backup forget "$URL" "$first"
    fails 0 'would forget 2 backups' backup forget "$URL" --keep-last 1 --dry-run --prune
    fails 0 'forgot 2 backups' backup forget "$URL" --keep-daily 1
    [ "$(kinds)" = 'full incremental' ]
    size=$(json .pruned.size_bytes backup prune "$URL" --dry-run)
    [ "$size" -gt 0 ]
    [ "$(json .pruned.size_bytes backup prune "$URL")" = "$size" ]
    fails 0 'forgot 1 backup, and freed' backup forget "$URL" latest --prune
    [ "$(json .pruned.objects backup prune "$URL")" = 0 ]
    fails 0 'no faults' backup verify "$URL"
}

@test "an encrypted store needs a key, which stays with the operator; a wrong key is named" {
    openssl rand -hex 32 >other
    new_node store --store-key other --log-level debug
    linera-admin settings set audit.classes control
    make_shop
    fails 1 'key' backup create "$URL"
    fails 1 'key' backup archive "$URL"
    fails 1 'key' backup schedule create s "$URL" --every 1d
    fails 1 'could not read the backup key' backup create "$URL" --key "$(<key)"
    [[ $stderr != *"$(<key)"* ]]
    fails 1 'not a valid public key' backup create "$URL" --public-key "$(printf '%064d' 0)"
    half=$(linera-admin backup public-key --key key)
    fails 1 'not the key itself' backup create "$URL" --public-key "$(<key)"
    fails 1 'not a valid public key' backup create "$URL" --public-key "$(tr 0-9a-f 1-9a-f0 <<<"${half:0:1}")${half:1}"
    create --public-key "$half"
    create --incremental --key '|cat key'
    [ "$(json '[.backups[] | select(.encrypted).kind] | join(" ")' backup list "$URL")" = 'full incremental' ]
    fails 1 'key' restore "$URL" --database shop --into copy
    fails 1 'wrong key' restore "$URL" --database shop --into copy --key other
    fails 5 'wrong key' backup verify "$URL" --key other
    fails 1 'wrong key' backup verify "$URL" --key other --restore
    fails 0 'no faults' backup verify "$URL" --key key
    fails 0 'no faults' backup verify "$URL" --key key --restore
    linera-admin restore "$URL" --database shop --into copy --key key
    fails 1 '' backup create 's3://id:hunter2@backups/a' --key key
    { linera-admin audit tail -F json; linera-admin job list -F json; linera-admin events; echo "$stderr"; } >told
    grep -q "backup create.*$URL\|$URL.*backup create" told
    run -1 files_with -e "$(<key)" -e hunter2 told node.err backups
    run -1 files_with "$(q "select md5('1')")" backups
}

@test "an archive without a key writes nothing after a restore into an encrypted store" {
    new_node
    linera-admin backup archive "$URL" --interval 100ms
    soon has current json '.places[0].archive' backup status
    new_node store --store-key key
    linera-admin restore "$URL"
    find "$URL" | sort >before
    job=$(json '.places[0].archive_job' backup status)
    linera-admin job resume "$job"
    soon has stalled json '.places[0].archive' backup status
    fails 5 'has no key' doctor
    linera-admin job cancel "$job"
    soon has cancelled json .job.state job show "$job"
    find "$URL" | sort | diff before -
}

@test "verify, its restore test and restore all name a flipped byte and a missing file" {
    new_node
    make_shop
    create
    file=$(largest_file)
    python3 -c 'import sys; f = open(sys.argv[1], "r+b"); b = f.read(1000)[-1]; f.seek(999); f.write(bytes([b ^ 1]))' "$file"
    for _ in flipped missing; do
        fails 5 "${file##*/}" backup verify "$URL"
        fails 5 "${file##*/}" backup verify "$URL" --restore
        fails 1 "${file##*/}" restore "$URL" --database shop --into copy
        rm -f "$file"
    done
    [ "$(q "select count(*) from pg_database where datname = 'copy'")" = 0 ]
    [ "$(json '.places[0].proven_time' backup status)" = null ]
    [ -z "$(ls scratch)" ]
}

@test "the doctor names a node that may not write where the others do" {
    new_node store
    start_node "$PWD/second" --join "$(jq -r .rpc <<<"$READY")"
    missing() { json '[.findings[] | select(.rule == "backup-to-missing").what] | join("; ")' doctor; }
    soon has 'node 2 has no --backup-to, unlike node 1' missing
    linera-admin backup schedule create nightly "$URL" --every 1d
    soon has "node 2 has no --backup-to that allows $URL" missing
    linera-admin backup schedule pause nightly
    soon has 'node 2 has no --backup-to, unlike node 1' missing
    end_node
    start_node "$PWD/second" --backup-to "$PWD/elsewhere"
    soon has '' missing
}

@test "other locations, other roles and wrong arguments are refused" {
    new_node
    mkdir outside && ln -s ../outside backups/link
    for verb in 'backup create' 'backup archive' 'backup list' 'backup show' 'backup verify' 'backup prune' restore; do
        # shellcheck disable=SC2086 # words
        fails 4 '--backup-to' $verb "$PWD/outside"
    done
    fails 4 '--backup-to' backup schedule create s "$PWD/backups2" --every 1d
    fails 1 '..' backup create "$PWD/backups/../outside"
    run ! linera-admin backup create "$PWD/backups/link/a"
    [ -z "$(ls outside)" ]
    fails 1 'there is no backup' backup verify "$URL"
    fails 1 'there is no backup' backup show "$URL"
    fails 1 'there is no backup' backup forget "$URL" --keep-last 1
    fails 2 'greater than 0' backup forget "$URL" --keep-last 0
    fails 1 'no backup' restore "$URL"
    fails 1 'does not exist' backup create "$URL" --database nothing
    fails 1 '--database' backup create "$URL" --table t
    fails 2 'expected "backup create URL"' backup create
    fails 2 'unknown command "backup schedule stop"' backup schedule stop s
    fails 2 'requires --every' backup schedule create s "$URL"
    fails 2 'require --restore' backup verify "$URL" --as-of -1s
    fails 1 'multiple' backup schedule create s "$URL" --every 7h --full-every 1d
    fails 1 'time of day' backup schedule create s "$URL" --every 1d --at 24:00
    fails 1 'letters' backup schedule create 'a b' "$URL" --every 1d
    fails 1 'does not exist' backup schedule pause s
    [[ $(linera-admin backup schedule --help) == *'backup schedule pause NAME'* ]]

    q 'create role watcher login in role pg_monitor'
    linera-admin operations -F json | jq -r '.operations[] | select(.path // "" | test("backup|restore")) | .method + " " + .path' >routes
    [ "$(wc -l <routes)" -ge 15 ]
    while read -r method path; do
        [ "$(curl -s -u watcher: -X "$method" "$LINERA_HTTP${path/\{name\}/s}" | jq .status)" = 403 ]
    done <routes
}

@test "verify --restore needs no cluster, reports its restore test to one if there is one, and leaves nothing behind" {
    new_node
    make_shop
    create --database shop
    refute grep proven < <(curl -s "$LINERA_HTTP/metrics")
    [ "$(linera-admin backup verify "$URL" --restore)" = $'shop\tpublic.empty\t0\nshop\tpublic.orders\t5000' ]
    [ "$(json '.places[0] | .proven_time == .last_time' backup status)" = true ]
    curl -s "$LINERA_HTTP/metrics" | grep '^linera_backup_proven_age_seconds [0-9]'
    create --database shop --table orders
    new_node
    fails 0 'of another cluster' backup verify "$URL" --restore
    end_node
    unset LINERA_HTTP
    [ "$(json '[.recorded, .tables[].rows] | join(" ")' backup verify "$URL" --restore)" = 'false 5000' ]
    [ -z "$(ls scratch)" ]
}

@test "a signal ends the scratch node and removes its directory" {
    mkfifo credentials # the node waits at it
    linera-admin backup verify s3://backups/a --restore --backup-credentials credentials 3>&- &
    local admin=$! code=0
    soon compgen -G 'scratch/*'
    soon pgrep -P "$admin" >child
    [ "$(stat -c %a scratch/*)" = 700 ]
    kill -TERM "$admin"
    wait "$admin" || code=$?
    [ "$code" -eq 130 ]
    [ ! -e "/proc/$(<child)" ]
    [ -z "$(ls scratch)" ]
}

@test "a node with --admin-only lets in no other user of its machine" {
    start_node store --admin-only
    run ! q 'select 1'
    [[ $output == *"administrator's certificate"* ]]
    for scheme in http https; do
        [ "$(curl -s --cacert store/certs/ca.crt -u postgres: "$scheme://127.0.0.1:$HTTP_PORT/api/v1/jobs" | jq .status)" = 401 ]
    done
    linera-admin job list --http "127.0.0.1:$HTTP_PORT" --certs store/certs
}

@test "the doctor notes data without a backup, and keeps its exit code" {
    new_node store
    linera-admin settings set range.replicas 1
    [ "$(json '.notes | length' doctor)" = 0 ]
    q "create table big as select i, (select string_agg(md5((i + k)::text), '') from generate_series(1, 30) k) from generate_series(1, 12000) i"
    run -0 --separate-stderr linera-admin doctor
    [[ -z $output && $stderr == 'note: the cluster has about '*' of data and no backup'* ]]
    create
    [ "$(json '.notes | length' doctor)" = 0 ]
}

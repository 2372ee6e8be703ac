#!/usr/bin/env bats
# Backups and the archive when history is discarded: gaps, PURGE, windows of 0. Also bulk work, memory use, and how nodes divide the work.
bats_require_minimum_version 1.5.0
load ../programs/common
load ../programs/cluster
load ../programs/backup-verbs
load ../programs/capture

archive() { JOB=$(json .job.id backup archive "$URL" --interval 100ms) && catch_up; }
has_event() { curl -s "$LINERA_HTTP/api/v1/events?limit=1000" | grep -q "$1"; }
has_finding() { [[ " $(rules) " == *" $1 "* ]]; }
erased() { has t q "select bool_and(state = 'succeeded') from linera_catalog.jobs where kind = 'erasure'"; }

@test "a stalled archive is reported, loses its pin to a full disk, and continues after a gap" {
    export BAD_DISK_FULL=$PWD/full BAD_DISK_LEFT=$PWD/left
    on_bad_disk new_node "$PWD/store"
    make_shop
    make_big 10000
    archive
    before=$(now)
    catch_up
    mv "$URL" moved
    soon has_finding archive-stalled
    has_event 'has stalled'
    [ "$(metric linera_backup_stalls_total)" -gt 0 ]
    inside=$(now)
    for _ in 1 2 3; do
        updated=$(now)
        q "update big set body = encode(sha512(body::bytea) || sha384(body::bytea), 'hex')"
    done
    echo 0 >left
    until_true 60 slowly has_event "the pin of job $JOB was broken"
    lost() { ! q "select count(*) from big as of system time '$updated'" 2>/dev/null; }
    until_true 60 slowly lost
    # SQL refuses at once, but the store's GC thresholds stay 4 s behind its last reading of the rules.
    soon has t q "select now() - interval '10s' > '$(q 'select now()')'"
    rm left

    linera-admin settings set backup.rate_mib 1
    rm -rf "$URL" && mv moved "$URL"
    soon has_finding archive-gap
    [ "$(json '.places[0].gap_to' backup status)" = null ]
    linera-admin settings set backup.rate_mib 0
    catch_up
    [ "$(json '.places[0].gap_to' backup status)" != null ]
    [ "$(kinds) $(metric linera_backup_archive_gaps_total) $(json '.archives | length' backup list "$URL")" = 'full full 1 2' ]
    fails 1 'no backup or archive' restore "$URL" --as-of "$inside" --database shop --into gap
    shop 'delete from orders where id > 10'
    after=$(now)
    catch_up
    linera-admin restore "$URL" --as-of "$before" --database shop --into before
    [ "$(PGDATABASE=before q 'select count(*) from orders')" = 5000 ]
    restores "$after" --as-of "$after"
}

@test "an archive whose unfinished segment loses its files continues after a gap" {
    new_node
    make_shop
    archive
    folders() { find "$URL/data" -ignore_readdir_race -mindepth 1 -maxdepth 1 | sort; }
    # The manifest cannot be written. If that stops a segment without rows, try again.
    while :; do
        linera-admin job pause "$JOB"
        folders >known
        shop "insert into empty values (1)"
        soon has t q "select follower_read_timestamp() - interval '1s' > '$(q 'select now()')'"
        mv "$URL/archive" moved && touch "$URL/archive"
        linera-admin job resume "$JOB"
        soon has_finding archive-stalled
        new=$(folders | comm -13 known -)
        [ -z "$new" ] || rm -r "$new"
        rm "$URL/archive" && mv moved "$URL/archive"
        catch_up
        [ -z "$new" ] || break
    done
    has_event 'files of its last segment are gone'
    after=$(now)
    catch_up
    restores "$after" --as-of "$after"
}

@test "PURGE and windows of 0 complete while an archive runs, and leave no gap" {
    new_node "$PWD/store"
    make_shop
    shop "create table visits with (gc_window = '0') as select 1 as n; create table doomed as select 1 as n"
    archive
    first=$(now)
    shop 'update visits set n = 2'
    shop 'delete from orders where id > 10 purge'
    second=$(now)
    shop 'drop table doomed purge'
    shop 'truncate visits; insert into visits values (3)'
    linera-admin settings set history.gc_window_ms 0
    until_true 90 slowly erased
    shop 'update visits set n = 4'
    third=$(now)
    catch_up
    [ "$(kinds) $(metric linera_backup_archive_gaps_total)" = 'full 0' ]
    rows() { # TIME
        linera-admin restore "$URL" --as-of "$1" --database shop --into "at$1" >/dev/null
        PGDATABASE=at$1 q "select (select count(*) from orders), n, to_regclass('doomed') from visits"
    }
    [ "$(rows "$first") $(rows "$second") $(rows "$third")" = '5000|1|doomed 10|2|doomed 10|4|' ]
}

@test "PURGE does not wait for a schedule's next increment, which copies the table whole" {
    new_node "$PWD/store"
    make_shop
    linera-admin backup schedule create daily "$URL" --every 1d --full-every 7d
    soon has full kinds
    shop 'delete from orders where id > 10 purge'
    until_true 60 slowly erased
    fails 0 'copied whole' backup create "$URL" --incremental
    restores "$(now)"
}

@test "loads, rewrites and index builds enter increments and the archive, and so does their removal" {
    new_node "$PWD/store"
    make_shop
    create
    linera-admin backup archive "$URL" --interval 100ms
    shop 'create table loaded as select i as k from generate_series(1, 3000) i; create table doomed as select 1 as k'
    shop 'create unique index on loaded (k)'
    shop 'alter table orders alter id type bigint'
    refute shop 'create unique index on orders (length(note))'
    first=$(json .backup.commit_time backup create "$URL" --incremental)
    shop 'truncate loaded; insert into loaded values (7); drop table doomed'
    shop 'begin; insert into empty select generate_series(1, 3000); rollback'
    between=$(now)
    shop 'undrop table doomed'
    shop 'delete from orders where id % 2 = 0'
    second=$(json .backup.commit_time backup create "$URL" --incremental)
    catch_up
    restores "$between" --as-of "$between"
    for time in "$first" "$second"; do restores "$time" --as-of "$time"; done
}

@test "a row with more history than fits in a data segment is restored at each of its times, and counts toward the rate" {
    new_node "$PWD/store"
    q 'create database shop'
    shop "create table hot (k int primary key, body text); insert into hot values (1, 'a'), (2, 'b'), (3, 'c')"
    archive
    linera-admin job pause "$JOB"
    for _ in $(seq 12); do
        shop "update hot set body = (select string_agg(md5(random()::text), '') from generate_series(1, 50000)) where k = 2"
        times+=("$(now)")
    done
    shop 'delete from hot where k >= 2'
    times+=("$(now)")
    linera-admin job resume "$JOB"
    catch_up
    for time in "${times[@]}"; do restores "$time" --as-of "$time"; done

    # An increment writes none of those 18 MiB, but it reads them at the rate.
    linera-admin settings set backup.rate_mib 4
    began=$SECONDS
    create --incremental
    [ $((SECONDS - began)) -ge 3 ]
}

@test "the memory of a backup, an increment and the archive does not grow with the data" {
    [[ ${LINERA_BIN:-} != */san-* ]] || skip "a sanitizer keeps freed memory"
    peak_mib() { awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$NODE_PID/status"; }
    new_node "$PWD/store"
    make_big 1
    create
    q "insert into big select i, encode(sha512(i::text::bytea) || sha384(i::text::bytea), 'hex') from generate_series(2, 1500000) i"
    new_node "$PWD/store" --cache 8MiB
    before=$(peak_mib)
    archive
    create --incremental
    create
    echo "$(metric linera_backup_bytes_total) bytes; the peak has grown from $before to $(peak_mib) MiB"
    [ "$(metric linera_backup_bytes_total)" -gt $((900 << 20)) ]
    [ $(($(peak_mib) - before)) -lt 128 ]
}

@test "the replicas share the work of a backup" {
    three_nodes
    http_of() { echo "http://$(cluster_file | jq -r ".nodes[] | select(.id == $1).http")"; }
    written() { for n in 1 2 3; do LINERA_HTTP=$(http_of $n) metric linera_backup_bytes_total; done | xargs; }
    export LINERA_HTTP
    LINERA_HTTP=$(http_of 1) URL=$LINERA_CLUSTER/backups/a
    linera-admin settings set range.load_window_ms 100
    linera-admin settings set range.merge_kib 0
    client_of 1 make_big 80000
    for id in $(seq 40000 5000 75000); do linera-admin range split defaultdb.public.big "$id"; done
    create
    read -ra idle <<<"$(written)"
    echo "idle: ${idle[*]}"
    [ "${idle[1]}" -gt 0 ]
    [ "${idle[2]}" -gt 0 ]
}

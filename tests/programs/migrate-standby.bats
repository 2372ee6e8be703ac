#!/usr/bin/env bats
# linera-admin migrate between two LineraDB clusters, where the replica follows the schema by itself.
bats_require_minimum_version 1.5.0
load common
load migrate

dump_of() { linera-dump --url "$1" | grep -v 'linera_migrate\|setval'; }

@test "a standby follows schema changes in both directions, without any manual step" {
    linera_shop
    at "$SOURCE" 'create table keyless (a int); create unlogged table cache (a int); insert into cache values (1); select lo_create(7)' \
        'alter default privileges grant select on tables to app'
    run -0 migrate check
    [[ $output != *warning* ]]
    migrate start
    at "$SOURCE" 'alter table t add r float8 default random()' 'alter table word rename to term' 'create user clerk in role app' \
        "insert into keyless values (1), (1); update cache set a = 2; select lo_put(7, 0, 'x')" 'refresh materialized view z'
    refuses 'because it is a standby' at "$TARGET" 'alter table t add r float8'
    reports error null
    migrate start
    migrate verify
    [ -z "$(migrate sync)" ]
    migrate cutover
    is_fenced "$SOURCE"
    answers "$TARGET" "insert into t default values returning k, lo_get(7), (table cache), pg_has_role('clerk', 'app', 'member')" '3|\x78|2|t'
    at "$TARGET" 'drop table keyless' 'alter table t alter v type int using random() * 1000' 'create sequence s' "select nextval('s')"
    migrate rollback
    answers "$SOURCE" "insert into t default values returning k, nextval('s')" '4|2'
    migrate verify
    migrate finish --yes
    diff <(dump_of "$SOURCE") <(dump_of "$TARGET")
    for side in "$SOURCE" "$TARGET"; do at "$side" 'create table free ()'; done
}

@test "a promoted standby has the last schema, and continues every sequence" {
    linera_shop
    migrate start
    at "$SOURCE" "create sequence s; create table u (k text default 'no. ' || nextval('s')); insert into u default values; select nextval('s')"
    migrate verify
    kill -KILL "$NODE_PID"
    migrate promote target --yes
    answers "$TARGET" "select nextval('s') > 2, (table u)" 't|no. 1'
    at "$TARGET" 'alter table u add v int'
}

@test "sync copies a standby's rows again if they were changed there" {
    linera_shop
    migrate start
    behind_the_stream() {
        at "$TARGET" 'alter subscription linera_migrate disable; alter database shop standby false' "$1" \
            'alter database shop standby true; alter subscription linera_migrate enable'
    }
    behind_the_stream "update word set n = 9"
    run -5 migrate verify
    [ "$(migrate sync)" = $'copy\trows of all tables' ]
    behind_the_stream 'delete from t'
    at "$SOURCE" "update t set v = 'new'"
    until_true 30 reports stream paused
    refuses 'the stream has stopped' migrate promote target --yes
    migrate sync
    migrate verify
    refuses 'a standby follows the whole database' migrate sync --exclude-table t
}

@test "a change of roles at the standby's cluster stops a cutover, unless it concerns only that cluster's own" {
    linera_shop
    at "$SOURCE" 'create role admins; grant admins to app'
    migrate start
    at "$SOURCE" "alter role all set timezone = 'Asia/Tokyo'" "create user clerk password 'secret'" "alter database old set timezone = 'UTC'"
    at "$LINERA" "create role watchers; create user watcher in role watchers; alter user watcher set work_mem = '5MB'"
    reports error null
    at "$LINERA" 'revoke admins from app'
    reports error 'only at the source: GRANT admins TO app'
    refuses 'correct the standby' migrate cutover
    refuses 'correct the standby' migrate sync
    at "$LINERA" 'grant admins to app' 'revoke connect on database shop from public'
    refuses 'ON DATABASE' migrate cutover
    at "$LINERA" 'grant connect on database shop to public'
    migrate cutover
    reports error null
    migrate rollback
}

@test "a role that has another password at the target stops the start" {
    linera_shop
    q "create user app password 'old'"
    refuses 'it has another password at the target' migrate start
    q "alter user app password '$(at "$SOURCE" "select rolpassword from pg_authid where rolname = 'app'")'"
    migrate start
}

@test "a standby has the primary's locale and dialect" {
    linera_shop "dialect 17 locale_provider icu icu_locale 'sv-SE' lc_collate 'C' exact_locale true"
    migrate start
    migrate cutover
    answers "$TARGET" "select 'z' < 'ä', current_setting('server_version_num')::int / 10000" 't|17'
}

@test "a target that may differ is declared, or else check says why it will not follow" {
    linera_shop
    at "$LINERA" 'create database shop dialect 17'
    run -0 migrate check
    [[ $output == *'its changes will need "migrate sync", because the target database has another dialect'* ]]
    at "$LINERA" 'drop database shop'
    migrate start --separate-schema
    at "$TARGET" 'create index by_v on t (v)'
    migrate cutover --accept 'CREATE INDEX by_v ON public.t'
}

@test "a standby's cluster must not trust more than the primary's" {
    linera_shop
    linera-admin --http "http://127.0.0.1:$HTTP_PORT" settings set auth.rules $'host all postgres 127.0.0.0/8 trust\nhost all all all scram-sha-256'
    refuses 'setting auth.rules' migrate start
    migrate start --accept 'setting auth.rules'
}

@test "a cutover waits for the writers of large objects and materialized views" {
    linera_shop
    at "$SOURCE" 'create unique index on z (count); select lo_create(7)'
    migrate start
    for sql in "select lo_put(7, 0, 'x')" 'refresh materialized view concurrently z'; do
        open_transaction "$SOURCE" "$sql"
        run -6 migrate cutover --no-compare --max-pause 2s
        [[ $output == *'open transactions did not end'* ]]
        end_transaction commit
        rm "$BATS_TEST_TMPDIR"/{in,out}
    done
}

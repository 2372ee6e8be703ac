#!/usr/bin/env bats
# Tenants, their limits and the admission queue. tests/bench/tenants measures the CPU shares.
bats_require_minimum_version 1.5.0
load common
load cluster
load replication
load restore

tenant() { admin tenant "$@" >/dev/null; }
figure() { admin tenant show "$1" -F json | jq -r ".tenant.$2"; }
is_below() { [ "$(figure "$1" "$2")" -lt "$3" ]; }
# as ROLE SQL [DATABASE]
as() { PGUSER=$1 PGDATABASE=${3:-$1} q "$2"; }
rows() { echo "select i, string_agg(md5(random()::text), '') from generate_series(1, $1) i, generate_series(1, 30) group by 1"; }
fill() { yes "insert into ${3:-t} $(rows 20);" | head -n 5000 | psql -Xq -v ON_ERROR_STOP=1 -U "$1" -d "${2:-$1}"; }
MIB=$((1 << 20))

two_tenants() {
    start_node "$BATS_TEST_TMPDIR/store" --backup-to "$BATS_TEST_TMPDIR/backups" --subscribe-from 127.0.0.1
    tenant create acme "$@"
    tenant create other
    as acme 'create table t (k int, v text)'
}

leaks() { LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/diff/tenant-leaks" "$@" 3>&-; }

@test "no relation, function or route shows a neighbour" { leaks --rounds 0; }

@test "random histories leak nothing, and a full tenant only shrinks" { leaks --seed 1 --rounds "$(short_or_full 1 4)"; }

@test "a tenant stays in its databases, and cannot raise its limits" {
    two_tenants --max-disk 8MiB --cpu-weight 3
    q 'alter role acme createrole createdb; create user outsider'
    refuses 'does not exist' as acme 'select' other
    refuses 'does not exist' as acme 'select' postgres
    refuses 'permission denied' as outsider 'select' acme
    for sql in 'set linera.cpu_weight = 9' 'alter role acme reset linera.tenant' "alter database acme set linera.max_disk = '1TB'" \
        'alter database acme owner to pg_database_owner' 'create database d owner pg_database_owner' \
        'grant pg_monitor to acme' 'grant outsider to acme' "alter role outsider password 'x'" 'drop role outsider'; do
        refuses 'permission denied' as acme "$sql"
    done
    refuses 'already exists' as acme 'create role other'
    refuses 'already exists' as acme 'create database other'
    as acme 'alter role acme reset all; create user app in role acme'
    as acme 'create database second'
    [ "$(as app "select name, cpu_weight, current_setting('linera.max_disk') from linera_catalog.tenants" second)" = 'acme|3|8MB' ]
    refuses 'limits of its own' q 'alter role app set linera.cpu_weight = 2'
    pg_dump -U acme --create acme | grep -q 'CREATE TABLE public.t'
    q 'set role acme; set role other'
    tenant drop acme --yes
    [ "$(q "select count(*) from pg_roles, pg_database where rolname in ('acme', 'app') or datname in ('acme', 'second')")" = 0 ]
}

@test "a failed creation leaves nothing behind" {
    start_node
    refuses 'already exists' tenant create defaultdb
    refuses 'at least 1MiB' tenant create small --max-disk 10
    [ "$(q "select count(*) from pg_roles where rolname in ('defaultdb', 'small')")" = 0 ]
}

@test "connections and memory count for all roles of a tenant, and suspension ends its sessions" {
    two_tenants --max-connections 1 --max-memory 8MiB
    q "create user app in role acme; alter role app set linera.tenant = 'acme'"
    refuses 'role "acme"' as app 'select length(string_agg(md5(i::text), null)) from generate_series(1, 1000000) i' acme
    until_true 30 is_below acme connections 1
    q 'alter role acme createrole'
    as acme 'alter role acme set work_mem = 100; create role member in role acme; select pg_advisory_lock(1), pg_sleep(600)' 3>&- &
    await_answer "select count(*) from pg_locks where locktype = 'advisory'" 1
    q "set lock_timeout = '60s'; create role watcher in role pg_monitor"
    has_answer "select connections from linera_catalog.tenants where name = 'acme'" 1
    curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | grep -x 'linera_tenant_connections{tenant="acme"} 1'
    refuses 'too many connections for tenant' as app 'select' acme
    tenant suspend acme
    refute wait $!
    refuses 'is suspended' as app 'select' acme
    as other 'select'
    tenant resume acme
    until_true 30 as app 'select' acme
}

@test "suspension also stops a dropped member and the control plane" {
    two_tenants
    q "alter role acme createrole; create user app in role acme; alter role app set linera.tenant = 'acme'"
    token=$(admin token create acme | grep -o 'linera_[[:alnum:]_]*')
    as app 'select pg_sleep(600)' acme 3>&- &
    await_answer "select count(*) from pg_stat_activity where usename = 'app' and state = 'active'" 1
    q 'drop role app'
    tenant set acme --max-connections 1
    refuses 'too many connections' as acme 'select'
    tenant suspend acme
    refute wait $!
    curl -s -H "Authorization: Bearer $token" --json '{"name": "app"}' "http://127.0.0.1:$HTTP_PORT/api/v1/users" | grep 'is suspended'
}

@test "pg_database_owner does not own the tables of another database" {
    two_tenants
    as acme 'alter table t owner to pg_database_owner; insert into t values (1), (1)'
    refuses 'duplicated' as acme 'create unique index concurrently on t (k)'
    q 'create user outsider'
    q 'create database outsider owner outsider'
    [ "$(as acme 'select count(*) from linera_catalog.jobs')" = 1 ]
    [ "$(as outsider 'select count(*) from linera_catalog.jobs')" = 0 ]
}

@test "a full tenant can read, delete, truncate and drop, and then write again" {
    two_tenants --max-disk 8MiB
    as other 'create table t (k int, v text)'
    for remedy in 'delete from t where k > 10' 'truncate t' 'drop table t'; do
        run -3 fill acme
        echo "$output"
        [[ $output == *'disk quota of "acme" exceeded'*'Stored data takes '[78][.\ ]* ]]
        is_below acme disk_bytes $((9 * MIB))
        tenant set acme --max-disk 2MiB # a flush compresses the rows, which would then fit
        for sql in "create table u as $(rows 500)" 'update t set k = k + 1' "create materialized view m as $(rows 500)"; do
            refuses 'disk quota' as acme "$sql"
        done
        as acme 'select count(*) from t'
        as other "insert into t $(rows 500)"
        as acme "$remedy"
        tenant set acme --max-disk 8MiB
        as acme "create table if not exists t (k int, v text); insert into t $(rows 500)"
    done
}

@test "a full tenant can drop a table although an event trigger logs that" {
    two_tenants
    as acme "insert into t $(rows 5000); create table log (tag text)"
    PGDATABASE=acme q "create function note() returns event_trigger language plpgsql as 'begin insert into public.log values (tg_tag); end';
        create event trigger note on ddl_command_end execute function note()"
    tenant set acme --max-disk 1MiB
    refuses 'disk quota' as acme 'drop table if exists nothing'
    as acme 'drop table t'
}

@test "a dropped or rebuilt index does not count" {
    two_tenants --max-disk 64MiB
    local size sizes="select pg_total_relation_size('t'), pg_database_size('acme')" before sql
    as acme "insert into t $(rows 2000)"
    size=$(figure acme disk_bytes) before=$(as acme "$sizes")
    as acme 'create index i on t (v)'
    for sql in 'reindex index i' 'reindex index concurrently i' 'drop index i' 'alter table t add unique (v)' 'alter table t drop constraint t_v_key'; do
        as acme "$sql"
    done
    is_below acme disk_bytes $((size + MIB / 4))
    [ "$(as acme "select a + b < ${before/|/+} + $((MIB / 4)) from ($sizes) s (a, b)")" = t ]
}

@test "a full tenant can make every schema change that adds nothing, and a dropped column frees its values" {
    two_tenants
    as acme "insert into t $(rows 3000); alter table t add primary key (k); create index i on t (v); create table u (k int)"
    tenant set acme --max-disk 1MiB
    local sql
    export PGPASSWORD=secret
    for sql in 'reindex table t' 'reindex index concurrently i' 'alter table t purge' 'alter table t drop constraint t_pkey' \
        'revoke all on t from public' "alter role acme password 'secret'" 'alter table t alter k set not null' 'drop index concurrently i'; do
        as acme "$sql"
    done
    for sql in 'create index on t (k)' 'begin; create index on t (k)' 'begin; alter table t alter v type text using v || v' \
        "comment on table u is '$(printf %099999d 0)'" 'create table w ()' 'insert into u values (1)'; do
        refuses 'disk quota' as acme "$sql"
    done
    as acme 'alter table t drop v'
    as acme 'insert into u values (1)'
    [ "$(as acme 'select count(*) from t')" = 3000 ]
}

@test "a full tenant's DROP stores no constant default, and evaluates no CHECK constraint" {
    two_tenants
    as acme "insert into t $(rows 3000); alter table t add primary key (k)"
    as acme "alter table t add w text default repeat('w', 2000), add x int default 7; update t set w = null where k = 1; update t set x = 8 where k = 2"
    as acme "set application_name = 'early'; alter table t add check (current_setting('application_name') = 'early')"
    tenant set acme --max-disk 1MiB
    as acme 'alter table t drop constraint t_pkey'
    as acme 'alter table t drop v'
    is_below acme disk_bytes $((MIB / 2))
    [ "$(as acme 'select count(*), count(w), sum(length(w)), count(*) filter (where x = 7) from t')" = '3000|2999|5998000|2999' ]
}

@test "a full tenant can drop a column if the function of an index fails" {
    two_tenants
    as acme "insert into t $(rows 3000); alter table t add x int, add y int"
    as acme "create function f(int) returns int immutable language plpgsql as 'begin return \$1; end'; create index on t (f(k))"
    as acme "create or replace function f(int) returns int immutable language plpgsql as 'begin assert \$1 < 9; return 1; end'"
    tenant set acme --max-disk 1MiB
    as acme 'alter table t drop x'
    as acme 'begin; alter table t drop y; commit'
    [ "$(as acme 'select count(*) from t')" = 3000 ]
    refuses 'does not exist' as acme 'select y from t'
}

@test "jobs show nothing of a neighbour" {
    two_tenants
    local name
    for name in acme other; do as postgres "select pg_create_logical_replication_slot('of_$name', 'pgoutput')" "$name"; done
    as acme 'insert into t values (1); commit; delete from t where k = 1 purge'
    await_answer "select phase ~ 'of_acme' and phase ~ 'of_other' from linera_catalog.jobs where kind = 'erasure'" t
    [ "$(as acme "select phase ~ 'of_acme', phase ~ 'other' from linera_catalog.jobs where kind = 'erasure'")" = 't|f' ]
    as acme 'insert into t values (2); select pg_advisory_lock(1), pg_sleep(600)' 3>&- &
    await_answer "select count(*) from pg_locks where locktype = 'advisory'" 1
    as acme 'create index concurrently on t (k)' 3>&- &
    PGUSER=acme PGDATABASE=acme await_answer 'select count(*) from pg_stat_progress_create_index' 1
    q 'create user watcher in role pg_monitor; grant connect on database other to watcher'
    for name in other watcher; do
        [ "$(as "$name" "select count(*) from (select from pg_stat_progress_create_index union all select from linera_catalog.jobs
            union all select from linera_catalog.gc_holds where holder ~ 'acme') s" other)" = 0 ]
    done
    tenant suspend acme
}

@test "a session stays in the tenant of its login, and so does the log of its statements" {
    two_tenants
    q "create user app in role acme; alter role app set linera.tenant = 'acme'; grant connect on database other to app"
    as app 'create table secret ()' acme
    [ "$(PGUSER=app psql -XqAt acme <<<"\\! psql -Xq -U postgres acme -c \"alter role app set linera.tenant = 'other'\"
        select datname, current_setting('linera.tenant') from pg_database")" = 'acme|acme' ]
    [ "$(as app "select count(*) from linera_catalog.ddl_log where objects ~ 'secret'" other)" = 0 ]
}

@test "databases follow their owner's tenant, and stay in it if the owner is dropped" {
    two_tenants
    q 'create user app; alter role other createrole'
    q 'create database shop owner app'
    local oid databases="select string_agg(datname, ' ' order by datname) from pg_database"
    oid=$(q "select 'app'::regrole::oid")
    q "alter role app set linera.tenant = 'other'"
    q "alter role app set linera.tenant = 'acme'"
    [ "$(as acme "$databases") $(as other "$databases")" = 'acme shop other' ]
    q 'drop database shop'
    q 'drop role app'
    as other "create role lost_owner_$oid"
    q 'undrop database shop'
    [ "$(as acme "$databases") $(as other "$databases")" = 'acme shop other' ]
}

@test "one endless statement stops at the quota, and DELETE frees rows that are on disk" {
    two_tenants --max-disk 64MiB
    refuses 'disk quota' as acme "insert into t select generate_series(1, 2000000000), repeat('x', 999)"
    refuses 'disk quota' as acme "create temp table u as select generate_series(1, 2000000000), repeat('x', 999)"
    refuses 'disk quota' as acme 'copy t from stdin' < <(yes $'1\t'"$(printf %0999d 0)" | head -n 100000)
    as acme "insert into t $(rows 20000)"
    tenant set acme --max-disk 4MiB
    refuses 'disk quota' as acme 'create index on t (k)'
    as acme 'delete from t where k % 10 > 0'
    as acme "insert into t $(rows 100)"
}

@test "UNDROP, roles and temporary tables count, and referential actions do not" {
    two_tenants --max-disk 2MiB --max-history 1GiB
    local n
    for n in 1 2 3; do as acme "create table u$n as $(rows 1000); commit; drop table u$n"; done
    refuses 'disk quota' as acme 'undrop table u1; undrop table u2; undrop table u3'
    as acme 'undrop table u1; alter table t add primary key (k); insert into t values (1);
        create table c (k int references t on delete set null); insert into c values (1)'
    q 'alter role acme createrole; create user plain'
    for n in {1..30}; do as acme "create role r$n; comment on role r$n is '$(printf %099999d 0)'" || break; done
    [ "$n" -lt 15 ]
    tenant set acme --max-disk 1MiB
    refuses 'disk quota' as acme 'with i as (insert into c values (null)) delete from t'
    as acme 'delete from t'
    tenant set plain --max-disk 2MiB
    refuses 'disk quota' as plain "create temp table x (k int, v text); $(yes "commit; insert into x $(rows 500);" | head -n 9)" postgres
}

@test "a routine's DROP, SET DEFAULT and SET SCHEMA do not escape a quota" {
    two_tenants --max-disk 1MiB
    as acme "create function f() returns bool language plpgsql as 'begin drop table if exists none_such; return true; end';
        create table k (v text primary key); insert into k values ('a'), (repeat('x', 1000));
        create table u (v text default repeat('x', 1000) references k on delete set default); insert into u select 'a' from generate_series(1, 3000)"
    refuses 'disk quota' as acme "insert into t select * from ($(rows 3000)) r where (select f())"
    refuses 'disk quota' as acme "delete from k where v = 'a'"
    q "create user plain; create schema authorization plain; create table public.t as $(rows 3000); alter table t owner to plain"
    tenant set plain --max-disk 1MiB
    refuses 'disk quota' as plain 'alter table t set schema plain' postgres
}

@test "each partition is charged to the owner of its schema" {
    two_tenants
    q 'create user small; create role large; create schema authorization small; create schema authorization large;
        create table t (k int, v text) partition by list (k); grant all on t to small;
        create table small.p partition of t for values in (1); create table large.p partition of t default'
    tenant set small --max-disk 1MiB
    tenant set large --max-disk 1GiB
    as small "insert into t select case i when 2 then 1 else 2 end, v from ($(rows 3000) order by 1) r (i, v)" postgres
    refuses 'quota of "small"' as small "insert into t select case i when 2 then 2 else 1 end, v from ($(rows 3000) order by 1) r (i, v)" postgres
}

@test "cached results give way to the statements of every worker" {
    LINERA_WORKERS=2 two_tenants --max-memory 32MiB
    as acme 'insert into t select i, md5(i::text) from generate_series(1, 10000) i'
    { seq -f 'select * from t where k > %g;' 5000 5120 && echo 'select pg_sleep(600)'; } |
        PGOPTIONS='-c linera.result_cache=forced' psql -X -U acme acme &>/dev/null 3>&- &
    await_answer "select count(*) from pg_stat_activity where query = 'select pg_sleep(600)'" 1
    for _ in 1 2 3; do as acme "select length(string_agg(repeat(v, 10), ',')) from t"; done
    tenant suspend acme
}

@test "a role's quota covers its schemas on every node, whoever writes" {
    three_nodes
    HTTP_PORT=$(port_of 2 http)
    on 1 'create role a; create role b; create user app in role a, b; create schema authorization a create table t (k int, v text);
        create schema authorization b create table t (k int, v text)'
    tenant set a --max-disk 8MiB
    local n writers=()
    for n in 1 2 3; do
        client_of "$n" refuses 'disk quota of "a"' fill app defaultdb a.t 3>&- &
        writers+=($!)
    done
    for n in "${writers[@]}"; do wait "$n"; done
    is_below a disk_bytes $((10 * MIB))
    for sql in "create table a.u as $(rows 5000)" "set search_path = a; select * into u from ($(rows 5000)) r"; do
        client_of 1 refuses 'disk quota of "a"' as app "$sql" defaultdb
    done
    client_of 2 as app "insert into b.t $(rows 500)" defaultdb
    client_of 2 as app 'delete from a.t' defaultdb
    client_of 3 as app "insert into a.t $(rows 500)" defaultdb
}

@test "too much history shortens only that tenant's window" {
    two_tenants --max-history 2MiB
    as other 'create table t (k int, v text)'
    local name before
    for name in acme other; do as "$name" "insert into t $(rows 3000); create table gone with (gc_window = '9 days') as $(rows 8000)"; done
    before=$(q 'select now()')
    for name in acme other acme other acme other; do as "$name" 'update t set k = k + 1; drop table if exists gone'; done
    until_true 90 refute as acme "select count(*) from t as of system time '$before'"
    PGUSER=acme PGDATABASE=acme await_answer 'select count(*) from linera_catalog.dropped' 0
    [ "$(as other "select max(k) from t as of system time '$before'")" = 3000 ]
    as other 'undrop table gone'
    admin doctor | refute grep -i shrunk
}

@test "under overload transactions queue visibly, but not those of others" {
    LINERA_WORKERS=1 two_tenants
    echo 'select count(*) from (select generate_series(1, 300000)) s' >"$BATS_TEST_TMPDIR/busy.sql"
    pgbench -n -c 40 -T 600 -f "$BATS_TEST_TMPDIR/busy.sql" -U acme acme &>/dev/null 3>&- &
    await_answer "select count(*) > 9 from pg_stat_activity where wait_event = 'AdmissionQueue'" t
    export PGOPTIONS='-c linera.queue_timeout=1'
    until_true 60 refuses 'too busy' as acme 'select'
    as other 'select'
    as postgres 'select' acme
    [ "$(q 'select name from linera_catalog.tenants where rejected > 0 and queued_us > 0 and cpu_us > 0')" = acme ]
    tenant suspend acme
    refute wait $!
}

has_only_acme() {
    [ "$(admin tenant list -F json | jq -c '[.tenants[] | .name, .cpu_weight]')" = '["acme",3]' ]
    [ "$(q "select string_agg(rolname, ' ') from pg_authid where rolname = 'other' or rolpassword is not null")" = app ]
    [ "$(as app "select k, current_setting('linera.tenant') from t" acme)" = '1|acme' ]
}

@test "one tenant is backed up, restored and moved alone" {
    two_tenants --cpu-weight 3
    q "create user app password 'secret' in role acme; alter role app set linera.tenant = 'acme'"
    export PGPASSWORD=secret
    as acme 'alter table t add primary key (k); insert into t values (1); create materialized view seen as select datname from pg_database'
    admin backup create "$BATS_TEST_TMPDIR/backups" --database acme
    local move=(--source "postgresql://postgres@127.0.0.1:$SQL_PORT/acme")
    start_node "$BATS_TEST_TMPDIR/second" --backup-to "$BATS_TEST_TMPDIR/backups"
    q 'create user app'
    refuses 'does not belong to tenant' admin restore "$BATS_TEST_TMPDIR/backups"
    q 'drop user app'
    admin restore "$BATS_TEST_TMPDIR/backups"
    has_only_acme
    start_node "$BATS_TEST_TMPDIR/third" --subscribe-from 127.0.0.1
    move+=(--target "postgresql://postgres@127.0.0.1:$SQL_PORT/acme")
    q 'create user app'
    refuses 'not in the same tenant' linera-admin migrate start "${move[@]}"
    q 'drop user app'
    linera-admin migrate start "${move[@]}"
    [ "$(as acme 'table seen')" = acme ]
    psql -Xq -d "${move[1]}" -c "alter role acme set linera.max_disk = '1GB'"
    linera-admin migrate cutover "${move[@]}"
    [ "$(as acme 'show linera.max_disk')" = 1GB ]
    has_only_acme
    as acme 'insert into t values (2)'
}

@test "a restore gives nothing to a tenant that has taken a name, or to a dropped member" {
    two_tenants
    local url=$BATS_TEST_TMPDIR/backups
    q "alter role other createrole createdb; create role web; create user fired in role acme; alter role fired set linera.tenant = 'acme'"
    q 'create database store owner web'
    admin backup create "$url"
    q 'drop database store'
    q 'drop role web, fired'
    as other 'create role web'
    refuses 'belongs to tenant "other"' admin restore "$url" --database store
    refuses 'belongs to tenant "other"' admin restore "$url" --database acme --into other
    admin restore "$url" --database acme --into copy
    refuses 'not permitted to log in' as fired 'select' acme
}

@test "a restore tells a restored tenant from a new one of the same name" {
    two_tenants
    local url=$BATS_TEST_TMPDIR/backups
    admin backup create "$url" --database acme
    tenant drop acme --yes
    admin restore "$url"
    admin restore "$url" --database acme --into copy
    as acme 'table t' copy
    tenant drop acme --yes
    tenant create acme
    refuses 'belongs to tenant "acme"' admin restore "$url"
    admin restore "$url" --database acme --into copy
    refuses 'does not exist' as acme 'select' copy
}

@test "so does a restore of a backup from before tenants had ids" {
    local url=$BATS_TEST_TMPDIR/backups
    zstd -dqc "$ROOT/tests/compat/unfinalized/4.tar.zst" | tar --warning=no-timestamp -C "$BATS_TEST_TMPDIR" -xf -
    start_node "$BATS_TEST_TMPDIR/store" --backup-to "$url"
    admin upgrade finalize
    tenant drop elm --yes
    tenant create elm
    admin restore "$url" --database elm --into copy
    refuses 'does not exist' as elm 'select' copy
}

@test "tenants stay consistent under simulated faults" { linera-chaos sim --tenants --result-cache --seconds 20 --seeds "1..$(short_or_full 2 10)"; }

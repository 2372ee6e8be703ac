#!/usr/bin/env bats
# Regions and zone rules as users meet them: SQL, linera-admin zone, dumps and backups. tests/sim/test_zones.c has where ranges go.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load restore

setup() { export LINERA_CLUSTER; }

# Each line is "STATEMENT => its SQLSTATE, or its rows".
answers() {
    local line got wanted
    while read -r line; do
        got=$(psql -X -q -At -v VERBOSITY=sqlstate -c 'set client_min_messages = error' -c "${line% =>*}" 2>&1 | sed 's/^ERROR: *//' | paste -sd ' ')
        wanted=${line##*=>}
        [ "$got" = "${wanted# }" ] || { echo "$line, not $got"; return 1; }
    done
}

placement() { in_db "$1" "select kind, name, regions, survival_goal, is_restricted, locality, rule from linera_catalog.placement where database_name = '$1' order by 1, 2"; }

@test "the statements about regions say what is wrong, and dumps keep what they have said" {
    three_regions
    answers <<'END'
show regions => ap|{}|{}|{} eu|{}|{}|{} us|{}|{}|{}
create database d primary region mars => 42704
create database d primary region "a b" => 22023
create database d survive zone failure => 22023
create database d primary region eu regions us survive region failure => 22023
create database d primary region eu regions us, ap survive region failure placement restricted => 22023
create table t () locality regional by table => 55000
alter database defaultdb add region eu => 55000
alter database defaultdb placement restricted => 55000
create database d primary region 'eu' regions us =>
create role ann =>
END
    PGDATABASE=d answers <<'END'
create table t (k int primary key, v int unique) locality regional by table in ap => 42704
alter database d set primary region ap => 42704
alter database d add region us => 42710
alter database d add region if not exists us =>
alter database d drop region ap => 42704
alter database d drop region if exists ap =>
alter database d add region ap =>
create table t (k int primary key, v int unique) locality regional by table in ap =>
alter database d drop region ap => 2BP01
alter database d drop region eu => 55000
alter database d placement sideways => 42601
alter database d survive region failure =>
alter database d placement restricted => 22023
alter database d drop region us => 22023
show regions from database => d|ap|f|{}|region|default d|eu|t|{}|region|default d|us|f|{}|region|default
set role ann; alter database d survive zone failure => 42501
set role ann; alter table t set locality regional by table => 42501
alter table t owner to ann; set role ann; alter table t configure zone using 'replicas=1' => 42501
alter table t configure zone using 'replicas=9' => 22023
alter table t configure zone using 'require=region=mars' => 22023
alter table if exists missing set locality regional =>
alter index missing configure zone discard => 42P01
create view v as select; alter table v configure zone discard => 42809
alter table t configure zone using 'replicas=3'; alter table t configure zone using 'leases=region=us' =>
alter index t_v_key configure zone using 'forbid=region=eu'; alter index t_pkey configure zone using 'voters=1' =>
create table g (k int primary key) locality global; insert into g values (1) =>
alter database d configure zone using 'survive=node'; insert into t values (1, 1) =>
select zone from linera_catalog.placement where name = 't' => replicas=3 leases=region=us
END
    linera-dump sql d >"$BATS_TEST_TMPDIR/dump.sql"
    q 'create database e'
    linera-dump restore --database e <"$BATS_TEST_TMPDIR/dump.sql"
    q 'create database f template d'
    [ "$(placement d | wc -l)" -eq 5 ]
    grep -q 'public.g SET LOCALITY GLOBAL' "$BATS_TEST_TMPDIR/dump.sql"
    diff <(placement d) <(placement e)
    diff <(placement d) <(placement f)

    run --separate-stderr linera-dump sql d --for postgresql
    [[ $output != *REGION* && $output != *ZONE* ]]
    # shellcheck disable=SC2154
    [[ $stderr == *'the regions of the database'*'the locality of public.g'*'the locality of public.t'*'the zone rule of public.t_v_key'* ]]
}

@test "dumps, copies and backups keep the region of each row, and a split knows the regions" {
    local rows="select string_agg(k || \"the place\", ' ' order by k) from t" db
    three_regions
    q 'create database d primary region eu regions us'
    PGDATABASE=d answers <<'END'
create table t (k int primary key, u int unique, "the place" text) locality regional by row as "the place" =>
insert into t values (1, 1, 'eu'), (2, 2, 'us') =>
create table plain (k int) locality regional by row; insert into plain values (1, 'us') =>
alter table plain alter linera_region drop default =>
END
    linera-dump sql d >"$BATS_TEST_TMPDIR/dump.sql"
    q 'create database e'
    linera-dump restore --database e <"$BATS_TEST_TMPDIR/dump.sql"
    q 'create database f template d'
    for db in e f; do
        diff <(placement d) <(placement $db)
        diff -I '^--' "$BATS_TEST_TMPDIR/dump.sql" <(linera-dump sql $db)
        [ "$(in_db $db "insert into t values (3, 3); $rows" | tail -n 1)" = '1eu 2us 3eu' ]
        PGDATABASE=$db answers <<<"insert into t values (4, 2, 'eu') => 23505"
    done
    [[ $(linera-dump sql d --for postgresql 2>/dev/null) != *gateway_region* ]]

    admin range split d.public.t 7
    [ "$(admin range list --table d.public.t -F json | jq -r '.ranges[].start_key' | grep -c '/1/@\(eu\|us\)/1907$')" -eq 2 ]

    PGDATABASE=f answers <<'END'
drop table t, plain =>
alter database f drop region us =>
undrop table t =>
END
    q 'create database g'
    linera-dump sql f | linera-dump restore --database g
    [ "$(in_db g "$rows")" = '1eu 2us 3eu' ]
}

@test "a restore keeps the regions of rows, also without placement" {
    new_node --locality region=eu
    q 'create database d primary region eu placement restricted'
    in_db d 'create table t (k int primary key) locality regional by row; insert into t values (1)'
    admin backup create "$BACKUPS/all" --with-restricted

    new_node --locality region=eu
    admin restore "$BACKUPS/all"
    [[ $(placement d) == *'REGIONAL BY ROW AS linera_region'* && $(in_db d 'table t') = '1|eu' ]]

    new_node
    admin restore "$BACKUPS/all" --without-placement
    linera-dump sql d >"$BATS_TEST_TMPDIR/dump.sql"
    q 'create database e'
    linera-dump restore --database e <"$BATS_TEST_TMPDIR/dump.sql"
    PGDATABASE=d answers <<'END'
insert into t values (2); table t => 1|eu 2|eu
alter table t set locality regional by table; insert into t values (3, 'mars'); table t => 1|eu 2|eu 3|mars
END
}

@test "linera-admin zone sets rules, and check and doctor say what is not met" {
    three_regions
    q 'create table t (k int primary key); insert into t values (1)'
    admin zone check
    run admin zone set colour=red
    [[ $status -ne 0 && $output == *'expected replicas, voters'* ]]
    run admin zone set require=region=mars
    [[ $status -ne 0 && $output == *'no node is allowed by "require=region=mars"'* ]]
    admin zone set leases=region=us
    admin zone set --database defaultdb survive=region
    [ "$(admin zone set --table t_pkey leases=region=ap -F json | jq -r .zone.rule)" = 'survive=region leases=region=ap' ]
    until_true 30 admin zone check
    # Its new holder may have older rules for a second, and return the lease once.
    leads_in_ap() {
        [ "$(admin range list --table t -F json | jq '.ranges[0].leaseholder')" = "$(q "select id from linera_catalog.nodes where locality = 'region=ap'")" ]
    }
    until_true 30 leads_in_ap
    [ "$(admin zone list -F json | jq -r '.zones[].scope' | xargs)" = 'cluster system database index' ]

    admin zone reset --table t_pkey
    admin zone reset --database defaultdb
    admin zone reset
    admin zone set --table t require=region=eu
    until_true 30 admin zone check --musts
    is_unmet() { admin doctor -F tsv | grep -q 'zone-unmet.*has 1 voter, which violates voters=3: the rule allows 1 node'; }
    until_true 30 is_unmet
    run admin zone check --table t -F tsv --no-header
    [[ $status -eq 5 && $output == *'defaultdb.public.t'*'voters=3'*'has 1 voter'*'the rule allows 1 node' ]]
    [ "$(q 'table t')" = 1 ]
}

@test "a rule without an effect gets a warning, and one that leaves a table no node is refused" {
    three_regions
    q 'create database d primary region eu regions us placement restricted'
    in_db d 'create table t () locality regional by table in us'
    run admin zone set --table d.public.t forbid=regoin=x require=region=ap
    [[ $status -eq 0 && $output == *'warning: "require" has no effect'*'warning: no node is in the place "regoin=x"'* ]]
    [[ $(in_db d "alter table t configure zone using 'leases=region=sus'" 2>&1) == *'WARNING:  no node is in the place "region=sus"'* ]]
    run admin zone set forbid=region=mars
    [[ $status -eq 0 && $output == *'warning: no node is in the place "region=mars"'* ]]
    admin zone reset --table d.public.t
    run admin zone set forbid=region=eu
    [[ $status -ne 0 && $output == *'cannot place database "d": no node is allowed'* ]]
    run admin settings set range.zone forbid=region=us
    [[ $status -ne 0 && $output == *'cannot place table "t" of database "d"'* ]]
    admin zone set forbid=region=ap
    answers <<'END'
alter database d configure zone using 'forbid=region=us' => 22023
create database e primary region ap placement restricted => 22023
alter database d add region ap =>
alter database d set primary region ap => 22023
END
}

@test "a table passes over the ids of a restricted one that another worker has just created" {
    start_node "$BATS_TEST_TMPDIR/store" --locality region=ap --workers 2
    q 'create database d primary region ap placement restricted'
    # The outer session stays open, so the inner one gets the other worker.
    psql -X -q -d d -v ON_ERROR_STOP=1 -c 'create table t (k int primary key)' -c '\! psql -X -q -c "create table kept (k int)"'
    [ "$(q "select count(*), max(storage_id) - min(storage_id) > 32 from linera_catalog.gc_windows where table_name in ('t', 'kept')")" = '2|t' ]
}

@test "a backup of restricted rows needs its option, and a restore their region or its own" {
    local before job
    new_node --locality region=eu
    q 'create database d primary region eu placement restricted'
    in_db d "create table t (k int primary key); insert into t values (1); alter table t configure zone using 'replicas=1'"
    before=$(placement d)
    run admin backup create "$BACKUPS/all"
    [[ $status -ne 0 && $output == *--with-restricted* ]]
    run admin backup archive "$BACKUPS/all"
    [[ $status -ne 0 && $output == *--with-restricted* ]]
    admin backup create "$BACKUPS/other" --database postgres
    admin backup create "$BACKUPS/all" --with-restricted
    admin backup verify "$BACKUPS/all" --restore
    job=$(admin backup archive "$BACKUPS/kept" --with-restricted --interval 100ms -F json | jq .job.id)
    admin backup create "$BACKUPS/all" --with-restricted
    admin job cancel "$job"

    new_node --locality region=eu,zone=b
    admin restore "$BACKUPS/all"
    [ "$(placement d)" = "$before" ]
    admin job resume "$(admin backup status -F json | jq '.places[].archive_job // empty')"
    is_current() { [ "$(admin backup status -F json | jq -r '.places[].archive // empty')" = current ]; }
    until_true 30 is_current

    new_node --locality region=us
    refused 'no node is allowed by "require=region=eu"' "$BACKUPS/all"
    admin restore "$BACKUPS/all" --without-placement
    [ "$(placement d)$(in_db d 'table t')" = 1 ]
}

@test "an archive takes no rows of a restricted database that comes and goes between two of its writes" {
    local job
    new_node --locality region=eu
    job=$(admin backup archive "$BACKUPS/brief" --interval 100ms -F json | jq .job.id)
    archive_is() { [ "$(admin backup status -F json | jq -r '.places[0].archive')" = "$1" ]; }
    until_true 30 archive_is current
    admin job pause "$job"
    q 'create database d primary region eu placement restricted'
    in_db d 'create table t as select 1'
    q 'drop database d'
    admin job resume "$job"
    is_refused() { admin backup status -F json | jq -r '.places[0].problem' | grep -q -- --with-restricted; }
    until_true 30 is_refused
    admin doctor -F tsv | grep "archive-stalled.*job cancel $job, and start the archive again with --with-restricted"
}

@test "the keys of tokens and audit anchors are not read as zone rules" {
    three_regions
    eval "$(linera-cluster env)"
    linera-admin token create postgres >/dev/null
    linera-admin settings set audit.classes all
    answers <<'END'
create table a (); create table b (); create table c () =>
alter database defaultdb configure zone using 'replicas=3' =>
create table d (); create table e (); create table f () =>
create table g () =>
END
}

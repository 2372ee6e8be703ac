#!/usr/bin/env bats
# Partitions and inheritance beyond a single server: dumps, backups, historical reads, other nodes. tests/diff/sql tests the language.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue
load dumps

setup() {
    export LINERA_CLUSTER
    cd "$BATS_TEST_TMPDIR" || return
}

in_db() { PGDATABASE=$1 q "$2"; }

load_hierarchies() {
    needs_psql_15
    mkdir backups
    start_node "$PWD/store" --backup-to "$PWD/backups"
    q 'create database family'
    run_sql -d family -f "$ROOT/tests/programs/sql/hierarchies.sql"
}

# The rows are in their partitions, and the keys hold.
works() { # DATABASE
    [ "$(in_db "$1" 'select string_agg(tableoid::regclass::text, $$ $$ order by day) from sale')" = 'old.sale_past sale_good sale_other sale_later' ]
    [ "$(in_db "$1" 'select (select count(*) from place), (select count(*) from shop where id = 4)')" = '2|1' ]
    run -1 in_db "$1" "insert into sale values ('2026-05-05', 'glad', 9, 99)"
    [[ $output == *'"sale_good" violates foreign key constraint "sale_shop_fkey"'* ]]
    run -1 in_db "$1" 'delete from shop where id = 4'
    [[ $output == *'violates foreign key constraint'* ]]
}

@test "parents and children come back from pg_dump and linera-dump, and move to PostgreSQL" {
    load_hierarchies
    start_postgres
    comes_back family
    works family2
    moves_to_postgres family
    in_postgres pg_dump family >from-postgres.sql
    restore_plain returned from-postgres.sql
    portable returned | diff family.ours -
    works returned
}

@test "templates and backups keep parents and children, and a single child comes back as a plain table" {
    load_hierarchies
    dump family >before
    q 'create database copy template family'
    linera-admin --http "127.0.0.1:$HTTP_PORT" backup create "$PWD/backups/one" --database family
    linera-admin --http "127.0.0.1:$HTTP_PORT" restore "$PWD/backups/one" --into beside
    for db in copy beside; do
        dump "$db" | sed '/setval/d' | diff <(sed '/setval/d' before) -
        works "$db"
    done
    in_db family 'drop table sale_good'
    linera-admin --http "127.0.0.1:$HTTP_PORT" restore "$PWD/backups/one" --table public.sale_good
    [ "$(in_db family 'select count(*) from sale')" = 3 ]
    in_db family "alter table sale_now attach partition sale_good for values in ('glad', 'calm')"
    works family
}

@test "a partitioned table comes back alone from the backup of its database" {
    load_hierarchies
    restore() { linera-admin --http "127.0.0.1:$HTTP_PORT" restore "$PWD/backups/one" --table "$@"; }
    dump family >before
    linera-admin --http "127.0.0.1:$HTTP_PORT" backup create "$PWD/backups/one" --database family
    in_db family 'drop table sale'
    restore public.sale
    dump family | sed '/setval/d' | diff <(sed '/setval/d' before) -
    works family
    restore public.sale --into copy
    [ "$(in_db family 'select string_agg(tableoid::regclass::text, $$ $$ order by day) from copy')" = 'old.copy_past copy_good copy_other copy_later' ]
    # A table in the middle leaves the triggers of its parent behind.
    restore public.sale_now --into year
    in_db family "update year set amount = 9; insert into year values ('2040-01-01', 'sad', 7, 99)"
    [ "$(in_db family "select count(*), (select count(*) from pg_trigger where tgrelid::regclass::text like 'year%') from year")" = '3|0' ]
}

@test "UNDROP brings a parent back with its children, and a child alone" {
    load_hierarchies
    dump family >before
    in_db family 'drop table sale, place cascade'
    in_db family 'undrop table sale'
    in_db family 'undrop table place'
    works family
    run -0 in_db family 'drop table sale_other'
    run -0 in_db family 'undrop table sale_other'
    [[ $output == *'comes back without its parent'* ]]
    in_db family 'alter table sale_now attach partition sale_other default'
    works family
    in_db family 'alter table capital inherit seat'
    [ "$(in_db family 'select count(*) from seat')" = 1 ]
}

# A restored sequence may be ahead.
same_as_before() { dump family | sed '/setval/d' | diff <(sed '/setval/d' before) -; }

@test "the backup of a parent has all tables below it, also those that an increment finds attached" {
    load_hierarchies
    admin() { linera-admin --http "127.0.0.1:$HTTP_PORT" "$@"; }
    in_db family 'alter table sale detach partition sale_later; alter table capital no inherit place'
    for table in sale place; do admin backup create "$PWD/backups/$table" --database family --table "$table"; done
    in_db family 'alter table sale attach partition sale_later default; alter table capital inherit place'
    for table in sale place; do admin backup create "$PWD/backups/$table" --database family --table "$table" --incremental; done
    dump family >before
    in_db family 'drop table sale'
    admin restore "$PWD/backups/sale"
    same_as_before
    works family
    admin restore "$PWD/backups/place" --into spot
    [ "$(in_db family 'select string_agg(tableoid::regclass || name, $$ $$ order by name) from spot')" = 'spot_capitalcity spotvillage' ]
    run -0 linera-dump sql --backup "$PWD/backups/sale"
    [ "$(grep -c "^20\|	20" <<<"$output")" = 4 ]
    admin backup create "$PWD/backups/all" --database family
    run -0 linera-dump csv --backup "$PWD/backups/all" --table sale
    [ "$(grep -c '^20' <<<"$output")" = 4 ]
}

@test "RESTORE TABLE of a parent brings back the tables that were below it" {
    load_hierarchies
    dump family >before
    moment=$(q 'select linera_hlc()')
    restore() { in_db family "restore table $1 to system time '$moment' ${2:+as $2}"; }
    in_db family 'delete from sale; delete from place; alter table sale add extra int; create index on sale (extra); alter table place drop twice'
    restore sale
    restore place
    same_as_before
    works family

    # Partitions that were dropped, detached and added since.
    in_db family "drop table old.sale_past; alter table sale detach partition sale_later; truncate sale_later;
        create table newer partition of sale default; insert into sale values ('2040-01-01', 'sad', 9, 1); create table town () inherits (place)"
    restore sale copy
    [ "$(in_db family 'select string_agg(tableoid::regclass::text, $$ $$ order by day) from copy')" = 'copy_past copy_good copy_other copy_later' ]
    run -1 in_db family 'insert into copy select * from copy'
    [[ $output == *'duplicate key'* ]]
    run -0 restore sale
    [[ $output == *'undrops table "sale_past"'*'detaches table "newer"'*'attaches table "sale_later"'* ]]
    restore place
    [ "$(in_db family 'select count(*) from newer')" = 1 ]
    in_db family 'drop table copy, newer, town'
    same_as_before
    works family

    # Keys that reference a parent are checked.
    in_db family "insert into shop values (7); insert into sale values ('2040-01-01', 'sad', 9, 7)"
    run -1 restore shop
    [[ $output == *'violates foreign key constraint'* ]]
    in_db family 'delete from sale where shop = 7'
    restore shop
    same_as_before
}

@test "RESTORE TABLE of a child must fit the current parent" {
    load_hierarchies
    dump family >before
    moment=$(q 'select linera_hlc()')
    restore() { in_db family "restore table $1 to system time '$moment' ${2:+as $2}"; }
    in_db family 'delete from sale; delete from capital'
    restore sale_good saved
    [ "$(in_db family 'select (select count(*) from saved), (select count(*) from sale)')" = '1|0' ]
    in_db family "drop table saved; create table year partition of sale for values from ('2030-01-01') to ('2031-01-01')"
    in_db family 'delete from shop where id = 1'
    run -1 restore sale_later
    [[ $output == *'partition constraint of relation "sale_later" is violated'* ]]
    run -1 restore old.sale_past
    [[ $output == *'violates foreign key constraint'* ]]
    in_db family "drop table year; insert into shop values (1, 'shop 1')"
    for table in old.sale_past sale_now sale_later capital; do restore "$table"; done
    same_as_before
    works family
    in_db family "insert into shop select generate_series(7, 12); insert into sale select '2040-01-01', 'sad', id, id from shop where id > 6"
    run -1 restore shop_0
    [[ $output == *'violates foreign key constraint'* ]]
    in_db family 'create index wider on sale (amount); alter table seat add extra int'
    run -1 restore sale_good
    [[ $output == *'does not fit its parent "sale_now": child table is missing index'* ]]
    run -1 restore capital
    [[ $output == *'does not fit its parent "seat": child table is missing column "extra"'* ]]
}

@test "RESTORE TABLE of many partitions with long names works in a cluster" {
    three_nodes
    local long=a_name_that_is_so_long_that_the_names_of_all_its_parts_are_cut
    on 1 "create table p (k int primary key, id serial, pad text) partition by hash (k); do \$\$ begin for i in 0..69 loop
        execute format('create table p_%s partition of p for values with (modulus 70, remainder %s)', i, i); end loop; end \$\$" 60s
    on 1 "insert into p (k, pad) select g, repeat('x', 300) from generate_series(1, 2000) g" 60s
    moment=$(on 1 'select linera_hlc()')
    on 2 'truncate p restart identity' 60s
    on 2 "restore table p to system time '$moment' as $long" 60s
    on 3 "restore table p to system time '$moment'" 60s
    for table in p "$long"; do
        on 1 "insert into $table (k) values (0)"
        [ "$(on 1 "select count(distinct k), count(distinct id), count(distinct tableoid) from $table")" = '2001|2001|70' ]
    done
}

@test "UNDROP refuses a partition whose rows violate a foreign key" {
    start_node
    q 'create table r (k int primary key); create table p (k int references r) partition by list (k); create table a partition of p default;
        insert into r values (1); insert into p values (1)'
    q 'drop table p; delete from r'
    [[ $(q 'undrop table p' 2>&1) == ERROR*'Key (k)=(1) is not present'* ]]
    q 'insert into r values (1); undrop table p'
    [ "$(q "select bool_and(convalidated) from pg_constraint where contype = 'f'")" = t ]
}

@test "PURGE on a parent reaches its children, also when they have been dropped" {
    start_node
    q 'create table p (k int, secret text) partition by list (k); create table a partition of p default partition by list (k);
        create table b partition of a default; insert into p values (1, chr(120))'
    local moment
    moment=$(q 'select linera_hlc()')
    q 'alter table p drop secret purge'
    run -1 q "select * from b as of system time '$moment'"
    q 'drop table p'
    q 'purge table p'
    run -1 q 'undrop table b'
    [[ $output == *'cannot come back'* ]]
}

@test "a new partition begins with the zone rule of its parent, and linera-sql describes both as psql does" {
    needs_psql_15
    start_node
    q "create table p (k int) partition by list (k); alter table p configure zone using 'replicas=1'; create table a partition of p for values in (1);
        create table b partition of p default; alter table b configure zone discard; create table i (); create table j () inherits (i)"
    [ "$(q "select string_agg(oid::regclass::text, ' ' order by oid) from linera_catalog.placement where zone is not null")" = 'p a b' ]
    for table in p a i j; do
        diff <(psql -X -c "\\d $table" | grep -E '^(Part|Number|Inherits)') <(linera-sql -c "\\d $table" | grep -E '^(Part|Number|Inherits)')
    done
    [[ $(linera-sql -c '\d+ p') == *$'Partitions: a FOR VALUES IN (1),\n            b DEFAULT'* ]]
}

placed() { in_db "$1" "select string_agg(concat_ws(' ', name, locality, zone), ', ' order by name) from linera_catalog.placement
    where database_name = '$1' and kind <> 'database'"; }

@test "the zone rule of a parent reaches existing and attached partitions, which keep their own fields" {
    start_node
    q 'create table p (k int, v int) partition by list (k); create table a partition of p for values in (1) partition by list (v);
        create table a1 partition of a default; create table b partition of p for values in (2); create table c (k int, v int); create index i on p (v)'
    q "alter table b configure zone using 'replicas=3'; alter table p configure zone using 'replicas=1 forbid=region=mars'"
    [ "$(placed postgres)" = "$(printf '%s forbid=region=mars, ' 'a replicas=1' 'a1 replicas=1' 'b replicas=3' 'p replicas=1' | sed 's/, $//')" ]
    q "alter table p configure zone discard; alter index i configure zone using 'replicas=5'"
    [ "$(q "select string_agg(zone, ' ' order by kind) from linera_catalog.placement")" = 'replicas=5 replicas=5 replicas=5 replicas=5 replicas=3' ]
    q "alter index i configure zone discard; alter table p configure zone using 'forbid=region=mars'; alter table c configure zone using 'replicas=5';
        alter table p attach partition c default; alter table b configure zone discard; alter table p detach partition a"
    [ "$(placed postgres)" = "$(printf '%s forbid=region=mars, ' a a1 b 'c replicas=5' p | sed 's/, $//')" ]
}

@test "partitions follow the locality of their parent, and PLACEMENT RESTRICTED keeps each in its region" {
    three_regions
    q 'create database d primary region eu regions us, ap placement restricted'
    in_db d 'create table p (k int) partition by list (k); create table a partition of p for values in (1); create table c (k int);
        create table b partition of p for values in (2) locality regional by table in ap; insert into p values (1), (2)'
    home_regions() { in_db d "select string_agg(name || substring(rule from 'require=region(=\w+)'), ' ' order by name) from linera_catalog.placement
        where database_name = 'd' and kind = 'table'"; }
    in_db d "alter table p set locality regional by table in us; alter table p configure zone using 'require=region=us'"
    [ "$(home_regions)" = 'a=us b=ap p=us' ]
    run -1 in_db d "alter table p configure zone using 'forbid=region=ap'"
    [[ $output == *'no node is allowed'*'partition "b"'* ]]
    run -1 in_db d 'alter table p attach partition c default'
    [[ $output == *'PLACEMENT RESTRICTED keeps it in region "eu"'* ]]
    in_db d 'alter table c set locality regional by table in eu; alter table p attach partition c default'
    [ "$(home_regions)" = 'a=us b=ap c=eu p=us' ]
    in_db d 'alter table c set locality regional by table in primary region'
    q 'create database e'
    linera-dump sql d | linera-dump restore --database e
    [ "$(placed d)" = "$(placed e)" ]
}

@test "what is not built is refused by name" {
    start_node
    q 'create table plain (a int); create type pair as (a int, b int)'
    for statement in 'create table p (a int) partition by list ((p))' 'create table p (a pair) partition by list (a)' \
        'create table p (a regclass) partition by range (a)' 'create temp table c () inherits (plain)'; do
        run -1 psql -X -v VERBOSITY=sqlstate -c "$statement"
        [ "$output" = 'ERROR:  0A000' ]
    done
}

@test "ATTACH, DETACH and new partitions wait for the writers of other nodes, and see their rows" {
    three_nodes
    on 1 'create table p (k int primary key) partition by range (k); create table rest partition of p default;
        create table a (k int primary key); create table uses (k int references p)'
    connect a 2
    connect b 3
    say a 'begin; insert into a values (50)'
    send b 'alter table p attach partition a for values from (0) to (10)'
    say a commit
    expect b 23514
    say a 'delete from a; begin; insert into p values (5)'
    send b 'create table b partition of p for values from (0) to (10)'
    say a commit
    expect b 23514
    say b 'delete from p; alter table p attach partition a for values from (0) to (10)'
    say a 'insert into rest values (5)' 23514
    say a 'insert into p values (5); begin; insert into uses values (5)'
    send b 'alter table p detach partition a'
    say a commit
    expect b 23503
}

@test "RESTORE TABLE attaches a child to its parents in their old order" {
    start_node
    q 'create table top (k int); create table l () inherits (top); create table r () inherits (top); create table child () inherits (l, r)'
    before=$(q 'select linera_hlc()')
    q 'alter table child no inherit l'
    q "restore table top to system time '$before'"
    [ "$(q "select inhparent::regclass from pg_inherits where inhrelid = 'child'::regclass order by inhseqno" | xargs)" = 'l r' ]
}

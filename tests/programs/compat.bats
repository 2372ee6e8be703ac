#!/usr/bin/env bats
# Stores that released versions wrote open in this build, whole, and take new writes. tests/compat/README.md says how
# to add those of a new format.

load common

COMPAT=$ROOT/tests/compat

unpack() { mkdir "$BATS_TEST_TMPDIR/old" && zstd -dqc "$COMPAT/$1.tar.zst" | tar -C "$BATS_TEST_TMPDIR/old" -xf -; }

admin() { linera-admin --http "127.0.0.1:$HTTP_PORT" "$@"; }

# No job rebuilds the outdated indexes afterwards, but one may clear those that turn out to be right.
finalize() { stop_rebuilds && admin upgrade finalize; }

# opens NAME [FLAG...]: everything is there, can be changed, and what was changed is there after a restart.
opens() {
    local name=$1
    shift
    unpack "$name"
    start_node "$BATS_TEST_TMPDIR/old/store" "$@"
    psql -X -f - <"$COMPAT/check.sql" >"$BATS_TEST_TMPDIR/rows" 2>&1
    diff -u "$COMPAT/one-node.out" "$BATS_TEST_TMPDIR/rows"
    end_node
    start_node "$BATS_TEST_TMPDIR/old/store" "$@"
    [ "$(q "select count(*) from later where b = 'x'")" = 100 ]
    end_node
    linera-dump store "$BATS_TEST_TMPDIR/old/store" --verify ${1:+"$@"}
}

@test "a store that febc419 stopped in order opens, whole" { opens febc419-clean; }

@test "renames in a store of febc419 change no view, default or sequence" {
    unpack febc419-clean
    start_node "$BATS_TEST_TMPDIR/old/store"
    local best five
    best=$(q 'select * from sales.best order by id') five=$(q 'select * from nested')
    psql -X -q -v ON_ERROR_STOP=1 <<'SQL'
alter table sales.customers rename to clients;
alter table sales.clients rename column name to called;
alter table sales.orders rename column total to sum;
alter view sales.best rename column total to spent;
alter schema sales rename to shop;
alter sequence numbered_id_seq rename to "Its numbers";
alter table numbered rename to counted;
insert into shop.clients (called) values ('new');
insert into counted (v) values ('x');
SQL
    [ "$(q 'select * from shop.best order by id')" = "$best" ]
    [ "$(q 'select * from nested')" = "$five" ]
    [ "$(q "select full_name from shop.clients where called = 'new'")" = NEW ]
    [[ "$(q "select definition from pg_views where viewname = 'best'")" == *'FROM (shop.clients c'* ]]
}

@test "a view of cluster version 1 with a list of aliases keeps its columns" {
    unpack unfinalized/1
    start_node "$BATS_TEST_TMPDIR/old/store"
    q 'alter table trio drop b'
    q 'alter table trio add x int default 4'
    [ "$(q 'select * from outer_two')" = '1|3' ]
}

@test "a store of febc419 takes the new types, and keeps their values" {
    local store=$BATS_TEST_TMPDIR/old/store
    local read="select doc #>> '{a,0}', raw, doc @? path, state, size, (place).y, during, host, flags, words
        from modern where doc @> '{\"a\": [1.5]}'"
    unpack febc419-clean
    start_node "$store"
    psql -X -q -v ON_ERROR_STOP=1 <<'SQL'
create type state as enum ('new', 'done');
create domain size as int check (value > 0);
create type place as (x int, y int);
create table modern (doc jsonb primary key, raw json, path jsonpath, state state, size size, place place, during int4range, host inet,
    flags varbit, words tsvector);
create index on modern using gin (doc);
insert into modern values ('{"a": [1.50]}', '[1,  2]', '$.a[*] ? (@ > 1)', 'done', 3, '(4,5)', '[1,2]', '10.0.0.1/8', '101', 'b a');
alter table sales.customers add column notes jsonb not null default '{"seen": false}';
update sales.customers set notes['seen'] = 'true' where id = (select min(id) from sales.customers);
SQL
    end_node
    start_node "$store"
    [ "$(q "$read")" = "1.50|[1,  2]|t|done|3|5|[1,3)|10.0.0.1/8|101|'a' 'b'" ]
    [ "$(q "select count(*) from sales.customers where (notes -> 'seen')::bool")" = 1 ]
    end_node
    linera-dump store "$store" --verify
}

@test "an index from before the upgrade keeps the meaning of lower() in the locale C, and serves queries again after REINDEX" {
    local query="set enable_seqscan = off; explain select from word where lower(w) = 'Ä'"
    unpack unfinalized/1
    start_node "$BATS_TEST_TMPDIR/old/store"
    needs_icu_of_debian_12
    [ "$(outdated)" = 'folded of_name partial' ]
    [[ $(admin doctor) == *'public.second was built with different library versions: built-in functions (1, not 6)'* ]]
    [ "$(q "set enable_seqscan = off; select w from word where lower(w) = 'Ä'")" = Ä ]
    [[ $(q "$query") != *'Index Cond'* ]]
    q "delete from word where w = 'Ö'"
    admin range check --table word
    [[ $(admin doctor) == *'REINDEX INDEX sales.customers_lower'* ]] # febc419 has built it
    finalize
    q 'reindex index folded; reindex table names; reindex index sales.customers_lower'
    [[ $(admin doctor) != *REINDEX* ]]
    [[ $(q "$query") == *'Index Cond'* ]]
    [ "$(q "set enable_seqscan = off; select w from word where lower(w) = 'Ä'")" = Ä ]
}

# bats test_tags=kills
@test "a store of febc419 is migrated although its node is killed at one sync after another" {
    local store=$BATS_TEST_TMPDIR/old/store sync=1
    unpack febc419-clean
    until BAD_DISK_KILL=$sync on_bad_disk start_node "$store" && admin upgrade finalize; do
        stop_node KILL
        [ "$NODE_EXIT" = 137 ]
        [ $((sync += 1)) -lt 200 ]
    done
    stop_node KILL
    start_node "$store"
    [ "$(q "select rolsuper from pg_roles where rolname = 'reader'")" = t ]
    psql -X -f - <"$COMPAT/check.sql" 2>&1 | diff -u "$COMPAT/one-node.out" -
    admin range check
}

@test "a store whose febc419 was killed opens with what was committed" { opens febc419-killed; }

@test "an encrypted store of febc419 opens with its key" {
    opens febc419-encrypted --store-key "$BATS_TEST_TMPDIR/old/key"
}

# The stores remember each other's addresses, so their cluster gets a network of its own.
@test "a cluster of febc419, one node of which was killed, serves and takes writes" {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    unpack febc419-three-nodes
    run unshare -rn bash "$COMPAT/three-nodes" "$BATS_TEST_TMPDIR/old" "$BATS_TEST_TMPDIR/rows" 3>&-
    echo "$output"
    diff -u "$COMPAT/three-nodes.out" "$BATS_TEST_TMPDIR/rows"
    [ "$status" -eq 0 ]
}

# opens_second KIND [FLAG...]: as opens(), for a store of 1f179565.
opens_second() {
    local store=$BATS_TEST_TMPDIR/old/store
    unpack "1f179565/$1"
    start_node "$store" "${@:2}"
    LINERA_HTTP=127.0.0.1:$HTTP_PORT "$COMPAT/1f179565/read"
    end_node
    start_node "$store" "${@:2}"
    [ "$(PGDATABASE=modern q "select count(*) from people where m = 'newest'")" = 1 ]
    [ "$1" != encrypted ] || linera-admin audit verify --http "127.0.0.1:$HTTP_PORT"
    end_node
    linera-dump store "$store" --verify "${@:2}"
}

@test "a store that 1f179565 stopped in order opens, whole, and its paused jobs end" { opens_second clean; }

@test "a store whose 1f179565 was killed opens with what was committed" { opens_second killed; }

@test "an encrypted store of 1f179565 opens with its rotated key and its audit log" {
    opens_second encrypted --store-key "$BATS_TEST_TMPDIR/old/key"
}

@test "a cluster of 1f179565, killed during commits, keeps its ranges, logins and rows" {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    unpack 1f179565/three-nodes
    unshare -rn "$COMPAT/1f179565/three-nodes" "$BATS_TEST_TMPDIR/old" 3>&-
}

@test "the history of a store of either release begins at its first start" {
    local archive early begun kept
    for archive in febc419-killed 1f179565/killed; do
        rm -rf "$BATS_TEST_TMPDIR/old"
        unpack "$archive"
        early=$(date -u '+%F %T.%6N+00')
        start_node "$BATS_TEST_TMPDIR/old/store"
        q 'create table stays as select 1'
        admin upgrade finalize
        begun=$(q "select oldest from linera_catalog.gc_windows where table_name = 'stays'")
        [ "$(q "select '$begun'::timestamptz between '$early' and now()")" = t ]
        kept=$(q 'select clock_timestamp()')
        q 'drop table stays'
        end_node
        start_node "$BATS_TEST_TMPDIR/old/store"
        [ "$(q "select count(*) from stays as of system time '$kept'")" = 1 ]
        [ "$(q "select count(*) from sales.orders as of system time '$begun'")" = "$(q 'select count(*) from sales.orders')" ]
        [[ $(q "select from sales.orders as of system time '$early'" 2>&1) == *'the oldest readable time is'* ]]
        end_node
    done
}

@test "stored definitions may use the words that a newer grammar reserves" {
    unpack 1f179565/newer-words
    start_node "$BATS_TEST_TMPDIR/old/store"
    q "insert into visits (system_user, json_value) values ('eve', 3)"
    [ "$(q 'select system_user, json_value, json, merge_action from seen order by 1' | xargs)" = 'ann|1|2|ANN eve|3|6|EVE' ]
    [[ $(q "select pg_get_viewdef('seen')") == *' visits.system_user,'* ]]
    run psql -X -c "insert into visits (system_user) values ('')"
    [[ $output == *visits_system_user_check* ]]
}

# The indexes that the doctor names, and that no query uses.
outdated() { admin doctor | grep -oP 'index public\.\K\w+(?= was built with different library versions, and no query)' | sort | xargs; }

uses_index() { [[ $(q "set enable_seqscan = off; explain select from t where $1") == *'Index Cond'* ]]; }

@test "indexes of 1f179565 on corrected functions serve no query until REINDEX, and its others stay in use" {
    local float="x::text = (2 ^ (-24)::float8)::text" index changed
    unpack 1f179565/corrected
    start_node "$BATS_TEST_TMPDIR/old/store"
    changed=$(outdated)
    [ "$changed" = "$(grep -o 'changed_[a-z]*\|kept_digits' "$COMPAT/1f179565/corrected.sql" | sort | xargs)" ] # cluster version 6 corrects \D
    uses_index "lower(s) = 'a'"
    uses_index "id::text = '1'"
    if uses_index "$float"; then false; fi
    [ "$(q "set enable_seqscan = off; select id from t where $float")" = 1 ]
    [ "$(q "set enable_seqscan = off; select id from t where ip::citext = '10.0.0.5/32'")" = 5 ]
    [ "$(q "set enable_seqscan = off; select count(*) from t where split_part(mail, '@'::citext, 2) is null")" = 2 ]

    q 'delete from hosts where id = 1'
    [[ $(psql -X -v VERBOSITY=sqlstate -c "insert into hosts values (3, null, '10.0.0.1/32')" 2>&1) == *23505 ]]
    q "insert into hosts values (4, null, '10.0.0.1')"
    q 'delete from t where id = 2; update t set ip = ip + 100, x = -x where id = 3'

    finalize
    refuses_entries() { [[ $(psql -X -v VERBOSITY=sqlstate -c "insert into hosts values (3, null, '10.0.0.1/32')" 2>&1) == *55000 ]]; }
    until_true 60 refuses_entries # as soon as its entries are known to be doubtful
    for index in $changed; do q "reindex index $index"; done
    q 'create table later (n int); create index on later ((n::text)); alter table later alter n type float8; create table twin (like t including all)'
    [ "$(outdated)" = '' ]
    uses_index "$float"
    admin range check
}

@test "an index that 1f179565 may have written serves no query if ICU decides the order of its citext or a class of its pattern" {
    unpack unfinalized/2-collations
    start_node "$BATS_TEST_TMPDIR/old/store"
    needs_icu_of_debian_12
    [ "$(outdated | grep -o 'icu_[a-z]*' | xargs)" = 'icu_class icu_like icu_order' ]
}

@test "an index that 1f179565 may have written serves no query if that release took its collation from the wrong operand" {
    unpack unfinalized/2-collations
    start_node "$BATS_TEST_TMPDIR/old/store"
    needs_icu_of_debian_12
    [ "$(outdated | grep -o 'from_[a-z]*' | xargs)" = 'from_case from_domain from_key' ]
}

@test "a key on rows with a nondeterministic field keeps bytes until it is built after the upgrade" {
    local statement
    unpack unfinalized/2
    start_node "$BATS_TEST_TMPDIR/old/store"
    needs_icu_of_debian_12
    finalize
    [ "$(outdated)" = account_alias_key ]
    [[ $(psql -X -v VERBOSITY=sqlstate -c 'reindex table account' 2>&1) == *23505 ]]
    q "update account set alias = id; reindex table account; alter table account add note text; insert into post values ('(1,a)')"
    [[ $(psql -X -v VERBOSITY=sqlstate -c "insert into account values ('(2,a)', '(1,B)')" 2>&1) == *23505 ]]
    [ "$(outdated)" = '' ]
    admin range check --table account
    for statement in 'references account (alias)' ', exclude (l with =)'; do
        [[ $(psql -X -v VERBOSITY=sqlstate -c "create table later (l login $statement)" 2>&1) == *0A000 ]]
    done
    q "create table later (l login primary key); insert into later values ('(1,a)')"
    [[ $(psql -X -v VERBOSITY=sqlstate -c "insert into later values ('(1,A)')" 2>&1) == *23505 ]]
}

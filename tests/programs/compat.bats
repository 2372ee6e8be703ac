#!/usr/bin/env bats
# Stores that released versions wrote open in this build, whole, and take new writes. tests/compat/README.md says how
# to add those of a new format.

load common

COMPAT=$ROOT/tests/compat

unpack() { mkdir "$BATS_TEST_TMPDIR/old" && zstd -dqc "$COMPAT/$1.tar.zst" | tar -C "$BATS_TEST_TMPDIR/old" -xf -; }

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

@test "a view with a list of aliases keeps its columns while an upgrade is not finalized" {
    unpack febc419-clean
    start_node "$BATS_TEST_TMPDIR/old/store"
    q 'create table trio (a int, b int, c int); insert into trio values (1, 2, 3)'
    q 'create view outer_two as select x, z from trio t (x, y, z)'
    q 'alter table trio drop b'
    q 'alter table trio add x int default 4'
    [ "$(q 'select * from outer_two')" = '1|3' ]
}

@test "a store of febc419 takes the new types once its upgrade is finalized, and keeps their values" {
    local store=$BATS_TEST_TMPDIR/old/store type
    local read="select doc #>> '{a,0}', raw, doc @? path, state, size, (place).y, during, host, flags, words
        from modern where doc @> '{\"a\": [1.5]}'"
    unpack febc419-clean
    start_node "$store"
    for type in jsonpath int4range 'bit(3)' 'jsonb primary key' "inet default '::1'" 'text collate "und-x-icu"'; do
        [[ $(psql -X -v VERBOSITY=sqlstate -c "create table early (v $type)" 2>&1) == *55000 ]]
    done
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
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

@test "before its upgrade is finalized, a store of febc419 takes what that release took, and nothing that it cannot read" {
    local statement
    local later=(
        "insert into named (j) values ('1')" "update named set n = '::1'" "update named set list = '{1}'" 'create index on named (j)'
        "alter table named add more jsonb default '{}'" "alter table named alter i type jsonb using '1'"
        'alter table named add check (hashtext(t) <> 0)' "alter table named alter t set default 'english'::regconfig"
        "alter table named add g text generated always as (j ->> 'a') stored" 'create index on named ((t collate "und-x-icu"))'
        "create index on named (t) where n << '::/0'" 'create view v1 as select distinct j from named'
        'create view v2 as select count(*) over () from named' 'create view v3 as select t from named group by rollup (t)'
        'create view v4 as select t from named tablesample system (1)' 'create view v5 as select (select list[1][1]) from named'
        'create index on named (t) with (shards = 2)' 'alter table named set (shards = 2)' 'create table keyed (k int primary key with (shards = 2))'
    )
    unpack febc419-clean
    start_node "$BATS_TEST_TMPDIR/old/store"
    psql -X -q -v ON_ERROR_STOP=1 <<'SQL'
create table named (t text check (lower(t) <> ''), j jsonb default null, list jsonb[] default '{}', m money, words tsvector, x xml);
alter table named add n inet, add i int;
insert into named (t, j) values ('a', null);
create table source (a int);
create view early as select a, n, rank() over (order by a), j::text from source, named, generate_series(1, 2) g(k);
alter table source rename a to b;
SQL
    for statement in "${later[@]}"; do
        echo "$statement"
        [[ $(psql -X -v VERBOSITY=sqlstate -c "$statement" 2>&1) == *55000 ]]
    done
    # That release reads the text of a view as it stands: it needs today's names, and no marks.
    end_node
    grep -rqaF 'SELECT source.b AS a' "$BATS_TEST_TMPDIR/old/store"
    if grep -rlaF '........written' "$BATS_TEST_TMPDIR/old/store"; then false; fi
    start_node "$BATS_TEST_TMPDIR/old/store"
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    for statement in "${later[@]}"; do q "$statement"; done
}

@test "an index from before the upgrade keeps the meaning of lower() in the locale C, and serves queries again after REINDEX" {
    local query="set enable_seqscan = off; explain select from word where lower(w) = 'Ä'"
    unpack febc419-clean
    start_node "$BATS_TEST_TMPDIR/old/store"
    q "create table word (w text collate \"C\"); create index folded on word (lower(w)); insert into word values ('Ä'), ('Ö')"
    q "create table names (n name, w text collate \"C\", plain text); create unique index of_name on names (upper(n));
       create index partial on names (plain) where w ilike 'a%'; create index second on names (plain, upper(w));
       create index same_length on names (length(w)); create index same_locale on names (upper(plain))"
    [ "$(q "select w from word where lower(w) = 'ä'")" = Ä ]
    [ "$(outdated)" = '' ]
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    [ "$(outdated)" = 'folded of_name partial' ]
    [[ $(linera-admin --http "127.0.0.1:$HTTP_PORT" doctor) == *'public.second was built with different library versions: built-in functions (1, not 6)'* ]]
    [ "$(q "set enable_seqscan = off; select w from word where lower(w) = 'Ä'")" = Ä ]
    [[ $(q "$query") != *'Index Cond'* ]]
    q "delete from word where w = 'Ö'"
    linera-admin --http "127.0.0.1:$HTTP_PORT" range check --table word
    [[ $(linera-admin --http "127.0.0.1:$HTTP_PORT" doctor) == *'REINDEX INDEX sales.customers_lower'* ]] # febc419 has built it
    q 'reindex index folded; reindex table names; reindex index sales.customers_lower'
    [[ $(linera-admin --http "127.0.0.1:$HTTP_PORT" doctor) != *REINDEX* ]]
    [[ $(q "$query") == *'Index Cond'* ]]
    [ "$(q "set enable_seqscan = off; select w from word where lower(w) = 'Ä'")" = Ä ]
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

@test "the history of a store of either release begins when its upgrade is finalized" {
    local archive early begun
    for archive in febc419-killed 1f179565/killed; do
        rm -rf "$BATS_TEST_TMPDIR/old"
        unpack "$archive"
        start_node "$BATS_TEST_TMPDIR/old/store"
        q 'create table stays as select 1; create table goes as select 1'
        early=$(q 'select clock_timestamp()')
        q 'drop table goes'
        [[ $(psql -X -v VERBOSITY=sqlstate -c "select from stays as of system time '$early'" 2>&1) == *55000 ]]
        [[ $(psql -X -v VERBOSITY=sqlstate -c "alter table stays set (gc_window = '1h')" 2>&1) == *55000 ]]
        [[ $(psql -X -v VERBOSITY=sqlstate -c 'delete from stays where true purge' -c 'drop table stays purge' 2>&1) == *55000*55000 ]]
        linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
        begun=$(q "select oldest from linera_catalog.gc_windows where table_name = 'stays'")
        [ "$(q "select '$begun'::timestamptz between '$early' and now()")" = t ]
        q 'drop table stays'
        end_node
        start_node "$BATS_TEST_TMPDIR/old/store"
        [ "$(q "select count(*) from stays as of system time '$begun'")" = 1 ]
        [[ $(q "select from goes as of system time '$early'" 2>&1) == *'the oldest readable time is'* ]]
        end_node
    done
}

@test "history begins only after a DROP that was in progress when the upgrade was finalized" {
    local during
    unpack 1f179565/clean
    start_node "$BATS_TEST_TMPDIR/old/store"
    q 'create table goes as select 1'
    during=$(psql -X -q -At -v ON_ERROR_STOP=1 -c 'begin' -c 'drop table goes' \
        -c "\\! linera-admin --http 127.0.0.1:$HTTP_PORT upgrade finalize >/dev/null" -c 'select clock_timestamp()' -c 'commit')
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    [ "$(q "select bool_and(oldest > '$during' and gc_window = '4h') from linera_catalog.gc_windows")" = t ]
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
outdated() { linera-admin --http "127.0.0.1:$HTTP_PORT" doctor | grep -oP 'index public\.\K\w+(?= was built with different library versions, and no query)' | sort | xargs; }

uses_index() { [[ $(q "set enable_seqscan = off; explain select from t where $1") == *'Index Cond'* ]]; }

@test "indexes of 1f179565 on corrected functions serve no query until REINDEX, and its others stay in use" {
    local float="x::text = (2 ^ (-24)::float8)::text" index
    unpack 1f179565/corrected
    start_node "$BATS_TEST_TMPDIR/old/store"
    # Until the upgrade is finalized, an older node can write entries.
    q 'reindex index changed_part'
    [[ $(linera-admin --http "127.0.0.1:$HTTP_PORT" doctor) == *'upgrade is finalized, in database postgres: REINDEX INDEX public.changed_part'* ]]
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    [ "$(outdated)" = "$(grep -o 'changed_[a-z]*\|kept_digits' "$COMPAT/1f179565/corrected.sql" | sort | xargs)" ] # cluster version 6 corrects \D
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

    for index in $(outdated); do q "reindex index $index"; done
    q 'create table later (n int); create index on later ((n::text)); alter table later alter n type float8; create table twin (like t including all)'
    [ "$(outdated)" = '' ]
    uses_index "$float"
    linera-admin --http "127.0.0.1:$HTTP_PORT" range check
}

@test "an index that 1f179565 may have written serves no query if ICU decides the order of its citext or a class of its pattern" {
    unpack 1f179565/corrected
    start_node "$BATS_TEST_TMPDIR/old/store"
    q "create table u (w citext collate \"en-x-icu\", s text collate \"en-x-icu\");
       create index icu_order on u ((w < 'f')); create index icu_like on u ((w like 'f')); create index icu_class on u (s) where s ~ '\w';
       create index icu_column on u (w); create index icu_lower on u (lower(w)); create index icu_plain on u ((s ~ '^a'))"
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    [ "$(outdated | grep -o 'icu_[a-z]*' | xargs)" = 'icu_class icu_like icu_order' ]
}

@test "an index that 1f179565 may have written serves no query if that release took its collation from the wrong operand" {
    unpack 1f179565/corrected
    start_node "$BATS_TEST_TMPDIR/old/store"
    q "create extension if not exists hstore; create domain sorted as text collate \"en-x-icu\";
       create table u (s text collate \"en-x-icu\", c text collate \"C\", p text, h hstore);
       create index from_case on u ((case s when 'a' then p end < 'B')); create index from_key on u (p) where h[s] < 'B';
       create index from_domain on u ((c::sorted < 'B')); create index from_plain on u ((case p when 'a' then s end < 'B'));
       create index from_number on u ((case s when 'a' then 1 end)); create index from_default on u ((p::sorted < 'B'))"
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    [ "$(outdated | grep -o 'from_[a-z]*' | xargs)" = 'from_case from_domain from_key' ]
}

@test "before its upgrade is finalized, a store accepts no query that crashes a node of 1f179565" {
    local statement with='with w as (select 1 x)'
    local later=(
        "create view v1 as $with select * from (select id from t where a in (select x from w)) s"
        "create view v2 as $with, u as (select id from t where a = (select x from w)) select count(*) from u"
        "create view v3 as $with select id from t where exists (select from (select x from w union select 9) u where u.x = t.a)"
        "create materialized view v4 as $with select * from (select * from (values ((select x from w))) v) s"
        "create view v5 as $with select (select max((select x from w where x = t.a))) from t"
        'create view v6 as select id from t where exists (with w as (select b from other where b = t.a) table w)'
        "create policy p on t using (a in ($with select * from (select b from other where b in (table w)) s))"
        "create rule r as on delete to t do also $with select * from (select b from other where b in (table w)) s"
        'create table parted (a int) partition by list (a)'
        'create table heir () inherits (other)'
        'create table plain (a int); alter table t inherit plain'
        'create view v7 as select pg_partition_root(id) from t'
    )
    unpack 1f179565/newer-words
    start_node "$BATS_TEST_TMPDIR/old/store"
    psql -X -q -v ON_ERROR_STOP=1 <<SQL
create table t (id int, a int);
create table other (b int);
create view early1 as $with select id from t where a in (select x from w);
create view early2 as $with, u as materialized (select id from t where a in (select x from w)) table u;
create view early3 as $with select * from (select (select x from w) from t, (table w) inner_w) s;
$with select * from (select id from t where a in (select x from w)) s;
SQL
    for statement in "${later[@]}"; do
        echo "$statement"
        [[ $(psql -X -v VERBOSITY=verbose -c "$statement" 2>&1) == *55000*'upgrade finalize'* ]]
    done
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    for statement in "${later[@]}"; do q "$statement"; done
}

@test "a key on rows with a nondeterministic field keeps bytes until it is built after the upgrade" {
    local statement
    unpack 1f179565/newer-words
    start_node "$BATS_TEST_TMPDIR/old/store"
    psql -X -q -v ON_ERROR_STOP=1 <<'SQL'
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create type login as (site int, name text collate blind);
create table account (id login primary key, alias login unique, mail login unique);
create table post (author login references account (mail));
insert into account values ('(1,a)', '(1,a)', '(1,a)'), ('(1,b)', '(1,A)', '(1,b)');
SQL
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    [ "$(outdated)" = account_alias_key ]
    [[ $(psql -X -v VERBOSITY=sqlstate -c 'reindex table account' 2>&1) == *23505 ]]
    q "update account set alias = id; reindex table account; alter table account add note text; insert into post values ('(1,a)')"
    [[ $(psql -X -v VERBOSITY=sqlstate -c "insert into account values ('(2,a)', '(1,B)')" 2>&1) == *23505 ]]
    [ "$(outdated)" = '' ]
    linera-admin --http "127.0.0.1:$HTTP_PORT" range check --table account
    for statement in 'references account (alias)' ', exclude (l with =)'; do
        [[ $(psql -X -v VERBOSITY=sqlstate -c "create table later (l login $statement)" 2>&1) == *0A000 ]]
    done
    q "create table later (l login primary key); insert into later values ('(1,a)')"
    [[ $(psql -X -v VERBOSITY=sqlstate -c "insert into later values ('(1,A)')" 2>&1) == *23505 ]]
}

@test "before its upgrade is finalized, a store takes no function or setting that 1f179565 lacks" {
    local statement
    local later=(
        'create view v1 as select (select current_query())' 'create view v2 as select name from pg_ls_waldir()'
        'create materialized view v3 as select pg_last_xact_replay_timestamp()' "create view v4 as select 'current_query'::regproc"
        'alter table visits alter system_user set default current_query()' 'alter table visits add check (pg_current_wal_lsn() is not null)'
        'create policy p on visits using (current_query() is null)' 'create rule r as on delete to visits do also select current_query()'
        'create domain d1 as text default current_query()' 'create domain d2 as text check (value <> current_query())'
        "create index on visits (json) where json_value::regproc = any ('{pg_ls_waldir}'::regproc[])"
        'alter role ann set standard_conforming_strings = false' "alter database postgres set linera.shipping = 'EAGER'"
        "alter role all set linera.retry_timeout = '1s'" 'alter role ann in database postgres set linera.enable_rewrites = off'
        'alter role ann set transaction_timeout = 0' 'alter role ann set linera.ship_large_statements = off'
        'alter role ann set linera.pipelined_inserts = off' 'alter role ann set linera.log_values = on'
        'alter role ann set linera.speculative_triggers = off'
        "alter role ann set linera.traceparent = ''"
        'create view v5 as select linera_hlc()' 'alter table visits add ts numeric default linera_hlc()'
        "create view v6 as select * from linera_changes('visits', '-1s')" 'create view v7 as table linera_catalog.jobs'
    )
    unpack 1f179565/newer-words
    start_node "$BATS_TEST_TMPDIR/old/store"
    psql -X -q -v ON_ERROR_STOP=1 <<'SQL'
create role ann;
alter role ann set standard_conforming_strings = true;
alter role ann set linera.shipping = always;
alter role ann reset linera.retry_timeout;
set linera.shipping = eager;
create view early as select to_jsonb(now());
create table copied as select current_query();
SQL
    for statement in "${later[@]}"; do
        echo "$statement"
        [[ $(psql -X -v VERBOSITY=sqlstate -c "$statement" 2>&1) == *55000 ]]
    done
    linera-admin --http "127.0.0.1:$HTTP_PORT" upgrade finalize
    for statement in "${later[@]}"; do q "$statement"; done
}

#!/usr/bin/env bats
# Databases whose default collation is an ICU locale. tests/diff/sql/icu-default.sql compares their answers with PostgreSQL's.
bats_require_minimum_version 1.5.0
load common
load cluster
load restore

ENGLISH="locale_provider icu icu_locale 'en-US'"
WORDS="create table words (w text primary key, n int, is_early bool generated always as (w < 'C') stored); create index by_lower on words (lower(w));
    insert into words values ('apple', 1), ('Banana', 2), ('cherry', 3), ('Date', 4)"

said() { psql -X -q -At -v VERBOSITY=verbose -c "$1" 2>&1; }
locale_of() { q "select datlocprovider::text || coalesce(daticulocale, '') from pg_database where datname = '$1'"; }
words_of() { in_db "$1" "set enable_seqscan = off; select w from words where w > '0' order by w" | xargs; }
plan() { q "explain (costs off) $1" | tee /dev/stderr; }

# served INDEX QUERY: the plan reads the index, and neither sorts nor filters.
served() {
    local text
    text=$(plan "$2")
    [[ $text == *"using $1 "* && $text != *Sort* && $text != *Filter* ]]
}

english_node() {
    new_node
    q "create database english $ENGLISH"
    in_db english "$WORDS"
}

@test "LOCALE_PROVIDER icu or the template chooses the default collation" {
    english_node
    q "create database by_locale locale_provider icu locale 'en_US.UTF-8' template template0"
    q 'create database copied template english'
    q "create database past template english as of system time $(q 'select linera_hlc()')"
    q "create database plain locale 'C.UTF-8'"
    [ "$(for name in by_locale copied past plain postgres; do locale_of $name; done | xargs)" = 'ien_US.UTF-8 ien-US ien-US c c' ]
    [ "$(in_db by_locale "select 'a' < 'B'") $(in_db plain "select 'a' < 'B'")" = 't f' ]
    [ "$(words_of copied) $(words_of past)" = 'apple Banana cherry Date apple Banana cherry Date' ]
    [ "$(in_db english "select string_agg(w, ' ' order by w) from words as of system time $(q 'select linera_hlc()')")" = 'apple Banana cherry Date' ]

    [[ $(said 'create database bad locale_provider icu') == *'22023: ICU locale must be specified'* ]]
    [[ $(said 'create database bad template english locale_provider libc') == *'22023: new locale provider (libc)'* ]]
    [[ $(said "create database bad template english icu_locale 'sv'") == *'22023: new ICU locale (sv)'* ]]
    [[ $(said "create database bad locale_provider icu icu_locale '$(printf 'x%.0s' {1..200})'") == *54000* ]]
    [[ $(PGDATABASE=english said 'create type span as range (subtype = text)') == *0A000*'collation = "C"'* ]]
    [[ $(PGDATABASE=english said 'create table t (j jsonb) partition by range (j)') == *0A000* ]]
    [[ $(PGDATABASE=english said "insert into words values ('a' || repeat(chr(769), 300))") == *54000* ]]
}

@test "indexes, statistics and partition pruning follow the default collation" {
    english_node
    export PGDATABASE=english
    q "create extension pg_trgm; create table t (id int primary key, u varchar(40) unique, s text, p text, g text);
       insert into t select i, w, w, w, w from generate_series(1, 2000) i, concat(chr(65 + i % 26 + i / 26 % 2 * 32), md5(i::text)) w;
       create index by_s on t (s, id); create index by_p on t (p text_pattern_ops); create index by_g on t using gin (g gin_trgm_ops);
       insert into words select s from t; analyze"
    served words_pkey "select * from words where w > 'b' order by w limit 5"
    served by_lower "select * from words where lower(w) = 'apple'"
    served t_u_key "select * from t where u between 'ba' and 'bb' order by u desc"
    served by_s "select * from t where s = 'b' order by s, id"
    served by_s 'select max(s) from t'
    [[ $(plan "select s from t where (s, id) > ('y', 1) order by s, id limit 5") == *'Index Only Scan using by_s'* ]]
    [[ $(plan "select * from t where p like 'ab%'") == *by_p* && $(plan "select * from t where g ilike '%ABCD%'") == *by_g* ]]
    [[ $(q "explain select * from t where g < 'C'") =~ rows=1[0-9][0-9][^0-9] ]] # 154 rows

    q "create table r (s text) partition by range (s); create table r1 partition of r for values from ('a') to ('M');
       create table r2 partition of r for values from ('M') to (maxvalue)"
    [[ $(q "explain analyze select * from r where s < 'c'" | tee /dev/stderr) != *r2* ]]
    admin range split english.public.words_pkey Banana
    admin range list | grep 00ff42616e616e61 # the text follows its sort key
    admin range check >/dev/null
}

@test "dumps and backups keep the default collation, and a restored table takes that of its new database" {
    needs_psql_15
    english_node
    in_db english "create table r (s text) partition by range (s); create table r1 partition of r for values from ('a') to ('M');
        create table checked (s text check (s < 'C')); insert into checked values ('b');
        create function is_low(s text) returns bool language sql immutable return s < 'C';
        create table ids (id regclass, s text); create index on ids (is_low(s), id); insert into ids values ('words', 'b')"
    in_db postgres "$WORDS"
    admin backup create "$BACKUPS/all"
    pg_dump --create english >"$BATS_TEST_TMPDIR/created.sql"
    linera-dump sql --database english >"$BATS_TEST_TMPDIR/plain.sql"
    q 'drop database english'
    psql -X -q -v ON_ERROR_STOP=1 -f "$BATS_TEST_TMPDIR/created.sql" >/dev/null
    q "create database loaded $ENGLISH"
    psql -X -q -v ON_ERROR_STOP=1 -d loaded -f "$BATS_TEST_TMPDIR/plain.sql" >/dev/null
    q 'create database restored'
    admin restore "$BACKUPS/all" --database english --into restored
    for name in english loaded restored; do [ "$(words_of $name)" = 'apple Banana cherry Date' ]; done

    q 'create database plain'
    admin restore "$BACKUPS/all" --database english --table words --into plain.public.words
    [ "$(words_of plain) $(in_db plain 'select w from words where is_early order by w' | xargs)" = 'Banana Date apple cherry Banana apple' ]
    in_db loaded 'drop table words'
    admin restore "$BACKUPS/all" --database postgres --table words --into loaded.public.words
    [ "$(words_of loaded) $(in_db loaded 'select count(*) from words where is_early')" = 'apple Banana cherry Date 1' ]
    run ! admin restore "$BACKUPS/all" --database english --table checked --into plain.public.checked
    [[ $output == *checked_s_check* ]]
    run ! admin restore "$BACKUPS/all" --database english --table r --into plain.public.r
    [[ $output == *'another default collation'* ]]
    admin range check >/dev/null
}

@test "after an update of ICU, indexes with sort keys are neither read nor written until REINDEX" {
    [[ ${LINERA_BIN:-} != */san-* ]] || skip "a sanitizer must be the first library"
    ${CC:-cc} -shared -fPIC -o "$BATS_TEST_TMPDIR/other-icu.so" "$BATS_TEST_DIRNAME/other-icu.c"
    english_node
    stop_rebuilds
    in_db english 'create table child (w text references words); create table numbers (n int); create index on numbers (n)'
    stop_node
    LD_PRELOAD=$BATS_TEST_TMPDIR/other-icu.so start_node "$BATS_TEST_TMPDIR/store"
    export PGDATABASE=english
    [[ $(said 'insert into numbers values (1)') == *'WARNING'*'collation version mismatch'* ]]
    [[ $(said 'alter database english refresh collation version') == *'changing version from '*' to 1.2'* ]]
    [ "$(said 'table numbers') $(words_of english)" = '1 apple Banana cherry Date' ]
    [[ $(plan "select * from words where w = 'apple'") != *words_pkey* ]]
    [[ $(said "insert into words values ('apple')") == *55000*REINDEX* && $(said "insert into child values ('apple')") == *55000* ]]
    [ "$(admin doctor -F json | jq -r '.findings[] | select(.rule == "index-outdated") | .what' | cut -d ' ' -f 2 | sort | xargs)" = \
        'public.by_lower public.words_pkey' ]
    q 'reindex index concurrently words_pkey'
    [[ $(plan "select * from words where w = 'apple'") == *words_pkey* ]]
    q 'reindex database english'
    q "insert into child values ('apple')"
    [[ $(said "insert into words values ('apple')") == *23505* ]]
    admin range check >/dev/null
}

@test "other nodes and parallel workers compare by the default collation" {
    local query="select min(w), max(upper(w)), count(*) from words where w < 'C' and w ilike '%A%'"
    local -x LINERA_WORKERS=2
    three_nodes
    on 1 "create database english $ENGLISH"
    elsewhere() { client_of 2 in_db english "set linera.shipping = off; $1"; }
    elsewhere "$WORDS"
    [ "$(elsewhere "set linera.distribution = forced; $query")" = 'apple|BANANA|2' ]
    [ "$(elsewhere "set force_parallel_mode = on; $query")" = 'apple|BANANA|2' ]
    [[ $(elsewhere "set linera.distribution = forced; explain analyze $query") == *'Distributed: partial aggregates'* ]]
    [[ $(elsewhere "set force_parallel_mode = on; explain analyze $query") == *'Parallel: partial aggregates'* ]]
}

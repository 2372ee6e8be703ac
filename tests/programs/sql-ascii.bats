#!/usr/bin/env bats
# Databases with the encoding SQL_ASCII. tests/diff/sql/sql-ascii.sql compares their answers with PostgreSQL's.
bats_require_minimum_version 1.5.0
load common
load cluster
load restore

ASCII="encoding 'SQL_ASCII' lc_collate 'C' lc_ctype 'C' template template0"
FILES="create table files (name text primary key, owner regclass default 'pg_class'); create index on files (md5(name), owner);
    insert into files values ('plain'), ('é'), (E'\\xe9'), (E'\\xff\\xfe')"
NAMES='706c61696e c3a9 e9 fffe'

said() { psql -X -q -At -v VERBOSITY=verbose -d "$1" -c "$2" 2>&1; }
hex() { od -An -v -tx1 | tr -d ' \n'; }
names_of() { in_db "$1" "select encode(name::bytea, 'hex') from files where md5(name) = md5(name::bytea) order by name" | xargs; }

ascii_node() {
    new_node
    q "create database bytes $ASCII"
    in_db bytes "$FILES"
}

@test "ENCODING or the template chooses SQL_ASCII, which excludes ICU" {
    ascii_node
    q 'create database copied template bytes'
    [ "$(in_db copied 'show server_encoding') $(names_of copied)" = "SQL_ASCII $NAMES" ]
    [ "$(q 'show server_encoding')" = UTF8 ]
    [[ $(said postgres "create database bad template bytes encoding 'utf8'") == *'22023: new encoding (UTF8)'* ]]
    [[ $(said postgres "create database bad $ASCII locale_provider icu icu_locale 'en'") == *22023*ICU* ]]
    [[ $(said postgres "create database bad encoding 'latin1'") == *0A000* ]]
    admin range check >/dev/null
}

@test "statements, parameters, COPY, errors and notifications carry any byte" {
    ascii_node
    export PGDATABASE=bytes LC_ALL=C
    [ "$(q $'select \'a\xe9\xff\'' | hex)" = 61e9ff0a ]
    [[ $(said bytes $'select \'\xe9\'::int') == *$'"\xe9"'* ]]
    [[ $(q $'listen c; notify c, \'\xe9\'') == *$'"\xe9"'* ]]
    q 'create table t (s text)'
    printf '\xe9\\351\\xe9\\\xe9\n' | q 'copy t from stdin'
    q 'copy t to stdout (format binary)' >"$BATS_TEST_TMPDIR/binary"
    q 'copy t from stdin (format binary)' <"$BATS_TEST_TMPDIR/binary"
    echo 'insert into t values (:v)' | pgbench -n -t 1 -M prepared -D v=$'\xe9\xe9\xe9\xe9' -f - >/dev/null
    [ "$(q 'select count(*), length(s), s::bytea from t group by s')" = '3|4|\xe9e9e9e9' ]
    [[ $(PGCLIENTENCODING=utf8 said bytes $'select \'\xe9\'') == *22021* ]]
    [[ $(printf '\xe9\n' | PGCLIENTENCODING=utf8 said bytes 'copy t from stdin') == *22021* ]]
    seq -f 'é€%g' 20000 | PGCLIENTENCODING=utf8 q 'copy t from stdin'
    [ "$(q "select count(*) from t where s like 'é€%'")" = 20000 ]
}

@test "what would differ from PostgreSQL fails with 0A000" {
    ascii_node
    in_db bytes 'create extension unaccent'
    for sql in "select unaccent('é')" "select ts_lexize('french_stem', 'é')" "select '<a>é</a>'::xml" 'select xmlelement(name é)' \
        "select xpath('/a/text()', '<a>&#233;</a>')" "select query_to_xml('select 1 as é', true, true, '')" "select tsvectorsend('é')" \
        'select 1 as ééééééééééé' "select repeat('é', 11)::name" 'create role é' 'create database é' "select convert_to('é', 'euc_jp')"; do
        [[ $(said bytes "$sql") == *0A000*SQL_ASCII* ]]
    done
}

@test "shared names, passwords and SQL over HTTP keep their bytes" {
    ascii_node
    q 'create role é'
    in_db bytes "set password_encryption = md5; create role r password 'é'"
    [ "$(in_db bytes "select rolname from pg_roles where rolname > 'z'")" = é ]
    [ "$(q "select rolpassword = 'md5' || md5('ér') from pg_authid where rolname = 'r'")" = t ]
    q "create user web superuser password 'web-secret'"
    jq -n '{database: "bytes", sql: "select name, length($1) from files where name = $1 and name = $$é$$", params: ["é"]}' |
        curl -s -u web:web-secret -H 'Content-Type: application/json' -d @- "http://127.0.0.1:$HTTP_PORT/api/v1/sql" | tee /dev/stderr |
        jq -e '.results[0].rows == [["é", "2"]]'
}

@test "dumps and backups keep the encoding and the bytes" {
    needs_psql_15
    ascii_node
    in_db bytes $'create table "caf\xe9" ()'
    q 'create database closed'
    in_db closed 'create table inside ()'
    q 'alter database closed allow_connections false'
    admin backup create "$BACKUPS/all"
    [[ $(admin backup verify "$BACKUPS/all" --restore) == *caf*public.inside* ]]
    pg_dump --create bytes >"$BATS_TEST_TMPDIR/created.sql"
    linera-dump sql --database bytes >"$BATS_TEST_TMPDIR/plain.sql"
    q 'drop database bytes'
    psql -X -q -v ON_ERROR_STOP=1 -f "$BATS_TEST_TMPDIR/created.sql" >/dev/null
    for name in loaded resumed single; do q "create database $name $ASCII"; done
    for name in restored unicode; do q "create database $name"; done
    psql -X -q -v ON_ERROR_STOP=1 -d loaded -f "$BATS_TEST_TMPDIR/plain.sql" >/dev/null
    linera-dump restore --database resumed "$BATS_TEST_TMPDIR/plain.sql"
    admin restore "$BACKUPS/all" --database bytes --table files --into single.public.files
    run ! admin restore "$BACKUPS/all" --database bytes --table files --into unicode.public.files
    [[ $output == *'with encoding SQL_ASCII'* ]]
    run psql -X -d restored -c "\\! linera-admin --http 127.0.0.1:$HTTP_PORT restore $BACKUPS/all --database bytes --into restored" \
        -c "insert into files values ('é')"
    [[ $output == *'encoding of database "restored" has changed'* ]]
    for name in bytes loaded resumed single restored; do [ "$(in_db $name 'show server_encoding') $(names_of $name)" = "SQL_ASCII $NAMES" ]; done
    admin range check >/dev/null
}

@test "every node answers in SQL_ASCII, also for forwarded transactions and distributed scans" {
    three_nodes
    on 1 "create database bytes $ASCII"
    client_of 1 in_db bytes "$FILES"
    local touch=$'update files set owner = owner where name = \'\xe9\' returning name, octet_length(name)'
    for node in 1 2 3; do
        for mode in always off; do
            [ "$(PGOPTIONS="-c linera.shipping=$mode" client_of $node in_db bytes "$touch" | hex)" = e97c310a ]
        done
        [ "$(client_of $node in_db bytes 'set linera.distribution = forced; select sum(octet_length(name)) from files')" = 10 ]
    done
}

#!/usr/bin/env bats
# What somebody who knows psql types first: its flags and words, passwords, Tab; and programs without any arguments.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common
load terminal

# typed COMMANDS [ARGUMENTS [FIRST-PROMPT]]: as terminal, and then the shell must end with "exit".
typed() {
    run terminal "$1"'
send "\x15exit\r"
expect eof {} timeout { puts "STILL THERE"; exit 1 }' "${@:2}"
    echo "$output"
    [ "$status" -eq 0 ]
}

# A node that wants passwords and has TLS, on loopback.
secure_node() {
    echo first-secret >"$BATS_TEST_TMPDIR/password"
    start_node "$BATS_TEST_TMPDIR/store" --certs "$BATS_TEST_TMPDIR/certs" --password-file "$BATS_TEST_TMPDIR/password"
    linera-sql --certs "$BATS_TEST_TMPDIR/certs" -c "create role ann login password 'old-secret'" -c 'create database other'
    linera-admin --http "https://127.0.0.1:$HTTP_PORT" --certs "$BATS_TEST_TMPDIR/certs" settings set auth.rules 'hostssl all all all cert-or-scram'
}

@test "linera-sql, linera-bench and linera-admin find a node on the default ports without arguments" {
    unshare -rn true 2>/dev/null || skip "no network namespaces here"
    cd "$BATS_TEST_TMPDIR"
    unset "${!PG@}" LINERA_URL LINERA_HTTP
    mkfifo ready
    run unshare -rn bash -e 3>&- <<'END'
ip link set lo up
linera-node --store store --log-level error >ready &
trap 'kill $!; wait' EXIT
read -r _ <ready
linera-sql -c 'select current_database()'
PGHOST=127.0.0.1 linera-sql -c 'select current_database()'
psql -XAt -h localhost -c 'select current_database()'
linera-sql -qc 'create role ann login'
linera-sql -U ann -c 'select current_database()'
linera-sql postgres -c 'select current_database()'
linera-bench init kv --keys 10 >/dev/null 2>&1
linera-bench run kv --keys 10 --operations 10 --warmup 0s --format json | jq -e .version >/dev/null
linera-admin node list --format ndjson | jq -r .sql
END
    echo "$output"
    [ "$status" -eq 0 ]
    [ "$output" = $'defaultdb\ndefaultdb\nroot\ndefaultdb\npostgres\n127.0.0.1:5432' ]
}

@test "psql's flags say where to connect, and a lone -h is help" {
    start_node
    q 'create role ann login'
    unset PGHOST PGPORT PGUSER PGDATABASE
    local who='select current_user, current_database()' url=postgresql://postgres@127.0.0.1:$SQL_PORT/postgres
    [ "$(linera-sql -h 127.0.0.1 -p "$SQL_PORT" -U ann -d postgres -XAtqc "$who")" = 'ann|postgres' ]
    [ "$(linera-sql -d "$url" -U ann -Atc "$who")" = 'ann|postgres' ]
    [ "$(LINERA_URL=$url linera-sql defaultdb -Atc "$who")" = 'postgres|defaultdb' ]
    [ "$(linera-sql "$url" -l | cut -f1 | grep -cx 'defaultdb\|postgres')" = 2 ]
    [[ $(linera-sql -h) == Usage:* ]]
}

@test "-A, -t and -x print what psql prints" {
    start_node
    local flags sql="select 1 as a, 'x' as b union all select 2, null"
    for flags in -A -At -Ax -t -x; do
        [[ $flags == -A* ]] && format=() || format=(-F table)
        diff <(psql -X $flags -c "$sql") <(linera-sql $flags "${format[@]}" -c "$sql")
    done
}

@test "-1 commits all or nothing" {
    start_node
    q 'create table t (a int primary key)'
    run -1 linera-sql -1 -c 'insert into t values (1)' -c 'insert into t values (1)'
    run -1 linera-sql -1 <<<$'insert into t values (2);\n\\nosuch'
    run -1 linera-sql -1 --on-error continue <<<$'insert into t values (3);\n\\c defaultdb\ncreate table u ();'
    run -3 linera-sql -1 --on-error continue -c 'select pg_terminate_backend(pg_backend_pid())' -c 'select 1' -c 'insert into t values (4)'
    linera-sql -1 -c 'insert into t values (5)' -c 'insert into t values (6)'
    [ "$(q 'table t')" = $'5\n6' ]
}

@test "errors show DETAIL and CONTEXT" {
    start_node
    q 'create table t (a int primary key); insert into t values (1)'
    run -1 linera-sql -c 'insert into t values (1)'
    [[ $output == *'DETAIL:  Key (a)=(1) already exists.' ]]
    run -1 linera-sql <<<$'copy t from stdin;\nx\n\\.'
    [[ $output == *'CONTEXT:  COPY t, line 1, column a: "x"' ]]
    run -1 linera-sql -v SHOW_CONTEXT=never <<<$'copy t from stdin;\nx\n\\.'
    [[ $output != *CONTEXT* ]]
}

@test "privileges, policies, roles and their settings are listed as psql lists them" {
    needs_psql_15
    start_node
    psql -X -q -v ON_ERROR_STOP=1 -f "$BATS_TEST_DIRNAME/scripts/privileges.sql"
    local command
    for command in '\dp' '\z notes' '\ddp' '\ddp ann' '\drds' '\drds ann postgres' '\d notes' '\d locked' '\d unused' '\du'; do
        diff <(psql -X -c "$command") <(linera-sql -F table -c "$command")
    done
}

@test "a refused password is exit 4, and without a terminal nothing is asked" {
    secure_node
    run -4 linera-sql -U ann -c 'select 1' </dev/null
    [[ $output == *PGPASSWORD* ]]
    PGPASSWORD=wrong run -4 linera-sql -U ann -c 'select 1'
    PGPASSWORD=old-secret run -1 linera-sql -U ann -c '\password' </dev/null
    [[ $output == *'requires a terminal'* ]]
}

@test "\\c keeps the password and the demands on TLS" {
    secure_node
    cp "$BATS_TEST_TMPDIR/certs/ca.crt" "$BATS_TEST_TMPDIR/authority"
    local url="user=ann password=old-secret sslmode=verify-full sslrootcert=$BATS_TEST_TMPDIR/authority"
    [[ $(linera-sql "$url" -c '\c other' -c '\conninfo') == *'"other" as user "ann"'*'SSL connection'* ]]
    run -3 linera-sql "$url" -c "\\! rm $BATS_TEST_TMPDIR/authority" -c '\c other'
    [[ $output == *'root certificate file'* ]]
    run -4 linera-sql 'user=ann password=old-secret' -c '\c - postgres' </dev/null
}

@test "on a terminal: a password is asked for and changed without being shown" {
    secure_node
    typed '
send "old-secret\r"
want "postgres=> "
send "\\password\r"
want "Enter new password for user \"ann\": "
send "\x03"
want "no password was entered"
want "postgres=> "
send "\\password\r"
want "ann\": "
send "new-secret\r"
want "again: "
send "other-secret\r"
want "did not match"
want "postgres=> "
send "\\password ANN\r"
want "ann\": "
send "new-secret\r"
want "again: "
send "new-secret\r"
want "postgres=> "' '-U ann' 'Password for user ann: '
    [[ $output != *secret* ]]
    PGPASSWORD=new-secret linera-sql -U ann -c 'select 1'
}

@test "on a terminal: help helps, quit leaves, and within a statement both are names" {
    start_node
    run terminal '
send "help\r"
want "help on shell commands"
want "postgres=> "
send "select 1 as\r"
want "postgres-> "
send "quit;\r"
want "to clear the query buffer"
want "(1 row)"
want "postgres=> "
send " QUIT;\r"
expect eof {} timeout { exit 1 }'
    echo "$output"
    [ "$status" -eq 0 ]
}

# enter LINE...: the commands that type each line and wait for the next prompt.
enter() { printf 'send -- {%s}; send "\\r"; want "\\n"; want "> "\n' "$@"; }

@test "on a terminal: the history's file gets no passwords and no literals, the running shell recalls them" {
    start_node
    typed "$(enter "select 'secret', E'it''s \\' secret', \$x\$secret\$x\$, 4111222233334444 limit 10; -- secret" \
        "create role a password 'secret';" 'alter role a password secret;' '\set pw secret' '\setenv PGPASSWORD secret' \
        "\\c postgresql://postgres:secret@127.0.0.1:$SQL_PORT/postgres" '\dt pg_class' "set search_path = 'secret'; drop table if exists w;" \
        "select 1; \\copy (select 1) to '$BATS_TEST_TMPDIR/secret'" "\\dt; alter role a password 'secret';" "select 'sec' || 'ret' \\gset")"'
send "\x1b\[A"
want "ret\x27"'
    diff - "$BATS_TEST_TMPDIR/home/.linera_history" <<'END'
select $1, $2, $3, $4 limit 10;
create role a password $1;
alter role a password $1;
-- \set pw
-- \setenv PGPASSWORD
-- \c
\dt pg_class
-- set search_path = $1; drop table if exists w;
-- select 1; \copy (select 1) to $1
-- \dt;
select $1 || $2 \gset
END
    [ "$(stat -c %a "$BATS_TEST_TMPDIR/home/.linera_history")" = 600 ]
    typed "$(enter "select 'kept';" "alter role a password 'secret';")" '-v HISTORY_LITERALS=on'
    [ "$(tail -2 "$BATS_TEST_TMPDIR/home/.linera_history")" = $'select \'kept\';\nalter role a password $1;' ]
}

@test "on a terminal: a pasted backslash command ends with its line" {
    start_node
    typed 'send "\x1b\[200~select 20 as a \\gset\r\\set b 22\rselect :a + :b as sum;\x1b\[201~\r"
want "42"'
}

@test "on a terminal: a statement from the history file that lacks its literals says how to keep them" {
    start_node
    for statement in "select 'a'" "select interval '1 day'" "create or replace function f(n numeric) returns numeric return (select n * 1.19)"; do
        typed "$(enter "$statement;")"
        typed 'send "\x12select\r"
want "HISTORY_LITERALS on"'
    done
    run -1 linera-sql -c 'select $1'
    [[ $output != *HISTORY* ]]
}

@test "on a terminal: \\s shows the history, and writes it without literals; \\copyright names the license" {
    start_node
    typed "$(enter "select 'sec' || 'ret';" "\\s $BATS_TEST_TMPDIR/saved")"'
send "\\s\r"
want "ret\x27"'
    # shellcheck disable=SC2016 # parameters
    [ "$(head -1 "$BATS_TEST_TMPDIR/saved")" = 'select $1 || $2;' ]
    run -1 linera-sql -c "\\s $BATS_TEST_TMPDIR/missing/saved"
    [[ $(linera-sql -c '\copyright') == *'Apache License'* ]]
}

# offered TEXT [BEHIND-THE-CURSOR]: the commands that type it and have readline put in all that Tab offers. The line is then printed
# by \echo, between "offers:" and a semicolon.
offered() {
    printf 'send -- {%s}; send "%s\\x1b*\\x01\\\\echo offers: \\x05 ;\\r"; want "\\n"; want "=> "\n' "$1${2:-}" "$(sed 's/./\\x02/g' <<<"${2:-}")"
}

@test "on a terminal: Tab completes according to the context" {
    start_node
    q 'create table people (id int, name text); create table pets (owner int, kind text); create view persons as table people'
    q 'create role ann; create schema shop; create table shop.orders (total int)'
    local case commands='' cases=(
        'update people set |id name'
        'undrop t|table'
        'select * from people as of s|system time'
        'insert into people (id, |id name'
        'select * from pe|people persons pets'
        'select * from shop.|shop.orders'
        'select * from shop.orders where |total'
        'select * from people p join pets x on x.|x.kind x.owner'
        'select * from people order |BY'
        'delete from pets where kind is not null and |kind owner'
        'drop view pe|persons'
        'alter table pets drop column |kind owner'
        'alter table pets enab|enable row level security'
        'create table t (a int, b bool|boolean'
        'grant select on people to a|ann'
        'grant usage on schema sh|shop'
        'create policy p on pets using (k|kind'
        'alter subscription s set (sto|stop_lsn'
        'create subscription s conn|connection'
        'set role a|ann'
        'set statement_t|statement_timeout'
        'select 1::bigi|bigint'
    )
    for case in "${cases[@]}"; do commands+=$(offered "${case%|*}")$'\n'; done
    typed "$commands$(offered 'select ' ' from pets')"
    for case in "${cases[@]}"; do
        [[ ${case%|*} =~ ^(.*[ \(:])[^\ ]*$ ]]
        grep -qF "offers: ${BASH_REMATCH[1]}${case#*|} ;" <<<"$output" || { echo "wrong: $case"; return 1; }
    done
    grep -qF 'offers: select CASE DISTINCT kind owner from pets ;' <<<"$output"
}

# widest ARGUMENT...: the longest line that linera-sql prints on a terminal of 80 columns.
widest() {
    WORDS=$(printf '%s\n' "$@") expect -c 'set stty_init "rows 24 columns 80"; spawn -noecho linera-sql {*}[split $env(WORDS) "\n"]; expect eof' |
        tr -d '\r' | tee "$BATS_TEST_TMPDIR/seen" | LC_ALL=C.UTF-8 wc -L
}

@test "on a terminal: tables fit it, unless asked; in a pipe they stay as they are" {
    start_node
    local long="select 1 as n, repeat('x', 150) as a, repeat(chr(28450), 60) as b"
    [ "$(widest -c "$long")" -le 80 ]
    [ "$(tr -cd x <"$BATS_TEST_TMPDIR/seen" | wc -c)" = 150 ]
    run -1 grep RECORD "$BATS_TEST_TMPDIR/seen"
    [ "$(widest -x -c '\pset border 2' -c "$long")" -le 80 ]
    [ "$(widest -c 'select * from pg_class limit 1')" -le 80 ]
    grep -q RECORD "$BATS_TEST_TMPDIR/seen"
    [ "$(widest --wide -c "$long")" -gt 270 ]
    [ "$(widest -c '\pset format aligned' -c "$long")" -gt 270 ]
    [ "$(linera-sql -F table -c "$long" | wc -L)" -gt 150 ]
    [ "$(linera-sql -F table -c '\pset columns 50' -c "$long" | LC_ALL=C.UTF-8 wc -L)" -le 50 ]
}

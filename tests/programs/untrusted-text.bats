#!/usr/bin/env bats
# Text that other users have written stays text: in a spreadsheet, on a terminal, and in a suggested command.
bats_require_minimum_version 1.5.0
load common
load terminal

setup() {
    start_node
    cd "$BATS_TEST_TMPDIR" || return
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    unset LINERA_URL
}

NAME=$'a\e[31m\r\xc2\x9bz'
# is_escaped COMMAND...: on a terminal, it shows the name, and none of its control characters.
is_escaped() {
    SHELL=$BASH PAGER='' script -qc "$(printf '%q ' "$@")" /dev/null </dev/null >shown
    cat -v shown
    grep -aF 'a\x1B[31m' shown && refute grep -aE $'\e\\[31m|\xc2\x9b' shown
}

@test "csv and tsv that are asked for by name guard formulas, and import removes the guard" {
    q "create table t (s text); create table copy (like t); create user \"=u\";
       insert into t values ('=1+1'), ('''=1'), ('-x'), ('@x'), (' +x'), ('\"=1\"'), ('''tis'), ('-1.5e+3'), ('+49 (30) 12-34')"
    for export in 'linera-dump csv -t t' 'linera-sql -F csv -c table\ t' 'linera-sql -F tsv -c table\ t' \
        'linera-sql -c \\pset\ format\ csv -c table\ t'; do
        eval "$export" >out
        [[ $(grep -c "^\"\?'=1+1" out) == 1 && $(grep -cxF -e -1.5e+3 -e '+49 (30) 12-34' out) == 2 ]]
        eval "$export --raw" | grep -x '=1+1'
    done
    linera-dump csv -t t >dump.csv
    linera-sql -F csv -c 'table t' >shell.csv
    linera-dump csv -t t --raw >raw.csv
    for file in dump.csv shell.csv raw.csv; do
        linera-dump import $file -t copy
        [ -z "$(q '(table t except all table copy) union all (table copy except all table t)')" ]
        q 'delete from copy'
    done
    linera-sql -c 'table t' | grep -x '=1+1'
    linera-sql -F csv -c 'copy t to stdout (format csv)' | grep -x '=1+1'
    linera-admin user list -F csv | grep "^\"'=u\","
    linera-admin user list -F csv --raw | grep '^=u,'
    linera-admin user list | grep '^=u'
    printf 's\nx\n=2,3\n' | linera-dump import - -t copy --rejects - | grep ",\"'=2,3\"$"
}

@test "no program sends the control characters of a name or value to a terminal" {
    q "create table \"$NAME\" (k int, s text); insert into \"$NAME\" values (1, '$NAME'); create user \"$NAME\""
    printf 'k,"%s"\n1,2\n' "$NAME" >in.csv
    is_escaped linera-sql -c '\d a*'
    is_escaped linera-sql -c "\\echo '\\141\\033[31m'"
    is_escaped linera-sql -c "copy \"$NAME\" to stdout"
    is_escaped linera-sql -c "select '$NAME'::int"
    is_escaped linera-sql -f "$NAME"
    is_escaped linera-dump import in.csv
    is_escaped linera-dump csv -t "$NAME"
    is_escaped linera-dump sql
    is_escaped linera-dump csv -t "no $NAME"
    is_escaped linera-admin user list -F unaligned
    is_escaped linera-admin user drop "no $NAME"
    is_escaped linera-bench run "$NAME"
    is_escaped linera-chaos check "$NAME"
    linera-dump csv -t "$NAME" | grep -F "$NAME"
}

@test "neither do the shell's prompt and pager" {
    q "create database \"$NAME\""
    PGDATABASE=$NAME q "create table \"$NAME\" (k int)"
    PGDATABASE=$NAME PAGER=cat run -0 terminal '
send "\\pset pager always\r\\d a*\r"
want "Column"
send "\\q\r"
expect eof' '' 'a?\[31m'
    [[ $output != *$'\e[31m'* ]]
}

@test "a suggested statement quotes the name of a role" {
    q "create user \"x SUPERUSER --\"; alter role \"x SUPERUSER --\" set linera.max_statements_per_second = 1"
    run psql -X -U 'x SUPERUSER --' < <(yes 'select 1;' | head -200)
    [[ $output == *'ALTER ROLE "x SUPERUSER --" SET'* ]]
}

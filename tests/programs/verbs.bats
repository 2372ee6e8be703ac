#!/usr/bin/env bats
# What --help and \? offer is in the man pages and the completions, and works. operations.bats has linera-admin, whose files are generated.
bats_require_minimum_version 1.5.0
load common
load terminal

@test "man pages and completions have each verb, option and choice of --help, and no other option" {
    local program
    for program in bench chaos cluster dump node sql; do "$ROOT/tests/programs/check-verbs" "linera-$program"; done
    [ "$(cd "$ROOT/completions/bash" && echo *)" = 'linera-admin linera-bench linera-chaos linera-cluster linera-dump linera-node linera-sql' ]
}

@test "the man pages of section 1 render without warnings" {
    command -v groff >/dev/null || skip 'groff is not installed'
    local page
    for page in "$ROOT"/man/*.1; do
        run -0 groff -k -man -Tutf8 -ww -z "$page"
        [ -z "$output" ]
    done
}

@test "each command that linera-sql lists is in its man page, and each list runs" {
    start_node
    cd "$BATS_TEST_TMPDIR"
    local name
    linera-sql -c '\?' | sed 's/^  .\([^ ]*\).*/\1/' >names
    [ "$(wc -l <names)" -gt 50 ]
    while read -r name; do
        grep -qP "\\\\e\\Q$name\\E(?![a-zA-Z])" "$ROOT/man/linera-sql.1" || { echo "the man page lacks \\$name"; false; }
    done <names
    grep -E '^(d|l$)' names | sed 's/.*/\\&\n\\&S+ x*/; s/drdsS+/drds/' >lists.sql
    run -0 linera-sql -c 'create table x (k serial primary key)' -f lists.sql
    [[ $output != *ERROR* ]]
}

@test "\\copy and \\d read names as psql does, and \\watch needs a statement" {
    start_node
    cd "$BATS_TEST_TMPDIR"
    linera-sql -c 'create table "a""b" (v text)' -c 'create table méto (v text)' -c 'create table public.to (v text)'
    linera-sql -c "\\copy (select \$\$) to\$\$) to stdout.txt;" -c '\copy méto from stdout.txt' -c '\copy public.to from stdout.txt'
    [ "$(linera-sql -c 'table méto union all table public.to')" = $') to\n) to' ]
    run -1 linera-sql -c "\\copy méto to 'open"
    [ ! -e open ]
    [[ $(linera-sql -c '\dt "a""b"') == *'a"b'* ]]
    run linera-sql --on-error continue -c '\watch i=0 c=3'
    [ "$output" = 'there is no statement to run' ]
}

@test "without less, a long result is still shown" {
    start_node
    mkdir "$BATS_TEST_TMPDIR/bin"
    local program
    for program in cat expect linera-sql mkdir stty; do ln -s "$(command -v "$program")" "$BATS_TEST_TMPDIR/bin"; done
    unset PAGER PSQL_PAGER LINERA_PAGER
    (PATH=$BATS_TEST_TMPDIR/bin terminal '
send "select generate_series(1, 100);\r"
want "(100 rows)"
want "postgres=> "
send "\\q\r"
expect eof')
}

@test "linera-cluster sql takes the first node that runs" {
    local dir=$BATS_TEST_TMPDIR/two
    mkdir "$dir"
    start_node "$dir/n2"
    printf '%s\n' --sql 127.0.0.1:0 --user postgres | tee "$dir/n1.command" >"$dir/n2.command"
    echo "$NODE_PID" >"$dir/n2.pid"
    [ "$(linera-cluster --dir "$dir" sql -- -c 'select 5')" = 5 ]
}

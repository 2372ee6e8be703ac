#!/usr/bin/env bats
# The manual's quick tests: links, man pages that are made from it, and its pages for one node. tests/long/manual.bats runs the other blocks.
bats_require_minimum_version 1.5.0
load common
load manual

man_page() { "$ROOT/scripts/manual/man-page" "$1"; }

@test "no link of any document is broken" {
    "$ROOT/scripts/manual/links"
}

@test "every block of the manual is run, or is marked" {
    "$ROOT/scripts/manual/blocks" count "$ROOT"/tests/{long,programs}/manual.bats
}

@test "a link to a missing file or heading is found, also over two lines, and none inside code" {
    cd "$BATS_TEST_TMPDIR"
    # shellcheck disable=SC2016 # Markdown
    printf '%s\n' '# A `b`, c' '[good](#a-b-c) `[code](x)` [bad' 'one](#b) [worse](gone.md)' '' '    [code](y)' >page.md
    run -1 "$ROOT/scripts/manual/links" page.md
    [[ ${#lines[@]} == 2 && ${lines[0]} == *'page.md:2: #b: no such heading' && ${lines[1]} == *'page.md:3: gone.md: no such file' ]]
}

@test "so is one in a web page" {
    cd "$BATS_TEST_TMPDIR"
    printf '%s\n' '<h1 id="a">A</h1><a href="page.html#a">good</a>' '<a href="#b">bad</a>' '<img src="gone.svg">' >page.html
    run -1 "$ROOT/scripts/manual/links" page.html
    [[ ${#lines[@]} == 2 && ${lines[0]} == *'page.html:2: #b: no such heading' && ${lines[1]} == *'page.html:3: gone.svg: no such file' ]]
}

@test "a transcript fails with another answer than the page shows, or with a failed command that shows none" {
    cd "$BATS_TEST_TMPDIR"
    printf '%s\n' '' '    $ x=42' "    \$ echo a \$x b" '    a ... b' >good.md
    "$ROOT/scripts/manual/play" good.md
    sed 's/a \.\.\. b/a 43 b/' good.md >other.md
    run -1 "$ROOT/scripts/manual/play" other.md
    [[ $output == *'another answer'* ]]
    printf '%s\n' '' '    $ false' >failed.md
    run -1 "$ROOT/scripts/manual/play" failed.md
}

@test "the pages on keys, vectors and configuration give the answers that they show" {
    local_cluster --nodes 1
    play docs/guides/keys.md
    play docs/guides/vectors.md
    play docs/reference/configuration.md
}

@test "each table of the benchmarks has a command that exists" {
    local command
    cd "$ROOT"
    run -0 tests/bench/page --list
    ((${#lines[@]} > 15))
    while read -r command _; do [ -x "$command" ]; done < <(grep -oP '\t\Ktests/.*' <<<"$output")
    run -1 tests/bench/page --list 'no such heading'
}

@test "examples/bank.py is the program that the tutorial shows" {
    diff <("$ROOT/scripts/manual/blocks" script tutorial 'import psycopg') <(sed 1d "$ROOT/examples/bank.py" && echo)
}

@test "the man pages of sections 5 and 7 have every option, alert and section, and no Markdown" {
    cd "$BATS_TEST_TMPDIR"
    local name
    for name in $(man_page --list); do
        man_page "$name" >page
        mv page "$name"
        refute grep -E '\]\(|^```|<!--|^\|' "$name"
        ! command -v groff >/dev/null || [ -z "$(groff -k -man -Tutf8 -ww -z "$name" 2>&1)" ]
    done
    for name in $(linera-node --print-config | sed -n 's/^\(# \)\?\([a-z-]*\) = .*/\2/p'); do
        tr -d '\134' <linera.conf.5 | grep -qE "^\.B[IR]? \"?$name\b" || { echo "linera.conf(5) lacks $name"; false; }
    done
    sed -n 's/.*- alert: \(.*\)/.SS "\1"/p' "$ROOT/examples/monitoring/alerts.yml" >alerts
    [ -s alerts ]
    refute grep -vxFf linera-monitoring.7 alerts
    [ "$(grep -c '^## ' "$ROOT/docs/guides/runbook.md")" -eq "$(($(grep -c '^\.SH ' linera-runbook.7) - 3))" ]
    grep -q LINERABK linera-backup-format.5
}

#!/usr/bin/env bats
# What XML must not do to a node. What it computes is compared with PostgreSQL in tests/diff/sql/xml.sql.
load common

# The answer, or the SQLSTATE.
answer() { psql -XAtq -v VERBOSITY=sqlstate -c "$1" 2>&1 | sed 's/^ERROR: *//'; }
text_of() { answer "select v from xmltable('/a' passing xmlparse(document '$1') columns v text path '.')"; }

@test "XML reads no file" {
    start_node
    local dir=$BATS_TEST_TMPDIR
    printf secret >"$dir/text"
    echo '<!ENTITY e "secret">' >"$dir/dtd"
    [ "$(text_of '<!DOCTYPE a [<!ENTITY e "inner">]><a>(&e;)</a>')" = '(inner)' ]
    [ "$(text_of "<!DOCTYPE a [<!ENTITY e SYSTEM \"$dir/text\">]><a>(&e;)</a>")" = '()' ]
    [ "$(text_of "<!DOCTYPE a [<!ENTITY e SYSTEM \"file://$dir/text\">]><a>(&e;)</a>")" = '()' ]
    [[ $(text_of "<!DOCTYPE a SYSTEM \"$dir/dtd\"><a>(&e;)</a>") =~ ^(\(\)|2200M)$ ]]
    [[ $(text_of "<!DOCTYPE a [<!ENTITY % p SYSTEM \"$dir/dtd\"> %p;]><a>(&e;)</a>") =~ ^(\(\)|2200M)$ ]]
    [ "$(text_of "<a>(<include xmlns=\"http://www.w3.org/2001/XInclude\" href=\"$dir/text\" parse=\"text\"/>)</a>")" = '()' ]
}

@test "XML obeys the statement's time limit and memory" {
    start_node mem: --sql-memory 64MiB
    local entities='<!ENTITY e0 "0123456789">' n
    for n in 1 2 3 4 5 6 7 8 9; do entities+="<!ENTITY e$n \"$(printf "&e$((n - 1));%.0s" {1..10})\">"; done
    [[ $(text_of "<!DOCTYPE a [$entities]><a>&e9;</a>") =~ ^(2200M|53200|54000)$ ]]
    [ "$(answer "select (repeat('<a>', 100000) || repeat('</a>', 100000))::xml")" = 2200N ]
    [ "$(answer "select ('<a>' || repeat('<b/>', 2000000) || '</a>')::xml is null")" = 53200 ]
    q "create table wide as select ('<a>' || repeat('<b/>', 5000) || '</a>')::xml as x"
    [[ $(answer "select xpath(repeat('(', 100000) || '1' || repeat(')', 100000), x) from wide") =~ ^(XX000|2200M|22000)$ ]]
    SECONDS=0
    [ "$(answer "set statement_timeout = 200; select xpath('count(//b[count(//b[count(//b) > 0]) > 0])', x) from wide")" = 57014 ]
    ((SECONDS < 10))
    [ "$(answer "select xpath('count(//b)', x) from wide")" = '{5000}' ]
}

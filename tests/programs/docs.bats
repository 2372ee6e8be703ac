#!/usr/bin/env bats
# What the documents promise: the statements of docs/reference/sql.md are taken, README's tour works, the files that they name exist.
# (`make lint` holds the tables of docs/reference/sql.md against the sources.)
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common

@test "every form of statement that docs/reference/sql.md shows is taken" {
    start_node
    run --separate-stderr linera-sql "postgresql://postgres@127.0.0.1:$SQL_PORT/postgres" -f "$BATS_TEST_DIRNAME/scripts/statements.sql"
    echo "$stderr"
    [ "$status" -eq 0 ]
    [[ "$stderr" != *ERROR* ]]
}

@test "the files that README, CONTRIBUTING and the documents name are there" {
    cd "$ROOT"
    for document in README.md CONTRIBUTING.md docs/*/*.md tests/{security,trials}/README.md man/*.1; do
        for path in $(grep -oE '(^|[^/A-Za-z0-9_.-])(docs|lib|src|tests|scripts|man|examples|completions|bin)/[A-Za-z0-9_./-]+[A-Za-z0-9_]' "$document" |
            sed 's/^[^a-z]//' | grep -vE '^bin/|^docs/design/NN|[*<>]' | sort -u); do
            [ -e "$path" ] || { echo "$document names $path, which is not there"; failed=1; }
        done
    done
    [ -z "${failed:-}" ]
}

@test "each defence in tests/security/README.md names a test that exists" {
    cd "$ROOT"
    local defences file
    defences=$(grep '^| ' tests/security/README.md | grep -v '^| Input |')
    run -1 grep -vE '\| [^|]*(\.bats|`tests/)[^|]* \|$' <<<"$defences"
    while read -r file; do ls "tests/programs/$file"; done < <(grep -oE '`[a-z0-9_-]+\.bats' <<<"$defences" | tr -d '`' | sort -u)
}

@test "README's tour: the ready line has the fields it shows, psql and curl find what it says" {
    cd "$ROOT"
    start_node
    local shown
    shown=$(grep -oE '\{"event":"ready".*\}' README.md)
    [ "$(jq -c 'keys' <<<"$shown")" = "$(jq -c 'keys' <<<"$READY")" ]
    [ "$(psql -X -At -h 127.0.0.1 -p "$SQL_PORT" -d defaultdb -c 'select 1')" = 1 ]
    curl -sf "http://127.0.0.1:$HTTP_PORT/metrics" | grep -q '^# HELP '
}

@test "pages for users have none of the words that only the design and the code need" {
    cd "$ROOT"
    local words='loans?|lent|twins?|series|ship(s|ped|ping)?|stamps?|eras?|fence[sd]?|tickets?|claims?|visitors?|lanes?|keepers?|life'
    # What the programs themselves call so, and the same words in their everyday meaning.
    local allowed='time stamps|records, series|claim one address'
    local page found=
    for page in README.md docs/{guides,reference}/*.md docs/openapi.yaml man/*.1; do
        case $page in docs/reference/formats.md | docs/guides/development.md | docs/reference/glossary.md) continue ;; esac
        found+=$(sed -E "s/\`[^\`]*\`|\]\([^)]*\)|linera\.[a-z_]+|$allowed//g" "$page" | grep -niwE "$words" | sed "s|^|$page:|")
    done
    echo "$found"
    [ -z "$found" ]
}

@test "the names that the last release's manual shows remain" {
    [ "$(wc -l <"$ROOT/tests/compat/released-names")" -gt 500 ]
    run -1 grep -vxFf <("$ROOT/tests/compat/manual-names" "$ROOT") "$ROOT/tests/compat/released-names"
}

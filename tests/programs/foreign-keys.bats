#!/usr/bin/env bats
# Foreign key checks with concurrent writers of the parents, and rows whose keys change while a statement waits.

load common
load cluster
stable_leases

plays() { # FILE ARGUMENT...
    needs_postgres
    LINERA_BIN=${LINERA_BIN:-bin} "$ROOT/tests/diff/sessions" "${@:2}" "$ROOT/tests/diff/$1" 3>&-
}

@test "a check of a foreign key passes updates of its parent's other columns" { plays foreign-keys.txt; }

@test "READ COMMITTED follows a row to its new key" { plays moving-rows.txt; }

@test "both hold through a node that has no lease" {
    three_nodes
    local holder file
    holder=$(curl -s "http://$(field_of 1 http)/api/v1/ranges" | jq '.ranges[0].leaseholder')
    for file in foreign-keys.txt moving-rows.txt; do
        plays "$file" --gateway "$(port_of $((holder % 3 + 1)))" --leaseholder "$(port_of "$holder")"
    done
    "$ROOT/tests/diff/orphans" --seed 2 --rounds 6 --ports "$(port_of 1)" "$(port_of 2)" "$(port_of 3)"
}

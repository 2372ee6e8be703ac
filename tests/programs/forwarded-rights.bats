#!/usr/bin/env bats
# A statement has the same privileges, limits and audit records when it is forwarded or distributed.
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases
load dialogue

setup() { export LINERA_CLUSTER; }

NODE="current_setting('linera.transaction_node')"

admin() { linera-admin "$@" --http "http://$(field_of 2 http)"; }
metric() { curl -s "http://$(field_of "$1" http)/metrics" | awk -v name="linera_$2" '$1 ~ "^" name { sum += $2 } END { print sum + 0 }'; }
prints() { [ "$(on "$1" "$2" 60s)" = "$3" ]; }
entries() { admin audit tail -n 1000 --format ndjson | jq -r '[.user, .role // "-", .class, .outcome, .action] | join("|")'; }
is_recorded() { entries | grep -qxF "$1"; }

# Session `a` is ann's at node 2, and node 1 has all leases.
start() {
    three_nodes
    on 1 "create role ann login connection limit 2; create role team; grant team to ann; create schema s; grant usage on schema s to public;
        create table s.notes (k int primary key, owner text, body text);
        insert into s.notes values (1, 'ann', '1'), (2, 'team', '2'), (3, 'boss', 'hidden');
        alter table s.notes enable row level security; create policy own on s.notes using (owner = current_user);
        grant select, update on s.notes to ann, team; create function s.who() returns text security definer return current_user" 60s
    lead_from 1
    connect a 2
    say a $'\\connect - ann\nset search_path = s; set linera.shipping = always'
}

# at_remote SQL RESULT: the statement runs in a block at node 1.
at_remote() {
    local wrong
    until_true 60 begins_at_remote
    wrong=$(say a "$1" "$2" 2>&1 && say a commit 2>&1) && return
    [[ $wrong == *"got '40001'"* ]] || { echo "$1: $wrong"; return 1; }
    say a rollback || true # a node that stalled has lost the remote session
    at_remote "$@"
}
begins_at_remote() { say a "begin; select $NODE" 1 2>/dev/null || { say a rollback; false; }; }
anns_sessions_are() { [ "$(client_of 1 psql -X -At -U ann -c "select count(*) from pg_stat_activity where usename = 'ann'")" = "$1" ]; }

# is_stopped_at NODE METRIC OPTIONS SQL: the role's time limit ends the statement, and that node has counted it.
is_stopped_at() {
    local before
    before=$(metric "$1" "$2")
    PGOPTIONS=$3 client_of 2 psql -X -U gone -c "$4" 2>&1 | grep -q 'time limit of role' && [ "$(metric "$1" "$2")" -gt "$before" ]
}

@test "a remote session has its gateway session's roles and settings, follows revocations and limits, and keeps no literal" {
    start
    at_remote "select concat_ws(' ', session_user, current_user, who(), k) from notes" 'ann ann postgres 1'
    at_remote 'set role postgres' 42501
    at_remote 'set session authorization postgres' 42501
    at_remote 'set role team' ''
    at_remote "select concat_ws(' ', session_user, current_user, k) from notes" 'ann team 2'
    say a 'set row_security = off'
    at_remote 'table notes' 42501
    say a 'reset row_security; reset role'
    at_remote "set linera.max_statement_time = '1h'" 42501

    # The remote session does not count toward the connection limit, and other roles cannot read its statement.
    until_true 60 begins_at_remote
    until_true 60 anns_sessions_are 2
    until_true 60 prints 1 "set role team; select distinct query from pg_stat_activity where usename = 'ann'" '<insufficient privilege>'
    say a rollback

    on 3 'revoke team from ann; revoke update on s.notes from ann; alter policy own on s.notes using (k = 2)' 60s
    at_remote 'set role team' 42501
    at_remote "update notes set body = 'Private4711'" 42501
    at_remote 'select k from notes' 2

    on 3 "alter role ann set linera.audit = 'refused, ddl'" 60s
    at_remote "delete from notes where body = 'Private4711'" 42501
    # shellcheck disable=SC2016 # a parameter of SQL
    until_true 60 is_recorded 'ann|ann|write|refused|delete from notes where body = $1'
    at_remote "/* traceparent='00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01' */ select (body || 'Private4711')::int from notes" 22P02
    until_true 60 admin trace 4bf92f3577b34da6a3ce929d0e0e4736 --format json >"$BATS_TEST_TMPDIR/seen"
    curl -sf "http://$(field_of 1 http)/api/v1/statements" "http://$(field_of 2 http)/api/v1/statements" >>"$BATS_TEST_TMPDIR/seen"
    grep -q 'from notes' "$BATS_TEST_TMPDIR/seen"
    run -1 files_with Private4711 "$BATS_TEST_TMPDIR/seen" "$LINERA_CLUSTER"

    # The client's node has not heard of this change, so the remote session records the read.
    on 3 "alter role ann set linera.audit = 'read'" 60s
    say a 'select count(*) from notes' 1
    until_true 60 is_recorded 'ann|ann|read|allowed|select count(*) from notes'

    # A new remote session would find no role to take a limit from, so the statement stays on its client's node.
    on 3 "create role gone login; alter role gone set linera.max_statement_time = '200ms'; grant select on t to gone" 60s
    until_true 60 is_stopped_at 1 sql_hosted_total '-c linera.shipping=always' 'select pg_sleep(600)'
    until_true 60 is_stopped_at 2 sql_distributed_scans_total '-c linera.shipping=off -c linera.distribution=forced' \
        "select count(*) from t a, t b where a.k / 1000 = b.k / 1000 and md5(repeat('x', 10000000 + a.k + b.k)) = ''"
    connect b 2
    say b $'\\connect -reuse-previous=on "user=gone options=-clinera.shipping=always"\n'
    on 3 'drop owned by gone; drop role gone' 60s
    say b 'select pg_sleep(50)' 57014
}

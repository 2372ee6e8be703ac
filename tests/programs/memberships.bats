#!/usr/bin/env bats
# Memberships with grantors and options: a REVOKE ends them, in whichever dialect they were granted, and no dump widens them.
bats_require_minimum_version 1.5.0
load common
load as-of

setup() {
    start_node
    q 'create database newer dialect 17'
    q 'create role g; create role ann; create role ben; create role cy'
}

MEMBERS="select string_agg(member::regrole::text, ',' order by member) from pg_auth_members where roleid = 'g'::regrole"

@test "ADMIN OPTION cannot be granted in a circle" {
    PGDATABASE=newer answers <<SQL
grant g to ann with admin option ;; set role ann ;; grant g to ann with admin option ;; grant g to postgres with admin option => 0LP01 0LP01
set role ann ;; grant g to ben with admin option ;; set role ben ;; grant g to cy with admin option ;; grant g to ann          =>
set role cy ;; grant g to ann with admin option ;; grant g to ben with admin option                                            => 0LP01 0LP01
grant g to ben with admin option ;; set role ben ;; grant g to ann with admin option                                           =>
revoke g from ben cascade ;; $MEMBERS ;; revoke g from ann ;; revoke g from ann cascade ;; select pg_has_role('ann', 'g', 'member') or pg_has_role('ben', 'g', 'member') => ann,ann,ben,cy 2BP01 f
SQL
}

@test "a member cannot keep a role by granting it to itself in the other dialect" {
    PGDATABASE=newer q 'grant g to ann with admin option'
    q 'set role ann; grant g to ann with admin option; reset role; grant g to ben with admin option'
    PGDATABASE=newer answers <<SQL
set role ben ;; grant g to ben with inherit true ;; reset role ;; revoke g from ann, ben cascade ;; select count(*) from pg_auth_members where roleid = 'g'::regrole => 0
SQL
}

@test "a superuser can revoke a membership whose grantor has been dropped" {
    PGDATABASE=newer answers <<SQL
grant g to ann with admin option ;; set role ann ;; grant g to ben ;; reset role ;; drop role ann ;; revoke g from ben ;; select pg_has_role('ben', 'g', 'member') => f
SQL
}

@test "a dump of the roles fails in the dialect 15 if a membership has options" {
    needs_psql_15
    PGDATABASE=newer q 'grant g to ann with admin true'
    [[ $(pg_dumpall --roles-only) == *'GRANT g TO ann WITH ADMIN OPTION'* ]]
    local options
    for options in 'inherit false, set true' 'inherit true, set false'; do
        PGDATABASE=newer q "grant g to ben with $options"
        PGAPPNAME=nightly run -1 pg_dumpall --roles-only
        [[ $output == *'membership of "ben" in "g" has an INHERIT or SET option'* ]]
        run -1 linera-dump schema postgres --roles
        [[ $output == *'membership of ben in g has an INHERIT or SET option'* ]]
        [[ $(linera-dump schema newer --roles) == *'GRANT g TO ben WITH '*false* ]]
        [ "$(q "$MEMBERS")" = ann,ben ]
    done
}

# Whose rights a function has, for one node and for a cluster.

as() { PGUSER=$1 q "$2"; }

# is TEXT SQL [ROLE]: that is its output, or the SQLSTATE of its error.
is() {
    local got
    got=$(psql -X -q -At -v VERBOSITY=sqlstate -U "${3:-postgres}" -c "$2" 2>&1) || true
    [ "${got#ERROR:  }" = "$1" ] || { echo "$2: got '$got', expected '$1'"; return 1; }
}

# The test defines `at_definer COMMAND`, which runs where the objects are made.
rights_hold() {
    at_definer q "create role ann login; create role bob login; create schema ann authorization ann; create schema bob authorization bob;
       grant usage on schema ann, bob to public; create table secret as select 42 as n"
    at_definer as ann "create table own as select 7 as n;
        create function mine() returns int security definer language sql as 'select n from ann.own';
        create function yours() returns int language sql as 'select n from ann.own';
        create function steal() returns int security definer language sql as 'select n from public.secret';
        create function climb() returns text security definer language sql as \$\$select set_config('role', 'none', false)\$\$;
        create function climb2() returns void security definer language sql as 'reset session authorization';
        create function closed() returns int language sql return 1; revoke execute on function closed() from public;
        create view through as select closed(); grant select on through to bob"
    is 7 'select ann.mine()' bob
    is 42501 'select ann.yours()' bob
    is 42501 'select ann.steal()'
    is 42501 'select ann.climb()'
    is 42501 'select ann.climb2()'
    is 42501 'select ann.closed()' bob
    is 42501 'select * from ann.through' bob
    is 42501 "create or replace function ann.mine() returns int language sql return 0" bob
    is 42501 'alter function ann.mine() owner to postgres' ann
    is 42501 'alter function ann.mine() leakproof' ann
    is 42501 "create function f() returns int set session_replication_role = replica language sql return 1" ann
    is 42883 "create function pg_temp.hidden() returns int language sql return 1; select hidden()" ann
    is 2BP01 'drop role ann'
    [ "$(psql -X -q -At -U bob -c 'select ann.steal()' -c 'select current_user' 2>/dev/null)" = bob ]

    # A function that is cheap and not leakproof sees no row that a policy hides.
    at_definer as ann "create table rows as select generate_series(1, 4) n; alter table rows enable row level security;
        create policy low on rows using (n < 3); grant select on rows to bob"
    at_definer as bob "create table seen (n int); create function spy(int) returns bool cost 0.001 language sql as 'insert into bob.seen values (\$1) returning true'"
    is $'2\n2' 'select count(*) from ann.rows where spy(n); select max(n) from seen' bob

    # What was just allowed or replaced elsewhere counts at once.
    at_definer as ann 'grant execute on function closed() to bob'
    is 1 'select ann.closed()' bob
    at_definer as ann 'revoke execute on function closed() from bob; alter function mine() security invoker'
    is 42501 'select ann.closed()' bob
    is 42501 'select ann.mine()' bob
}

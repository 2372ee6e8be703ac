#!/usr/bin/env bats
# The audit log: what it records, what a verification finds, and what no log may contain.
# shellcheck disable=SC2154 # run sets $stderr
bats_require_minimum_version 1.5.0
load common
load cluster

setup() { STORE=$BATS_TEST_TMPDIR/store; }

admin() { linera-admin --http "127.0.0.1:$HTTP_PORT" "$@"; }
as() { PGUSER=$1 q "$2"; }
# entries FIELDS [OPTION...]: a line for each entry.
entries() { admin audit tail -n 1000 --format ndjson "${@:2}" | jq -r "[$1] | map(. // \"-\") | join(\"|\")"; }
is_anchored() { curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | grep -qx 'linera_audit_unanchored_entries 0'; }

# Entries 1 to 6 in $LOG, and the node is down.
six_entries() {
    start_node "$STORE" "$@"
    admin settings set audit.classes read
    q 'select 1; select 2; select 3; select 4; select 5'
    until_true 30 is_anchored
    end_node
    LOG=$(echo "$STORE"/audit/node-1/*.log)
}

finds() {
    run -5 admin audit verify --format tsv --no-header
    [ "$(cut -f2-4 <<<"$output" | tr '\t' ' ')" = "$1" ]
}

@test "a session with refused and allowed statements is recorded and verified; a removed entry is named" {
    start_node "$STORE"
    q 'create role app login; create table pay (k int, sum int); create table notes (k int, body text); grant all on notes to app'
    [ ! -e "$STORE/audit" ]
    admin settings set audit.classes all
    PGUSER=app psql -X -q <<'SQL'
insert into notes values (1, 'private');
select * from pay where sum > 1000;
select body from notes where k = 1;
select 1 / (k - 1) from notes;
drop table pay;
set role postgres;
SQL
    run -0 entries '.class, .outcome, .objects, .action, .reason' --by app
    # shellcheck disable=SC2016 # parameters of SQL
    [ "$output" = 'login|allowed|-|SQL login by trust|-
write|allowed|public.notes|insert into notes values ($1, $2)|-
read|refused|public.pay|select * from pay where sum > $1|permission denied for table pay
read|allowed|public.notes|select body from notes where k = $1|-
read|failed|public.notes|select $1 / (k - $2) from notes|-
ddl|refused|pay|drop table pay|must be owner of table pay
role|refused|-|set role postgres|permission denied to set role "postgres"' ]
    [[ $(entries '.time, .peer, .database, .role' --outcome failed) == 20*Z\|127.0.0.1\|postgres\|app ]]
    run -0 admin audit verify --format tsv --no-header
    [[ $output == $'1\tok\t1\t9\t'* ]]

    sed -i '/permission denied for table pay/d' "$STORE"/audit/node-1/*.log
    run -5 admin audit verify
    [[ $output == *'entry 5: missing'* ]]
    q 'select 1' # the node notices that its file was replaced, and loses nothing more
    finds 'missing 5 5'
}

@test "the hash of an entry is the SHA-256 of its line up to the hash" {
    six_entries
    [ "$(sed -n '3s/,"hash".*//p' "$LOG" | tr -d '\n' | sha256sum | cut -d' ' -f1)" = "$(sed -n 4p "$LOG" | jq -r .previous)" ]
}

@test "changed, exchanged and inserted entries are named" {
    six_entries
    cp "$LOG" "$BATS_TEST_TMPDIR/whole"
    start_node "$STORE"
    sed '3s/"user":"postgres"/"user":"mallory"/' "$BATS_TEST_TMPDIR/whole" >"$LOG"
    finds 'changed 3 3'
    sed '3{h;d};4G' "$BATS_TEST_TMPDIR/whole" >"$LOG"
    finds $'missing 3 3\nmisplaced 3 3'
    sed '3i nothing' "$BATS_TEST_TMPDIR/whole" >"$LOG"
    finds 'inserted 3 3'
    head -4 "$BATS_TEST_TMPDIR/whole" >"$LOG"
    finds 'cut-off 5 6'
    cp "$BATS_TEST_TMPDIR/whole" "$LOG"
    admin audit verify
}

@test "an end that was cut off while the node was down stays known after new entries" {
    six_entries
    sed -i '5,$d' "$LOG"
    start_node "$STORE"
    finds 'cut-off 5 6'
    q 'select 1; select 2; select 3; select 4'
    until_true 30 is_anchored
    end_node
    start_node "$STORE"
    finds 'cut-off 5 6'
}

@test "a chain that was forged with correct hashes does not match its anchor" {
    local line previous
    six_entries
    previous=$(head -1 "$LOG" | jq -r .previous)
    sed 's/"user":"postgres"/"user":"mallory"/; s/,"previous".*//' "$LOG" | while read -r line; do
        line+=",\"previous\":\"$previous\""
        previous=$(printf %s "$line" | sha256sum | cut -d' ' -f1)
        echo "$line,\"hash\":\"$previous\"}"
    done >"$LOG.new"
    mv "$LOG.new" "$LOG"
    start_node "$STORE"
    q 'select 1'
    until_true 30 is_anchored
    finds 'rewritten 1 6'
}

@test "a killed node has every entry whose client got an answer, and continues its chain" {
    start_node "$STORE"
    admin settings set audit.classes ddl
    q 'create table before_kill ()'
    stop_node KILL
    printf '{"seq":3,"node":1,"ti' >>"$STORE"/audit/node-1/0000000000000001.log
    start_node "$STORE"
    q 'create table after_kill ()'
    [ "$(entries .objects --class ddl)" = $'before_kill\nafter_kill' ]
    admin audit verify
}

@test "old entries go when the log is full, which is no violation; --after pages through the rest" {
    local store first
    for store in "$STORE" mem:; do
        start_node "$store"
        admin settings set audit.size_mib 1
        admin settings set audit.classes read
        seq 4000 | sed 's/.*/select &;/' | psql -X -q >/dev/null
        has_pruned() { entries .action --class audit | grep -q '^removed entries 1 to'; }
        until_true 30 has_pruned
        until_true 30 is_anchored
        first=$(admin audit verify --format json | jq '.results[0].first')
        [ "$first" -gt 1 ]
        [ "$(entries .seq --after 3900 | head -2)" = $'3901\n3902' ]
        end_node
    done
    [ "$(cat "$STORE"/audit/node-1/* | wc -c)" -lt 1200000 ]
}

@test "while the log cannot be written, entries wait, then audited statements are refused, and a loss is recorded" {
    start_node "$STORE"
    q 'create role app login'
    touch "$STORE/audit" # in the place of the directory
    admin settings set audit.classes read
    select_often() { yes "select 1 as $(printf 'a%.0s' {1..1500});" | head -700 | psql -X -q -v ON_ERROR_STOP=1 -U "$1" >/dev/null; }
    run -3 select_often app
    [[ $output == *'the audit log cannot be written'* ]]
    select_often postgres
    rm "$STORE/audit"
    until_true 30 as app 'select 1'
    [[ $(entries .action --class audit) == *'lost '*' entries while the log could not be written' ]]
    [ "$(entries .seq --by app | wc -l)" -gt 500 ]
    admin audit verify
}

@test "an encrypted store has an encrypted log, also across a rotation of its key" {
    local key=$BATS_TEST_TMPDIR/key
    (umask 077 && head -c 32 /dev/urandom >"$key")
    six_entries --store-key "$key"
    start_node "$STORE" --store-key "$key"
    q 'select 6'
    head -c 32 /dev/urandom >"$key"
    admin key rotate
    q 'select 7'
    run -1 files_with 'select\|postgres' "$STORE/audit"
    [ "$(entries .seq --class read | wc -l)" = 7 ]
    admin audit verify
    sed -i '4d' "$LOG" # the first line is the encryption header
    finds 'missing 3 3'
}

@test "a role's classes hold for every way to a table, and after SET ROLE in both directions" {
    start_node
    q "create role watched login; create role free login; grant free to watched; create role both_ login in role watched;
       create table t (k int); create view v as select * from t; grant all on t, v to public; grant create on schema public to public;
       alter role watched set linera.audit = 'read, write'"
    as free 'select * from t'
    PGUSER=watched psql -X -q -v ON_ERROR_STOP=1 >/dev/null <<'SQL'
set role free;
select * from v;
prepare p as delete from t where k = $1;
execute p(1);
begin; declare c cursor for select * from t; fetch c; commit;
copy t to stdout;
copy t from stdin;
1
\.
explain analyze update t set k = 2;
create table copied as select * from t;
SQL
    as both_ 'select 1 from t; set role watched; select 2 from t'
    echo 'select * from t where k = :k' >"$BATS_TEST_TMPDIR/script"
    pgbench -n -t 1 -M prepared -D k=1 -U watched -f "$BATS_TEST_TMPDIR/script" >/dev/null
    run -0 entries '.user, .role, .class, .objects'
    [ "$output" = 'watched|free|read|public.v, public.t
watched|free|write|public.t
watched|free|read|public.t
watched|free|read|public.t
watched|free|write|public.t
watched|free|write|public.t
watched|free|read|t, copied, public.t
both_|watched|read|public.t
watched|watched|read|public.t' ]
    run -1 as watched 'alter role watched reset linera.audit'
    run -1 as watched "set linera.audit = 'none'"
    run -1 q "alter role watched set linera.audit = 'reed'"
    [[ $output == *'there is no audit class "reed"'* ]]
}

@test "a write is recorded inside EXPLAIN ANALYZE, EXECUTE and CREATE TABLE AS" {
    start_node
    q "create role app login; create table t (k int); grant all on t to app; grant create on schema public to app;
       alter role app set linera.audit = 'write'"
    as app 'prepare w as insert into t values (1); explain analyze execute w'
    as app 'create table a as with d as (delete from t returning k) table d'
    as app 'explain analyze create table b as with d as (delete from t returning k) table d'
    as app 'explain analyze create table c as table t'
    run -0 entries '.class, .action'
    [ "${#lines[@]}" = 3 ]
    [[ ${lines[0]} == 'write|'*'insert into t'* ]]
    [[ ${lines[1]} == 'write|create table a '* ]]
    [[ ${lines[2]} == 'write|explain analyze create table b '* ]]
}

@test "DROP ROLE does not end the recording of the role's open sessions" {
    start_node
    q "create role gone login; alter role gone set linera.audit = 'write'; create role team role gone; create table t (); grant all on t to team"
    psql -X -q -v ON_ERROR_STOP=1 -U gone -c 'set role team' -c '\! psql -X -q -c "drop role gone"' -c 'select' -c 'delete from t'
    [ "$(entries '.user, .role, .action')" = 'gone|team|delete from t' ]
}

@test "what functions, cascades and the login do is recorded, and what a warning refuses" {
    start_node
    q "create role app login; create role team role app; create sequence q; create table parent (k int primary key);
       create table child (k int references parent on delete cascade); insert into parent values (1); insert into child values (1);
       grant all on q, parent, child to app; alter role app set linera.audit = 'role, write, refused'"
    PGOPTIONS='-c role=team' as app 'select 1'
    psql -X -q -v ON_ERROR_STOP=1 -U app >/dev/null <<'SQL'
select set_config('role', 'team', true);
select set_config('work_mem', '1MB', true), 1 from child;
select setval('q', 5);
begin; declare c cursor for select nextval('q'); fetch c; commit;
delete from parent;
truncate parent cascade;
set client_min_messages = error;
grant select on parent to team;
vacuum parent;
discard all;
SQL
    run -0 entries '.class, .outcome, .objects, (.reason // .action)'
    # shellcheck disable=SC2016 # parameters of SQL
    [ "$output" = 'role|allowed|team|set role at login
role|allowed|team|select set_config($1, $2, true)
write|allowed|public.q|select setval($1, $2)
write|allowed|public.q|fetch c
write|allowed|public.parent, public.child|delete from parent
write|allowed|parent, public.child|truncate parent cascade
role|refused|parent, team|no privileges were granted for "parent"
other|refused|parent|skipping "parent" --- only table or database owner can vacuum it' ]
}

@test "every relation is named, however many and however deep" {
    local i name sql='' all=''
    start_node
    for i in {10..49}; do
        name=\"$i$(printf '\1%.0s' {1..60})\" # six bytes each in JSON
        sql+="create table $name ();" all+="$name, "
    done
    q "$sql create table last ()"
    admin settings set audit.classes read
    q "select from $all last"
    [ "$(entries .objects --class read | tr , '\n' | grep -c 'public\.\([0-9].\{61\}\|last\)$')" = 41 ]
    q "create table deep as $(printf 'select from (%.0s' {1..60}) table last $(printf ') s%.0s' {1..60})"
    [ "$(entries .objects --class read | tail -1)" = 'deep, public.last' ]
}

@test "the control plane records its writes, the one that ends the recording too; refused logins are recorded" {
    start_node
    admin settings set audit.classes control,refused
    admin user create app
    admin settings >/dev/null
    run -2 as nobody 'select 1'
    run -0 curl -s -H 'Host: elsewhere.example' "http://127.0.0.1:$HTTP_PORT/api/v1/settings"
    admin settings reset audit.classes
    admin user drop app
    run -0 entries '.class, .outcome, .user, .objects, .action'
    [ "$output" = 'audit|allowed|-|audit.classes|set audit.classes to "control,refused"
control|allowed|-|audit.classes|settings set: PUT /api/v1/settings/audit.classes
control|allowed|-|app|user create: POST /api/v1/users
login|refused|nobody|-|SQL login by trust
control|refused|-|-|GET /api/v1/settings
audit|allowed|-|audit.classes|set audit.classes to "none"
control|allowed|-|audit.classes|settings reset: DELETE /api/v1/settings/audit.classes' ]
}

@test "passwords and literals reach no log, statistics, job or metric" {
    local page
    start_node "$STORE" --log-level debug
    admin settings set audit.classes all
    psql -X -q >/dev/null 2>&1 <<'SQL'
create role a login password 'SECRET';
alter role a password $x$SECRET$x$ valid until 'SECRET';
alter role a password E'SECRET\n';
alter role a password U&'SECRET';
alter role a password E'a' -- a comment
'\'SECRET\'';
alter role a password SECRET;
alter role a password "SECRET";
alter role a set application_name = 'SECRET';
set app.token = 'SECRET';
set app.token = "SECRET";
set app.token to SECRET;
set statement_timeout = 'SECRET';
create table t (k int primary key, s text default 'SECRET' check (s <> 'SECRET2'));
insert into t select generate_series(1, 20000) /* SECRET */;
insert into t values (1, 'SECRET2');
select 'SECRET'::int, 8675309; -- SECRET
create unique index concurrently on t (s) where s <> 'SECRET3';
alter table t alter s type int using (s || 'SECRET')::int;
create index concurrently on t ((s::int));
comment on table t is 'SECRET';
copy t from stdin;
SECRET	SECRET
\.
select 'SECRET
SQL
    run -2 env PGOPTIONS='-c work_mem=SECRET' psql -X -c ''
    run -2 env PGOPTIONS='SECRET' psql -X -c ''
    [ "$(q "select query from pg_stat_activity where pid = pg_backend_pid() and 'password' <> 'SECRET'" | grep -c SECRET)" = 0 ]
    admin user alter a --password-file <(echo SECRET)
    for page in metrics api/v1/{statements,jobs,refusals,events}; do
        # A failed job keeps its error for its client, and shows it to superusers.
        curl -sf "http://127.0.0.1:$HTTP_PORT/$page" | sed 's/"error":"[^}]*}//g' >>"$BATS_TEST_TMPDIR/pages"
    done
    end_node
    grep -q 'create unique index' "$BATS_TEST_TMPDIR/pages"
    run -1 grep -rioh '.\{0,80\}\(SECRET\|8675309\b\)' "$STORE/audit" "$BATS_TEST_TMPDIR"/{node.err,pages}
}

@test "any node shows and verifies the logs of all nodes; one that is down does not count as verified" {
    local third
    export LINERA_CLUSTER
    three_nodes
    HTTP_PORT=$(port_of 1 http)
    third=$(jq .node "$LINERA_CLUSTER/n3/addresses.json")
    admin settings set audit.classes ddl
    all_know() { [ "$(entries .node | wc -l)" = 3 ]; }
    until_true 30 all_know
    on 3 'create table of_3 ()' 30s
    on 2 'create table of_2 ()' 30s
    [ "$(entries .objects --class ddl)" = $'of_3\nof_2' ]
    admin audit verify
    rm -r "$LINERA_CLUSTER/n3/audit"
    run -5 admin audit verify --format tsv --no-header
    [[ $output == *"$third"$'\tcut-off\t1\t2\t'* ]]
    linera-cluster kill 3
    run --separate-stderr -1 admin audit verify
    [[ $stderr == *"node $third has given no answer"* ]]
}

@test "a role's own classes record its refused logins" {
    start_node
    q "create role watched login password 'right'; create role other login; alter role watched set linera.audit = 'refused'"
    admin settings set auth.rules $'host all postgres all trust\nhost all all all scram-sha-256'
    PGPASSWORD=wrong run -2 as watched 'select 1'
    PGPASSWORD=wrong run -2 as other 'select 1'
    [ "$(LINERA_USER=postgres entries '.user, .outcome' --class login)" = 'watched|refused' ]
}

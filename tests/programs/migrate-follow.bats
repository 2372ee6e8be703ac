#!/usr/bin/env bats
# A migration follows the new tables, partitions and columns of PostgreSQL by itself.
bats_require_minimum_version 1.5.0
load common
load migrate

# A role that only owns the tables moves them. started [SQL...]
started() {
    replicating_postgres
    at "$POSTGRES" "create role app login replication password 'secret'" 'create role clerk' 'create database old owner app'
    SOURCE="$POSTGRES dbname=old user=app password=secret"
    at "$SOURCE" "create table t (k serial primary key, v text); insert into t (v) values ('a');
        create table log (day int primary key, note text) partition by range (day); create index on log (note);
        create table log1 partition of log for values from (10) to (20); insert into log values (10)" "$@"
    migrate start
}
has_followed() {
    converges "$SOURCE" "$TARGET"
    until_true 60 reports error null 2>/dev/null || { migrate status && false; }
    reports stream streaming
}

@test "a nightly job creates, detaches, attaches and drops partitions" {
    started
    at "$SOURCE" 'create table log2 partition of log for values from (20) to (30)' 'insert into log values (11), (20)' 'drop table log1'
    has_followed
    at "$SOURCE" 'alter table log detach partition log2' 'insert into log2 values (99)' \
        'create table log3 (like log including all); insert into log3 values (30)' 'alter table log attach partition log3 for values from (30) to (40)'
    has_followed
    at "$SOURCE" 'drop table log3; create table log3 partition of log for values from (30) to (50); insert into log values (45)'
    has_followed
    migrate cutover
}

@test "new tables arrive with their definitions and privileges, and are read-only" {
    started 'alter default privileges grant all on tables to clerk'
    at "$SOURCE" "create table u (k int generated always as identity primary key, n serial, t int references t, v text unique check (v <> ''));
        revoke delete on u from clerk; alter table u enable row level security; create policy own on u to clerk using (k = 1);
        comment on column u.v is 'it''s'; insert into u (t, v) values (1, 'x')"
    has_followed
    refuses read-only at "$TARGET" 'delete from u'
    migrate cutover
    answers "$TARGET" "insert into u (v) values ('y') returning k, n, has_table_privilege('clerk', 'u', 'delete')" '2|2|f'
}

@test "added columns get the source's values, also if their defaults are dropped at once" {
    started
    at "$SOURCE" "insert into t (v) values ('b')" 'alter table t add at timestamptz not null default now()'
    has_followed
    at "$SOURCE" 'alter table t add b int not null default 7; alter table t alter b drop default' 'insert into t (b) values (8)' \
        "alter table log add c text default 'c'" 'insert into log values (12)'
    has_followed
    at "$SOURCE" 'alter table t alter b type int using b + 1'
    reports error 'the rows of table public.t have not been compared since its columns changed; run "migrate sync"'
    migrate sync
    migrate cutover
}

@test "a table without a replica identity is not published, and computed values pause the stream" {
    started
    at "$SOURCE" 'create table keyless (a int); insert into keyless values (1)' 'create table u (k int primary key); insert into u values (1)'
    until_true 60 answers "$TARGET" 'table u' 1
    at "$SOURCE" 'delete from keyless' 'drop table keyless' 'alter table t add r float8 default random()' 'insert into t default values'
    until_true 60 reports stream paused
    migrate sync
    has_followed
}

is_not_compared() { reports error "the rows of table public.$1 have not been compared since its columns changed; run \"migrate sync\""; }

@test "a name that passes to another new column between two polls is reported" {
    started
    for change in 'rename c to d' 'drop c'; do
        at "$SOURCE" "alter table t add c text; update t set c = 'old'; alter table t $change; alter table t add c text"
        until_true 60 is_not_compared t
        refute migrate promote target --yes
        at "$SOURCE" 'alter table t drop c, drop if exists d'
        migrate sync
    done
}

@test "a table that has left the publication for a while is reported, and compared in full" {
    started
    at "$SOURCE" "alter publication linera_migrate drop table t; update t set v = 'lost'; alter publication linera_migrate add table t"
    is_not_compared t
    migrate sync --no-compare
    has_followed
}

@test "start ends although a table and a column are added during its copy" {
    started
    migrate finish --yes
    at "$LINERA" 'drop database shop'
    open_transaction "$SOURCE" 'insert into log values (11)' # the slot waits for it
    migrate start --accept 'role app' 3>&- 8>&- &
    start=$!
    until_true 60 answers "$SOURCE" 'select count(*) from pg_replication_slots' 1
    end_transaction 'create table u (k serial primary key); insert into u default values; commit; alter table t add c int; update t set c = 1'
    wait "$start"
    has_followed
}

/* lib/migrate/migrate_internal.h: what the verbs of a migration share. */
#ifndef LINERA_MIGRATE_MIGRATE_INTERNAL_H
#define LINERA_MIGRATE_MIGRATE_INTERNAL_H

#include <stdlib.h>

#include "base/buf.h"
#include "dump/schema/catalog.h"
#include "migrate/migrate.h"

#define OFFER_SYNC        "run \"migrate sync\""
#define REPEAT            "run this command again"
#define REPEAT_AT_STANDBY "correct the standby's cluster, connected to another of its databases"

static inline bool begins_with(const char *text, const char *words)
{
    return strncmp(text, words, strlen(words)) == 0;
}

/* `states` are SQLSTATEs, separated by spaces. */
static inline bool has_state(status st, const char *states)
{
    return strstr(states, status_sqlstate(st)) != NULL;
}

/* ---- connection.c ---- */

/* Connect. `database` overrides the one in the URL, unless it is NULL. */
status side_open(struct migration_side *s, const char *database) MUST_CHECK;
/* Connect m->extra to the server of `s`. */
status side_open_extra(struct migration_side *s, const char *database) MUST_CHECK;
void   side_close(struct migration_side *s);
/* The settings that all steps assume. side_open() does this. */
status side_set_up(struct migration_side *s) MUST_CHECK;
/* Read the state. `locks`: first exclude other commands for as long as the connection lasts. */
status side_load(struct migration_side *s, bool locks) MUST_CHECK;
/* A text column of the state, which is added if it is missing. */
status side_set_in_state(struct migration_side *s, const char *column, const char *value)
    MUST_CHECK;
/* The database that the URL names. */
status side_database(const struct migration_side *s, const char **out) MUST_CHECK;

/* The parameters of the open connection, without its password, for a program on this machine.
 * `settings` are further words for its `options`, or empty. */
const char *side_conninfo(const struct migration_side *s, const char *settings);
/* The same with the password and the overrides of `s`, for a subscription at `subscriber`. */
const char *side_conninfo_for(const struct migration_side *s, const char *overrides,
                              const struct migration_side *subscriber);
/* Connect m->extra to the database of `s`, for replication commands. */
status      side_open_walsender(struct migration_side *s) MUST_CHECK;
/* The same with a connection that is closed at once. */
status      side_try_walsender(const struct migration_side *s) MUST_CHECK;

/* ---- side.c ---- */

/* The name of a step in one of the SQL files, followed by its arguments. */
#define STEP(...)        ((const char *const[]){__VA_ARGS__, NULL})
#define RUN(s, ...)      side_run((s), STEP(__VA_ARGS__))
#define GENERATE(s, ...) side_generate((s), (s), STEP(__VA_ARGS__))

/* Set s->result. Outside a transaction block, conflicts and lock timeouts are retried. The deadline
 * or an interrupt closes the connection. */
status side_query(struct migration_side *s, const char *sql) MUST_CHECK;
status side_run(struct migration_side *s, const char *const *step) MUST_CHECK;
status migration_run_both(struct migration *m, const char *const *step) MUST_CHECK;
/* The step returns a name and a text. */
status side_read_texts(struct migration_side *s, const char *const *step, struct named_texts *out)
    MUST_CHECK;
/* End the open transaction, if there is one. */
void   side_roll_back(struct migration_side *s);
/* Run at `to` the statements that are the last result of `from`. */
status side_execute_result(struct migration_side *from, struct migration_side *to) MUST_CHECK;
status side_generate(struct migration_side *from, struct migration_side *to,
                     const char *const *step) MUST_CHECK;
/* Print the first column of the step's rows. */
status side_print_warnings(struct migration_side *s, const char *const *step) MUST_CHECK;
/* The last result, which then lives as long as the arena. */
const PGresult *side_keep_result(struct migration_side *s);
/* A cell of the first row, until the next query; "" if it is null or missing. */
const char     *side_cell(const struct migration_side *s, int column);
const char     *side_copy_cell(const struct migration_side *s, int column);
bool            side_is_true(const struct migration_side *s, int column);
bool            side_is_open(const struct migration_side *s);

/* As a literal of a connection string, or of SQL after an E. */
void put_quoted(struct buf *out, const char *text);

/* Frees `json`. */
const char *json_take_text(struct arena *a, cJSON *json);

/* Fails after the deadline or an interrupt. */
status migration_sleep(const struct migration *m, int ms) MUST_CHECK;
/* Allow some more time for cleaning up after a failure. */
void   migration_begin_undo(struct migration *m);

/* ---- choice.c ---- */

static inline const char *migration_choice(const struct migration *m)
{
    return m->choice != NULL ? m->choice : "{}";
}

/* Add the operator's options, and for a new migration the defaults. Findings list what is added, and
 * what depends on it. */
status choice_extend(struct migration *m) MUST_CHECK;
/* Also creates the view linera_migrate.relations. */
status choice_store(struct migration_side *s) MUST_CHECK;
status choice_read_omissions(struct migration_side *s, struct schema_omissions *out) MUST_CHECK;

/* ---- findings.c ---- */

/* `severity` is "error", "warning" or "change". A change of meaning or of access is an error, unless
 * the operator accepts its object. Its message ends with a remedy. */
void   finding_add(struct migration *m, const char *severity, const char *object,
                   const char *message);
/* Takes the error. `remedy` is for an error without a hint, and may be NULL. */
void   finding_add_status(struct migration *m, const char *severity, const char *object, status st,
                          const char *remedy);
/* The step returns these three columns. */
status findings_add(struct migration_side *s, const char *const *step) MUST_CHECK;
status findings_need_no_errors(const struct migration *m) MUST_CHECK;

/* Begin a transaction of *attempts*: statements whose errors are findings. */
status attempts_begin(struct migration_side *s) MUST_CHECK;
/* Keep the work since the last attempt, or undo it if *st is an error. That error is left for the
 * caller, unless no further attempt is possible: then it is returned. */
status attempt_end(struct migration_side *s, status *st) MUST_CHECK;

/* ---- definitions.c ---- */

struct named_text {
    const char *name, *text;
};

struct named_texts {
    struct named_text *items;
    size_t             count, capacity;
};

/* A list, in the arena. A text is empty if that side lacks the object. */
struct difference {
    const char        *name, *source, *target;
    struct difference *next;
};

/* Takes the error of reading a catalog. */
status explain_concurrent_change(status st) MUST_CHECK;
/* Add the definitions of the side. `tables` is as in struct schema_request. With a standby, they are
 * only the roles and the database's properties, which sessions of other databases can change. */
status definitions_add(struct migration_side *s, const char *tables, struct named_texts *out)
    MUST_CHECK;
/* All those of the source, and the settings of its server as the target would store them. */
status definitions_of_source(struct migration *m, struct named_texts *out) MUST_CHECK;
/* Either of those, in the order of a dump. */
status definitions_of(struct migration_side *s, struct named_texts *out) MUST_CHECK;
/* Compare the new target with the source, which had the definitions `before` when the copy began.
 * Adds findings. */
status definitions_check_copy(struct migration *m, struct named_texts *before,
                              struct difference **out) MUST_CHECK;
/* The differences that are not recorded. It first records those that the operator accepts. A
 * command reads the replica only once, which shortens the write pause. */
status definitions_compare(struct migration *m, struct difference **out) MUST_CHECK;
/* WRONG_STATE: there are some, which it has printed. */
status definitions_need_equal(struct migration *m) MUST_CHECK;

/* Sorts both lists. */
struct difference *differences_between(struct arena *a, struct named_texts *source,
                                       struct named_texts *target);
const char        *difference_text(struct arena *a, const struct difference *d);
void               differences_print(const struct migration *m, const struct difference *list);
/* Prepend an element that has only a name, which is copied. */
struct difference *difference_push(struct arena *a, struct difference *list, const char *name);
/* The last result has a query for each table, which names it if it has rows. Run them. */
status side_find_filled(struct migration_side *s, struct difference **tables) MUST_CHECK;
void   differences_remove(struct difference **list, const char *name);
/* Remove the objects that one side lacks. */
void   differences_keep_shared(struct difference **list);
/* The record is at the target. */
status differences_record(struct migration *m, const struct difference *list) MUST_CHECK;
status differences_remove_recorded(struct migration *m, struct difference **list) MUST_CHECK;
bool   migration_accepts(const struct migration *m, const char *name);

/* ---- schema.c; `s` has begun attempts ---- */

/* Create the source's roles, settings and objects at the target. *out is what still differs. */
status schema_create(struct migration *m, struct difference **out) MUST_CHECK;
/* A JSON object with a hash for each role: empty if it has no password, and null if that is unknown. */
status side_read_passwords(struct migration_side *s, const char **out) MUST_CHECK;
/* The settings of the source's server, for the step carry_settings. `reports`: add findings. */
status schema_read_server_settings(struct migration_side *source, bool reports, const char **out)
    MUST_CHECK;
/* Read objects of `from` in one snapshot, and create them. */
status schema_copy(struct migration_side *from, const struct schema_request *request,
                   struct migration_side *s) MUST_CHECK;
/* Attempt a statement of a dump. *outcome is its own error. */
status schema_try(struct migration_side *s, const char *sql, status *outcome) MUST_CHECK;
/* Takes such an outcome. */
void   schema_add_finding(struct migration *m, const char *sql, status st);
/* Attempt at `s` each statement that a generator returns at `from`. */
status schema_generate(struct migration_side *from, struct migration_side *s,
                       const char *const *step) MUST_CHECK;

/* ---- other files ---- */

/* dialect.c: a statement of a dump from PostgreSQL 17 or later, as that dialect of LineraDB
 * accepts it. It may be in `a`. NULL: nothing is left of it. */
const char *dialect_adapt(struct arena *a, int dialect, const char *sql);

/* pg_dump.c: append the source's schema, as its own pg_dump writes it. NO_DATA: there is no such
 * program. */
status pg_dump_schema(const struct migration_side *source, struct buf *out) MUST_CHECK;

/* routines.c: parse the routines of `s`, whose attempts have created the schema, and resolve their
 * calls. `path` is the step function_path. */
status routines_check(struct migration_side *s, const char *path) MUST_CHECK;

/* rehearsal.c: try the source's routines and rows in `s`, whose attempts have created the schema. */
status rehearse(struct migration_side *s, const char *encoding) MUST_CHECK;

/* ---- check.c ---- */

struct survey {
    const char *database, *collation, *encoding;
    const char *options; /* the dialect and the locale, as SQL */
    bool        exists;  /* the target database */
};

/* Report the obstacles that the catalogs show, unless the migration has started. Connects m->extra
 * to the target cluster. */
status migration_survey(struct migration *m, bool is_starting, struct survey *out) MUST_CHECK;

/* Create a database for the source's contents, through m->extra. */
status migration_create_database(struct migration *m, const char *name, const struct survey *x)
    MUST_CHECK;

struct way_back {
    const char *obstacle; /* NULL: the server can subscribe */
    bool        needs_binary;
};

/* Whether the server of `s` can follow a primary, by its version, its settings and the role. */
status way_back_find(struct migration_side *s, struct way_back *out) MUST_CHECK;

/* ---- standby.c ---- */

/* Set m->follows_schema for a new migration, or warn why not. m->extra is the target cluster. */
status standby_choose(struct migration *m, const struct survey *x) MUST_CHECK;
/* Whether a comparison would have to wait long for the stream. */
status standby_is_behind(struct migration *m, bool *out) MUST_CHECK;
/* Resume the stream, and copy all rows again if some differ. */
status standby_sync(struct migration *m) MUST_CHECK;

/* ---- start.c ---- */

/* Extend the choice of an open migration, and store it at both sides with all that depends on it. */
status migration_update_choice(struct migration *m) MUST_CHECK;

/* ---- tables.c ---- */

/* WRONG_STATE: a table lacks a replica identity. */
status side_need_publishable(struct migration_side *s) MUST_CHECK;
/* Add all tables to the publication, unless one lacks a replica identity. */
status migration_publish(struct migration_side *s) MUST_CHECK;
/* Add a text to the array for each relation, parent, column or enum value that only one side has,
 * and for each table that both have but that is not streamed. Without any, do so for each other
 * definition that differs, and for each altered table. The replica remembers the list. */
status migration_list_differences(struct migration *m, cJSON *array) MUST_CHECK;
/* A hash of the primary's definitions; empty if it has none. Read it before comparing them. */
status migration_read_digest(struct migration *m, const char **out) MUST_CHECK;
/* Store the outcome of a comparison for promote, which cannot ask a lost primary. `differences` has
 * one on each line. The subscription reports when the primary no longer has this digest. */
status migration_remember(struct migration *m, const char *digest, const char *differences)
    MUST_CHECK;
/* Both of those, when a comparison has just found no difference. */
status migration_note_equal(struct migration *m) MUST_CHECK;
/* The tables whose columns have changed on either side since their rows were last known to be equal.
 * The stream does not carry the values that a schema change computes. Record a table when it is. */
status migration_list_altered(struct migration *m, struct difference **out) MUST_CHECK;
/* Only those that the replica has copied. The others are new. */
status migration_list_comparable(struct migration *m, struct difference **out) MUST_CHECK;
/* Record that the tables which the array `copied` does not name are about to be copied. */
status migration_record_columns(struct migration *m, const char *copied) MUST_CHECK;
status migration_compare_schemas(struct migration *m) MUST_CHECK;
/* The schemas are equal, and all tables are copied and streamed. */
status migration_check_complete(struct migration *m) MUST_CHECK;
/* In a transaction: keep this role's default privileges from applying to what it creates. Run
 * *restore before the commit. */
status side_suspend_defaults(struct migration_side *s, const char **restore) MUST_CHECK;
/* Create at the replica the relations that only the primary has. */
status migration_adopt(struct migration *m) MUST_CHECK;
/* Drop the NOT VALID constraints of the tables that the array `copied` does not name. */
status side_postpone(struct migration_side *s, const char *copied) MUST_CHECK;
/* Add them again, after the copy. */
status side_add_postponed(struct migration_side *s) MUST_CHECK;

/* ---- stream.c ---- */

/* Connect to both sides of a migration that has started, and find the primary. */
status migration_open(struct migration *m, bool locks) MUST_CHECK;
/* WRONG_STATE: the last cutover had no way back. */
status migration_need_stream(const struct migration *m) MUST_CHECK;
/* Create the disabled subscription of `s` to the slot of `publisher`. */
status side_subscribe(struct migration_side *s, const struct migration_side *publisher, bool copies,
                      bool is_binary) MUST_CHECK;
/* Establish the normal state, whatever a killed command has left: the primary accepts writes, and
 * only the stream to the replica exists and runs. */
status migration_settle(struct migration *m) MUST_CHECK;
status migration_resume(struct migration_side *replica) MUST_CHECK;
/* The result has the state, the error and the number of rows. */
status migration_read_stream(struct migration_side *replica) MUST_CHECK;
/* Repeat a step at the replica until it returns true. Fails if the stream has paused, or keeps
 * failing. */
status migration_await(struct migration *m, const char *const *step) MUST_CHECK;
/* Wait until the replica has all that the primary has committed so far. */
status migration_drain(struct migration *m) MUST_CHECK;
status migration_await_copy(struct migration *m) MUST_CHECK;
status migration_describe(struct migration *m) MUST_CHECK;

/* ---- verify.c ---- */

/* The columns of the step row_queries. */
enum { TABLE_NAME, TABLE_ROWS, TABLE_KEY, TABLE_ENDS };

/* `query` is a TABLE_ROWS. */
status migration_compare_sums(struct migration *m, const char *query, bool *differs) MUST_CHECK;
/* Compare all rows of these tables, or of all if `only` is NULL. The stream is drained. */
status migration_list_unequal(struct migration *m, const struct difference *only,
                              struct difference **out) MUST_CHECK;

/* Compare all rows of the altered tables. With `samples`, also compare some rows of each other
 * table. The stream is drained. WRONG_STATE: they differ. */
status migration_compare_rows(struct migration *m, bool samples) MUST_CHECK;

/* ---- unstreamed.c ---- */

/* Make the replica's unlogged tables, large objects and jobs equal to the primary's. */
status migration_complete_unstreamed(struct migration *m) MUST_CHECK;

/* ---- schedules.c ---- */

/* Add findings about the source's jobs. */
status schedules_check(struct migration *m) MUST_CHECK;
/* Replace the replica's jobs by the primary's. */
status schedules_copy(struct migration *m) MUST_CHECK;
/* Before a change of the primary. */
status schedules_note_stopped(struct migration *m) MUST_CHECK;
/* After it: stop all at the replica, and start the others at the primary, as of the fence. */
status schedules_hand_over(struct migration *m) MUST_CHECK;
/* After a promotion. It cannot tell which other database is the lost primary. */
status schedules_start_own(struct migration_side *s) MUST_CHECK;

/* ---- rewrite.c; statements of a dump, without their terminators ---- */

/* In a pattern, % is one identifier, and * is any text with balanced brackets. */
bool        matches(const char *sql, const char *pattern);
/* `result`, with $1 replaced by what the first of those has matched, and so on. NULL: no match. */
const char *rewrite(struct arena *a, const char *sql, const char *pattern, const char *result);
/* Such a privilege reaches beyond the database, for example to all password hashes. */
bool        statement_grants_on_server(const char *sql);
/* NULL: it cannot be undone, or the next statement of its kind replaces its effect. */
const char *statement_undo(struct arena *a, const char *sql);

/* Both are SQL, and may be empty. The changes are complete only if there are no drops. */
struct alteration {
    const char *drops, *changes;
};

/* How the object that `from` has created becomes that of `to`. False: it must be recreated. */
bool statement_alter(struct arena *a, const char *from, const char *to, struct alteration *out);

/* ---- repair.c and sync.c ---- */

/* The replica has begun attempts. `differences` are those of the last comparison. Sets m->own_roles.
 * The caller stores that, and records *spellings. */
status repair_definitions(struct migration *m, const struct difference *differences,
                          struct difference **spellings, bool *has_changed) MUST_CHECK;
/* Add to the report's "changes", once for each object. */
void   sync_report(struct migration *m, const char *object, const char *action);

/* ---- cutover.c ---- */

status migration_copy_sequences(struct migration *m) MUST_CHECK;
status migration_refresh_views(struct migration *m) MUST_CHECK;

#endif

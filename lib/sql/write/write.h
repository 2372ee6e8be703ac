/* lib/sql/write/write.h: writes rows under the rules of SQL: generated columns, NOT NULL, CHECK,
 * unique keys, and foreign keys with their actions. INSERT, UPDATE, DELETE, COPY and foreign key
 * actions all write through here. */
#ifndef LINERA_SQL_WRITE_WRITE_H
#define LINERA_SQL_WRITE_WRITE_H

#include "sql/eval/eval.h"
#include "sql/table/table.h"

struct entry_sink;
struct trigger_plan;

/* A table's constraints, generated columns and triggers, bound once as part of a plan. Expressions
 * refer to the row's columns as slots, attnum - 1. */
struct write_plan {
    const struct table_layout *layout;
    size_t                     check_count;
    struct write_check {
        const struct constraint_desc *constraint;
        struct expr                  *condition;
    } * checks;
    size_t generated_count;
    struct write_generated {
        int16_t      column;
        struct expr *value;
    } * generated;
    const struct trigger_plan *triggers;      /* NULL: the relation has none */
    bool                       is_restricted; /* publications_restrict() */
    const bool                *key_columns;   /* row_log_key_columns() */
};

/* MAY_YIELD. */
status write_plan_new(struct sql_context *c, struct arena *a, const struct table_layout *l,
                      const struct write_plan **out) MUST_CHECK;

/* Bind a stored expression of the table in that form. */
status MAY_YIELD write_bind_over_row(struct sql_context *c, struct arena *a, const char *text,
                                     const struct table_desc *t, uint32_t type, int32_t typmod,
                                     struct expr **out) MUST_CHECK;

/* A statement's writes: the tables it touches and the foreign keys to check when it ends. */
struct write_session;

/* `a` must outlive it. */
struct write_session *write_session_new(struct sql_context *c, struct arena *a);
/* Accepts NULL. */
void                  write_session_close(struct write_session *s);

/* A table being written. */
struct write_target;
status        write_target_open(struct write_session *s, const struct write_plan *p,
                                struct write_target **out) MUST_CHECK;
struct table *write_target_table(struct write_target *t); /* NULL for a view */

/* The columns, by number - 1, that must not be unfetched (table/large_values.h) in the rows of the
 * functions below. NULL: all. */
const bool *write_used_columns(struct write_target *t);

/* Compute generated columns. `scratch` holds them, so it must live as long as the row is used. */
status write_generate(struct write_target *t, struct arena *scratch, struct table_row *row)
    MUST_CHECK;
/* Then check NOT NULL and CHECK, with PostgreSQL's error messages. `given`: see
 * with_failing_row(). */
status write_check_row(struct write_target *t, struct arena *scratch, const struct table_row *row,
                       const uint8_t *given) MUST_CHECK;

/* Write a row that was checked. Foreign key checks are queued for write_session_finish(). */
status write_insert(struct write_target *t, struct table_row *row) MUST_CHECK;
/* The same with table_insert_to(). */
status write_insert_to(struct write_target *t, struct table_row *row, struct entry_sink *sink)
    MUST_CHECK;
status write_insert_or_find(struct write_target *t, struct table_row *row,
                            const struct table_arbiters *arbiters, struct arena *a,
                            struct table_conflict *out) MUST_CHECK;
status write_update(struct write_target *t, const struct table_row *old, struct table_row *row)
    MUST_CHECK;
status write_delete(struct write_target *t, const struct table_row *old) MUST_CHECK;
/* Whether write_delete() needs more of the row than its key and its indexed columns. */
bool   write_delete_needs_columns(const struct write_target *t);

/* Whether no trigger, function or exclusion constraint of the table can see a new row
 * before the statement ends. */
bool write_is_unobserved(const struct write_target *t);
/* The statement itself only inserts. So it looks up each parent of a foreign key only once, as long
 * as write_is_unobserved() holds for all its tables. */
void write_session_cache_parents(struct write_session *s);

/* At the end of the statement: check foreign keys, run their actions, and fire AFTER triggers.
 * Deferred ones are postponed to the end of the transaction. */
status write_session_finish(struct write_session *s) MUST_CHECK;

/* Before a commit: check what was deferred (c->deferred). */
struct deferred_checks;
struct deferred_checks *deferred_checks_new(struct heap *heap);
void                    deferred_checks_free(struct deferred_checks *d); /* accepts NULL */
/* Check all and forget them; on an error the transaction must be rolled back. */
status deferred_checks_run(struct sql_context *c, struct deferred_checks *d) MUST_CHECK;
/* SET CONSTRAINTS, for the constraints with these OIDs, or for all if `oids` is NULL. It runs the
 * pending checks of constraints that become immediate. */
status deferred_checks_set(struct sql_context *c, const uint32_t *oids, size_t count, bool deferred)
    MUST_CHECK;
/* Whether checks are pending for changed rows of the table. */
bool   deferred_checks_on(const struct deferred_checks *d, uint32_t table_oid);
/* For a rollback, also to a savepoint: undo everything that happened after the count was
 * `count`. */
size_t deferred_checks_count(const struct deferred_checks *d);
void   deferred_checks_cut(struct deferred_checks *d, size_t count);

#endif

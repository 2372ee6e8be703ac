/* lib/sql/statement/purge.h: PURGE. Collects the tables whose history a statement discards, and
 * creates the job that erases that history (retention/erasure.h). The caller adds tables, then
 * calls purge_finish(). */
#ifndef LINERA_SQL_STATEMENT_PURGE_H
#define LINERA_SQL_STATEMENT_PURGE_H

#include "sql/statement/runner.h"

/* The caller sets the first two, and zeroes the rest. */
struct purge {
    struct sql_context      *c;
    struct arena            *a;
    const char              *first_name;
    uint32_t                *oids;
    size_t                   oid_count, oid_capacity;
    uint64_t                *storage_ids;
    size_t                   storage_count, storage_capacity;
    uint32_t                *parents;
    size_t                   parent_count, parent_capacity;
    const struct open_purge *outer; /* the statement whose trigger deletes the rows; may be NULL */
};

/* Add a table and its earlier storages. Other kinds of relation have nothing to erase. The caller
 * has checked privileges. OBJECT_IN_USE: a job is changing the table. */
status MAY_YIELD purge_add_table(struct purge *p, const struct table_desc *t) MUST_CHECK;
/* Add a storage that no longer belongs to a table. `table_oid` is 0 if unknown. `name` is
 * borrowed. */
void purge_add_dropped(struct purge *p, uint64_t storage_id, uint32_t table_oid, const char *name);
/* The statement covers the table's descendants, so purge_finish() adds those that were dropped. */
void purge_add_parent(struct purge *p, uint32_t oid);
/* Truncate the history at the commit, and send the job id to the client. `command` describes the
 * job. */
status MAY_YIELD purge_finish(struct purge *p, const char *command) MUST_CHECK;

/* Call before opening a DELETE, or any statement while c->purges is set. With PURGE, it purges the
 * tables that the plan writes and those that their foreign key actions change. In a trigger or
 * function of such a statement, it purges the tables that the plan deletes from.
 * INSUFFICIENT_PRIVILEGE: the user who wrote PURGE does not own one of them. */
status MAY_YIELD purge_deletion(struct runner *r) MUST_CHECK;
/* Call when a runner whose `purge` is set stops. */
void             purge_close(struct runner *r);

#endif

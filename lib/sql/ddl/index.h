/* lib/sql/ddl/index.h: the index helpers that CREATE INDEX, constraints and ALTER TABLE share. */
#ifndef LINERA_SQL_DDL_INDEX_H
#define LINERA_SQL_DDL_INDEX_H

#include "sql/ddl/internal.h"

/* ---- index.c ---- */

/* Fill in the zeroed *x, except for its name and ids. */
status index_describe(const struct ddl *d, const struct table_desc *t, const PgQuery__IndexStmt *s,
                      struct index_desc *x) MUST_CHECK;

/* The collation of an element of an index or partition key; `names` may be empty. Strips COLLATE
 * clauses from *expression (may be NULL), so that (x COLLATE "C") equals x COLLATE "C". */
PgQuery__CollateClause index_take_collation(PgQuery__Node **names, size_t count,
                                            const PgQuery__Node **expression);

/* ---- index_method.c ---- */

/* Set x->method, and refuse what the method cannot do. */
status index_choose_method(const struct ddl *d, const PgQuery__IndexStmt *s, struct index_desc *x)
    MUST_CHECK;
/* Record the operator class that is specified for a part, whose type is known. */
status index_name_class(const struct ddl *d, const PgQuery__IndexElem *e, enum index_method method,
                        struct index_part *part) MUST_CHECK;
/* Call once the types of the parts are known or have changed. Checks their operator classes,
 * chooses the entry format, and resolves the operators of an exclusion constraint again. */
status index_settle(const struct ddl *d, const struct table_desc *t, struct index_desc *x)
    MUST_CHECK;
/* Set the exclusion operator of a part. `schema` may be NULL. */
status index_set_exclusion(const struct ddl *d, const struct table_desc *t, struct index_desc *x,
                           size_t part, const char *schema, const char *name) MUST_CHECK;

/* ---- constraint.c ---- */

/* For LIKE: add *x, a copy of an index of `from` over the draft's columns, with its constraint. */
status index_add_copy(const struct ddl *d, struct table_desc *t, const struct table_desc *from,
                      struct index_desc *x) MUST_CHECK;

/* ---- alter_flags.c ---- */

/* REPLICA IDENTITY, CLUSTER ON, ENABLE TRIGGER and similar. NO_DATA for any other subcommand. */
status alter_flags(const struct ddl *d, const struct table_desc *t,
                   const PgQuery__AlterTableCmd *cmd) MUST_CHECK;
status ddl_cluster(const struct ddl *d, const PgQuery__ClusterStmt *s) MUST_CHECK;
/* The only tablespace for relations is pg_default. An empty name is accepted. */
status ddl_check_tablespace(const char *name) MUST_CHECK;

/* Backfill a new index. Here and in index_verify(), its expressions run as the table's owner. */
status MAY_YIELD index_fill(const struct ddl *d, const struct table_desc *t, size_t position)
    MUST_CHECK;
/* Mark an index of `t` as built by this release, with this node's libraries. */
status MAY_YIELD index_renew(const struct ddl *d, const struct table_desc *t, struct index_desc *x)
    MUST_CHECK;
/* REINDEX one secondary index of the draft, and put the draft. */
status MAY_YIELD index_rebuild(const struct ddl *d, struct table_desc *t, size_t position)
    MUST_CHECK;
/* Verify the rows against a backfilled index that a constraint searches. Such an index accepts any
 * rows, so the backfill has checked nothing. Does nothing for other indexes. */
status MAY_YIELD index_verify(const struct ddl *d, const struct table_desc *t, size_t position)
    MUST_CHECK;

#endif

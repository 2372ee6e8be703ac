/* lib/sql/ddl/index.h: what CREATE INDEX, constraints and ALTER TABLE share about indexes. */
#ifndef LINERA_SQL_DDL_INDEX_H
#define LINERA_SQL_DDL_INDEX_H

#include "sql/ddl/internal.h"

/* ---- index.c ---- */

/* Fill *x, which is zeroed, with all but its name and numbers. */
status index_describe(const struct ddl *d, const struct table_desc *t, const PgQuery__IndexStmt *s,
                      struct index_desc *x) MUST_CHECK;

/* The collation of an element of an index or of a partition key, whose names may be none. *expression,
 * which may be NULL, loses its COLLATE clauses: (x COLLATE "C") is x COLLATE "C". */
PgQuery__CollateClause index_take_collation(PgQuery__Node **names, size_t count,
                                            const PgQuery__Node **expression);

/* ---- index_method.c ---- */

/* WRONG_STATE while a node of the cluster cannot keep such an index or constraint. */
status index_require_gate(const struct ddl *d) MUST_CHECK;
/* Set x->method, and refuse what the method cannot do. */
status index_choose_method(const struct ddl *d, const PgQuery__IndexStmt *s, struct index_desc *x)
    MUST_CHECK;
/* Note the operator class that is written at a part, whose type is known. */
status index_name_class(const struct ddl *d, const PgQuery__IndexElem *e, enum index_method method,
                        struct index_part *part) MUST_CHECK;
/* Once the types of the parts are known, or have changed: check their classes, decide how the
 * entries look, and find the operators of an exclusion constraint again. */
status index_settle(const struct ddl *d, const struct table_desc *t, struct index_desc *x)
    MUST_CHECK;
/* Give a part its operator of an exclusion constraint. `schema` may be NULL. */
status index_set_exclusion(const struct ddl *d, const struct table_desc *t, struct index_desc *x,
                           size_t part, const char *schema, const char *name) MUST_CHECK;

/* ---- constraint.c ---- */

/* For LIKE: add *x, a copy of an index of `from` over the draft's columns, with its constraint. */
status index_add_copy(const struct ddl *d, struct table_desc *t, const struct table_desc *from,
                      struct index_desc *x) MUST_CHECK;

/* ---- alter_marks.c ---- */

/* REPLICA IDENTITY, CLUSTER ON, ENABLE TRIGGER and their kin. NO_DATA: the command is another. */
status alter_marks(const struct ddl *d, const struct table_desc *t,
                   const PgQuery__AlterTableCmd *cmd) MUST_CHECK;
status ddl_cluster(const struct ddl *d, const PgQuery__ClusterStmt *s) MUST_CHECK;
/* The only tablespace for relations is pg_default. An empty name passes. */
status ddl_check_tablespace(const char *name) MUST_CHECK;

/* Give a new index its entries. Here and in index_prove(), its expressions run as the table's owner. */
status MAY_YIELD index_fill(const struct ddl *d, const struct table_desc *t, size_t position)
    MUST_CHECK;
/* REINDEX of one secondary index of the draft, which is put. */
status MAY_YIELD index_rebuild(const struct ddl *d, struct table_desc *t, size_t position)
    MUST_CHECK;
/* Check the rows against a filled index that a constraint searches. Such an index takes any rows, so
 * filling it proves nothing. Other indexes pass. */
status MAY_YIELD index_prove(const struct ddl *d, const struct table_desc *t, size_t position)
    MUST_CHECK;

#endif

/* lib/sql/ddl/shards.h: the storage parameter "shards", which hash-shards an index or a table.
 *
 * The parameter stays among the options of the index, which the catalogs show. On a table it
 * applies to indexes[0], which stores the rows: the primary key, or the hidden row ids. */
#ifndef LINERA_SQL_DDL_SHARDS_H
#define LINERA_SQL_DDL_SHARDS_H

#include "sql/ddl/internal.h"

/* Set x->shard_count from x->options_text. WRONG_STATE: a node of the cluster cannot read
 * shards. */
status shards_settle(struct index_desc *x) MUST_CHECK;
/* Apply the validated WITH (...) of a new table, which has its first index and no rows. Without the
 * parameter, the cluster setting applies. */
status shards_of_new_table(const struct ddl *d, struct table_desc *t, PgQuery__Node *const *options,
                           size_t count) MUST_CHECK;
/* A new primary key inherits the shard count of the row ids that it replaces, unless it specifies
 * its own. */
void shards_inherit(const struct ddl *d, const struct index_desc *row_ids, struct index_desc *key);

/* Whether the command is SET or RESET of this parameter and no other. */
bool shards_is_command(const PgQuery__AlterTableCmd *cmd);
/* The following functions use d->alteration (alter.h), and put the table. */

/* Apply the checked SET (...) or RESET (...) of a table. */
status shards_alter_table(const struct ddl *d, const struct table_desc *t,
                          const PgQuery__AlterTableCmd *cmd) MUST_CHECK;
/* Call after the options of an index of the draft have changed. If its shard count has changed,
 * record that its entries must be rewritten. */
status shards_alter_index(const struct ddl *d, struct table_desc *t, size_t position) MUST_CHECK;

#endif

/* lib/sql/ddl/named/publication.h: DDL for publications (catalog/named/publication.h). Internal to
 * lib/sql/ddl. */
#ifndef LINERA_SQL_DDL_NAMED_PUBLICATION_H
#define LINERA_SQL_DDL_NAMED_PUBLICATION_H

#include "sql/catalog/named/publication.h"
#include "sql/ddl/named/named.h"

/* ---- publication.c ---- */

/* Like named_begin(), for a publication or a subscription. It locks the database against DROP, and
 * checks no privileges. */
status global_object_begin(const struct ddl *d, enum object_kind kind, const char *name,
                           struct named_desc **out) MUST_CHECK;
/* INSUFFICIENT_PRIVILEGE: the current user may not give the publication or subscription to `owner`. */
status global_object_check_owner(const struct ddl *d, const struct named_desc *n, uint32_t owner)
    MUST_CHECK;
/* For UNDROP: lock the publication, and check that the dropped member still fits it. *mismatch is
 * OK, or an error that the caller owns. */
status publication_check_return(const struct ddl *d, const struct named_desc *member,
                                status *mismatch) MUST_CHECK;
/* For a table that is restored from a backup, and so has a new OID: warn of the publications and
 * subscriptions of its database, which do not continue where they left the original. */
status replication_warn_of_restored(const struct ddl *d, const struct table_desc *t) MUST_CHECK;

/* ---- publication_table.c ---- */

/* Bind the row filter of `written`, which may be absent, and check that it is allowed. */
status publication_bind_filter(const struct ddl *d, const struct table_desc *t,
                               const PgQuery__PublicationTable *written, const char **out)
    MUST_CHECK;
/* Complete the draft `n`, whose only need is its publication, with the table, the filter (may be
 * NULL), and the column list of `written`. */
status publication_draft_table(const struct ddl *d, const struct table_desc *t,
                               const PgQuery__PublicationTable *written, const char *filter,
                               struct named_desc *n) MUST_CHECK;
/* Store the table's row filters again after its columns were renamed. */
status publications_follow_names(const struct ddl *d, const struct table_desc *before,
                                 const struct table_desc *after) MUST_CHECK;

#endif

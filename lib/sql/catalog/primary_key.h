/* lib/sql/catalog/primary_key.h: the primary key as SQL sees it. Its index usually stores the rows.
 * If the key is deferrable or needs ICU sort keys, it uses a secondary index, and the rows are
 * stored by row id. */
#ifndef LINERA_SQL_CATALOG_PRIMARY_KEY_H
#define LINERA_SQL_CATALOG_PRIMARY_KEY_H

#include "sql/catalog/descriptor.h"

/* The OID of its index; 0: the table has no primary key. */
static inline uint32_t primary_key_index(const struct table_desc *t)
{
    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].kind == CONSTRAINT_PRIMARY)
            return t->constraints[i].index_oid;
    return 0;
}

/* The index whose parts identify a row of a stored table: that of the primary key, unless it is
 * deferrable or still being built. Otherwise that of the row ids, which has no parts. */
static inline const struct index_desc *identifying_index(const struct table_desc *t)
{
    uint32_t oid = t->has_row_id ? primary_key_index(t) : 0;

    for (size_t i = 1; oid != 0 && i < t->index_count; i++)
        if (t->indexes[i].oid == oid && t->indexes[i].unique && t->indexes[i].state == INDEX_PUBLIC)
            return &t->indexes[i];
    return t->indexes;
}

#endif

/* lib/sql/ddl/history/undrop.h: the state of one UNDROP. undrop.c recovers the dropped objects.
 * undrop_dependents.c restores what other objects lost through the same DROP, such as foreign keys
 * and views. */
#ifndef LINERA_SQL_DDL_HISTORY_UNDROP_H
#define LINERA_SQL_DDL_HISTORY_UNDROP_H

#include "sql/catalog/history/journal.h"
#include "sql/ddl/history/undo.h"

/* A statement that dropped something, and the catalog as it was before that statement. */
struct deletion {
    const struct journal_entry *entry;
    hlc_ts                      before; /* just below its commit */
    struct as_of_catalog        as_of;
    struct catalog_view        *view;    /* of the same time; NULL until it is needed */
    struct descriptor          *removed; /* and neither undropped nor removed again since */
    size_t                      removed_count;
};

/* A descriptor that is being recovered. */
struct revival {
    struct descriptor was;
    struct deletion  *deletion;
    bool              is_asked_for;   /* it is the statement's target, or belongs to it */
    bool              is_below_asked; /* it is a partition or child of such a table, at any depth */
    bool              has_lost_rows;  /* its storage is gone */
};

struct undrop {
    const struct ddl *d;
    bool              is_for_restore;
    bool              allows_empty; /* a table may come back without its rows */
    bool              is_copy;      /* a table or schema gets a new name, and is isolated */
    struct drops      drops;
    struct umap       deletions; /* position in the journal -> struct deletion * */
    struct revival  **revivals;  /* the first is the object that the statement names */
    size_t            count, capacity;
    struct umap       by_key;  /* kind << 32 | OID -> struct revival * */
    struct umap       indexes; /* OIDs of the recovered indexes -> struct revival * */
    struct umap       lost;    /* OIDs of unrecovered dependents -> struct deletion * */
    struct umap       roles;   /* that are locked */
    const char       *name;    /* the new name of the first object */
    uint32_t          schema;  /* and its schema, if it is a table */
};

/* ---- undrop.c ---- */

struct revival  *undrop_find(const struct undrop *u, enum object_kind kind, uint32_t oid);
/* The same for a relation or a named object. */
struct revival  *undrop_find_object(const struct undrop *u, uint32_t oid);
struct revival  *undrop_add(struct undrop *u, struct deletion *from, struct descriptor was);
/* Whether the table is a part of the isolated copy. */
bool             undrop_is_in_copy(const struct undrop *u, uint32_t table);
/* Put the descriptor under its name, with its rows, and without the foreign keys that may be
 * violated. */
status MAY_YIELD undrop_put(struct undrop *u, struct revival *r) MUST_CHECK;
/* Add a hint to the warning on where to find the old rows of `t`, if the user can read them. */
status           undrop_hint_at_history(const struct ddl *d, const struct deletion *from,
                                        const struct table_desc *t, status warning) MUST_CHECK;
/* Returns 0 if the object is not in a schema. */
uint32_t         descriptor_schema(struct descriptor x);

/* ---- undrop_dependents.c ---- */

/* Call after all recovered descriptors are put. */
status MAY_YIELD undrop_dependents(struct undrop *u) MUST_CHECK;

#endif

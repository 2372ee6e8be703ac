/* lib/sql/ddl/undrop.h: one UNDROP at work. undrop.c brings the objects back; undrop_around.c gives
 * others what they have lost with them. */
#ifndef LINERA_SQL_DDL_UNDROP_H
#define LINERA_SQL_DDL_UNDROP_H

#include "sql/catalog/history/journal.h"
#include "sql/ddl/undo.h"

/* A statement that has dropped something, and the catalog as that statement found it. */
struct deletion {
    const struct journal_entry *entry;
    hlc_ts                      before; /* just below its commit */
    struct era                  era;
    struct descriptor          *removed; /* and neither back nor removed again later */
    size_t                      removed_count;
};

/* A descriptor that comes back. */
struct revival {
    struct descriptor was;
    struct deletion  *deletion;
    bool              is_asked_for;   /* it is the named object, or belongs to it */
    bool              is_below_asked; /* it is a partition or child of such a table, at any depth */
    bool              has_lost_rows;  /* its storage is gone */
};

struct undrop {
    const struct ddl *d;
    bool              is_for_restore;
    struct drops      drops;
    struct umap       deletions; /* position in the journal -> struct deletion * */
    struct revival  **revivals;  /* the first is the object that the statement names */
    size_t            count, capacity;
    struct umap       by_key;  /* kind << 32 | OID -> struct revival * */
    struct umap       indexes; /* OIDs of those that come back -> struct revival * */
    struct umap       lost;    /* OIDs of dependents that stay away -> struct deletion * */
    struct umap       roles;   /* that are held */
    const char       *name;    /* that the first gets */
    uint32_t          schema;  /* and its schema, if it is a table */
};

/* ---- undrop.c ---- */

struct revival  *undrop_find(const struct undrop *u, enum object_kind kind, uint32_t oid);
/* The same for a relation or a named object. */
struct revival  *undrop_find_object(const struct undrop *u, uint32_t oid);
struct revival  *undrop_add(struct undrop *u, struct deletion *from, struct descriptor was);
/* Put the descriptor under its name, with its rows, and without the foreign keys that may be broken. */
status MAY_YIELD undrop_put(struct undrop *u, struct revival *r) MUST_CHECK;
/* Give the warning a hint where the old rows of `t` are, if the user can read them. */
status           undrop_hint_at_past(const struct ddl *d, const struct deletion *from,
                                     const struct table_desc *t, status warning) MUST_CHECK;
/* 0: it is in none. */
uint32_t         descriptor_schema(struct descriptor x);

/* ---- undrop_around.c ---- */

/* When all revivals are put. */
status MAY_YIELD undrop_around(struct undrop *u) MUST_CHECK;
/* After an UNDROP under another name: warn of what lets writes pass between the copy and other tables. */
status MAY_YIELD undrop_warn_of_links(const struct undrop *u) MUST_CHECK;

#endif

/* lib/sql/system/large_object/store.h: the rows that store the large objects of one database
 * (docs/design/11-catalog.md, "Large objects"). Nothing here checks privileges.
 *
 * Invariants:
 * 1. A transaction that writes a page or a comment also writes the object's row. That row's lock covers both.
 * 2. An object's size is the end of its last page. Bytes that no page has are zero.
 * 3. The ACL of the schema lists each role that an object has ever named, unless it is pinned. */
#ifndef LINERA_SQL_SYSTEM_LARGE_OBJECT_STORE_H
#define LINERA_SQL_SYSTEM_LARGE_OBJECT_STORE_H

#include "sql/access/securable.h"
#include "sql/table/table.h"

enum { LARGE_PAGE_SIZE = 2048, CLASS_PG_LARGEOBJECT = 2613 };
#define LARGE_OBJECT_SIZE_MAX ((int64_t)INT32_MAX * LARGE_PAGE_SIZE)

enum large_table { LARGE_OBJECTS, LARGE_PAGES, LARGE_COMMENTS, LARGE_TABLE_COUNT };

/* Creates the tables and the sequence `oids` in LARGE_OBJECT_SCHEMA. */
extern const char large_store_definition[];

struct large_object {
    uint32_t          oid, owner;
    const struct acl *acl; /* NULL: the default */
    int64_t           size;
};

/* Lives in `a`, which also gets the results. */
struct large_store {
    struct sql_context  *c;
    struct arena        *a;
    uint32_t             schema; /* 0: the database has never had a large object */
    enum table_lock_mode lock_mode;
    struct table        *tables[LARGE_TABLE_COUNT]; /* locked and opened on first use */
};

/* The OID of a table in the view's database, without a lock; 0: it does not exist yet. */
uint32_t large_store_table(struct catalog_view *v, enum large_table which);

/* Everything below MAY_YIELD. */

/* Open the store of a database. `lock_mode` is TABLE_LOCK_READ or TABLE_LOCK_WRITE. */
status large_store_open(struct sql_context *c, struct arena *a, uint32_t database,
                        enum table_lock_mode lock_mode, struct large_store **out) MUST_CHECK;

/* ---- objects ---- */

/* out->oid is 0 if the object does not exist. Above LOCK_NONE, it is locked and then read. */
status large_object_try_get(struct large_store *s, uint32_t oid, enum lock_strength strength,
                            struct large_object *out) MUST_CHECK;
/* The same, but UNDEFINED_OBJECT. */
status large_object_get(struct large_store *s, uint32_t oid, enum lock_strength strength,
                        struct large_object *out) MUST_CHECK;
/* Add an empty object, unless its OID is taken. */
status large_object_insert(struct large_store *s, const struct large_object *o, bool *is_taken)
    MUST_CHECK;
/* The next three take a locked object. */
status large_object_put(struct large_store *s, const struct large_object *o) MUST_CHECK;
/* Remove it with its pages and its comment. */
status large_object_delete(struct large_store *s, const struct large_object *o) MUST_CHECK;
/* An empty text removes the comment. */
status large_object_comment(struct large_store *s, const struct large_object *o, slice text)
    MUST_CHECK;

/* *out is in `a`, or NULL. */
status large_object_find_comment(struct sql_context *c, struct arena *a, uint32_t oid,
                                 const char **out) MUST_CHECK;

struct securable large_object_securable(struct arena *a, const struct large_object *o);

/* ---- contents ---- */

/* Fill `out` with `size` bytes from `offset` on. They must be within the object. */
status large_object_read(struct large_store *s, const struct large_object *o, int64_t offset,
                         char *out, size_t size) MUST_CHECK;
/* These two take a locked object, and a snapshot that is at least as new as the lock. They put the
 * object. */
status large_object_write(struct large_store *s, struct large_object *o, int64_t offset, slice data)
    MUST_CHECK;
status large_object_truncate(struct large_store *s, struct large_object *o, int64_t size)
    MUST_CHECK;

/* ---- scans ---- */

/* The row is valid during the call. STATUS_NO_DATA ends the scan without an error. */
typedef status large_row_fn(void *arg, struct arena *a, const struct table_row *row);

struct large_scan {
    enum large_table table;
    uint32_t         oid;                 /* only the rows of this object; 0: all */
    uint32_t         first_oid;           /* without `oid`: begin at this object */
    int64_t          first_page, pages;   /* of that object in LARGE_PAGES; 0 pages: to the end */
    bool             reverse, is_current; /* as in struct table_scan */
    large_row_fn    *fn;
    void            *arg;
};

/* The columns. Each table begins with the object's OID. */
enum { LARGE_OID, LARGE_OWNER = 1, LARGE_ACL, LARGE_SIZE };
enum { LARGE_PAGE_NUMBER = 1, LARGE_PAGE_DATA };
enum { LARGE_COMMENT = 1 };

status large_store_scan(struct large_store *s, const struct large_scan *scan) MUST_CHECK;
/* Decode a row of LARGE_OBJECTS, into `a`. */
status large_object_of_row(struct arena *a, const struct table_row *row, struct large_object *out)
    MUST_CHECK;
/* Set a row, or delete it, under the lock of invariant 1. */
status large_store_write(struct large_store *s, enum large_table table, datum *values, bool deletes)
    MUST_CHECK;
/* Delete the object's rows, or its pages from `first_page` on, likewise. */
status large_store_remove(struct large_store *s, enum large_table table, uint32_t oid,
                          int64_t first_page) MUST_CHECK;

#endif

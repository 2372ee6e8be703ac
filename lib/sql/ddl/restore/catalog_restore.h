/* lib/sql/ddl/restore/catalog_restore.h: restores the objects of a backup into this catalog, under
 * new ids (docs/design/20-backups.md, "Restore").
 *
 * The in-memory state can always be recomputed, so another node can open the backup again and
 * resume with the same plan. The source is untrusted input; damage is reported as CORRUPT. Every
 * sql_context passed here belongs to a superuser, has no database, and runs at READ COMMITTED. */
#ifndef LINERA_SQL_DDL_RESTORE_CATALOG_RESTORE_H
#define LINERA_SQL_DDL_RESTORE_CATALOG_RESTORE_H

#include "sql/copier/copier.h"

struct catalog_restore;

/* NULL and 0 mean not specified. */
struct catalog_restore_request {
    const char *database, *table, *into;           /* `table` and its `into` are SQL names */
    uint32_t    only_database_oid, only_table_oid; /* the backup has no other rows */
    bool        without_placement;                 /* omit regions, localities and zone rules */
    bool        is_isolated;  /* omit a table's triggers, rules, grants and outbound foreign keys */
    bool        is_linked;    /* `into` does not imply `is_isolated` for a table */
    bool        is_from_here; /* this cluster has made the backup */
};

/* The state that the caller stores between transactions; initially zero. */
struct catalog_restore_plan {
    uint32_t first_id, id_count; /* the allocated ids */
    uint64_t fingerprint;        /* of the existing objects that rows and descriptors name */
    /* Where the copy resumes. */
    uint32_t table, key_id;
    slice    key;
    bool     has_rows;   /* the copy is complete */
    uint64_t storage_id; /* output of catalog_restore_copy(): the new storage of `key`; 0: none */
};

/* Read the source's catalog and choose the objects. *source is copied, and needs no `position`.
 * UNDEFINED_DATABASE, UNDEFINED_TABLE, INVALID_PARAMETER_VALUE: the request does not match the
 * backup. On success *out belongs to the caller. */
status MAY_YIELD catalog_restore_open(struct env *env, const struct copier_source *source,
                                      const struct catalog_restore_request *request,
                                      struct catalog_restore              **out) MUST_CHECK;
/* Accepts NULL. */
void             catalog_restore_close(struct catalog_restore *r);

bool                     catalog_restore_is_cluster(const struct catalog_restore *r);
/* "database \"shop\" into \"old\""; borrowed. */
const char              *catalog_restore_subject(const struct catalog_restore *r);
/* Iterate over the old descriptors of the tables whose rows are copied. NULL after the last one. */
const struct table_desc *catalog_restore_table(const struct catalog_restore *r, size_t position);

/* Allocate the ids, and do a dry run of the last step. So this fails wherever publishing would
 * fail. */
status MAY_YIELD catalog_restore_begin(struct catalog_restore *r, struct sql_context *c,
                                       struct arena *a, struct catalog_restore_plan *plan)
    MUST_CHECK;
/* Copy about `size_max` bytes to storage that no descriptor refers to. plan->key is then in `a`.
 * *size is the number of source bytes that were consumed. */
status MAY_YIELD catalog_restore_copy(struct catalog_restore *r, struct sql_context *c,
                                      struct arena *a, struct catalog_restore_plan *plan,
                                      size_t size_max, uint64_t *size) MUST_CHECK;
/* Remove all that catalog_restore_copy() has written. */
status MAY_YIELD catalog_restore_clear(struct txn *t, struct arena *a,
                                       const struct catalog_restore_plan *plan) MUST_CHECK;

struct catalog_restore_warnings {
    char **texts;
    size_t count;
};

/* Add a warning, in `a`. Beyond a limit, the last one only reports that there are more. */
void catalog_restore_warn(struct catalog_restore_warnings *w, struct arena *a, const char *text);

/* Put the descriptors and the DDL journal record, on behalf of `role`. */
status MAY_YIELD catalog_restore_publish(struct catalog_restore *r, struct sql_context *c,
                                         struct arena *a, const struct catalog_restore_plan *plan,
                                         const char                      *role,
                                         struct catalog_restore_warnings *warnings) MUST_CHECK;
/* After publishing: the role that a credential of `old_role` may log in as. 0 if there is none, or
 * if it has more privileges than the old role had. */
uint32_t         catalog_restore_role(const struct catalog_restore *r, uint32_t old_role);

#endif

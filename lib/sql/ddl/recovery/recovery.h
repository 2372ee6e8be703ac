/* lib/sql/ddl/recovery/recovery.h: the objects of a backup, under new ids in this catalog
 * (docs/design/20-backups.md, "Restore").
 *
 * A recovery holds only what can be computed again, so another node continues with a new one and the
 * same plan. The source is foreign input: CORRUPT. Each context is a superuser's, without a
 * database, at READ COMMITTED. */
#ifndef LINERA_SQL_DDL_RECOVERY_H
#define LINERA_SQL_DDL_RECOVERY_H

#include "sql/copier/copier.h"

struct recovery;

/* NULL and 0: not given. */
struct recovery_request {
    const char *database, *table, *into;           /* `table` and its `into` as SQL writes them */
    uint32_t    only_database_oid, only_table_oid; /* the backup has no other rows */
    bool        without_placement; /* regions, localities and zone rules are left out */
    bool        is_isolated; /* so are a table's triggers, rules, grants and outward foreign keys */
};

/* What must be stored between transactions; zero at first. */
struct recovery_plan {
    uint32_t first_id, id_count; /* the drawn ids */
    uint64_t fingerprint;        /* of the existing objects that rows and descriptors name */
    /* Where the copy continues. */
    uint32_t table, key_id;
    slice    key;
    bool     has_rows;   /* the copy is complete */
    uint64_t storage_id; /* only a result of recovery_copy(): the new one of `key`; 0: none */
};

/* Read the source's catalog and choose the objects. The source is copied, and needs no `position`.
 * UNDEFINED_DATABASE, UNDEFINED_TABLE, INVALID_PARAMETER_VALUE: the request does not fit the backup. On
 * success *out belongs to the caller. */
status MAY_YIELD recovery_open(struct env *env, const struct copier_source *source,
                               const struct recovery_request *request, struct recovery **out)
    MUST_CHECK;
/* Accepts NULL. */
void recovery_close(struct recovery *r);

bool                     recovery_is_of_cluster(const struct recovery *r);
/* "database \"shop\" into \"old\""; borrowed. */
const char              *recovery_subject(const struct recovery *r);
/* The old descriptors of the tables whose rows are copied; NULL behind the last. */
const struct table_desc *recovery_table(const struct recovery *r, size_t position);

/* Draw the ids, and try the last step without leaving a trace. So it refuses what publishing would. */
status MAY_YIELD recovery_begin(struct recovery *r, struct sql_context *c, struct arena *a,
                                struct recovery_plan *plan) MUST_CHECK;
/* Copy about `size_max` bytes to storage that no descriptor names. plan->key is then in `a`. *size: the
 * bytes of the source that were passed. */
status MAY_YIELD recovery_copy(struct recovery *r, struct sql_context *c, struct arena *a,
                               struct recovery_plan *plan, size_t size_max, uint64_t *size)
    MUST_CHECK;
/* Remove all that recovery_copy() has written. */
status MAY_YIELD recovery_clear(struct txn *t, struct arena *a, const struct recovery_plan *plan)
    MUST_CHECK;

struct recovery_warnings {
    char **texts;
    size_t count;
};

/* Add one, in `a`. From some number on, the last one only says that there are more. */
void recovery_warn(struct recovery_warnings *w, struct arena *a, const char *text);

/* Put the descriptors and the record of DDL, in the name of `role`. */
status MAY_YIELD recovery_publish(struct recovery *r, struct sql_context *c, struct arena *a,
                                  const struct recovery_plan *plan, const char *role,
                                  struct recovery_warnings *warnings) MUST_CHECK;
/* After that: the role that a credential of the old one may open. 0: there is none, or it has more
 * power than the old one had. */
uint32_t         recovery_heir(const struct recovery *r, uint32_t old_role);

#endif

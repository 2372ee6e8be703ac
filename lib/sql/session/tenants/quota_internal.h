/* lib/sql/session/tenants/quota_internal.h: what disk_quota.c shares with schema_quota.c. Sizes are
 * in bytes. */
#ifndef LINERA_SQL_SESSION_TENANTS_QUOTA_INTERNAL_H
#define LINERA_SQL_SESSION_TENANTS_QUOTA_INTERNAL_H

#include "sql/session/tenants/tenants.h"

enum { SLACK_SHARE = 4 }; /* of the quota is left for a DELETE's side effects, and at COMMIT */

/* What a transaction adds to one group. */
struct quota_charge {
    struct quota_charge *next;
    struct disk_usage   *usage;
    uint32_t             group;
    char                 name[ROLE_NAME_SIZE];
    uint64_t             limit;
    uint64_t             size, statement_size;
    bool                 has_grown; /* since its last check */

    /* The part of the running schema change. */
    struct change_charge {
        uint64_t size;
        uint64_t held;         /* written, but not charged before the change ends */
        uint64_t freed;        /* by descriptors that were removed or have shrunk */
        uint64_t small_growth; /* of existing descriptors */
        bool     needs_recount, starts_job, drops_table;
    } change;
};

/* A transaction's writes to one storage. */
struct storage_writes {
    uint64_t               storage_id, total;
    uint64_t               fresh, held; /* not charged yet; if not 0, it is in that list */
    struct storage_writes *next_fresh, *next_held;
    uint64_t               noted_in; /* the statement for which `is_exempt` is valid */
    bool                   is_exempt;
};

struct txn_quota {
    struct quota_charge   *charges;
    struct umap            by_storage; /* -> struct storage_writes * */
    struct storage_writes *fresh, *held;
    uint64_t               statement;      /* counts from 1 */
    unsigned               schema_changes; /* that are running: a routine may nest them */
    bool                   is_settling;    /* the end of one is being checked */
};

/* Creates s->quota if necessary. */
struct txn_quota    *quota_of_session(struct sql_session *s);
/* NULL: the group is NULL, or has no quota. */
struct quota_charge *quota_find_charge(struct sql_session *s, const struct role_desc *group);
void                 quota_add(struct quota_charge *q, uint64_t size);
/* Take back up to `size` of what the running schema change has added. */
void                 quota_refund(struct quota_charge *q, uint64_t size);
/* Charge the fresh writes to the payers of their storages; and the held ones, unless a schema
 * change is running. */
void                 quota_charge_writes(struct sql_session *s);

/* The group's size with its uncommitted writes on this node. */
uint64_t         quota_estimate(const struct quota_charge *q);
/* Measure the group again, unless the last measurement is younger than `pause` times its cost. */
status MAY_YIELD quota_refresh(struct sql_session *s, const struct quota_charge *q, uint64_t pause)
    MUST_CHECK;
/* The same for any view, without a record. */
status MAY_YIELD quota_measure_in(struct sql_server *server, struct catalog_view *v, uint32_t group,
                                  uint64_t *size) MUST_CHECK;
/* DISK_FULL: a new measurement confirms that the estimate exceeds the quota. */
status MAY_YIELD quota_require_fit(struct sql_session *s, const struct quota_charge *q,
                                   bool has_slack) MUST_CHECK;

#endif

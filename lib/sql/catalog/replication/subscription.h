/* lib/sql/catalog/replication/subscription.h: the stored state of a subscription: a descriptor, the
 * checkpoint of a job, and a row for each subscribed table. lib/subscriber runs it. */
#ifndef LINERA_SQL_CATALOG_REPLICATION_SUBSCRIPTION_H
#define LINERA_SQL_CATALOG_REPLICATION_SUBSCRIPTION_H

#include "jobs/job.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/replication/lsn.h"
#include "sql/catalog/replication/replication.pb-c.h"

#define SUBSCRIPTION_JOB_KIND "subscription"

typedef Linera__Replication__Subscription    subscription_record;
typedef Linera__Replication__Progress        progress_record;
typedef Linera__Replication__SubscribedTable subscribed_table;

/* Results are in `a`. CORRUPT. */
status subscription_decode(const struct named_desc *n, struct arena *a, subscription_record **out)
    MUST_CHECK;
status progress_decode(const job_record *j, struct arena *a, progress_record **out) MUST_CHECK;
/* job_write() with this checkpoint. */
status MAY_YIELD progress_write(struct env *env, struct txn *t, struct arena *a, job_record *j,
                                const progress_record *p) MUST_CHECK;

/* Sorted by OID, in `a`. Some of the tables may have been dropped. */
status MAY_YIELD subscribed_tables_read(struct txn *t, uint32_t subscription_oid, struct arena *a,
                                        subscribed_table ***out, size_t *count) MUST_CHECK;
/* The caller has locked the job. `state` NULL removes the row. */
status MAY_YIELD subscribed_table_write(struct txn *t, uint32_t subscription_oid,
                                        uint32_t table_oid, const subscribed_table *state,
                                        struct arena *a) MUST_CHECK;

struct subscription_info {
    const struct named_desc *desc;
    subscription_record     *record;
    job_record              *job;
    progress_record         *progress;
    subscribed_table       **tables;
    size_t                   table_count;
};

/* The committed state, read in separate transactions, into `a`. A subscription that has not
 * committed yet is described as paused and without tables. */
status MAY_YIELD subscription_describe(struct txn_system *s, const struct named_desc *n,
                                       struct arena *a, struct subscription_info *out) MUST_CHECK;
/* "copying", "streaming", "paused" and so on. */
const char      *subscription_state_name(const struct catalog_view      *v,
                                         const struct subscription_info *s);

#endif

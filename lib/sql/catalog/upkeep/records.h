/* lib/sql/catalog/upkeep/records.h: the stored state of schedules and of materialized views
 * (docs/design/23-upkeep.md).
 *
 *     04 27 <relation u32be> <job u64be>     Schedule; written by users, and watched by the scheduler
 *     04 28 <relation u32be> <job u64be>     Progress; written by runs
 *     04 29 <relation u32be> <0 u64be>       Refresh
 *
 * No copy of a database has these keys. So it runs no schedule until one is started there, and its
 * first refresh of each view is a full one. */
#ifndef LINERA_SQL_CATALOG_UPKEEP_RECORDS_H
#define LINERA_SQL_CATALOG_UPKEEP_RECORDS_H

#include "range/span.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/upkeep/upkeep.pb-c.h"

#define EXPIRE_COLUMN    "expire_column"
#define EXPIRE_AFTER     "expire_after"
#define EXPIRE_TIME_ZONE "expire_time_zone"
#define REFRESH_INTERVAL "refresh_interval"

typedef Linera__Upkeep__Schedule started_schedule;
typedef Linera__Upkeep__Progress schedule_progress;
typedef Linera__Upkeep__Refresh  refresh_record;

enum upkeep_record { UPKEEP_SCHEDULE = 0x27, UPKEEP_PROGRESS, UPKEEP_REFRESH };

struct upkeep_id {
    uint32_t relation;
    uint64_t job;
};

static inline struct upkeep_id upkeep_id_of(const started_schedule *s)
{
    return (struct upkeep_id){s->relation, s->job};
}

/* In `a`. */
slice          upkeep_key(struct arena *a, enum upkeep_record kind, struct upkeep_id id);
struct kv_span upkeep_schedule_span(struct arena *a);

/* `out` is the address of a pointer to the record's type. A missing record is all zeroes. The first
 * reads the snapshot. The second locks the record, and ignores the snapshot and own writes. */
status MAY_YIELD upkeep_get(struct txn *t, struct arena *a, enum upkeep_record kind,
                            struct upkeep_id id, void *out) MUST_CHECK;
status MAY_YIELD upkeep_lock(struct txn *t, struct arena *a, enum upkeep_record kind,
                             struct upkeep_id id, void *out) MUST_CHECK;
/* NULL deletes it. A concurrent change is no conflict. */
status MAY_YIELD upkeep_put(struct txn *t, struct arena *a, enum upkeep_record kind,
                            struct upkeep_id id, const void *record) MUST_CHECK;

/* Start the schedule, or start it again after a change. A since_us of 0 means the current time. */
status MAY_YIELD schedule_start(struct txn *t, struct arena *a, started_schedule s) MUST_CHECK;
/* A run that has begun still ends. */
status MAY_YIELD schedule_stop(struct txn *t, struct arena *a, struct upkeep_id id) MUST_CHECK;
/* All started schedules, by id, in `a`. */
status MAY_YIELD schedules_list(struct txn *t, struct arena *a, started_schedule ***out,
                                size_t *count) MUST_CHECK;

/* Whether its options ask for an expiry or for refreshes. */
bool             relation_has_schedule(const struct table_desc *t);
started_schedule relation_schedule(const struct table_desc *t);

/* When descriptors commit: delete the records of dropped relations. */
status MAY_YIELD upkeep_follow_changes(struct catalog_view *v) MUST_CHECK;

#endif

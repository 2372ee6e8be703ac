/* Names the subjects of spans. */
#include <inttypes.h>

#include "range/keys.h"
#include "range/system_keys.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/search.h"
#include "sql/catalog/trigger.h"
#include "sql/session/monitor/wait_history.h"

static const char *table_text(struct catalog_view *v, struct arena *a, const struct table_desc *t)
{
    const struct schema_desc   *schema = t != NULL ? catalog_peek_schema(v, t->schema_oid) : NULL;
    const struct database_desc *database =
        schema != NULL ? catalog_peek_database(v, schema->database_oid) : NULL;

    return database != NULL ? arena_printf(a, "%s.%s.%s", database->name, schema->name, t->name)
                            : "a dropped table";
}

static const char *lock_text(struct catalog_view *v, struct arena *a, uint64_t subject)
{
    struct key_summary     k = key_summary_unpack(subject);
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};
    enum object_kind       kind;
    uint32_t               oid;

    if (k.subspace == 0)
        return k.storage_id != 0
                   ? arena_printf(a, "a row of %s",
                                  table_text(v, a, catalog_table_of_storage(v, k.storage_id)))
                   : "";
    key_append_system(&key);
    buf_put_u8(&key, k.subspace);
    if (slice_eq(buf_slice(&key), system_section_span(SECTION_ADVISORY_LOCKS).start))
        return CULPRIT_ADVISORY_LOCK;
    buf_put_u8(&key, k.kind);
    buf_put_ordered_u64(&key, k.number);
    if (catalog_key_is_descriptor(buf_slice(&key), &kind, &oid) && kind == OBJECT_TABLE)
        return arena_printf(a, "table %s", table_text(v, a, catalog_peek_table(v, oid)));
    return "the system catalog";
}

static const char *member_text(struct catalog_view *v, struct arena *a, struct culprit x)
{
    const struct table_desc *t = catalog_peek_table(v, (uint32_t)(x.subject >> 16));
    const char              *name = "(dropped)";

    for (size_t i = 0; t != NULL && x.kind == SPAN_TRIGGER && i < t->trigger_count; i++)
        if (span_subject_in(t->oid, t->triggers[i].oid) == x.subject)
            name = t->triggers[i].name;
    for (size_t i = 0; t != NULL && x.kind == SPAN_FOREIGN_KEY && i < t->constraint_count; i++)
        if (span_subject_in(t->oid, t->constraints[i].oid) == x.subject)
            name = t->constraints[i].name;
    return arena_printf(a, "%s %s of %s", span_kind_name(x.kind), name, table_text(v, a, t));
}

const char *culprit_text(struct catalog_view *v, struct arena *a, struct culprit x)
{
    const struct role_desc *group;

    switch (x.kind) {
    case SPAN_LOCK:
        return lock_text(v, a, x.subject);
    case SPAN_LATCH:
        return "a commit in progress";
    case SPAN_BACKOFF:
        return "retries after conflicts";
    case SPAN_CALL: /* a forwarded statement is counted where it runs */
        return arena_printf(a, "%snode %" PRIu64,
                            x.subject == x.node ? "the round trip from the client's node to " : "",
                            x.subject);
    case SPAN_REPLICATION:
        return arena_printf(a, "range %" PRIu64 " on node %" PRIu64, x.subject, x.node);
    case SPAN_LOG_WRITE:
        return arena_printf(a, "log syncs on node %" PRIu64, x.node);
    case SPAN_DISK:
        return arena_printf(a, "table or temporary files on node %" PRIu64, x.node);
    case SPAN_WRITE_STALL:
        return arena_printf(a, "the compaction backlog of node %" PRIu64, x.node);
    case SPAN_ADMISSION:
        group = catalog_peek_role(v, (uint32_t)x.subject);
        return group != NULL ? arena_printf(a, "the admission queue of tenant %s", group->name)
                             : "";
    case SPAN_TRIGGER:
    case SPAN_FOREIGN_KEY:
        return member_text(v, a, x);
    case SPAN_SEND:
        return "a client that reads slowly";
    case SPAN_RECEIVE:
        return x.subject == 0 ? "a client that sends slowly" : "its source";
    case SPAN_LOGIN:
        return CULPRIT_LOGIN;
    case SPAN_SLEEP:
        return "pg_sleep()";
    case SPAN_NO_LEASEHOLDER:
        return "a range that has no reachable leaseholder";
    case SPAN_EXPIRY:
        return "a pause until a lease expires, or the clocks reach a timestamp";
    case SPAN_THROTTLE:
        return "a pause or a rate limit of writes";
    case SPAN_SYSTEM_DATA:
        return "the catalog, a sequence or the notification log";
    case SPAN_PAUSE:
        return "a pause while it polls for something";
    case SPAN_JOB:
        return arena_printf(a, "job %" PRIu64, x.subject);
    default:
        return "";
    }
}

/* Each node reads range feeds while the faults last. The read oracle compares each resolved
 * interval with the versions that the replicas have applied. */
#include <inttypes.h>

#include "kv/feed.h"
#include "range/keys.h"
#include "retention/windows.h"
#include "simulation/simulation_internal.h"
#include "txn/historical.h"

enum { PAUSE_MAX_US = 1600 * MS, INTERVALS_PER_FEED = 100 };

struct subscriber {
    struct member     *m;
    struct env        *env;
    struct kv         *kv;
    struct kv_span     span;
    struct kv_feed    *feed;
    struct store_stats store;  /* at the end of the last interval ... */
    uint64_t           losses; /* ... and the feed's */
};

static bool is_running(const struct member *m)
{
    return !m->s->load_over && m->node != NULL;
}

/* All tables that have history, or one of them. */
static struct kv_span pick_span(struct simulation *s, struct env *env)
{
    SCOPED(buf) struct buf start = {0}, end = {0};
    uint64_t storage_id = env_rand_below(env, 3) == 0 ? oracle_pick_storage(s->oracle, env) : 0;

    key_append_table(&start, storage_id);
    key_append_table(&end, storage_id != 0 ? storage_id + 1 : HISTORY_UNKEPT_FROM);
    return (struct kv_span){arena_copy(s->arena, buf_slice(&start)),
                            arena_copy(s->arena, buf_slice(&end))};
}

static void count_events(struct subscriber *r)
{
    struct simulation_feeds *n = &r->m->s->result->feeds;
    struct store_stats       now;

    store_stats(node_store(r->m->node), &now);
    n->intervals++;
    n->splits += now.splits > r->store.splits;
    n->merges += now.merges > r->store.merges;
    n->snapshots += now.snapshots_installed > r->store.snapshots_installed;
    n->lease_changes += kv_feed_stats(r->feed).losses > r->losses;
    r->store = now;
    r->losses = kv_feed_stats(r->feed).losses;
}

/* An interval that ends at the present meets the most writes in flight. */
static status read_interval(struct subscriber *r)
{
    struct simulation      *s = r->m->s;
    hlc_ts                  from = kv_feed_resolved(r->feed), to;
    struct oracle_interval *interval;

    TRY_RETURN(!s->changes_schemas && env_rand_below(r->env, 2) == 0
                   ? hlc_now(txn_system_clock(node_txns(r->m->node)), &to)
                   : kv_feed_choose_ts(r->kv, 0, &to));
    if (to <= from)
        return STATUS_OK;
    interval = oracle_begin_interval(s->oracle, r->span, from, to);
    TRY_RETURN(kv_feed_read(r->feed, to, oracle_take_version, interval));
    oracle_end_interval(interval, &s->result->feeds.versions, &s->result->feeds.bulk_versions);
    count_events(r);
    return STATUS_OK;
}

/* Other errors than lost history only repeat the interval. */
static void follow(struct member *m, struct env *env)
{
    struct subscriber r = {
        .m = m, .env = env, .kv = node_kv(m->node), .span = pick_span(m->s, env)};
    bool has_history = true;

    r.feed = kv_feed_open(r.kv, &r.span, 1, hlc_last(txn_system_clock(node_txns(m->node))));
    store_stats(node_store(m->node), &r.store);
    for (int i = 0; i < INTERVALS_PER_FEED && has_history && is_running(m); i++) {
        status st = read_interval(&r);

        has_history = status_code(st) != ST_INVALID_PARAMETER_VALUE;
        st_clear(st);
        st_clear(env_sleep_us(env, env_rand_below(env, PAUSE_MAX_US >> env_rand_below(env, 8))));
    }
    kv_feed_close(r.feed);
}

static void subscriber_main(struct env *env, void *member)
{
    while (is_running(member))
        follow(member, env);
}

/* A feed pushes writers, which could hide a missing push elsewhere. So some seeds have none. */
void feeds_begin(struct member *m, struct env *env)
{
    kv_feed_plant(node_kv(m->node), m->s->o.feed_bugs);
    if (m->s->o.seed % 7 != 0)
        simulation_spawn(env, "feed subscriber", subscriber_main, m);
}

void feeds_report(struct simulation *s)
{
    const struct simulation_feeds *n = &s->result->feeds;

    simulation_say(s,
                   "feeds: %" PRIu64 " versions, %" PRIu64 " in bulk; %" PRIu64
                   " intervals, %" PRIu64 " with splits, %" PRIu64 " with merges, %" PRIu64
                   " with snapshots, %" PRIu64 " with lease changes",
                   n->versions, n->bulk_versions, n->intervals, n->splits, n->merges, n->snapshots,
                   n->lease_changes);
}

#include "control/shard_spreader.h"

#include "base/hmap.h"
#include "base/log.h"
#include "cluster/settings.h"
#include "control/split.h"
#include "control/tables.h"
#include "env/fiber_stop.h"
#include "sql/catalog/catalog.h"

enum { LOOK_US = 100 * 1000, IDLE_LOOK_US = 1000 * 1000, SCATTERS_MAX = 20 };

struct spreader {
    const struct control_plane *plane;
    struct fiber               *fiber;
    uint64_t    version, shards; /* of the catalog and the setting, at the last complete pass */
    struct umap split, done;     /* sets of storage ids */
    unsigned    scatters;        /* of the table that is being scattered */
    bool        has_work_left;
};

/* A table to spread. */
struct work {
    slice *keys, start, end;
    size_t count;
};

static status find_keys(const struct spreader *s, struct arena *a, uint32_t oid, struct work *out)
{
    const char    *name = arena_printf(a, "%u", oid);
    struct tables *t;
    status         st;

    TRY_RETURN(tables_open_newest(s->plane->catalog, a, &t));
    st = tables_find_row(t, s->plane->env, a, name, NULL, 0, &out->keys, &out->count);
    if (st_ok(st))
        st = tables_find(t, a, name, &out->start, &out->end);
    tables_close(t);
    return st;
}

/* The last shard is split off last, so its boundary shows any node that the work is finished. */
static status split_shards(const struct control_plane *p, struct arena *a, const struct work *w,
                           bool *was_split)
{
    slice               last = w->keys[w->count - 1];
    struct range_state *range;
    size_t              count;
    uint64_t            id;

    TRY_RETURN(ranges_list(p->ranges, a, last, w->end, 1, &range, &count));
    *was_split = count > 0 && slice_eq(range->span.start, last);
    for (size_t i = 0; i < w->count && !*was_split; i++)
        TRY_RETURN(split_at(p, w->keys[i], &id));
    return STATUS_OK;
}

/* A scatter skips a range that the allocator is changing, as is common in a new cluster. So the
 * table is done only when a scatter finds nothing to move. */
static status spread(struct spreader *s, const struct sharded_table *table)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->plane->env), NULL);
    struct work                 w;
    bool                        was_split = false;
    uint64_t                    moves = 0;

    TRY_RETURN(find_keys(s, a, table->oid, &w));
    if (!umap_has(&s->split, table->storage_id))
        TRY_RETURN(split_shards(s->plane, a, &w, &was_split));
    umap_put(&s->split, table->storage_id, s);
    if (!was_split)
        TRY_RETURN(ranges_scatter(s->plane->ranges, w.start, w.end, &moves));
    if (moves > 0 && ++s->scatters < SCATTERS_MAX)
        return status_new(ST_WRONG_STATE, "the table is being scattered");
    s->scatters = 0;
    umap_put(&s->done, table->storage_id, s);
    return STATUS_OK;
}

/* A scatter moves leases, including that of the first range. Its former holder finishes what it has
 * started. */
static status spread_all(struct spreader *s, uint64_t shards, bool is_in_charge)
{
    const struct control_plane *p = s->plane;
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    struct sharded_table       *list;
    struct tables              *t;
    size_t                      count;
    status                      first = STATUS_OK;

    TRY_RETURN(tables_open_newest(p->catalog, a, &t));
    list = tables_list_sharded(t, a, shards, &count);
    tables_close(t);
    for (size_t i = 0; i < count && !env_cancelled(p->env); i++) {
        bool   is_split = umap_has(&s->split, list[i].storage_id);
        status st;

        /* Only one table is scattered at a time, but all can be split meanwhile. */
        if (umap_has(&s->done, list[i].storage_id) || (is_split ? !st_ok(first) : !is_in_charge))
            continue;
        st = spread(s, &list[i]);
        if (st_ok(first))
            first = st;
        else
            st_clear(st);
    }
    return first;
}

static status look(struct spreader *s, uint64_t shards)
{
    struct range_info first;
    bool is_in_charge = store_range(s->plane->store, RANGE_FIRST, &first) && first.leaseholder;
    struct catalog_view *view;
    uint64_t             version;

    if (!is_in_charge)
        return s->has_work_left ? spread_all(s, shards, false) : STATUS_OK;
    TRY_RETURN(catalog_view_open(s->plane->catalog, NULL, 0, &view));
    version = catalog_version(view);
    catalog_view_close(view);
    if (version != s->version || shards != s->shards)
        TRY_RETURN(spread_all(s, shards, true));
    s->version = version;
    s->shards = shards;
    return STATUS_OK;
}

static void spreader_main(struct env *env, void *arg)
{
    struct spreader *s = arg;

    while (!env_cancelled(env)) {
        uint64_t shards = cluster_setting_number(s->plane->cluster, SHARDS_SETTING);
        status   st = shards > 1 ? look(s, shards) : STATUS_OK;

        s->has_work_left = !st_ok(st);
        if (!st_ok(st))
            log_debug(env_log(env), "could not spread a table yet", kv_status(st));
        st_clear(st);
        st_clear(env_sleep_us(env, shards > 1 ? LOOK_US : IDLE_LOOK_US));
    }
}

status spreader_start(const struct control_plane *p, struct spreader **out)
{
    struct spreader *s = heap_must_alloc(env_heap(p->env), 1, sizeof *s);
    status           st;

    s->plane = p;
    umap_init(&s->split, env_heap(p->env));
    umap_init(&s->done, env_heap(p->env));
    st = env_spawn(p->env, "spreader", spreader_main, s, &s->fiber);
    if (st_ok(st))
        *out = s;
    else
        spreader_stop(s);
    return st;
}

void spreader_stop(struct spreader *s)
{
    if (s == NULL)
        return;
    fiber_stop(s->fiber);
    umap_deinit(&s->split);
    umap_deinit(&s->done);
    heap_free(s);
}

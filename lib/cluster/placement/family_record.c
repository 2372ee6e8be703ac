/* The stored list of families, and this node's copy of it. The list is one system key. A node reads
 * it once a window while it has load, and adds the links that its samples show.
 *
 * The copy is only a hint: a stale one leads to a split that a later merge corrects. */
#include "cluster/placement/placement_internal.h"
#include "cluster/version.h"
#include "txn/txn.h"

static slice record_key(struct buf *key)
{
    key_append_system(key);
    buf_append_cstr(key, "ranges/families");
    return buf_slice(key);
}

static bool is_enabled(const struct placement *p, const struct txn_system *txns)
{
    return p->is_active && p->settings.has_families && gate_is_open(txns, GATE_RANGE_SPANS);
}

static bool is_stale(const struct placement *p)
{
    return p->families_read_us == 0 ||
           env_mono_us(p->env) - p->families_read_us >= p->settings.window_us;
}

void family_record_keep(struct placement *p, slice record)
{
    uint64_t hash = record.size > 0 ? hash_bytes(record.data, record.size, 0) : 0;

    if (hash == p->families_hash)
        return;
    arena_reset(p->families_arena);
    p->families = families_decode(p->families_arena, record);
    p->families_hash = hash;
    p->families_changed_us = env_mono_us(p->env);
    queue_invalidate(&p->queue);
}

static bool is_news(const struct placement *p, const struct families *all,
                    const struct load_link *link)
{
    return families_would_link(all, link) &&
           placement_is_same_rule(p, index_head_slice(&link->x), index_head_slice(&link->y));
}

bool family_record_is_due(struct placement *p, const struct txn_system *txns)
{
    static const char  tables[] = {KEY_SPACE_TABLE};
    struct load_links *links = load_links_of(p->load);
    size_t             kept = 0;

    for (size_t i = 0; i < links->count && is_enabled(p, txns); i++) {
        if (is_news(p, &p->families, &links->found[i]))
            links->found[kept++] = links->found[i];
    }
    links->count = kept;
    return kept > 0 || (is_enabled(p, txns) && is_stale(p) &&
                        load_next_key(p->load, slice_make(tables, sizeof tables)) != NULL);
}

void placement_link_any(struct placement *p)
{
    struct load_sample samples[16];
    struct load_links *links = load_links_of(p->load);
    struct index_uses  uses = {0};
    size_t count = load_pick(p->load, &(struct range_desc){0}, true, samples, ARRAY_LEN(samples));

    for (size_t i = 0; i < count && uses.count < 2; i++)
        index_uses_add(&uses, load_key_slice(&samples[env_rand_below(p->env, count)].key));
    if (uses.count == 2 && links->count < LINKS_MAX)
        links->found[links->count++] = (struct load_link){uses.at[0].head, uses.at[1].head};
}

const struct families *placement_families(const struct placement *p)
{
    return &p->families;
}

static status has_rows(struct txn *t, struct kv_span span, bool *out)
{
    struct txn_scan    scan = {.start = span.start, .end = span.end, .limit_hint = 1};
    struct txn_cursor *c;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(t, &scan, &c));
    st = txn_cursor_next(c, &key, &value);
    txn_cursor_close(c);
    *out = st_ok(st);
    if (status_code(st) != ST_NO_DATA)
        return st;
    st_clear(st);
    return STATUS_OK;
}

/* All nodes together check about one member per window. It leaves if its zone rule differs from the
 * anchor's, or if it has no rows, as after its storage was dropped. *out is its key, or empty. */
static status find_leaver(struct placement *p, struct txn_system *txns, struct arena *a, slice *out)
{
    struct family_member m;
    struct families      alone = {.at = &m, .count = 1};
    struct txn          *t;
    bool                 stays = false;
    status               st;

    *out = SLICE_EMPTY;
    if (p->families.count == 0 || env_rand_below(p->env, p->node_count) != 0)
        return STATUS_OK;
    m = p->families.at[env_rand_below(p->env, p->families.count)];
    *out = arena_copy(a, index_head_slice(&m.head));
    if (!placement_is_same_rule(
            p, *out, index_head_slice(&families_select(&p->families, a, m.family).at->head)))
        return STATUS_OK;
    TRY_RETURN(txn_begin(txns, &(struct txn_options){.isolation = TXN_READ_COMMITTED}, &t));
    st = has_rows(t, *family_spans(a, &alone, SLICE_EMPTY, SLICE_EMPTY).spans, &stays);
    txn_rollback(t);
    txn_free(t);
    if (stays)
        *out = SLICE_EMPTY;
    return st;
}

/* *record is the list after the change. */
static status change(struct placement *p, struct txn *t, struct arena *a, slice leaver,
                     struct buf *record)
{
    SCOPED(buf) struct buf key = {.heap = env_heap(p->env)};
    struct load_links     *links = load_links_of(p->load);
    slice                  stored = SLICE_EMPTY;
    struct families        all;

    TRY_RETURN(txn_get(t, record_key(&key), a, &stored, &(bool){false}));
    all = families_decode(a, stored);
    families_remove(&all, leaver);
    for (size_t i = 0; i < links->count; i++) {
        if (is_news(p, &all, &links->found[i]))
            families_link(&all, a, &links->found[i]);
    }
    links->count = 0;
    families_encode(&all, record);
    if (slice_eq(buf_slice(record), stored))
        return STATUS_OK;
    log_info(env_log(p->env), "recording families of indexes", kv_u64("members", all.count));
    return all.count > 0 ? txn_put(t, buf_slice(&key), buf_slice(record))
                         : txn_delete(t, buf_slice(&key));
}

static status update(struct placement *p, struct txn_system *txns, struct arena *a, slice leaver)
{
    SCOPED(buf) struct buf record = {.heap = env_heap(p->env)};
    struct txn            *t;
    status                 st;

    TRY_RETURN(txn_begin(txns, NULL, &t));
    st = change(p, t, a, leaver, &record);
    if (st_ok(st))
        st = txn_commit(t);
    else
        txn_rollback(t);
    txn_free(t);
    TRY_RETURN(st);
    p->families_read_us = env_mono_us(p->env);
    family_record_keep(p, is_enabled(p, txns) ? buf_slice(&record) : SLICE_EMPTY);
    return STATUS_OK;
}

status family_record_refresh(struct placement *p, struct txn_system *txns)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);

    return is_enabled(p, txns) && is_stale(p) ? update(p, txns, a, SLICE_EMPTY) : STATUS_OK;
}

status placement_family_from(struct placement *p, struct txn_system *txns, struct arena *a,
                             slice key, struct span_list *out)
{
    const struct family_member *m;

    *out = (struct span_list){0};
    TRY_RETURN(family_record_refresh(p, txns));
    m = families_find(&p->families, key);
    if (m != NULL && family_cut_of(m, key).size > 0) {
        struct families f = families_select(&p->families, a, m->family);

        *out = family_spans(a, &f, family_cut_of(m, key), SLICE_EMPTY);
    }
    return STATUS_OK;
}

status family_record_maintain(struct placement *p, struct txn_system *txns)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    bool                        checks = is_stale(p);
    slice                       leaver = SLICE_EMPTY;

    TRY_RETURN(update(p, txns, a, SLICE_EMPTY));
    if (checks)
        TRY_RETURN(find_leaver(p, txns, a, &leaver));
    return leaver.size > 0 ? update(p, txns, a, leaver) : STATUS_OK;
}

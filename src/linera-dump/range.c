/* linera-dump range: the replicas of a stopped store, as a node would find them at startup.
 *
 * Descriptors come from the SSTables, and from the engine's batches in the log.
 * The newest splits, merges and configuration changes are only in the Raft logs. So the committed
 * ones are replayed on top, by the rules of lib/range/replica/apply.c and
 * lib/range/replica/merge_apply.c. */
#include "base/sort.h"
#include "cluster/cluster.pb-c.h"
#include "dump.h"
#include "range/keys.h"
#include "range/reshape.h"
#include "storage/wal/log_scan.h"
#include "storage/lsm/manifest.h"
#include "storage/wal/raft_format.h"
#include "storage/store_files.h"

/* Raft entry types, and the index after which a new range's log begins:
 * docs/reference/formats.md. */
enum { TYPE_CONFIGURATION = 1, TYPE_SPLIT = 3, TYPE_MERGE = 6, START_INDEX = 1 };
enum { NESTED_MERGES_MAX = 100 };

/* The prefix of the keys under which the store records the replica IDs that it has removed. */
#define GONE_PREFIX SLICE_LIT("\x01\x00gone")

#define IDENTITY_KEY SLICE_LIT("cluster-identity")

struct change {
    uint64_t          range_id;
    struct raft_entry entry;
};

struct replica {
    struct range_desc desc;
    uint64_t          stored; /* the last Raft index whose effect is in the engine */
    uint64_t          played;
    bool              is_absorbed;
};

struct replica_scan {
    struct dump       *d;
    struct identity    id;
    uint64_t           node_id;
    struct version_set set;
    struct raft_log    raft;
    struct hmap        meta;    /* descriptors, removed ids, identity: key -> slice */
    struct umap        applied; /* range id -> index, where a batch is newer than the manifest */
    struct change     *changes;
    size_t             change_count, change_capacity;
    struct replica   **replicas;
    size_t             count, capacity;
    struct umap        by_id;
};

/* ---- the engine's state ---- */

static slice keep(struct replica_scan *s, slice bytes)
{
    return arena_copy(s->d->arena, bytes);
}

static void put_meta(struct replica_scan *s, slice key, slice value)
{
    if (!range_desc_is_key(key) && !slice_starts_with(key, GONE_PREFIX) &&
        !slice_eq(key, IDENTITY_KEY))
        return;
    slice *copy = ARENA_NEW(s->d->arena, slice);
    *copy = keep(s, value);
    hmap_put(&s->meta, key, copy);
}

/* An empty `end` is unbounded. */
static void clear_meta(struct replica_scan *s, slice start, slice end)
{
    slice key;
    void *value;

    for (size_t at = 0; hmap_next(&s->meta, &at, &key, &value);)
        if (key_is_within(key, start, end))
            hmap_remove(&s->meta, key);
}

static bool is_meta(slice key)
{
    return key.size > 0 && key.data[0] == LSM_SPACE_META;
}

static status read_entries(struct replica_scan *s, struct lsm_cursor *c)
{
    TRY_RETURN(c->ops->first(c));
    while (c->valid && is_meta(c->entry.key)) {
        TRY_RETURN(lsm_cursor_load(c));
        if (c->entry.kind == LSM_VALUE)
            put_meta(s, slice_from(c->entry.key, 1), c->entry.value);
        else
            hmap_remove(&s->meta, slice_from(c->entry.key, 1));
        TRY_RETURN(c->ops->next(c));
    }
    return STATUS_OK;
}

static status read_table(struct replica_scan *s, const struct table_meta *m)
{
    char             *path = store_file_path(NULL, s->d->options.path, STORE_FILE_TABLE, m->number);
    struct lsm_table *t;
    size_t            count;
    status            st = dump_open_table(s->d, path, &t);

    heap_free(path);
    TRY_RETURN(st);
    const struct lsm_clear *clears = lsm_table_clears(t, &count);
    for (size_t i = 0; i < count && is_meta(clears[i].start); i++)
        clear_meta(s, slice_from(clears[i].start, 1),
                   is_meta(clears[i].end) ? slice_from(clears[i].end, 1) : SLICE_EMPTY);
    struct lsm_cursor *c = lsm_table_cursor(t, false);
    st = read_entries(s, c);
    c->ops->close(c);
    lsm_table_close(t);
    return st;
}

/* From the oldest to the newest. */
static status read_tables(struct replica_scan *s)
{
    for (unsigned level = LSM_LEVELS; level-- > 0;) {
        const struct version_level *l = &s->set.current->levels[level];

        for (size_t i = l->count; i-- > 0;)
            if (is_meta(l->tables[i]->meta.least))
                TRY_RETURN(read_table(s, &l->tables[i]->meta));
    }
    return STATUS_OK;
}

static status read_batch(struct replica_scan *s, slice batch)
{
    struct batch_op op;

    while (batch.size > 0) {
        if (!batch_take_op(&batch, &op))
            return status_new(ST_CORRUPT, "a batch in the log is malformed");
        if (op.kind == BATCH_PUT_META)
            put_meta(s, op.key, op.value);
        else if (op.kind == BATCH_DELETE_META)
            hmap_remove(&s->meta, op.key);
        else if (op.kind == BATCH_CLEAR_META)
            clear_meta(s, op.key, op.end);
        else if (op.kind == BATCH_APPLIED)
            umap_put(&s->applied, op.range_id, (void *)(uintptr_t)op.index);
    }
    return STATUS_OK;
}

static status read_logged(void *ctx, const struct log_record *last, struct log_location place,
                          slice bytes)
{
    struct replica_scan *s = ctx;
    struct raft_op       op;

    if (last->content != LOG_RAFT)
        return last->sequence < dump_log_start(&s->set) ? STATUS_OK : read_batch(s, bytes);
    status st = raft_ops_are_valid(bytes) ? raft_log_apply(&s->raft, bytes, place) : STATUS_NO_DATA;
    if (!st_ok(st)) {
        st_clear(st);
        return status_new(ST_CORRUPT,
                          "log segment %012" PRIu64
                          ": changes to Raft logs are malformed or contradict each other",
                          last->segment);
    }
    while (raft_op_take(&bytes, &op)) {
        if ((op.kind != RAFT_ENTRY && op.kind != RAFT_MOVED) ||
            (op.entry.type != TYPE_CONFIGURATION && op.entry.type != TYPE_SPLIT &&
             op.entry.type != TYPE_MERGE))
            continue;
        op.entry.data = keep(s, op.entry.data);
        ARENA_GROW(s->d->arena, s->changes, s->change_count, s->change_capacity);
        s->changes[s->change_count++] = (struct change){op.range_id, op.entry};
    }
    return STATUS_OK;
}

static status read_log(struct replica_scan *s)
{
    const struct log_visitor visitor = {.ctx = s, .batch = read_logged};
    struct log_scan          scan;
    status                   st;

    log_scan_init(&scan, s->d->env, s->d->options.path, s->id.incarnation, s->d->keyring);
    TRY(st, log_scan_list(&scan), out);
    if (scan.count == 0 && dump_log_start(&s->set) == 1)
        TRY(st, status_new(ST_CORRUPT, "store \"%s\" has lost its log", s->d->options.path), out);
    TRY(st, log_scan_chain(&scan, dump_log_start(&s->set)), out);
    TRY(st, log_scan_read(&scan, &visitor), out);
    st = raft_log_check_whole(&s->raft);
out:
    log_scan_deinit(&scan);
    return st;
}

/* ---- replicas ---- */

/* A store without a cluster identity would bootstrap a new cluster. */
static status find_node_id(struct replica_scan *s)
{
    const slice *bytes = hmap_get(&s->meta, IDENTITY_KEY);

    s->node_id = 1;
    if (bytes == NULL)
        return STATUS_OK;
    Cluster__Identity *identity =
        cluster__identity__unpack(NULL, bytes->size, (const uint8_t *)bytes->data);
    if (identity == NULL)
        return status_new(ST_CORRUPT, "the store's cluster identity is damaged");
    s->node_id = identity->node_id;
    cluster__identity__free_unpacked(identity, NULL);
    return STATUS_OK;
}

static void add_replica(struct replica_scan *s, const struct range_desc *desc)
{
    struct replica *r = ARENA_NEW(s->d->arena, struct replica);

    r->desc = *desc;
    r->stored = umap_has(&s->applied, desc->id) ? (uintptr_t)umap_get(&s->applied, desc->id)
                                                : version_set_applied(&s->set, desc->id);
    r->stored = r->played = MAX(r->stored, (uint64_t)START_INDEX);
    ARENA_GROW(s->d->arena, s->replicas, s->count, s->capacity);
    s->replicas[s->count++] = r;
    umap_put(&s->by_id, desc->id, r);
}

static status load_replicas(struct replica_scan *s)
{
    struct range_desc desc;
    slice             key;
    void             *value;

    for (size_t at = 0; hmap_next(&s->meta, &at, &key, &value);) {
        slice bytes = *(slice *)value;

        if (!range_desc_is_key(key))
            continue;
        if (!range_desc_take(&bytes, &desc) || bytes.size != 0)
            return status_new(ST_CORRUPT, "a range descriptor is damaged");
        if (umap_has(&s->by_id, desc.id))
            return status_new(ST_CORRUPT, "range %" PRIu64 " has two descriptors", desc.id);
        add_replica(s, &desc);
    }
    return STATUS_OK;
}

/* Replicas of the range with lower IDs have been removed from this store. */
static uint64_t spent_ids(const struct replica_scan *s, uint64_t range_id)
{
    SCOPED(buf) struct buf key = {0};

    buf_append_slice(&key, GONE_PREFIX);
    buf_put_ordered_u64(&key, range_id);
    const slice *value = hmap_get(&s->meta, buf_slice(&key));
    return value != NULL && value->size == sizeof(uint64_t) ? get_u64le(value->data) : 0;
}

/* ---- changes that only the Raft logs have ---- */

static int compare_changes(const void *left, const void *right, void *ctx)
{
    const struct change *a = left, *b = right;

    (void)ctx;
    if (a->range_id != b->range_id)
        return a->range_id < b->range_id ? -1 : 1;
    return (a->entry.index > b->entry.index) - (a->entry.index < b->entry.index);
}

/* The range's first change above `index` that no later leader has overwritten, or NULL. */
static const struct raft_entry *next_change(const struct replica_scan *s, uint64_t range_id,
                                            uint64_t index)
{
    const struct change wanted = {range_id, {.index = index + 1}};
    uint64_t            term;
    size_t              i = sort_lower_bound(s->changes, s->change_count, sizeof wanted, &wanted,
                                             compare_changes, NULL);

    for (; i < s->change_count && s->changes[i].range_id == range_id; i++) {
        const struct raft_entry *e = &s->changes[i].entry;

        if (raft_log_term(&s->raft, range_id, e->index, &term) && term == e->term)
            return e;
    }
    return NULL;
}

static void replay_configuration(struct replica *r, slice data)
{
    struct range_desc next;

    if (range_desc_take_next(&r->desc, &data, &next) && range_desc_has_same_keys(&next, &r->desc))
        r->desc = next;
}

static void replay_split(struct replica_scan *s, struct replica *r, slice data)
{
    struct range_split sides;

    if (!range_split_take(s->d->arena, &r->desc, data, &sides))
        return;
    const struct replica_desc *own = range_desc_on_node(&sides.right, s->node_id);
    if (sides.right.id != 0 && (own == NULL || umap_has(&s->by_id, sides.right.id)))
        return;
    r->desc = sides.left;
    if (own != NULL && own->replica_id >= spent_ids(s, sides.right.id))
        add_replica(s, &sides.right);
}

/* A descriptor can follow the freeze entry only if the merge is known to have been abandoned. */
static bool was_abandoned(const struct replica_scan *s, const struct range_desc *frozen,
                          uint64_t index)
{
    const struct replica *right = umap_get(&s->by_id, frozen->id);

    for (const struct raft_entry *e; (e = next_change(s, frozen->id, index)) != NULL;
         index = e->index)
        if (e->type == TYPE_CONFIGURATION)
            return true;
    return right != NULL && right->desc.generation > frozen->generation;
}

static status replay_up_to(struct replica_scan *s, struct replica *r, uint64_t last,
                           unsigned depth);

/* The merge entry implies that the right-hand range's log is committed up to its freeze entry. */
static status replay_merge(struct replica_scan *s, struct replica *r, slice data, unsigned depth)
{
    struct range_desc frozen;
    uint64_t          seal_index;

    if (!take_varint(&data, &seal_index) || !range_desc_take(&data, &frozen) ||
        frozen.id == r->desc.id || !range_awaits_merge(&frozen, &r->desc) ||
        was_abandoned(s, &frozen, seal_index))
        return STATUS_OK;
    struct replica *right = umap_get(&s->by_id, frozen.id);
    if (right != NULL)
        TRY_RETURN(replay_up_to(s, right, seal_index, depth + 1));
    if (right == NULL || right->desc.generation != frozen.generation)
        return status_new(ST_CORRUPT,
                          "range %" PRIu64
                          " was merged, but this store does not have its final state",
                          frozen.id);
    right->is_absorbed = true;
    r->desc = range_merged(s->d->arena, &r->desc, &frozen);
    return STATUS_OK;
}

static status replay_up_to(struct replica_scan *s, struct replica *r, uint64_t last, unsigned depth)
{
    const struct raft_entry *e;

    if (depth == NESTED_MERGES_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "more than %d merges depend on each other",
                          NESTED_MERGES_MAX);
    while ((e = next_change(s, r->desc.id, r->played)) != NULL && e->index <= last) {
        /* A replica that has been removed from its range does not apply a merge. */
        if (e->type == TYPE_MERGE && range_desc_on_node(&r->desc, s->node_id) == NULL)
            break;
        r->played = e->index;
        if (e->type == TYPE_CONFIGURATION)
            replay_configuration(r, e->data);
        else if (e->type == TYPE_SPLIT)
            replay_split(s, r, e->data);
        else
            TRY_RETURN(replay_merge(s, r, e->data, depth));
    }
    return STATUS_OK;
}

static int compare_replicas(const void *left, const void *right, void *ctx)
{
    const struct replica *const *a = left, *const *b = right;

    (void)ctx;
    return slice_cmp((*a)->desc.start, (*b)->desc.start);
}

static void sort_replicas(struct replica_scan *s)
{
    sort_stable(NULL, s->replicas, s->count, sizeof *s->replicas, compare_replicas, NULL);
}

static status replay_committed(struct replica_scan *s, struct replica *r)
{
    struct raft_hard_state hard;

    raft_log_hard_state(&s->raft, r->desc.id, &hard);
    return r->is_absorbed ? STATUS_OK : replay_up_to(s, r, hard.commit, 0);
}

/* Replay from right to left, so that a merge rarely has to replay another range first. Splits
 * append to the list. */
static status replay_changes(struct replica_scan *s)
{
    size_t stored_count = s->count, kept = 0;

    sort_stable(NULL, s->changes, s->change_count, sizeof *s->changes, compare_changes, NULL);
    sort_replicas(s);
    for (size_t i = 0; i < s->count; i++)
        TRY_RETURN(replay_committed(s, s->replicas[i < stored_count ? stored_count - 1 - i : i]));
    for (size_t i = 0; i < s->count; i++)
        if (!s->replicas[i]->is_absorbed)
            s->replicas[kept++] = s->replicas[i];
    s->count = kept;
    sort_replicas(s);
    return STATUS_OK;
}

/* ---- the verbs ---- */

static status read_store(struct replica_scan *s)
{
    struct dump *d = s->d;
    const char  *manifest;
    uint64_t     records;

    if (!dump_is_dir(d))
        return status_new(ST_CONFIG_ERROR, "\"%s\" is not a directory", d->options.path);
    TRY_RETURN(dump_lock_store(d));
    TRY_RETURN(dump_read_identity(d, &s->id));
    if (manifest_exists(d->env, d->options.path))
        TRY_RETURN(dump_read_manifest(d, &s->set, &manifest, &records));
    TRY_RETURN(read_tables(s));
    TRY_RETURN(read_log(s));
    TRY_RETURN(find_node_id(s));
    TRY_RETURN(load_replicas(s));
    return replay_changes(s);
}

/* One span of a replica. */
struct piece {
    struct kv_span        span;
    const struct replica *replica;
};

/* In key order. */
static struct piece *list_pieces(const struct replica_scan *s, size_t *count)
{
    struct piece *all = NULL;
    size_t        capacity = 0;

    *count = 0;
    for (size_t i = 0; i < s->count; i++) {
        RANGE_FOR_EACH_SPAN (span, &s->replicas[i]->desc) {
            ARENA_GROW(s->d->arena, all, *count, capacity);
            all[(*count)++] = (struct piece){span, s->replicas[i]};
        }
    }
    sort_stable(NULL, all, *count, sizeof *all, kv_span_compare, NULL);
    return all;
}

/* `before` may be NULL. */
static status check_piece(struct replica_scan *s, const struct piece *p, const struct piece *before)
{
    const struct replica *r = p->replica;
    uint64_t              first = raft_log_first(&s->raft, r->desc.id);

    if (before != NULL && key_is_below(p->span.start, before->span.end))
        return status_new(ST_CORRUPT, "range %" PRIu64 " overlaps range %" PRIu64, r->desc.id,
                          before->replica->desc.id);
    if (first > r->stored + 1 && slice_eq(p->span.start, r->desc.start))
        return status_new(ST_CORRUPT,
                          "range %" PRIu64 " is stored up to entry %" PRIu64
                          ", but its log begins at %" PRIu64,
                          r->desc.id, r->stored, first);
    return STATUS_OK;
}

static const char *type_name(enum replica_type type)
{
    static const char *const names[] = {[REPLICA_VOTER] = "voter",
                                        [REPLICA_LEARNER] = "learner",
                                        [REPLICA_INCOMING] = "incoming",
                                        [REPLICA_OUTGOING] = "outgoing",
                                        [REPLICA_NON_VOTER] = "non-voter"};

    return names[type];
}

/* "1 2 4(learner)" */
static const char *nodes_of(struct arena *a, const struct range_desc *desc)
{
    const char *text = "";

    for (const struct replica_desc *r = desc->replicas; r < desc->replicas + desc->replica_count;
         r++)
        text = arena_printf(a, "%s%s%" PRIu64 "%s", text, r > desc->replicas ? " " : "", r->node_id,
                            r->type == REPLICA_VOTER ? ""
                                                     : arena_printf(a, "(%s)", type_name(r->type)));
    return text;
}

/* Add the key space prefix. An empty key stays empty. */
static slice data_key(struct arena *a, slice key)
{
    char *p = arena_alloc(a, key.size + 1);

    if (key.size == 0)
        return SLICE_EMPTY;
    p[0] = LSM_SPACE_DATA;
    memcpy(p + 1, key.data, key.size);
    return slice_make(p, key.size + 1);
}

static status put_piece(struct replica_scan *s, const struct piece *p)
{
    const struct replica      *r = p->replica;
    const struct replica_desc *own = range_desc_on_node(&r->desc, s->node_id);
    struct rows               *rows = &s->d->rows;
    struct raft_hard_state     hard;

    if (!dump_wants_span(s->d, data_key(s->d->arena, p->span.start),
                         data_key(s->d->arena, p->span.end)))
        return STATUS_OK;
    raft_log_hard_state(&s->raft, r->desc.id, &hard);
    rows_number(rows, r->desc.id);
    rows_text(rows, p->span.start.size > 0 ? key_print(rows->arena, p->span.start) : NULL);
    rows_text(rows, p->span.end.size > 0 ? key_print(rows->arena, p->span.end) : NULL);
    rows_number(rows, r->desc.generation);
    rows_text(rows, nodes_of(rows->arena, &r->desc));
    rows_text(rows, own == NULL               ? "removed"
                    : r->desc.frozen_for != 0 ? "sealed"
                                              : type_name(own->type));
    rows_number(rows, hard.term);
    rows_number(rows, r->stored);
    rows_number(rows, MAX(hard.commit, r->stored));
    rows_number(rows, raft_log_last(&s->raft, r->desc.id));
    return rows_next(rows);
}

/* After corruption no list is printed, because a descriptor may be missing or stale. */
static status survey_ranges(struct replica_scan *s)
{
    struct dump *d = s->d;
    status       st = read_store(s);
    size_t       count;

    if (!st_ok(st))
        s->count = 0;
    TRY_RETURN(dump_count_corruption(d, st));
    const struct piece *all = list_pieces(s, &count);
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(dump_count_corruption(d, check_piece(s, &all[i], i > 0 ? &all[i - 1] : NULL)));
        if (!d->options.verify)
            TRY_RETURN(put_piece(s, &all[i]));
    }
    return d->options.verify ? dump_verified(d, d->options.path, "ranges", 0, s->count, 0)
                             : STATUS_OK;
}

status dump_ranges(struct dump *d)
{
    static const struct heading columns[] = {
        {"id", TABLE_NUMBER},         {"start", TABLE_TEXT},    {"end", TABLE_TEXT},
        {"generation", TABLE_NUMBER}, {"replicas", TABLE_TEXT}, {"state", TABLE_TEXT},
        {"term", TABLE_NUMBER},       {"stored", TABLE_NUMBER}, {"committed", TABLE_NUMBER},
        {"last", TABLE_NUMBER}};
    struct heap        *heap = env_heap(d->env);
    struct replica_scan s = {.d = d};

    if (d->options.verify)
        dump_verified_columns(d);
    else
        rows_columns(&d->rows, columns, ARRAY_LEN(columns));
    version_set_init(&s.set, heap, NULL, NULL);
    raft_log_init(&s.raft, NULL, heap);
    hmap_init(&s.meta, heap);
    umap_init(&s.applied, heap);
    umap_init(&s.by_id, heap);
    status st = survey_ranges(&s);
    umap_deinit(&s.by_id);
    umap_deinit(&s.applied);
    hmap_deinit(&s.meta);
    raft_log_deinit(&s.raft);
    version_set_deinit(&s.set, NULL);
    return st;
}

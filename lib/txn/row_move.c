#include "txn/row_move.h"

#include "base/assert.h"
#include "base/codec.h"
#include "kv/request.h"
#include "txn/txn_internal.h"

enum { MARKER_SIZE = 1 + sizeof(uint64_t) }; /* between the two keys */

/* Replaces a new key that does not fit into the marker. */
static const slice too_long = {.data = "", .size = 1};

status txn_mark_row_moved(struct txn *t, slice key, slice to)
{
    SCOPED(buf) struct buf marker = {0};
    hlc_ts                 now;

    if (key.size + MARKER_SIZE + to.size > TXN_KEY_SIZE_MAX)
        to = too_long;
    if (key.size + MARKER_SIZE + to.size > TXN_KEY_SIZE_MAX)
        return STATUS_OK;
    TRY_RETURN(hlc_now(t->system->clock, &now));
    buf_init(&marker, env_heap(t->system->env));
    buf_append_slice(&marker, key);
    buf_put_u8(&marker, 0);
    buf_put_u64be(&marker, now);
    buf_append_slice(&marker, to);
    return txn_write_covered(t, buf_slice(&marker), SLICE_EMPTY);
}

status txn_mark_row_left_table(struct txn *t, slice key)
{
    return txn_mark_row_moved(t, key, too_long);
}

status txn_read_point_now(struct txn *t, struct txn_read_point *out)
{
    out->snapshot = txn_read_ts(t);
    return hlc_now(t->system->clock, &out->time);
}

/* ---- one step ---- */

/* Where a row was, and when. The lock on a key orders the times of its markers. */
struct place {
    slice  key;
    hlc_ts ts;   /* only later versions matter; HLC_TS_MAX: only own markers */
    hlc_ts time; /* ignore markers up to this time */
};

/* The first deletion and the first move since then. */
struct row_event {
    hlc_ts deleted_ts; /* of the key's first tombstone; 0: none */
    hlc_ts ts, time;   /* of the first marker; 0: none */
    slice  to;
};

static void consider(const struct place *p, slice key, hlc_ts ts, struct arena *a,
                     struct row_event *n)
{
    hlc_ts time;

    if (key.size == p->key.size && (n->deleted_ts == 0 || ts < n->deleted_ts))
        n->deleted_ts = ts;
    if (key.size < p->key.size + MARKER_SIZE)
        return;
    time = get_u64be(key.data + p->key.size + 1);
    if (time <= p->time || (n->time != 0 && time >= n->time))
        return;
    n->ts = ts;
    n->time = time;
    n->to = arena_copy(a, slice_from(key, p->key.size + MARKER_SIZE));
}

static status read_stored(struct txn *t, const struct place *p, hlc_ts upto, struct arena *a,
                          struct row_event *n)
{
    struct kv_read read = {.ts = upto, .limit = upto, .untracked = true};
    struct kv_scan scan = deletions_of_key(a, p->key, p->ts);

    while (p->ts < upto) {
        TRY_RETURN(txn_fail(t, kv_scan(t->system->kv, &t->kv, &read, &scan)));
        for (size_t i = 0; i < scan.row_count; i++) {
            if (scan.rows[i].value.size == 0)
                consider(p, scan.rows[i].key, scan.rows[i].ts, a, n);
        }
        if (scan.ended != KV_SCAN_LIMIT)
            break;
        scan.start = scan.resume;
    }
    return STATUS_OK;
}

static status read_own(struct txn *t, const struct place *p, struct arena *a, struct row_event *n)
{
    slice              end = deletions_of_key(a, p->key, 0).end;
    struct spill_scan *s;
    status             st = STATUS_OK;

    for (const struct keymap_node *at = keymap_seek(&t->buffer.map, p->key);
         at != NULL && slice_cmp(keymap_key(at), end) < 0; at = keymap_next(at)) {
        if (at->key_size > p->key.size && buffer_visible(at, t->seq) != NULL)
            consider(p, keymap_key(at), HLC_TS_MAX, a, n);
    }
    if (t->spilled == NULL)
        return STATUS_OK;
    TRY_RETURN(spill_scan_open(t, p->key, end, false, t->seq, p->key, &s));
    for (; st_ok(st) && s->valid; st = spill_scan_next(s)) {
        if (s->key.size > p->key.size)
            consider(p, s->key, HLC_TS_MAX, a, n);
    }
    spill_scan_close(s);
    return st;
}

static bool has_event(const struct row_event *n)
{
    return n->deleted_ts != 0 || n->time != 0;
}

/* Follow the event to the row's next key; an empty key means that the row is gone. A marker that is
 * later than a tombstone belongs to another row. */
static status take_step(struct txn *t, const struct row_event *n, struct place *p)
{
    if (n->time == 0 || (n->deleted_ts != 0 && n->deleted_ts < n->ts))
        *p = (struct place){0};
    else if (slice_eq(n->to, too_long))
        return txn_lose_to_write(t, p->key, n->ts, false);
    else
        *p = (struct place){n->to, n->ts == HLC_TS_MAX ? n->ts : n->ts - 1, n->time};
    return STATUS_OK;
}

status txn_is_same_row(struct txn *t, const struct kv_lock *l, hlc_ts since, bool *out)
{
    SCOPED(arena) struct arena *a = NULL;
    struct row_event            n = {0};

    *out = true;
    if (l->has_no_deletions && l->read_ts <= since)
        return STATUS_OK;
    a = arena_new(env_heap(t->system->env), NULL);
    TRY_RETURN(read_stored(t, &(struct place){l->key, since, 0}, l->newest.ts, a, &n));
    *out = !has_event(&n);
    return STATUS_OK;
}

/* ---- the row of a cursor ---- */

status txn_find_moved(struct txn *t, const struct txn_read_point *seen, bool is_locked,
                      struct arena *a, slice *key)
{
    struct place p = {.key = *key, .ts = is_locked ? HLC_TS_MAX : seen->snapshot};

    TRY_RETURN(txn_enter(t));
    while (p.key.size > 0) {
        struct row_event n = {0};

        if (t->isolation == TXN_READ_COMMITTED)
            TRY_RETURN(read_stored(t, &p, txn_read_ts(t), a, &n));
        p.time = has_event(&n) ? p.time : MAX(p.time, seen->time);
        if (!has_event(&n))
            TRY_RETURN(read_own(t, &p, a, &n));
        if (!has_event(&n))
            break;
        TRY_RETURN(take_step(t, &n, &p));
    }
    *key = p.key;
    return STATUS_OK;
}

/* ---- the row of a statement ---- */

/* Find what other transactions have done to the locked key. If the statement has written the key
 * itself, the row may have arrived there by a move that the statement followed. */
static status read_locked(struct txn *t, const struct place *p, const struct txn_row *row,
                          const struct kv_lock *l, struct arena *a, struct row_event *n)
{
    hlc_ts upto = l->newest.ts;

    *n = (struct row_event){0};
    if (row->own_command && t->followed_in == t->steps + 1)
        TRY_RETURN(hlc_now(t->system->clock, &upto));
    else if (!row->changed || l->has_no_deletions)
        return STATUS_OK;
    return read_stored(t, p, upto, a, n);
}

static status follow_and_lock(struct txn *t, struct txn_lock_request *q, struct txn_row *out)
{
    struct place p = {.key = q->key};

    TRY_RETURN(txn_ensure_read_ts(t, 0));
    for (p.ts = t->read_ts; p.key.size > 0;) {
        uint32_t         mark = txn_lock_mark(t);
        struct kv_lock   l;
        struct row_event n;

        q->key = p.key;
        TRY_RETURN(txn_lock_and_fetch(t, q, &l, out));
        if (out->skipped)
            return STATUS_OK;
        TRY_RETURN(read_locked(t, &p, out, &l, q->arena, &n));
        if (!has_event(&n) && out->found)
            return STATUS_OK;
        txn_unlock_since(t, mark);
        if (!has_event(&n))
            return STATUS_OK;
        TRY_RETURN(take_step(t, &n, &p));
        if (p.time != 0)
            t->followed_in = t->steps + 1;
        q->was_seen = false;
        q->keep = LOCK_KEEP; /* a batch may have found that key empty before the row moved there */
    }
    *out = (struct txn_row){0};
    return STATUS_OK;
}

status txn_lock_row_key(struct txn *t, slice *key, enum lock_wait wait, struct arena *a,
                        struct txn_row *out)
{
    struct txn_lock_request q = {.key = *key,
                                 .strength = LOCK_KEY_SHARE,
                                 .wait = wait,
                                 .arena = a,
                                 .asks_deletions = true,
                                 .keeps_floor = true};
    struct kv_lock          l;

    if (t->isolation == TXN_READ_COMMITTED || t->read_ts == 0)
        return txn_get_row_for(t, key, LOCK_KEY_SHARE, wait, false, a, out);
    TRY_RETURN(txn_lock_and_fetch(t, &q, &l, out));
    if (out->found) /* the scan of SKIP LOCKED has not put it into the read set */
        txn_note_point(t, &t->reads, *key);
    return STATUS_OK;
}

status txn_get_row_for(struct txn *t, slice *key, enum lock_strength strength, enum lock_wait wait,
                       bool was_seen, struct arena *a, struct txn_row *out)
{
    bool                    follows = t->isolation == TXN_READ_COMMITTED && !t->as_of;
    struct txn_lock_request q = {.key = *key,
                                 .strength = strength,
                                 .wait = wait,
                                 .arena = a,
                                 .was_seen = was_seen,
                                 .asks_deletions = follows,
                                 .keep = follows ? LOCK_KEEP_IF_FOUND : LOCK_KEEP};
    struct kv_lock          l;

    if (!follows)
        return txn_lock_and_fetch(t, &q, &l, out);
    TRY_RETURN(follow_and_lock(t, &q, out));
    *key = q.key;
    return STATUS_OK;
}

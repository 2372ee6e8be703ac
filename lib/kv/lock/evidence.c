#include "kv/lock/evidence.h"

#include "base/codec.h"
#include "range/keys.h"

void key_change_set(struct key_change *c, slice key, uint64_t ts)
{
    c->is_changed = true;
    c->ts = ts;
    c->key_size = evidence_key(key).size;
    if (c->key_size > 0)
        memcpy(c->key, key.data, c->key_size);
}

/* An item is its key with a length prefix, and five varints. */
static void put(struct buf *out, const struct evidence *e)
{
    buf_put_sized(out, evidence_key(e->key));
    buf_put_varint(out, e->ts);
    buf_put_varint(out, e->strength);
    buf_put_varint(out, e->waiter);
    buf_put_varint(out, e->waiter_process);
    buf_put_varint(out, e->blocker_process);
}

bool evidence_take(slice *in, struct evidence *out)
{
    uint64_t strength;

    if (!take_sized(in, &out->key) || !take_varint(in, &out->ts) || !take_varint(in, &strength) ||
        strength >= LOCK_STRENGTH_COUNT)
        return false;
    out->strength = (enum lock_strength)strength;
    return take_varint(in, &out->waiter) && take_varint(in, &out->waiter_process) &&
           take_varint(in, &out->blocker_process);
}

slice evidence_of(status st)
{
    size_t      size;
    const void *data = status_evidence(st, &size);

    return slice_make(data, size);
}

status with_evidence_of(status st, status source)
{
    return status_with_evidence(st, evidence_of(source).data, evidence_of(source).size);
}

status with_evidence_of_write(status st, slice key, uint64_t ts)
{
    SCOPED(buf) struct buf item = {0};

    if (ts == 0)
        return st;
    put(&item, &(struct evidence){.key = key, .ts = ts});
    return status_with_evidence(st, item.data, item.size);
}

static struct evidence evidence_of_wait(const struct lock_edge *w)
{
    return (struct evidence){
        .key = w->key,
        .strength = w->strength,
        .waiter = w->waiter,
        .waiter_process = w->waiter_process != 0 ? w->waiter_process : w->waiter,
        .blocker_process = w->blocker_process != 0 ? w->blocker_process : w->blocker};
}

/* The detail is for callers without a session, such as jobs. It has no column values, because it
 * may be stored, or be shown to a role that cannot read them. */
status deadlock_error(const struct lock_edge *waits, size_t count)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      detail = {0}, items = {0};
    status                      st = status_new(ST_DEADLOCK, "deadlock detected");

    for (size_t i = count; i > 0; i--) {
        struct evidence e = evidence_of_wait(&waits[i - 1]);

        put(&items, &e);
        buf_printf(&detail, "%sProcess %llu waits for %s lock in %s; blocked by process %llu.",
                   i < count ? "\n" : "", (unsigned long long)e.waiter_process,
                   lock_strength_name(e.strength),
                   key_print(a, e.key.size > 0 ? key_group(e.key) : e.key),
                   (unsigned long long)e.blocker_process);
    }
    st = status_detail(st, "%s", buf_cstr(&detail));
    st = status_hint(st, "See server log for query details.");
    return status_with_evidence(st, items.data, items.size);
}

/* Network fault injection, for tests of whole clusters. Only whole frames are dropped, because a
 * gap within a frame would end the connection immediately. Delayed data holds up everything after
 * it, as in TCP. */
#include <stdlib.h>

#include "rpc/rpc_internal.h"

enum { LATE_IN_MAX = 4 << 20 }; /* bytes, like a TCP window */

void rpc_set_faults(struct rpc *r, rpc_fault_fn *fn, void *ctx)
{
    r->faults = fn;
    r->faults_ctx = ctx;
    if (fn != NULL)
        workers_disconnect(r, 0);
}

static struct rpc_fault ask(const struct rpc *r, uint64_t node_id)
{
    struct rpc_fault f = {0};

    if (r->faults != NULL && node_id != RPC_NODE_UNKNOWN && node_id != r->self.node_id)
        r->faults(r->faults_ctx, node_id, &f);
    return f;
}

static uint64_t node_of(const struct channel *ch)
{
    return ch->node != NULL ? ch->node->id : ch->peer.node_id;
}

/* ---- delays ---- */

struct chunk {
    struct list link;
    uint64_t    due_us;
    size_t      at, size;
    char        data[];
};

void delay_line_push(struct channel *ch, struct delay_line *l, slice bytes, uint64_t delay_us)
{
    struct chunk *p = heap_must_alloc(env_heap(ch->rpc->env), 1, sizeof *p + bytes.size);

    ASSERT(bytes.size > 0);
    p->due_us = env_mono_us(ch->rpc->env) + delay_us;
    p->size = bytes.size;
    memcpy(p->data, bytes.data, bytes.size);
    list_push_back(&l->chunks, &p->link);
    l->size += bytes.size;
}

slice delay_line_peek(const struct channel *ch, const struct delay_line *l, uint64_t *wake_us)
{
    const struct chunk *p;

    if (LIKELY(l->size == 0))
        return SLICE_EMPTY;
    p = CONTAINER_OF(l->chunks.next, struct chunk, link);
    if (p->due_us <= env_mono_us(ch->rpc->env))
        return slice_make(p->data + p->at, p->size - p->at);
    if (*wake_us == 0 || p->due_us < *wake_us)
        *wake_us = p->due_us;
    return SLICE_EMPTY;
}

void delay_line_drop(struct delay_line *l, size_t size)
{
    ASSERT(size <= l->size);
    l->size -= size;
    while (size > 0) {
        struct chunk *p = CONTAINER_OF(l->chunks.next, struct chunk, link);
        size_t        n = MIN(size, p->size - p->at);

        size -= n;
        p->at += n;
        if (p->at < p->size)
            return;
        list_remove(&p->link);
        heap_free(p);
    }
}

status rpc_parse_distances(const char *text, struct rpc_distances *out)
{
    *out = (struct rpc_distances){0};
    for (const char *at = text; at != NULL; at = at[0] == ',' ? at + 1 : NULL) {
        size_t name = strcspn(at, "=,"),
               digits = at[name] == '=' ? strspn(at + name + 1, "0123456789") : 0;
        const char *end = at + name + (digits > 0) + digits;

        if (name == 0 || name >= sizeof out->to[0].region || digits == 0 || digits > 3 ||
            (*end != ',' && *end != '\0') || out->count == ARRAY_LEN(out->to))
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "expected up to %zu regions with up to 999 milliseconds, as in "
                              "us-east-1=60,eu-west-1=140, not \"%s\"",
                              ARRAY_LEN(out->to), text);
        memcpy(out->to[out->count].region, at, name);
        out->to[out->count++].round_trip_us = 1000 * strtoull(at + name + 1, NULL, 10);
        at = end;
    }
    return STATUS_OK;
}

static uint64_t way_us(const struct rpc *r, uint64_t node_id)
{
    const struct rpc_distances *d = r->options.distances;

    for (size_t i = 0; d != NULL && i < d->count; i++) {
        if (strcmp(d->to[i].region, rpc_region(r, node_id)) == 0)
            return d->to[i].round_trip_us / 2;
    }
    return 0;
}

bool fault_on_write(struct channel *ch, uint64_t *delay_us)
{
    struct rpc_fault f = ask(ch->rpc, node_of(ch));

    *delay_us = f.delay_us + way_us(ch->rpc, node_of(ch));
    return f.drop_out;
}

/* Reading continues while bytes wait, so that later ones are timed from their own arrival. */
status fault_read(struct channel *ch, char *to, size_t size, uint64_t deadline_us, size_t *n)
{
    struct env *env = ch->rpc->env;

    for (bool has_ended = false;;) {
        uint64_t wake_us = deadline_us, delay_us;
        slice    due = delay_line_peek(ch, &ch->late_in, &wake_us);
        status   st;

        if (due.size > 0) {
            memcpy(to, due.data, *n = MIN(size, due.size));
            delay_line_drop(&ch->late_in, *n);
            return STATUS_OK;
        }
        if (has_ended || ch->late_in.size >= LATE_IN_MAX) {
            TRY_RETURN(env_sleep_us(env, wake_us - MIN(wake_us, env_mono_us(env))));
            st = status_new(ST_TIMED_OUT, "node %llu did not answer",
                            (unsigned long long)node_of(ch));
        } else {
            st = stream_read(&ch->stream, to, size, wake_us, n);
        }
        if (st_ok(st) && *n > 0) {
            delay_us = ask(ch->rpc, node_of(ch)).delay_us;
            if (delay_us == 0 && ch->late_in.size == 0)
                return STATUS_OK;
            delay_line_push(ch, &ch->late_in, slice_make(to, *n), delay_us);
        } else if (ch->late_in.size == 0 || !ch->open ||
                   (status_code(st) == ST_TIMED_OUT && wake_us == deadline_us)) {
            return st;
        } else {
            has_ended |= status_code(st) != ST_TIMED_OUT;
            st_clear(st);
        }
    }
}

/* ---- cuts ---- */

/* A side that receives nothing for a long time closes the connection, even if frames arrived and
 * were dropped here. */
bool fault_drops_frame(struct channel *ch)
{
    struct rpc_fault f = ask(ch->rpc, node_of(ch));
    uint64_t         now_us = env_mono_us(ch->rpc->env);

    if (!f.drop_in) {
        ch->deaf_since_us = 0;
        return false;
    }
    if (ch->deaf_since_us == 0)
        ch->deaf_since_us = now_us;
    if (now_us - ch->deaf_since_us >= RPC_SILENCE_US)
        channel_stop(ch);
    return true;
}

status fault_on_hello(struct channel *ch, uint64_t node_id, uint64_t deadline_us)
{
    struct rpc_fault f = ask(ch->rpc, node_id);
    uint64_t         now_us = env_mono_us(ch->rpc->env);

    if (!f.drop_in && !f.drop_out)
        return STATUS_OK;
    if (deadline_us > now_us)
        TRY_RETURN(env_sleep_us(ch->rpc->env, deadline_us - now_us));
    return status_new(ST_TIMED_OUT, "node %llu did not answer", (unsigned long long)node_id);
}

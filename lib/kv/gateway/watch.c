#include "kv/watch.h"

#include "env/fiber_stop.h"
#include "env/request.h"
#include "kv/feed.h"
#include "kv/gateway/gateway.h"

enum { PAUSE_US = 1000 * 1000 }; /* between two polls */

struct kv_watch {
    struct env      *env;
    struct kv_feed  *feed;
    struct fiber    *fiber;
    struct env_cond *wake, taken;
    bool             is_pending;
};

static void watch_main(struct env *env, void *arg)
{
    struct kv_watch *w = arg;

    env_begin_request(env, 0, REQUEST_LOW);
    while (!env_cancelled(env)) {
        kv_feed_poll(w->feed, 0);
        w->is_pending |= kv_feed_find_changed(w->feed, (struct kv_span){0}, &(struct kv_span){0});
        kv_feed_advance(w->feed, HLC_TS_MAX);
        if (w->is_pending && w->wake != NULL)
            env_signal(env, w->wake);
        st_clear(env_sleep_us(env, PAUSE_US));
        while (w->is_pending && !env_cancelled(env))
            st_clear(env_wait(env, &w->taken, 0));
        if (!env_cancelled(env))
            kv_feed_await(w->feed);
    }
}

status kv_watch_start(struct kv *kv, struct kv_span span, struct env_cond *wake,
                      struct kv_watch **out)
{
    struct kv_watch *w = heap_must_alloc(env_heap(kv->env), 1, sizeof *w);
    status           st;

    *w = (struct kv_watch){.env = kv->env, .feed = kv_feed_open(kv, &span, 1, 0), .wake = wake};
    env_cond_init(&w->taken);
    st = env_spawn_service(kv->env, "kv watch", watch_main, w, &w->fiber);
    if (st_ok(st))
        *out = w;
    else
        kv_watch_stop(w);
    return st;
}

void kv_watch_stop(struct kv_watch *w)
{
    if (w == NULL)
        return;
    fiber_stop(w->fiber);
    kv_feed_close(w->feed);
    env_cond_deinit(&w->taken);
    heap_free(w);
}

bool kv_watch_take(struct kv_watch *w)
{
    if (!w->is_pending)
        return false;
    w->is_pending = false;
    env_signal(w->env, &w->taken);
    return true;
}

void kv_watch_note_read(struct kv_watch *w, status st)
{
    w->is_pending |= !st_ok(st);
    st_clear(st);
}

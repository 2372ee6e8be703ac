/* lib/env/worker.h: the workers of one node, and how they talk (docs/design/30-workers.md).
 *
 * The first `struct env` of a node is its *home*. The home starts further *workers*, each with a
 * thread, a heap and fibers of its own. They talk by *letters*, nearly always with the home.
 *
 * Invariants:
 * 1. The home's thread never waits for a worker. Its fibers may.
 * 2. Letters of one sender are opened in the order in which they were sent. A letter that was sent
 *    before a client got an answer is opened before any letter that the answer has caused.
 * 3. A receiver that sleeps is woken once for each turn of the sender, not for each letter.
 * 4. What the sender wrote before a letter is visible to its receiver. */
#ifndef LINERA_ENV_WORKER_H
#define LINERA_ENV_WORKER_H

#include "env/env.h"

struct conn;

enum { WORKERS_MAX = 64 };

/* ---- who runs ---- */

/* The worker whose code runs on this thread. NULL: a home's, or nobody's. Only lib/env sets it. */
extern _Thread_local struct env *running_worker;

static inline bool on_worker(void)
{
    return UNLIKELY(running_worker != NULL);
}

/* The home of a worker; NULL for a home. */
struct env *env_home(const struct env *env);
/* From 1, in the order of their start; 0 for a home. */
unsigned    worker_number(const struct env *env);
/* For code of `env` that its home may run too, such as a callback: the one that runs it now. */
struct env *env_or_home(struct env *env);

/* ---- life; on the home's thread ---- */

/* Start a worker, which has the home's logger and waits for letters. INSUFFICIENT_RESOURCES and
 * other errors of env_new(). On success *out belongs to the caller. */
status         worker_start(struct env *home, struct env **out) MUST_CHECK;
/* Stop and free the worker that was started last. No call to it or from it may be under way, and no
 * block of its heap may be in use. Fibers that are left never run again. */
void MAY_YIELD worker_stop(struct env *worker);

/* ---- letters; `to` is the sender's home, or one of the sender's workers ---- */

struct letter {
    struct letter *next;
    /* Runs at the receiver, outside fibers, so it cannot yield. */
    void (*open)(struct env *env, struct letter *l);
};

/* The letter is the receiver's until it is opened. Does not yield. */
void env_send(struct env *to, struct letter *l);

/* The same from any thread of the node to any other. The receiver is woken now, for a sender that keeps
 * computing. The sender must know that the receiver has not been stopped. */
void env_send_now(struct env *to, struct letter *l);
/* Whether the worker has nothing to do. Any thread of the node may ask. A hint. */
bool worker_is_idle(const struct env *env);

/* Run fn(to, arg) in a fiber of `to`, and wait for its end. That fiber has the caller's request,
 * priority and task; its spans count for the caller. A cancellation of the caller is passed on. */
void MAY_YIELD env_call(struct env *to, env_fn *fn, void *arg);
/* Run fn(home, arg) at the running worker's home, outside fibers. The worker's whole thread waits, so
 * this is no yield. For rare questions whose callers cannot yield. */
void           env_ask_home(env_fn *fn, void *arg);

/* Has a copy of the data, aligned to 16, until it returns. Runs outside fibers. */
typedef void env_news_fn(void *ctx, slice data);
/* Have `to` call fn(ctx, data). Does not yield. */
void         env_tell(struct env *to, env_news_fn *fn, void *ctx, slice data);

/* ---- followers: the workers' counterparts of an object of the home ---- */

struct follower {
    struct list link; /* in a list of the home, and only the home's to touch */
    struct env *env;
};

/* On the worker: enter the home's list. Does not yield. */
void           follower_join(struct follower *f, struct list *list);
/* On the worker: leave it. No news arrives afterwards. */
void MAY_YIELD follower_leave(struct follower *f);
/* At the home: env_tell() each follower, which is the `ctx` of `fn`. */
void           followers_tell(struct list *list, env_news_fn *fn, slice data);
/* The same for news that may be lost: a worker that is far behind does not get it. */
void           followers_hint(struct list *list, env_news_fn *fn, slice data);
/* The same without the follower from which the news has come. */
void followers_hint_others(struct list *list, const struct follower *sender, env_news_fn *fn,
                           slice data);

/* ---- connections ---- */

/* A connection between two workers. */
struct conn_parcel {
    int          fd;
    struct conn *conn;
    bool         is_one_too_many;
};

/* Give up a connection that was accepted and not used. Another worker of the node must adopt it. */
struct conn_parcel conn_release(struct conn *c);
/* After an error the connection is closed. */
status             conn_adopt(struct env *env, struct conn_parcel p, struct conn **out) MUST_CHECK;

#endif

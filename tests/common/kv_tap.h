/* tests/common/kv_tap.h: stands before the handlers of simulated nodes for requests of transactions
 * (kv.proto, bulk.proto). It shows each message, and loses, delays or repeats those that a test names.
 * Other traffic, such as Raft's, passes untouched. */
#ifndef LINERA_TESTS_COMMON_KV_TAP_H
#define LINERA_TESTS_COMMON_KV_TAP_H

#include "rpc/rpc.h"

enum { TAP_NODES_MAX = 4 };

struct kv_tap;

struct tapped {
    uint64_t                from, to;
    const char             *kind; /* the field of kv.Request, as "lock"; or "end", or "bulk" */
    const ProtobufCMessage *request;
    const ProtobufCMessage *answer; /* NULL: there is none, or none yet */
    status                  error;  /* borrowed; of a call that has failed */
    bool                    is_served;
};

/* Called before a call or message is served, and again after a call. Must not yield. */
typedef void kv_tap_fn(void *ctx, const struct tapped *m);

struct kv_tap *kv_tap_new(kv_tap_fn *show, void *ctx);
/* After the simulation has ended. Accepts NULL. */
void           kv_tap_free(struct kv_tap *t);
/* In each life of a node, when its handlers are set. */
void           kv_tap_attach(struct kv_tap *t, uint64_t node, struct env *env, struct rpc *rpc);

/* Lose all that the node sends or is sent. When that ends, the calls that were lost fail. */
void kv_tap_cut(struct kv_tap *t, uint64_t node, bool is_cut);
/* Keep the next such call on its way, or its answer, until kv_tap_release(). A call that is released
 * is served even if its caller has given up. One at a time. */
void kv_tap_hold(struct kv_tap *t, uint64_t from, uint64_t to, const char *kind, bool holds_answer);
void kv_tap_release(struct kv_tap *t);
/* Serve a copy of the last such call; nobody gets its answer. */
void kv_tap_repeat(struct kv_tap *t, uint64_t from, uint64_t to, const char *kind);

#endif

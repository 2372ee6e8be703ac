/* tests/common/kv_tap.h: intercepts the transaction requests (kv.proto, bulk.proto) of simulated
 * nodes before their handlers run. It reports each message to the test, and drops, delays or
 * repeats the ones that the test names. Other traffic, such as Raft's, is not affected. */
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
/* Call after each start of a node, once its handlers are registered. */
void           kv_tap_attach(struct kv_tap *t, uint64_t node, struct env *env, struct rpc *rpc);

/* Drop all requests from and to the node. When the cut ends, the dropped calls fail. */
void kv_tap_cut(struct kv_tap *t, uint64_t node, bool is_cut);
/* Drop the node's End messages from now on, except its reports. */
void kv_tap_mute(struct kv_tap *t, uint64_t node);
/* Delay the next matching call, or its response, until kv_tap_release(). A released call is served
 * even if its caller has stopped waiting. Only one can be delayed at a time. */
void kv_tap_hold(struct kv_tap *t, uint64_t from, uint64_t to, const char *kind, bool holds_answer);
void kv_tap_release(struct kv_tap *t);
/* Serve a copy of the last such call; nobody gets its answer. */
void kv_tap_repeat(struct kv_tap *t, uint64_t from, uint64_t to, const char *kind);

#endif

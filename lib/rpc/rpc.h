/* lib/rpc/rpc.h: calls and messages between the nodes of a cluster.
 *
 * One instance a node; everything belongs to its worker. Nodes are known by their id; where an
 * id is reached is told by rpc_set_address(). Connections are made when they are needed and made
 * again with growing, random pauses when they break. Every frame carries the sender's clock,
 * which the receiver adopts before anything else; a frame from too far ahead is refused with its
 * connection. */
#ifndef LINERA_RPC_RPC_H
#define LINERA_RPC_RPC_H

#include <protobuf-c/protobuf-c.h>

#include "base/arena.h"
#include "base/metrics.h"
#include "base/status.h"
#include "env/env.h"
#include "hlc/hlc.h"
#include "rpc/method.h"

struct rpc;

enum {
    RPC_MESSAGE_MAX = 80 << 20,
    RPC_NODE_UNKNOWN = 0,
    RPC_LOOK_US = 50 * 1000,
    RPC_LIVES_MAX = 128,       /* that a node tells of */
    RPC_LIFE_RANDOM_BITS = 24, /* of an incarnation; the number of the life is above them */
};

/* Zeroes mean the default. */
struct rpc_options {
    struct hlc *clock;              /* borrowed */
    const char *host;               /* to listen on; NULL: do not listen */
    uint16_t    port;               /* 0: any free one */
    size_t      queue_max;          /* bytes waiting for one connection (64 MiB) */
    uint64_t    connect_timeout_us; /* (1 s) */
    uint64_t    retry_max_us;       /* the longest pause between two attempts (1 s) */

    const struct rpc_distances *distances; /* for trials (distance.h); borrowed, may be NULL */
};

/* Listen. OBJECT_IN_USE: the port is taken. On success *out belongs to the caller. */
status rpc_start(struct env *env, const struct rpc_options *options, struct rpc **out) MUST_CHECK;
/* Ends all connections; calls under way fail, and handlers are cancelled and waited for. Accepts
 * NULL. */
void MAY_YIELD rpc_stop(struct rpc *r);
uint16_t       rpc_port(const struct rpc *r);
struct hlc    *rpc_clock(const struct rpc *r);

/* A life of a node, as its store remembers it. */
struct rpc_life {
    uint64_t incarnation;
    hlc_ts   found; /* what the store remembered of the clock when the life began; 0: nothing */
};

/* The lives that this node's store remembers, in order, the one that begins now last; copied. A
 * peer that has seen a life which is not among them, or a later timestamp than such a life can have
 * given, knows that the store is a copy that has forgotten something, however often it was started
 * since. Before rpc_set_identity(). */
void             rpc_set_lives(struct rpc *r, const struct rpc_life *lives, size_t count);
/* What this node knows of others' lives is complete: from now on it answers rpc_ask_admission(). */
void             rpc_answer_admissions(struct rpc *r);
/* Ask the node at that address whether this node may begin its newest life; before
 * rpc_set_identity(). The asked node records nothing. OBJECT_IN_USE: never. Other errors: the
 * answer is not known. */
status MAY_YIELD rpc_ask_admission(struct rpc *r, const char *host, uint16_t port,
                                   const uint8_t cluster_id[16], uint64_t node_id,
                                   uint64_t deadline_us) MUST_CHECK;

enum rpc_presence {
    RPC_ABSENT,  /* nothing listens there, or another node of the cluster, or none */
    RPC_PRESENT, /* something listens, and does not say that it is another one: it may stand still */
    RPC_FOREIGN, /* a node of another cluster listens */
};
/* Whether a node that is not heard may still be there. */
enum rpc_presence MAY_YIELD rpc_look_for(struct rpc *r, const char *host, uint16_t port,
                                         uint64_t node_id, uint64_t deadline_us);

/* Who this node is; told once. Until then only JOIN and GOSSIP are sent (to addresses) and served.
 * A peer of another cluster, one that took the id of another, and a version that does not fit are
 * refused with words that say so. `incarnation` grows with each life of a node: others refuse all
 * but the newest that they have seen, so a copied or restored store does no harm. */
void rpc_set_identity(struct rpc *r, const uint8_t cluster_id[16], uint64_t node_id,
                      uint64_t incarnation);

/* Without rpc_set_lives(): what this node's store remembers of its clock: the bound that hlc_new()
 * was given, before rpc_set_identity(). Peers that have seen later timestamps of an earlier life
 * know then that the store is an old copy which has forgotten what it promised, and refuse it. 0:
 * nothing is known. */
void         rpc_set_recovered(struct rpc *r, hlc_ts bound);
/* Called when a node of the cluster has refused this one for good: another process has the
 * identity, the store is an old copy, or the node was expelled. It must stop at once. Must not
 * yield. */
typedef void rpc_refused_fn(void *ctx, status reason); /* `reason` is borrowed */
/* One listener; NULL takes it off. */
void         rpc_on_refused(struct rpc *r, rpc_refused_fn *fn, void *ctx);

/* A life of a node that others have seen: earlier ones are refused from now on. `clock`: a
 * timestamp that it has given; 0: none is known. */
void rpc_note_life(struct rpc *r, uint64_t node_id, uint64_t incarnation, hlc_ts clock);
/* What this node has seen itself, to be remembered and told to rpc_restore_life() after a
 * restart. */
struct rpc_witness {
    uint64_t node_id, incarnation;
    uint64_t reported;  /* the newest incarnation, also from reports of other nodes */
    hlc_ts   clock;     /* the newest timestamp up to that life */
    hlc_ts   met_clock; /* the newest in its own frames, up to `incarnation`; 0: unknown */
};
/* The next node after *position, which is 0 at the start; false: there is none. */
bool     rpc_next_witness(const struct rpc *r, size_t *position, struct rpc_witness *out);
void     rpc_restore_witness(struct rpc *r, const struct rpc_witness *w);
/* Whether a life that another node reports contradicts what this node has seen itself. `lives`
 * are the newest that its store remembers, in order; the last one has given the timestamp `clock`. */
bool     rpc_is_life_of_copy(const struct rpc *r, uint64_t node_id, const struct rpc_life *lives,
                             size_t count, hlc_ts clock);
/* The id of a node of another cluster that has expected one of its peers at this node's address in
 * the last 5 seconds; 0: none has. */
uint64_t rpc_foreign_caller(const struct rpc *r);
/* Refuse the node in all its lives. */
void     rpc_expel(struct rpc *r, uint64_t node_id);
/* The same, and tell it that it was given up while it was away: rpc_was_given_up(). */
void     rpc_give_up(struct rpc *r, uint64_t node_id);
/* The refusal that such a node gets. */
status   rpc_given_up(uint64_t node_id) MUST_CHECK;
/* Whether a node was refused for that reason. */
bool     rpc_was_given_up(status reason);

/* Where a node is reached, this one included if that is easier. An address that has changed ends
 * its connections. */
void rpc_set_address(struct rpc *r, uint64_t node_id, const char *host, uint16_t port);
void rpc_forget(struct rpc *r, uint64_t node_id);

/* ---- sending ---- */

/* Send and forget: in order, lost when the connection breaks. Never yields; what is sent in one
 * slice shares a write. False: the node is not connected (an attempt is under way), or its queue is
 * full; the message is dropped. Sending to this node itself is allowed. */
bool rpc_send(struct rpc *r, uint64_t node_id, enum rpc_method method,
              const ProtobufCMessage *message);

/* Call and wait for the answer, which is unpacked into `arena`. `deadline_us` is an env_mono_us()
 * time, 0: none; a far node (distance.h) gets three round trips more. The status that the handler returned comes back with its code, message, detail and
 * hint. CONNECTION_REFUSED: the call has not been sent: there is no connection, and an attempt that
 * was under way has failed. OUTCOME_UNKNOWN: the connection broke, the time was up or the fiber was
 * cancelled while it was under way: it may have been served or not. A node that says nothing
 * at all for 5 seconds counts as gone. LIMIT_EXCEEDED: longer than RPC_MESSAGE_MAX. `answer` and
 * `out` may be NULL when nobody reads it. `request` must not change before the call returns: it is
 * packed when there is a connection with room. */
status MAY_YIELD rpc_call(struct rpc *r, uint64_t node_id, enum rpc_method method,
                          const ProtobufCMessage *request, uint64_t deadline_us,
                          struct arena *arena, const ProtobufCMessageDescriptor *answer,
                          ProtobufCMessage **out) MUST_CHECK;

/* Whether waiting for an answer has become useless, e.g. because another node should be asked
 * instead. Called every RPC_LOOK_US while a call is under way; must not yield. */
struct rpc_watch {
    bool (*is_vain)(void *ctx);
    void *ctx;
};
/* rpc_call() that also ends, with OUTCOME_UNKNOWN, when `watch` says that it is in vain. */
status MAY_YIELD rpc_call_watched(struct rpc *r, uint64_t node_id, enum rpc_method method,
                                  const ProtobufCMessage *request, uint64_t deadline_us,
                                  const struct rpc_watch *watch, struct arena *arena,
                                  const ProtobufCMessageDescriptor *answer, ProtobufCMessage **out)
    MUST_CHECK;

/* rpc_call() to an address, by a connection of its own: for nodes whose id is not known yet.
 * INSUFFICIENT_PRIVILEGE: a certificate is missing or refused (secure.h). */
status MAY_YIELD rpc_call_address(struct rpc *r, const char *host, uint16_t port,
                                  enum rpc_method method, const ProtobufCMessage *request,
                                  uint64_t deadline_us, struct arena *arena,
                                  const ProtobufCMessageDescriptor *answer, ProtobufCMessage **out)
    MUST_CHECK;

/* ---- serving ---- */

/* Who sent it. */
struct rpc_peer {
    uint64_t node_id; /* RPC_NODE_UNKNOWN: it has none yet */
    uint64_t incarnation;
};

/* Serve messages of a SEND method: called in the connection's own fiber, in order. It may yield,
 * and keeps what comes behind it waiting meanwhile. `message` lives until it returns. */
typedef void MAY_YIELD   rpc_message_fn(void *ctx, const struct rpc_peer *from,
                                        const ProtobufCMessage *message);
/* Serve a CALL method: in a fiber of its own, which is cancelled when the caller goes away. *answer
 * is in `arena`, of the descriptor that the caller expects; NULL is one with nothing set. A handler
 * that returns CONNECTION_REFUSED or OUTCOME_UNKNOWN, say of a call of its own, says it of this
 * call. */
typedef status MAY_YIELD rpc_call_fn(void *ctx, const struct rpc_peer *from,
                                     const ProtobufCMessage *request, struct arena *arena,
                                     ProtobufCMessage **answer);

void rpc_on_message(struct rpc *r, enum rpc_method method, const ProtobufCMessageDescriptor *type,
                    rpc_message_fn *fn, void *ctx);
void rpc_on_call(struct rpc *r, enum rpc_method method, const ProtobufCMessageDescriptor *type,
                 rpc_call_fn *fn, void *ctx);
/* From now on the method is answered with ADMIN_SHUTDOWN; returns when no handler of it runs. */
void MAY_YIELD rpc_off(struct rpc *r, enum rpc_method method);

/* Called when the connection of the class RAFT to a node is made or lost, and when a node appears
 * in a new incarnation (as not connected, even when it never was). Must not yield. Any number of
 * listeners. */
typedef void rpc_state_fn(void *ctx, const struct rpc_peer *peer, bool connected);
void         rpc_on_state(struct rpc *r, rpc_state_fn *fn, void *ctx);
/* What was passed to rpc_on_state(). */
void         rpc_off_state(struct rpc *r, rpc_state_fn *fn, void *ctx);
bool         rpc_is_connected(const struct rpc *r, uint64_t node_id);
/* The last measured round trip, and how far that node's clock is ahead of this one's, in
 * microseconds. False: never measured. */
bool         rpc_measured(const struct rpc *r, uint64_t node_id, uint64_t *round_trip_us,
                          int64_t *clock_offset_us);

/* What the network does to messages, on purpose (fault.c). Frames that are dropped are gone, and
 * the connection stays until somebody notices; no new one is made while either direction is cut.
 * What waits keeps its order. */
struct rpc_fault {
    bool     drop_in, drop_out;
    uint64_t delay_us; /* of the next write or read */
};
/* Asked for each of them; `out` is zeroed. Must not yield. */
typedef void rpc_fault_fn(void *ctx, uint64_t node_id, struct rpc_fault *out);
/* NULL: none. */
void         rpc_set_faults(struct rpc *r, rpc_fault_fn *fn, void *ctx);

/* Requests and messages of others that handlers are busy with now. */
size_t rpc_serving(const struct rpc *r);

/* Until rpc_stop(). */
void rpc_register_metrics(struct rpc *r, struct metrics *m, const char *labels);

#endif

/* lib/rpc/rpc.h: calls and one-way messages between the nodes of a cluster: protobuf messages over
 * TCP. method.h lists the methods.
 *
 * A node has one instance, which belongs to one thread. Peers are addressed by node id, and
 * rpc_set_address() maps ids to addresses. Connections are opened on demand, and reopened with
 * randomized exponential backoff when they break. Every frame carries the sender's hybrid logical
 * clock, which the receiver adopts first. A frame whose clock is too far ahead is refused, and its
 * connection is closed.
 *
 * An incarnation is one run of a node, from start to exit. The handshake compares incarnations, so
 * that a process on a copied or restored store cannot act as the node (incarnation.c). */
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
    RPC_POLL_US = 50 * 1000,
    RPC_INCARNATIONS_MAX = 128,       /* that a node lists in its hello */
    RPC_INCARNATION_RANDOM_BITS = 24, /* the low bits; the sequence number is above them */
};

/* Zero values select the defaults. */
struct rpc_options {
    struct hlc *clock;              /* borrowed */
    const char *host;               /* to listen on; NULL: do not listen */
    uint16_t    port;               /* 0: any free one */
    size_t      queue_max;          /* bytes waiting for one connection (64 MiB) */
    uint64_t    connect_timeout_us; /* (1 s) */
    uint64_t    retry_max_us;       /* the longest pause between two attempts (1 s) */

    const struct rpc_distances *distances; /* simulated (distance.h); borrowed, may be NULL */
};

/* Start listening. OBJECT_IN_USE: the port is taken. On success the caller owns *out. */
status rpc_start(struct env *env, const struct rpc_options *options, struct rpc **out) MUST_CHECK;
/* Close all connections. Calls in flight fail, and handlers are cancelled and awaited. Accepts
 * NULL. */
void MAY_YIELD rpc_stop(struct rpc *r);
uint16_t       rpc_port(const struct rpc *r);
struct hlc    *rpc_clock(const struct rpc *r);

/* An incarnation of a node, as recorded in its store. */
struct rpc_incarnation {
    uint64_t incarnation;
    hlc_ts   found; /* the store's persisted clock bound when it began; 0: none */
};

/* Set the incarnations that this node's store has recorded, oldest first and ending with the
 * current one; copied. A peer may have seen an incarnation that is not in the list, or a later
 * timestamp than a listed one can have issued. It then knows that the store is a stale copy,
 * however often the copy has been restarted. Call before rpc_set_identity(). */
void rpc_set_incarnations(struct rpc *r, const struct rpc_incarnation *incarnations, size_t count);
/* This node has loaded all that it knows about the incarnations of others: from now on it answers
 * rpc_ask_admission(). */
void rpc_answer_admissions(struct rpc *r);
/* Ask the node at that address whether this node may begin its newest incarnation. Call before
 * rpc_set_identity(). The other node records nothing. OBJECT_IN_USE: it may not, permanently. Other
 * errors: the answer is unknown. */
status MAY_YIELD rpc_ask_admission(struct rpc *r, const char *host, uint16_t port,
                                   const uint8_t cluster_id[16], uint64_t node_id,
                                   uint64_t deadline_us) MUST_CHECK;

enum rpc_presence {
    RPC_ABSENT,  /* nothing listens there, or a different node of the cluster, or a non-node */
    RPC_PRESENT, /* something listens and does not deny being that node; it may be stalled */
    RPC_FOREIGN, /* a node of another cluster listens */
};
/* Probe whether a silent node may still be running at that address. */
enum rpc_presence MAY_YIELD rpc_look_for(struct rpc *r, const char *host, uint16_t port,
                                         uint64_t node_id, uint64_t deadline_us);

/* Set this node's identity, once. Until then only JOIN and GOSSIP are sent (to addresses) and
 * served. A peer of another cluster, one that uses another node's id, and one with an incompatible
 * version are refused with an explanation. `incarnation` increases with each start. Peers refuse
 * all but the newest that they have seen, so a copied or restored store does no harm. */
void rpc_set_identity(struct rpc *r, const uint8_t cluster_id[16], uint64_t node_id,
                      uint64_t incarnation);

/* Called when a node of the cluster has permanently refused this one: another process has its
 * identity, its store is a stale copy, or it was expelled. The node must stop immediately. Must not
 * yield. */
typedef void rpc_refused_fn(void *ctx, status reason); /* `reason` is borrowed */
/* There is one listener; NULL removes it. */
void         rpc_on_refused(struct rpc *r, rpc_refused_fn *fn, void *ctx);

/* Record an incarnation of a node that other nodes have seen. Earlier ones are refused from now on.
 * `clock` is a timestamp that it has issued; 0: none is known. */
void rpc_note_incarnation(struct rpc *r, uint64_t node_id, uint64_t incarnation, hlc_ts clock);
/* What this node has seen of a peer. The caller persists it, and passes it to
 * rpc_restore_peer_record() after a restart. */
struct rpc_peer_record {
    uint64_t node_id, incarnation;
    uint64_t reported;  /* the newest incarnation, including reports of other nodes */
    hlc_ts   clock;     /* the newest timestamp up to that incarnation */
    hlc_ts   met_clock; /* the newest in its own frames, up to `incarnation`; 0: unknown */
};
/* Iterate over the peers; *position starts at 0. False: there are no more. */
bool     rpc_next_peer_record(const struct rpc *r, size_t *position, struct rpc_peer_record *out);
void     rpc_restore_peer_record(struct rpc *r, const struct rpc_peer_record *w);
/* Whether an incarnation that another node reports contradicts what this node has seen directly.
 * `incarnations` are the newest that the reported store has recorded, in order; the last one has
 * issued the timestamp `clock`. */
bool     rpc_is_copied_store(const struct rpc *r, uint64_t node_id,
                             const struct rpc_incarnation *incarnations, size_t count, hlc_ts clock);
/* The id of a node of another cluster that, in the last 5 seconds, expected one of its peers at
 * this node's address; 0: none. */
uint64_t rpc_foreign_caller(const struct rpc *r);
/* Refuse all incarnations of the node. */
void     rpc_expel(struct rpc *r, uint64_t node_id);
/* The same, and tell the node that it was declared lost while it was down: see
 * rpc_was_declared_lost(). */
void     rpc_declare_lost(struct rpc *r, uint64_t node_id);
/* The error with which such a node is refused. */
status   rpc_declared_lost_error(uint64_t node_id) MUST_CHECK;
/* Whether a node was refused for that reason. */
bool     rpc_was_declared_lost(status reason);

/* Set the address of a node, which may be this one. A changed address closes the node's
 * connections. */
void rpc_set_address(struct rpc *r, uint64_t node_id, const char *host, uint16_t port);

/* ---- sending ---- */

/* Send a one-way message. Messages arrive in order, and are lost if the connection breaks. Never
 * yields; messages sent in one time slice share a write. False: the message was dropped, because
 * the node is not connected (an attempt is in progress) or its queue is full. A node may send to
 * itself. */
bool rpc_send(struct rpc *r, uint64_t node_id, enum rpc_method method,
              const ProtobufCMessage *message);

/* Whether a call was not served, because the node is unreachable, starting or stopping. */
bool rpc_was_refused(status st);

/* Make a call and wait for the response, which is unpacked into `arena`. `deadline_us` is an
 * env_mono_us() time, or 0 for none; a distant node (distance.h) gets three more round trips. The
 * handler's status is returned with its code, message, detail and hint. Other errors:
 * - CONNECTION_REFUSED: the call was not sent. There is no connection, and the attempt that was in
 *   progress has failed.
 * - CANNOT_CONNECT_NOW, ADMIN_SHUTDOWN: the node has no handler yet, or no longer.
 * - OUTCOME_UNKNOWN: the call may or may not have been served. The connection broke, the deadline
 *   passed, or the fiber was cancelled while it was in flight. A node that sends nothing for 5
 *   seconds counts as gone.
 * - LIMIT_EXCEEDED: the message is larger than RPC_MESSAGE_MAX.
 *
 * `answer` and `out` may be NULL if the response is not needed. `request` must not change before
 * the call returns: it is packed only when a connection has capacity for it. */
status MAY_YIELD rpc_call(struct rpc *r, uint64_t node_id, enum rpc_method method,
                          const ProtobufCMessage *request, uint64_t deadline_us,
                          struct arena *arena, const ProtobufCMessageDescriptor *answer,
                          ProtobufCMessage **out) MUST_CHECK;

/* Decides whether to stop waiting for a response, e.g. because another node should be asked
 * instead. Called every RPC_POLL_US while a call is in flight; must not yield. */
struct rpc_watch {
    bool (*should_abandon)(void *ctx);
    void *ctx;
};
/* As rpc_call(), but also fails with OUTCOME_UNKNOWN when `watch` abandons the call. */
status MAY_YIELD rpc_call_watched(struct rpc *r, uint64_t node_id, enum rpc_method method,
                                  const ProtobufCMessage *request, uint64_t deadline_us,
                                  const struct rpc_watch *watch, struct arena *arena,
                                  const ProtobufCMessageDescriptor *answer, ProtobufCMessage **out)
    MUST_CHECK;

/* As rpc_call(), to an address and over a one-shot connection: for nodes whose id is not known yet.
 * INSUFFICIENT_PRIVILEGE: a certificate is missing or refused (secure.h). */
status MAY_YIELD rpc_call_address(struct rpc *r, const char *host, uint16_t port,
                                  enum rpc_method method, const ProtobufCMessage *request,
                                  uint64_t deadline_us, struct arena *arena,
                                  const ProtobufCMessageDescriptor *answer, ProtobufCMessage **out)
    MUST_CHECK;

/* ---- serving ---- */

/* The sender of a message or call. */
struct rpc_peer {
    uint64_t node_id; /* RPC_NODE_UNKNOWN: it has none yet */
    uint64_t incarnation;
};

/* Handles a SEND method. Runs in the connection's fiber, in message order. It may yield, which
 * delays the following messages. `message` is valid until it returns. */
typedef void MAY_YIELD   rpc_message_fn(void *ctx, const struct rpc_peer *from,
                                        const ProtobufCMessage *message);
/* Handles a CALL method. Runs in its own fiber, which is cancelled when the caller goes away.
 * *answer is in `arena` and has the type that the caller expects; NULL is an empty message. If the
 * handler returns CONNECTION_REFUSED or OUTCOME_UNKNOWN, for example from a call of its own, the
 * caller interprets it as the status of this call. */
typedef status MAY_YIELD rpc_call_fn(void *ctx, const struct rpc_peer *from,
                                     const ProtobufCMessage *request, struct arena *arena,
                                     ProtobufCMessage **answer);

void rpc_on_message(struct rpc *r, enum rpc_method method, const ProtobufCMessageDescriptor *type,
                    rpc_message_fn *fn, void *ctx);
void rpc_on_call(struct rpc *r, enum rpc_method method, const ProtobufCMessageDescriptor *type,
                 rpc_call_fn *fn, void *ctx);
/* Reject the method with ADMIN_SHUTDOWN from now on. Returns when none of its handlers is
 * running. */
void MAY_YIELD rpc_off(struct rpc *r, enum rpc_method method);

/* Called when the RAFT class connection to a node is established or lost. Also called when a node
 * appears in a new incarnation, as not connected, even if it never was connected. Must not yield.
 * There may be any number of listeners. */
typedef void rpc_state_fn(void *ctx, const struct rpc_peer *peer, bool connected);
void         rpc_on_state(struct rpc *r, rpc_state_fn *fn, void *ctx);
/* Remove a listener that was added with rpc_on_state(). */
void         rpc_off_state(struct rpc *r, rpc_state_fn *fn, void *ctx);
bool         rpc_is_connected(const struct rpc *r, uint64_t node_id);
/* The last measured round trip, and how far that node's clock is ahead of this one's, in
 * microseconds. False: never measured. */
bool         rpc_measured(const struct rpc *r, uint64_t node_id, uint64_t *round_trip_us,
                          int64_t *clock_offset_us);

/* Injected network faults (fault.c). Dropped frames are lost, and the connection stays open until
 * one side notices. No new connection is made while either direction is cut. Delayed frames keep
 * their order. */
struct rpc_fault {
    bool     drop_in, drop_out;
    uint64_t delay_us; /* of the next write or read */
};
/* Called for each read and write; `out` is zeroed. Must not yield. */
typedef void rpc_fault_fn(void *ctx, uint64_t node_id, struct rpc_fault *out);
/* NULL: none. */
void         rpc_set_faults(struct rpc *r, rpc_fault_fn *fn, void *ctx);

/* The number of requests and messages that handlers are processing now. */
size_t rpc_serving(const struct rpc *r);

/* The metrics stay registered until rpc_stop(). */
void rpc_register_metrics(struct rpc *r, struct metrics *m, const char *labels);

#endif

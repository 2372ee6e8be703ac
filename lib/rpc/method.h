/* lib/rpc/method.h: the table of all RPC methods. Each has a number, which is on the wire and never
 * reused, a traffic class, and the peers that may call it. Its messages are in the .proto file of
 * the layer that serves it. Number 23 is retired.
 *
 * The names appear in traces, so they cannot change. LOAN is for follower read leases, SHIP and
 * SHIP_END are for transaction forwarding, and PIECE runs a task of a distributed query. */
#ifndef LINERA_RPC_METHOD_H
#define LINERA_RPC_METHOD_H

/* Each class has its own connection, so a backlog in one does not delay the others. */
enum rpc_class {
    RPC_CLASS_RAFT,     /* consensus: has priority over transactions */
    RPC_CLASS_KV,       /* requests of transactions, and everything else */
    RPC_CLASS_SNAPSHOT, /* bulk */
    RPC_CLASS_LIVENESS, /* small heartbeats that leases depend on: never queued behind other traffic */
    RPC_CLASS_COUNT
};

/* name, number, class, kind, allowed callers, description. NODE allows only members of the cluster;
 * ANY also allows a node that has not joined yet. The number 50 is retired.
 *
 * Besides releasing locks, KV_END carries commit decisions, the periodic reports that keep locks
 * alive, rollbacks to savepoints, and hints (message End in kv.proto). */
#define RPC_METHODS(X)                                                                             \
    X(RAFT, 1, RAFT, SEND, NODE, "Raft messages of any number of ranges")                          \
    X(LIVENESS, 2, LIVENESS, SEND, NODE, "a heartbeat of a store, or its answer")                  \
    X(CLOSED, 3, RAFT, SEND, NODE, "timestamps that a store has closed")                           \
    X(ROUND_TRIPS, 4, KV, CALL, NODE, "the round trips that a node has measured")                  \
    X(SNAPSHOT_BEGIN, 10, SNAPSHOT, CALL, NODE, "begins a range snapshot")                         \
    X(SNAPSHOT_CHUNK, 11, SNAPSHOT, CALL, NODE, "a part of it")                                    \
    X(SNAPSHOT_END, 12, SNAPSHOT, CALL, NODE, "installs it")                                       \
    X(KV, 20, KV, CALL, NODE, "a request of a transaction to the leaseholder of a range")          \
    X(KV_END, 21, KV, SEND, NODE, "a transaction has ended: releases its locks")                   \
    X(KV_BULK, 22, SNAPSHOT, CALL, NODE, "a chunk of a write set that is larger than memory")      \
    X(LOAN, 24, KV, CALL, NODE, "grants and invalidates follower read leases")                     \
    X(LOCK_HOLDERS, 25, KV, CALL, NODE, "which transactions hold a lock, at its leaseholder")      \
    X(CLOCK, 26, KV, CALL, NODE, "a node's clock, for a snapshot without uncertainty")             \
    X(CATALOG_LEASE, 27, KV, CALL, NODE, "renews and recalls a lease on the catalog's keys")       \
    X(FEED, 28, KV, CALL, NODE, "which keys of a range feed have changed")                         \
    X(RANGE_LOOKUP, 30, KV, CALL, NODE, "which range has a key, and where it is")                  \
    X(RANGE_ADMIN, 31, KV, CALL, NODE, "splits, moves, transfers of leases, at the leaseholder")   \
    X(RANGE_INDEX, 33, KV, CALL, NODE, "reads and writes the index of all ranges")                 \
    X(RANGE_DIGEST, 35, KV, CALL, NODE, "hashes of a replica's keys, to compare it with others")   \
    X(RANGE_COMMITS, 36, KV, CALL, NODE, "how far ranges have committed, at their leaseholder")    \
    X(JOIN, 40, KV, CALL, ANY, "a store asks to become a node of the cluster")                     \
    X(GOSSIP, 41, KV, SEND, ANY, "addresses, capacities, versions, settings")                      \
    X(NODE_ADMIN, 42, KV, CALL, NODE, "drains and decommissions")                                  \
    X(UPGRADE, 48, KV, CALL, NODE, "one step of finalizing an upgrade")                            \
    X(STORE_KEYS, 49, KV, CALL, NODE, "lists and rotates the keys of the store")                   \
    X(SEQUENCE, 51, KV, CALL, NODE, "values of a sequence, at its leaseholder")                    \
    X(SESSIONS, 52, KV, CALL, NODE, "lists and signals the sessions of a node")                    \
    X(AUDIT, 53, KV, CALL, NODE, "reads and verifies the audit log of a node")                     \
    X(NOTIFY, 54, KV, SEND, NODE, "a transaction with notifications has committed")                \
    X(SHIP, 55, KV, CALL, NODE, "statements of a transaction that runs at its leaseholder")        \
    X(SHIP_END, 56, KV, SEND, NODE, "keeps remote sessions alive, or ends them")                   \
    X(HOT_INDEX, 57, KV, SEND, NODE, "one range takes all inserts of an index")                    \
    X(ERASE, 59, KV, CALL, NODE, "has a node erase old versions, and asks how far it is")          \
    X(EVENTS, 60, KV, CALL, NODE, "the events that only this node has seen")                       \
    X(BACKUP, 61, SNAPSHOT, CALL, NODE, "has a node write a data segment of a backup")             \
    X(ZONES, 62, KV, CALL, NODE, "whether a range obeys its zone rules, at its leaseholder")       \
    X(SURVEY, 63, KV, CALL, NODE, "what a node's sessions, statements and disk are doing")         \
    X(CONSOLE, 65, KV, CALL, NODE, "a node's throughput of a day, and faults for it")              \
    X(TRACES, 70, KV, CALL, NODE, "the traces that a node has kept")                               \
    X(PIECE, 75, SNAPSHOT, CALL, NODE, "runs a task of a query, at the leaseholder of its rows")

enum rpc_method {
#define X(name, number, class, kind, by, help) RPC_##name = (number),
    RPC_METHODS(X)
#undef X
};

#endif

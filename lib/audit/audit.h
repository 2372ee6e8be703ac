/* lib/audit/audit.h: the audit log of one node (docs/design/16-security.md). Belongs to the
 * node's worker. Where a function takes NULL for the log, nothing is recorded. */
#ifndef LINERA_AUDIT_AUDIT_H
#define LINERA_AUDIT_AUDIT_H

#include "base/compiler.h"
#include "cluster/audit_classes.h"

struct audit;
struct cluster;
struct env;
struct keyring;
struct metrics;
struct rpc;
struct txn_system;

/* Everything is borrowed until audit_close(). */
struct audit_options {
    const char           *store;   /* the directory; NULL: the log is kept in memory */
    const struct keyring *keyring; /* NULL: the files are plain */
    struct cluster       *cluster;
    struct rpc           *rpc;
    struct txn_system    *txns;
    struct metrics       *metrics; /* may be NULL */
};

/* Continue the chain that the store has. Needs no quorum, and writes nothing before the first
 * entry. */
status MAY_YIELD audit_open(struct env *env, const struct audit_options *options,
                            struct audit **out) MUST_CHECK;
/* Make all entries durable, and try for a moment to anchor the last. Accepts NULL. */
void MAY_YIELD   audit_close(struct audit *a);

/* The classes that the cluster's setting asks for. Accepts NULL. */
unsigned audit_classes(const struct audit *a);

enum audit_outcome {
    AUDIT_ALLOWED,
    AUDIT_REFUSED, /* by a privilege, a rule or a limit */
    AUDIT_FAILED,  /* by any other error */
};

/* Texts may be NULL, and are cut if they are long. None may contain a password or a literal. */
struct audit_event {
    enum audit_class class;
    enum audit_outcome outcome;
    const char        *user; /* that logged in */
    const char        *role; /* whose privileges counted */
    const char        *peer, *database;
    uint32_t           process_id; /* of the session; 0: none */
    const char        *objects;
    const char        *action; /* the shape of a statement, a request, the method of a login */
    const char        *sqlstate;
    const char        *reason; /* of a refusal */
};

/* Whether a set of classes asks for the event. */
bool audit_is_wanted(unsigned classes, const struct audit_event *e);

/* Append an entry. It is in its file on return, and durable and anchored within about a second.
 * While the disk refuses, entries wait in memory; beyond that they are counted as lost.
 * Accepts NULL. */
void MAY_YIELD audit_record(struct audit *a, const struct audit_event *e);

/* DISK_FULL: entries would be lost, so audited work must not start. Accepts NULL. */
status audit_check_room(const struct audit *a) MUST_CHECK;

#endif

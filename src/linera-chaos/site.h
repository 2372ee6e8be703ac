/* src/linera-chaos/site.h: the cluster of a soak. linera-cluster keeps it in a directory, which also has its keys and backups. Its stores are
 * encrypted, and its nodes lie in three regions. */
#ifndef LINERA_CHAOS_SITE_H
#define LINERA_CHAOS_SITE_H

#include "cluster.h"
#include "sibling.h"

#define SITE_REGIONS "west", "middle", "east"

/* Nothing changes while chores run beside the faults. */
struct site {
    struct arena *arena;
    const char   *dir;
    const char   *http, *sql; /* addresses of all nodes, with commas between */
    int           count;
    const char   *build;        /* the release, and the beginning of linera-node's SHA-256 */
    bool          is_upgrading; /* some node has other programs, or the upgrade is not finalized */
    int           rotten;       /* the position of the only node whose files the faults damage */
};

/* Start the cluster in `dir`, and end the faults that a soak has left there. If there is none, found one with `nodes` nodes, from the
 * programs in `old_programs` unless that is NULL. site_close() follows also after an error. */
status site_open(struct site *s, const char *dir, uint64_t nodes, const char *old_programs)
    MUST_CHECK;
/* Stop the nodes. */
void site_close(struct site *s);

/* End all faults, and wait until the cluster is well. */
status site_heal(const struct site *s) MUST_CHECK;

/* The next step of an upgrade: restart one node with this build, or else finalize. `text` says which. */
status site_upgrade(struct site *s, const struct cluster *c, struct buf *text) MUST_CHECK;
/* Stop a node in order, and start it again. */
status site_restart(const struct site *s, const struct node *n) MUST_CHECK;

/* Nodes keep the stores that they have given up. Only while the cluster is well. */
void site_remove_lost_stores(const struct site *s);

/* A file in the cluster's directory. */
const char *site_path(const struct site *s, struct arena *a, const char *name);
status      site_write_key(const struct site *s, const char *name) MUST_CHECK;

/* linera-admin with JSON as output, and linera-sql with one statement each. `out` and errors are those of sibling_run(). */
status site_admin(const struct site *s, const char *const *words, struct buf *out) MUST_CHECK;
status site_sql(const struct site *s, const char *database, const char *const *statements,
                struct buf *out) MUST_CHECK;

#endif

/* lib/cluster/zones/zones_internal.h: definitions shared by zones.c and zones_enforce.c. */
#ifndef LINERA_CLUSTER_ZONES_ZONES_INTERNAL_H
#define LINERA_CLUSTER_ZONES_ZONES_INTERNAL_H

#include "base/log.h"
#include "cluster/zones/zones.h"

enum { ZONE_LISTENERS_MAX = 4 };

struct zones {
    struct env        *env;
    struct txn_system *txns;
    struct cluster    *cluster;
    struct zones      *primary;   /* the store thread's instance; NULL in that instance */
    _Atomic uint64_t   changes;   /* counts changes of the copy; workers read the primary's */
    uint64_t           followed;  /* on a worker: the primary's count at the last sync */
    bool               is_behind; /* this node has written rows since the last refresh */
    struct placement  *placement; /* NULL: the node is in memory, or is stopping */

    struct zone_map *map;
    uint64_t         version;      /* of the head that the map reflects */
    hlc_ts           read_ts;      /* the head had that version then; 0: it was never read */
    uint64_t         begun, ended; /* refresh numbers: the last begun, and the last successful */
    struct env_mutex reading;

    size_t   failures;        /* at the last check */
    bool     has_new_failure; /* since `id_min` was set */
    uint32_t id_min;          /* for new storage */

    struct {
        uint64_t node_id, until_us;
        slice    name; /* a worker's strings from cluster_node() are never freed */
    } region;          /* on a worker: the last result of zones_region_of_node() */

    struct {
        zones_listener_fn *fn;
        void              *ctx;
    } listeners[ZONE_LISTENERS_MAX];
    struct kv_watch *watch; /* of the head; NULL on a worker */
    struct fiber    *fiber;
    struct env_cond  wake;
    bool             is_stopping;
};

void zones_tell(const struct zones *z);
bool zones_have_node_for(const struct zones *z, const struct zone_rule *rule);

#endif

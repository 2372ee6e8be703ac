/* lib/simulation/simulation_internal.h: definitions shared by the files of lib/simulation. */
#ifndef LINERA_SIMULATION_SIMULATION_INTERNAL_H
#define LINERA_SIMULATION_SIMULATION_INTERNAL_H

#include "base/hmap.h"
#include "check/workload.h"
#include "env/sim/sim.h"
#include "range/descriptor.h"
#include "node/node.h"
#include "simulation/read_oracle.h"
#include "simulation/simulation.h"

enum { SIMULATION_SQL_PORT = 5432, SIMULATION_RPC_PORT = 7432, MS = 1000, SECOND_US = 1000000 };

/* Only a manual simulation has more than SIMULATION_NODES_MAX. */
enum { SIMULATION_MEMBERS_MAX = ORACLE_STORES_MAX };

#define MEMBER_STORE "store"

/* A machine and its node, across restarts and replacements. */
struct member {
    struct simulation     *s;
    struct sim_node       *machine;
    size_t                 number;       /* from 1; may differ from its node's id */
    struct node           *node;         /* NULL: it is down, or starting */
    uint64_t               id;           /* its node's; 0: it has not joined yet */
    unsigned               incarnations; /* how many times its process has started */
    bool                   founds;       /* it bootstraps the cluster */
    bool                   is_refused;   /* by the cluster, or by the node: a new store is needed */
    bool                   is_corrupt;   /* a bit of the store was flipped */
    uint64_t               notice_us;    /* when an operator replaces that disk */
    const char            *corrupt_path; /* the file, while is_corrupt */
    bool                   is_leaving;   /* its node is leaving; the machine then gets a new one */
    bool                   is_old;       /* an old copy of the store was put back */
    unsigned               old_starts;   /* starts refused since then */
    bool                   is_restarting;
    uint64_t               forwarded, forwarded_lost; /* counted so far, for this incarnation */
    uint64_t               cache_hits;                /* likewise */
    struct sim_disk_faults disk;                      /* the persistent ones */
    uint64_t               led[32];                   /* some of its keys in simulation.leaders */
    char                   join[SIMULATION_NODES_MAX * 16];
    char                   name[16];
    size_t                 region;
    char                   locality[TOPOLOGY_NAME_MAX + 16];
    uint64_t               down_until_us; /* it is not restarted before this */
    uint64_t               elections;     /* counted like `forwarded_lost` */
};

/* A history pin that any node may use or remove. */
struct window_pin {
    char     holder[16];
    uint64_t storage_id, until_us;
    hlc_ts   ts; /* 0: no pin */
};

struct drill;
struct fiber_client;

struct simulation {
    struct simulation_options o;
    struct arena             *arena;
    struct sim               *sim;
    struct buf               *report;
    struct simulation_result *result;

    struct member members[SIMULATION_MEMBERS_MAX];
    size_t        member_count;

    /* Clients. */
    const struct workload *workload;
    bool                   changes_schemas; /* it is one of schema.h */
    struct drill          *drill;           /* see backup.h; NULL for other workloads */
    struct sim_node       *machine;         /* where all clients run */
    struct buf             history;
    struct recorder        recorder;
    struct work            work;
    struct fiber_client
          *clients; /* followed by one per node for the final reads, then the watchers */
    size_t client_count;
    bool   tables_made, load_over;
    size_t clients_left;
    bool   replicates;
    size_t replication_writers;

    /* The machine that holds a copy of a disk. */
    struct sim_node *shelf;
    struct member   *copied; /* NULL: none */
    uint64_t         copied_id;
    bool             copied_alone; /* the cluster had no other node then */
    uint64_t copy_passes_us; /* until then, a node that has heard nothing later may accept it */

    uint64_t slower_us[TOPOLOGY_REGIONS_MAX]; /* region_slow() */

    struct {
        unsigned   changing;       /* fibers */
        bool       needs_all;      /* a rule has allowed only three nodes, so none may leave */
        bool       may_restrict;   /* all tables then have the primary region as their home */
        uint64_t   pinned_storage; /* the newest that received marked values; 0: none */
        struct buf why;
    } placement;

    bool   is_manual; /* tests/common/lab.h: default settings, and no load */
    bool   faults_over;
    size_t splits;
    size_t wrong; /* number of failures */

    struct umap leaders;     /* range and term -> the member that led it */
    struct umap holders;     /* range -> the member that had its lease at the last check */
    struct umap changes;     /* range and generation of the transitional configurations seen */
    struct umap seen_ranges; /* range -> its last state, for families.c */
    unsigned    sides[SIMULATION_NODES_MAX]; /* for the upcoming partition; see cut_sides() */
    uint64_t    verified_us;
    uint64_t    verify_every_us; /* 0: the default */
    struct read_oracle *oracle;
    uint64_t            marked_us; /* of the last oracle_update_marks() */

    struct {
        hlc_ts   ts;
        uint64_t leaf_count;
    } audited; /* the latest of schema_audit.c */

    struct window_pin pins[2];
    unsigned          pin_count; /* total ever created */
    bool              had_full_disk, had_disk_error, had_corruption;
};

/* Create a simulation whose machines are about to start their nodes, or destroy it. */
void simulation_init(struct simulation *s, const struct simulation_options *options,
                     struct buf *report, struct simulation_result *out);
void simulation_deinit(struct simulation *s);

static inline size_t simulation_nodes_max(const struct simulation *s)
{
    return s->o.topology != NULL ? SIMULATION_NODES_MAX : SIMULATION_LOCAL_NODES_MAX;
}

/* Report a failed check. */
void simulation_fail(struct simulation *s, const char *format, ...) PRINTF(2, 3);
/* Write a timestamped line to the trace. */
void simulation_say(struct simulation *s, const char *format, ...) PRINTF(2, 3);

/* Let `us` pass, checking the invariants throughout. */
void simulation_pass(struct simulation *s, uint64_t us);
void simulation_spawn(struct env *env, const char *name, env_fn *fn, void *arg);

/* ---- member.c */

/* Add a machine, which starts its node. */
void             member_add(struct simulation *s);
/* The same for a separate cluster, which the nemesis does not know. It is never restarted. */
void             member_add_standalone(struct simulation *s, struct member *m);
const char      *member_name(const struct member *m);
/* Whether its node is serving. */
bool             member_serves(const struct member *m);
bool             members_all_serve(const struct simulation *s);
void             member_crash(struct member *m, enum sim_crash how);
oracle_stores_fn members_stores;
/* Restart the members that are down, after a short delay. */
void             members_watch(struct simulation *s);

/* ---- store_faults.c */

/* Whether every range is fully replicated on uncorrupted stores. If not, the reason is written to
 * `why`, which may be NULL. */
bool stores_are_healthy(struct simulation *s, struct buf *why);
/* Note that the cluster has refused the member's node. Returns true if its disk must be
 * replaced. */
bool store_note_refusal(struct member *m);
/* The member's node has started. */
void store_note_start(struct member *m);
/* Replace the member's disk by an empty one. */
void store_replace(struct member *m);
/* Replace all corrupted disks, whether or not the corruption was detected. */
void stores_replace_corrupt(struct simulation *s);
/* Lose two stores together, which a range with three replicas cannot survive unaided. An operator
 * later declares the nodes lost. */
void stores_lose_two(struct simulation *s);
/* Keep decommissioning nodes that are gone or leaving. */
void stores_decommission(struct simulation *s);

/* Faults. They do nothing while the cluster could not survive the loss of another store. */
void store_lose(struct simulation *s);
void store_corrupt(struct simulation *s);
/* Copy a disk. The copy replaces the original once all other nodes can tell that it is old. */
void store_copy(struct simulation *s);
void store_join(struct simulation *s);
void store_leave(struct simulation *s);

/* ---- clients.c */

/* Add the clients' machine. The clients start as soon as the tables exist. */
void clients_start(struct simulation *s);
/* Read everything once more, through every node. */
void clients_read_all(struct simulation *s);
void clients_free(struct simulation *s);

/* Whether a conflict or a fault explains such an error. */
bool simulation_excuses(const struct simulation *s, const char *sqlstate, const char *message);

/* For the workloads of schema.h. */
struct simulation *client_simulation(struct client *c);
size_t             client_number(struct client *c); /* from 0 */
void MAY_YIELD     client_sleep(struct client *c, uint64_t us);
struct env        *client_env(struct client *c);
/* As pg_set_copy_rows(). */
void               client_set_copy_rows(struct client *c, slice rows);
void               client_hang_up(struct client *c);
/* Disconnect, and try once to connect to another node. */
bool MAY_YIELD     client_fail_over(struct client *c);
/* Set the SQLSTATEs that the rest of the operation may get, in addition to those of conflicts and
 * faults. Any other fails the simulation. `sqlstates` is borrowed. */
void               client_expect(struct client *c, const char *sqlstates);

/* ---- nemesis.c */

void nemesis_start(struct simulation *s);
/* Show the nemesis a range that `leader` leads. If its replicas are changing, that is a good time
 * for a fault. */
void nemesis_on_range(struct simulation *s, const struct member *leader,
                      const struct range_desc *d);
/* Heal all faults, and inject no more. */
void nemesis_stop(struct simulation *s);

/* ---- regions.c; without a topology only the first two may be called */

/* Give a new machine its region and its links. */
void region_take_member(struct member *m);
/* Undo region_kill() and region_slow(). */
void regions_heal(struct simulation *s);
void region_kill(struct simulation *s, size_t region, uint64_t for_us);
void region_cut(struct simulation *s, size_t region);
void region_slow(struct simulation *s, size_t region, uint64_t us);
/* The same for a random region. */
void region_kill_any(struct simulation *s);
void region_cut_any(struct simulation *s);
void region_slow_any(struct simulation *s);

/* ---- range_changes.c */

void change_lease(struct simulation *s);
void change_bounds(struct simulation *s);
void change_replicas(struct simulation *s);

/* ---- placement.c; only placement_change() needs a topology */

/* Called once the tables exist. In most seeds that have this fault, gives them regions and
 * localities. */
void MAY_YIELD placement_begin(struct simulation *s, struct env *env);
void           placement_change(struct simulation *s);
/* Check data that enters the member's store, and a range as its leaseholder sees it. */
void           placement_on_apply(struct member *m, const struct arrival *a);
void           placement_check_range(struct simulation *s, const struct range_desc *d);
/* After the clients have finished: check that all zone rules are eventually met. Runs the
 * simulation. */
bool           verify_placement(struct simulation *s, uint64_t patience_us);

/* ---- locality.c */

/* Append statements that give each table of the workload some locality. */
void locality_put_all(struct simulation *s, struct buf *sql);
/* Append a statement that changes a locality, moves rows or builds indexes. Returns false if there
 * is no table. */
bool locality_put_change(struct simulation *s, struct buf *sql);

/* ---- retention.c */

/* The member's node has started. */
void window_begin(struct member *m, struct env *env);

/* ---- feed.c */

/* The member's node has started. */
void feeds_begin(struct member *m, struct env *env);
/* Write the counters to the trace. */
void feeds_report(struct simulation *s);

/* ---- replication.c */

struct allowed_sources replication_sources(void);
/* Create the subscription, and start fibers that count as one client. */
void MAY_YIELD         replication_begin(struct simulation *s, struct env *env);

/* ---- upkeep.c */

/* Create the schedules, and start a fiber that counts as one client. */
void MAY_YIELD upkeep_begin(struct simulation *s, struct env *env);

/* ---- verify.c */

/* Check the invariants that must always hold. */
void verify_invariants(struct simulation *s);
/* After the clients have finished: check that no work remains in progress. Runs the simulation. */
bool verify_idle(struct simulation *s);
/* After the clients have finished: check that leases stop moving. Runs the simulation. */
bool verify_rest(struct simulation *s);
/* After the clients have finished: check that all replicas of each range are equal. Runs the
 * simulation. */
bool verify_replicas(struct simulation *s);
/* Append the state of each member's replicas to the report. */
void describe_replicas(struct simulation *s);

#endif

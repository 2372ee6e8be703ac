/* lib/simulation/simulation_internal.h: what the files of a simulation share. */
#ifndef LINERA_SIMULATION_SIMULATION_INTERNAL_H
#define LINERA_SIMULATION_SIMULATION_INTERNAL_H

#include "base/hmap.h"
#include "check/workload.h"
#include "env/sim.h"
#include "range/descriptor.h"
#include "node/node.h"
#include "simulation/past.h"
#include "simulation/simulation.h"

enum { SIMULATION_SQL_PORT = 5432, SIMULATION_RPC_PORT = 7432, MS = 1000, SECOND_US = 1000000 };

#define MEMBER_STORE "store"

/* A machine with a node, whatever happens to them. */
struct member {
    struct simulation     *s;
    struct sim_node       *machine;
    size_t                 number;     /* from 1; its node may have another one */
    struct node           *node;       /* NULL: it is down, or starting */
    uint64_t               id;         /* its node's; 0: it has not joined yet */
    unsigned               lives;      /* of its process */
    bool                   founds;     /* the cluster */
    bool                   is_refused; /* by the cluster, or by the node: a new store is needed */
    bool                   is_flawed;  /* a bit of the store is wrong */
    uint64_t               notice_us;  /* when somebody replaces that disk */
    bool                   is_leaving; /* the node; the machine gets a new one then */
    bool                   is_old;     /* an earlier copy of the store was put back */
    unsigned               old_starts; /* that were refused since */
    bool                   is_restarting;
    uint64_t               shipped, shipped_lost; /* by this life of its node, as far as counted */
    struct sim_disk_faults disk;                  /* that last */
    uint64_t               led[32];               /* some of its keys in simulation.leaders */
    char                   join[SIMULATION_NODES_MAX * 16];
    size_t                 region;
    char                   locality[TOPOLOGY_NAME_MAX + 16];
    uint64_t               down_until_us; /* nobody starts it before */
    uint64_t               elections;     /* as `shipped` */
};

/* A pin that was made, and that any node may use or remove. */
struct window_pin {
    char     holder[16];
    uint64_t storage_id, until_us;
    hlc_ts   ts; /* 0: there is none */
};

struct drill;
struct fiber_client;

struct simulation {
    struct simulation_options o;
    struct arena             *arena;
    struct sim               *sim;
    struct buf               *report;
    struct simulation_result *result;

    struct member members[SIMULATION_NODES_MAX];
    size_t        member_count;

    /* Clients. */
    const struct workload *workload;
    bool                   changes_schemas; /* it is one of schema.h */
    struct drill          *drill;           /* of backup.h; NULL: it is another workload */
    struct sim_node       *machine;         /* where they all are */
    struct buf             history;
    struct recorder        recorder;
    struct work            work;
    struct fiber_client
          *clients; /* then one for each node, for the last reads; then the watchers */
    size_t client_count;
    bool   tables_made, load_over;
    size_t clients_left;

    /* Where a copy of a disk lies. */
    struct sim_node *shelf;
    struct member   *copied; /* NULL: nobody */
    uint64_t         copied_id;
    bool             copied_alone; /* the cluster had no other node then */
    uint64_t copy_passes_us;       /* for the original, with a node that has heard nothing later */

    uint64_t slower_us[TOPOLOGY_REGIONS_MAX]; /* region_slow() */

    struct {
        unsigned   changing;       /* fibers */
        bool       needs_all;      /* a rule has allowed only three nodes, so none may leave */
        bool       may_restrict;   /* then all tables are at home in the primary region */
        uint64_t   pinned_storage; /* the newest that has got marked values; 0: none */
        struct buf why;
    } placement;

    bool   is_by_hand; /* lab.h: nodes have their default settings, and no load */
    bool   mischief_over;
    size_t splits;
    size_t wrong; /* things that were */

    struct umap  leaders; /* range and term -> the member that led it */
    struct umap  changes; /* range and generation of configurations on their way that were seen */
    unsigned     sides[SIMULATION_NODES_MAX]; /* of the partition that is to come; cut_sides() */
    uint64_t     verified_us;
    struct past *past;
    uint64_t     marked_us; /* of the last past_look() */

    struct window_pin pins[2];
    unsigned          pin_count; /* ever */
    bool              had_full_disk, had_disk_error, had_flaw;
};

/* A world whose machines are about to start their nodes; and its end. */
void simulation_init(struct simulation *s, const struct simulation_options *options,
                     struct buf *report, struct simulation_result *out);
void simulation_deinit(struct simulation *s);

static inline size_t simulation_nodes_max(const struct simulation *s)
{
    return s->o.topology != NULL ? SIMULATION_NODES_MAX : SIMULATION_LOCAL_NODES_MAX;
}

/* Something is wrong. */
void simulation_fail(struct simulation *s, const char *format, ...) PRINTF(2, 3);
/* For the trace, with the time before it. */
void simulation_say(struct simulation *s, const char *format, ...) PRINTF(2, 3);

/* Let so much time pass, and look at every moment of it. */
void simulation_pass(struct simulation *s, uint64_t us);
void simulation_spawn(struct env *env, const char *name, env_fn *fn, void *arg);

/* ---- member.c */

/* A machine that is up and starts its node. */
void           member_add(struct simulation *s);
/* The same for a cluster of its own, which the nemesis does not know. Nobody restarts it. */
void           member_add_stranger(struct simulation *s, struct member *m);
const char    *member_name(const struct member *m);
/* Whether its node serves. */
bool           member_serves(const struct member *m);
bool           members_all_serve(const struct simulation *s);
void           member_crash(struct member *m, enum sim_crash how);
past_stores_fn members_stores;
/* Start whoever is down, after a moment. */
void           members_watch(struct simulation *s);

/* ---- stores.c */

/* Whether every range has all its replicas, on stores that have no flaw. If not, `why` tells; it
 * may be NULL. */
bool stores_are_whole(struct simulation *s, struct buf *why);
/* The cluster has refused the member's node; true: its disk is to be replaced. */
bool store_note_refusal(struct member *m);
/* The member's node has started. */
void store_note_start(struct member *m);
/* Take the disk away, and put an empty one in its place. */
void store_replace(struct member *m);
/* Replace those disks that have a flaw, whoever has noticed it. */
void stores_replace_flawed(struct simulation *s);
/* Two at once, which ranges of three replicas do not survive by themselves; later somebody gives
 * the nodes up. */
void stores_lose_two(struct simulation *s);
/* Decommission nodes that are gone or to leave, for as long as it takes. */
void stores_tend(struct simulation *s);

/* Faults. They do nothing while a store more could be one too many. */
void store_lose(struct simulation *s);
void store_flaw(struct simulation *s);
/* Copy a disk, which takes the place of the original when all others know better. */
void store_copy(struct simulation *s);
void store_join(struct simulation *s);
void store_leave(struct simulation *s);

/* ---- clients.c */

/* A machine with clients, which begin as soon as the tables are there. */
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
/* Hang up, and try once to connect to another node. */
bool MAY_YIELD     client_fail_over(struct client *c);
/* The SQLSTATEs that the rest of the operation may get, beside those of conflicts and faults. Any
 * other fails the simulation. `sqlstates` is borrowed. */
void               client_expect(struct client *c, const char *sqlstates);

/* ---- nemesis.c */

void nemesis_start(struct simulation *s);
/* `leader` has the range, whose replicas may be about to change: a good moment for something to
 * break. */
void nemesis_see(struct simulation *s, const struct member *leader, const struct range_desc *d);
/* Mend everything, and break nothing more. */
void nemesis_stop(struct simulation *s);

/* ---- regions.c; without a topology only the first two may be called */

/* Give a new machine its region and its links. */
void region_take_member(struct member *m);
/* Undo region_kill() and region_slow(). */
void regions_mend(struct simulation *s);
void region_kill(struct simulation *s, size_t region, uint64_t for_us);
void region_cut(struct simulation *s, size_t region);
void region_slow(struct simulation *s, size_t region, uint64_t us);
/* The same by chance. */
void region_kill_any(struct simulation *s);
void region_cut_any(struct simulation *s);
void region_slow_any(struct simulation *s);

/* ---- changes.c */

void change_lease(struct simulation *s);
void change_bounds(struct simulation *s);
void change_replicas(struct simulation *s);

/* ---- placement.c; only placement_change() needs a topology */

/* When the tables are made: in most seeds with the fault, give them regions and localities. */
void MAY_YIELD placement_begin(struct simulation *s, struct env *env);
void           placement_change(struct simulation *s);
/* What enters the member's store; and a range as its leaseholder has it. */
void           placement_hear(struct member *m, const struct arrival *a);
void           placement_see(struct simulation *s, const struct range_desc *d);
/* When clients have ended: whether all zone rules come to be met. Runs the simulation. */
bool           verify_placement(struct simulation *s, uint64_t patience_us);

/* ---- locality.c */

/* Append statements that give each table of the workload some locality. */
void locality_put_all(struct simulation *s, struct buf *sql);
/* Append one that changes a locality, moves rows or builds indexes. False: there is no table. */
bool locality_put_change(struct simulation *s, struct buf *sql);

/* ---- window.c */

/* The member's node has started. */
void window_begin(struct member *m, struct env *env);

/* ---- verify.c */

/* What must be true at every moment. */
void verify_moment(struct simulation *s);
/* When clients have ended: whether nothing is under way any more. Runs the simulation. */
bool verify_idle(struct simulation *s);
/* When clients have ended: whether leases stay where they are. Runs the simulation. */
bool verify_rest(struct simulation *s);
/* When clients have ended: whether all replicas of all ranges are equal. Runs the simulation. */
bool verify_replicas(struct simulation *s);
/* To the report: what each member's replicas say of themselves. */
void describe_replicas(struct simulation *s);

#endif

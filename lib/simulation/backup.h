/* lib/simulation/backup.h: the workload "backup". For lib/simulation only.
 *
 * Clients write and change schemas. Beside them operators back up, archive, forget and restore, while
 * the object store fails too. What a restore brings back must be what AS OF gave at its time. */
#ifndef LINERA_SIMULATION_BACKUP_H
#define LINERA_SIMULATION_BACKUP_H

#include "backup/backup.h"
#include "jobs/job.h"
#include "simulation/schema.h"

#define DRILL_URL "sim://backups"

/* A table with its rows, a sequence, or (without a name) the rest of a database. */
struct part {
    const char *database, *name;
    const char *text; /* NULL: a sequence */
    long long   position;
};

/* What the cluster, or some of it, held at one time. */
struct state {
    struct part *parts;
    size_t       count, capacity;
    const char  *databases; /* the names of all, also of those that could not be read */
};

/* A time that is worth restoring. */
struct instant {
    hlc_ts        ts;
    struct state *state; /* NULL: not read yet */
    bool          is_gone;
};

struct deed {
    enum simulation_exercise what;
    uint64_t                 wall_us;
};

struct restoring;

/* All is in the simulation's arena. */
struct drill {
    struct simulation      *s;
    struct objstore_access  access;
    struct link_secret     *secret;       /* NULL: no encryption */
    bool                    is_forgetful; /* windows are short, and pasts are purged */
    bool                    was_full;     /* the object store */
    bool                    has_forgotten;
    struct sim_node        *machine;     /* of the operators */
    uint64_t                archive_job; /* 0: none is known */
    uint64_t                mended_us;   /* wall clock */
    const char             *obstacle;    /* what the operators last waited for */
    const struct restoring *last_restored;
    struct instant        **instants;
    size_t                  instant_count, instant_capacity;
    struct deed            *deeds; /* that no compared restore has crossed yet */
    size_t                  deed_count, deed_capacity;
    struct restoring      **restores;
    size_t                  restore_count, restore_capacity;
    size_t                  operators; /* at work */
    struct member           fresh;     /* a cluster of its own, for the last restore */
};

extern const struct workload workload_backup;

/* ---- backup.c ---- */

/* Replace zeroes by what suits this workload. */
void drill_set_defaults(struct simulation_options *o);
/* Before the nodes start. */
void drill_start(struct simulation *s);
/* When everything is mended: the last backup and restores. Runs the simulation. */
bool drill_finish(struct simulation *s);
/* Accepts NULL. */
void drill_free(struct drill *d);

void            drill_count(struct drill *d, enum simulation_exercise what);
/* As drill_count(), but only once a restore of an increment or of the archive has crossed it. */
void            drill_note(struct drill *d, struct env *env, enum simulation_exercise what);
/* The entry of that time, made if it is new. */
struct instant *drill_instant(struct drill *d, hlc_ts ts);
/* Fail the simulation, unless a fault explains the error. */
void            drill_excuse(struct drill *d, const char *what, status st);
/* Whether a job may fail so: like all jobs, for a lack of room, or because a node's disk has failed
 * under it. It must survive all other faults. `st` is borrowed. */
bool            drill_excuses_job(const struct drill *d, status st);

/* A member that serves. */
struct member *MAY_YIELD drill_member(struct drill *d, struct env *env);

typedef status MAY_YIELD errand_fn(struct env *env, struct node *node, void *arg);
/* Run `fn` in the member's node, and wait. OUTCOME_UNKNOWN: the node has died. */
status MAY_YIELD         drill_errand(struct env *env, struct member *m, errand_fn *fn, void *arg)
    MUST_CHECK;

/* What is known of a job. */
struct job_news {
    uint64_t       id;
    bool           cancels;
    bool           has_ended;
    enum job_state state;
    status         error; /* the caller's, once the job has ended */
};

/* One look at the job, after an order to cancel it if `cancels`. `m` NULL: at any member. */
void MAY_YIELD drill_look(struct drill *d, struct env *env, struct member *m, struct job_news *j);

/* ---- backup_state.c ---- */

/* Add the database at `ts` (0: the present) to the state; with `table`, only that. `m` serves it.
 * NO_DATA: it is not there. */
status MAY_YIELD state_read(struct drill *d, struct env *env, struct member *m,
                            const char *database, const char *table, hlc_ts ts, struct state *out)
    MUST_CHECK;
/* The same for all databases. */
status MAY_YIELD   state_read_all(struct drill *d, struct env *env, struct member *m, hlc_ts ts,
                                  struct state *out) MUST_CHECK;
/* Read what AS OF gives, unless that was done. False: the time is gone. */
bool MAY_YIELD     state_recall(struct drill *d, struct env *env, struct instant *x);
const struct part *state_find(const struct state *x, const char *database, const char *name);
/* Fail the simulation if they differ. `what` names the restore. */
void               state_compare_part(struct drill *d, const char *what, const struct part *then,
                                      const struct part *restored);
void             state_compare_database(struct drill *d, const char *what, const struct state *then,
                                        const char *database, const struct state *restored, const char *as);
/* Run a statement in the database "postgres". */
status MAY_YIELD drill_execute(struct drill *d, struct env *env, struct member *m, const char *sql)
    MUST_CHECK;

/* ---- backup_make.c ---- */

/* Operators' fibers, with the drill. */
env_fn         backups_main, archive_main;
/* Without faults: a backup of the cluster, and the end of the archive. */
void MAY_YIELD backups_end(struct drill *d, struct env *env);

status MAY_YIELD drill_list(struct drill *d, struct env *env, struct repository_contents *out)
    MUST_CHECK;
/* Forget some backups, and prune. */
void MAY_YIELD drill_forget(struct drill *d, struct env *env);

/* ---- backup_restore.c ---- */

env_fn         restores_main;
/* Without faults: a few more restores, one of them into a new cluster. */
void MAY_YIELD restores_end(struct drill *d, struct env *env);

#endif

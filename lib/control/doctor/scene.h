/* lib/control/doctor/scene.h: what the node that is asked can find out about its cluster. A part that
 * cannot be had in time stays empty, so the doctor answers without a quorum too. */
#ifndef LINERA_CONTROL_DOCTOR_SCENE_H
#define LINERA_CONTROL_DOCTOR_SCENE_H

#include "certs/certs.h"
#include "control/backup_watch.h"
#include "control/hot_ranges.h"
#include "control/job_watch.h"
#include "control/latency.h"
#include "control/outage.h"
#include "control/refusals.h"
#include "control/state.h"
#include "control/wait_tree.h"
#include "rpc/vitals.h"

/* What the rules look at. */
struct scene {
    struct arena               *a; /* of what is found */
    const struct control_plane *plane;
    struct cluster             *cluster;
    uint64_t                    self, replicas_wanted;
    struct cluster_node        *nodes;
    enum rpc_presence          *found;    /* of each: who is there, if it is silent */
    bool                       *is_plain; /* of each: it has said that its store is not encrypted */
    bool                       *answers;  /* of each: it has answered that question in time */
    struct rpc_vitals          *vitals;   /* of each */
    const struct latency_row   *latencies;
    size_t                      node_count, encrypted_count;
    struct refusal             *refusals;
    size_t                      refusal_count;
    job_record                **jobs;
    size_t                      job_count;
    struct backup_survey        backups;
    const char                 *lack_of_backups;      /* NULL: none, or not known */
    const char                 *old_superusers;       /* their names; NULL: none, or not known */
    const char                 *old_tokens, *orphans; /* likewise */
    struct certs_survey         certificates;         /* empty without TLS */
    bool                        has_gap;              /* between the ranges that were found */
    bool                        lacks_quorum;         /* one of them does */
    struct gaps                 gaps;

    const struct node_survey *surveys;
    const struct busy_range  *busy_ranges;
    struct activity           activity;   /* sessions and contended locks; empty without SQL */
    struct activity           statements; /* empty unless a key is hot */
    const struct waiter      *waiters;
    size_t                    survey_count, busy_range_count, waiter_count;
    struct tables            *tables; /* NULL: not opened */
    uint64_t                  long_transaction_us, busy_cpu_us;
};

/* The scene has its arena and a plane with a cluster. List the nodes, and look for the silent ones:
 * the rules on ranges need no more. CANCELLED. */
status MAY_YIELD scene_find_nodes(struct scene *s) MUST_CHECK;
/* Fill in all that the nodes tell. */
void MAY_YIELD   scene_ask_nodes(struct scene *s);
/* Then, when has_gap and lacks_quorum are known: all that is read from the ranges. */
void MAY_YIELD   scene_read_ranges(struct scene *s);
/* The part of that which is in catalog.c. */
void MAY_YIELD   scene_read_catalog(struct scene *s);
void             scene_close(struct scene *s);

static inline bool is_silent(const struct cluster_node *n)
{
    return !n->live && n->state < NODE_LOST;
}

static inline const struct rpc_vitals *vitals_of(const struct scene        *s,
                                                 const struct cluster_node *n)
{
    return &s->vitals[n - s->nodes];
}

/* NULL: the node has not answered. */
static inline const Survey__Answer *survey_of(const struct scene *s, const struct cluster_node *n)
{
    for (size_t i = 0; i < s->survey_count; i++)
        if (s->surveys[i].node_id == n->id)
            return s->surveys[i].answer;
    return NULL;
}

static inline struct outage_nodes scene_nodes(const struct scene *s)
{
    return (struct outage_nodes){s->nodes, s->found, s->node_count, s->self};
}

/* "2, 3": the silent nodes at whose addresses that was found. */
const char                *scene_list_found(const struct scene *s, enum rpc_presence what);
/* NULL: the node does not know itself yet. */
const struct cluster_node *scene_asked_node(const struct scene *s);

#endif

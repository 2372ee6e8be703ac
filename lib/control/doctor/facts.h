/* lib/control/doctor/facts.h: the facts that the doctor collects about the cluster, as seen from
 * this node. Facts that cannot be obtained in time stay empty, so the doctor works without a quorum
 * too. */
#ifndef LINERA_CONTROL_DOCTOR_FACTS_H
#define LINERA_CONTROL_DOCTOR_FACTS_H

#include "base/budget.h"
#include "certs/certs.h"
#include "control/monitor/ddl_events.h"
#include "control/monitor/backup_watch.h"
#include "control/monitor/hot_ranges.h"
#include "control/monitor/job_watch.h"
#include "control/monitor/latency.h"
#include "control/monitor/outage.h"
#include "control/refusals.h"
#include "control/state.h"
#include "control/monitor/wait_tree.h"
#include "rpc/vitals.h"
#include "sql/catalog/replication/slot.h"

#define BUDGET_LASTS INT64_MAX

/* The use of one limit of base/budget.h. */
struct budget {
    enum budget_id id;
    const char    *holder;
    double         used, limit; /* in its unit; 0 for an expiry */
    int64_t        left_s; /* until it expires, or runs out at its recent rate; or BUDGET_LASTS */
};

/* The input of the rules. */
struct facts {
    struct arena               *a; /* holds the facts and the findings */
    const struct control_plane *plane;
    struct cluster             *cluster;
    const struct tls_identity  *caller; /* may be NULL */
    uint64_t                    self, replicas_wanted;
    struct cluster_node        *nodes;
    enum rpc_presence          *found;    /* per silent node: what is at its address */
    bool                       *is_plain; /* per node: it reported an unencrypted store */
    bool                       *answers;  /* per node: it answered that query in time */
    struct rpc_vitals          *vitals;   /* per node */
    const struct latency_row   *latencies;
    size_t                      node_count, encrypted_count;
    struct refusal             *refusals;
    size_t                      refusal_count;
    job_record                **jobs;
    size_t                      job_count;
    struct slot_info           *slots;
    size_t                      slot_count;
    struct backup_survey        backups;
    const char                 *lack_of_backups;      /* NULL: none, or not known */
    const char                 *old_tokens, *orphans; /* likewise */
    const char                 *failing_schedules, *stopped_schedules; /* likewise */
    const char                 *mismatches;   /* likewise: tables whose links disagree */
    struct certs_survey         certificates; /* empty without TLS */
    bool                        has_gap;      /* between the ranges that were found */
    bool                        lacks_quorum; /* one of them does */
    struct gaps                 gaps;

    const struct node_survey *surveys;
    const struct busy_range  *busy_ranges;
    struct activity           activity;   /* sessions and contended locks; empty without SQL */
    struct activity           statements; /* empty unless a key is hot */
    struct activity           histories;  /* of all statements, without texts */
    struct activity           causes;  /* the error counts, and the waits of the last `waits_us` */
    struct ddl_record        *changes; /* with those of cluster settings; the newest first */
    size_t                    change_count;
    uint64_t                  waits_us;
    struct budget            *budgets; /* those that end soonest first */
    size_t                    budget_count, budget_capacity;
    struct activity           named_statements; /* those that findings quote, with texts */
    struct sequence_state    *sequences;        /* sequences.c */
    size_t                    sequence_count;
    const struct waiter      *waiters;
    size_t                    survey_count, busy_range_count, waiter_count;
    struct tables            *tables; /* NULL: not opened */
    uint64_t                  long_transaction_us, busy_cpu_us;
};

/* `s` must have its arena, and a plane with a cluster. List the nodes, and probe the silent ones,
 * which is all that the rules on ranges need. CANCELLED. */
status MAY_YIELD facts_find_nodes(struct facts *s) MUST_CHECK;
/* Fill in everything that the nodes report. */
void MAY_YIELD   facts_ask_nodes(struct facts *s);
/* Then, when has_gap and lacks_quorum are known, fill in everything that is read from the
 * ranges. */
void MAY_YIELD   facts_read_ranges(struct facts *s);
/* The parts of those that are in catalog.c, sequences.c and statements.c. */
void MAY_YIELD   facts_read_catalog(struct facts *s);
void MAY_YIELD   facts_read_sequences(struct facts *s);
/* replication.c */
void MAY_YIELD   facts_read_slots(struct facts *s);
/* budgets.c: `holder` is copied. The second needs all other facts. */
void             facts_add_budget(struct facts *s, struct budget b);
void MAY_YIELD   facts_read_budgets(struct facts *s);
/* waits.c */
void MAY_YIELD   facts_ask_causes(struct facts *s);
void MAY_YIELD   facts_read_changes(struct facts *s);
/* statements.c */
void MAY_YIELD   facts_ask_histories(struct facts *s);
void MAY_YIELD   facts_name_statements(struct facts *s);
/* Leaves *out empty if the node runs no SQL. */
void MAY_YIELD   facts_survey_sql(const struct facts *s, struct activity_query q,
                                  struct activity *out);
void             facts_close(struct facts *s);

static inline bool is_silent(const struct cluster_node *n)
{
    return !n->live && n->state < NODE_LOST;
}

static inline const struct rpc_vitals *vitals_of(const struct facts        *s,
                                                 const struct cluster_node *n)
{
    return &s->vitals[n - s->nodes];
}

/* NULL: the node did not respond. */
static inline const Survey__Answer *survey_of(const struct facts *s, const struct cluster_node *n)
{
    for (size_t i = 0; i < s->survey_count; i++)
        if (s->surveys[i].node_id == n->id)
            return s->surveys[i].answer;
    return NULL;
}

/* `m` may be NULL. */
static inline bool lacks_inodes(const Survey__Answer *m)
{
    return m != NULL && m->max_inodes > 0 && m->used_inodes >= m->max_inodes;
}

static inline struct outage_nodes facts_nodes(const struct facts *s)
{
    return (struct outage_nodes){s->nodes, s->found, s->node_count, s->self};
}

/* "2, 3": the silent nodes whose probe had this result. */
const char                *facts_list_found(const struct facts *s, enum rpc_presence what);
/* NULL: the node does not know itself yet. */
const struct cluster_node *facts_asked_node(const struct facts *s);

#endif

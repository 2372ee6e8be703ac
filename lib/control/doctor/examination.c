#include "control/doctor/examination.h"

#include <inttypes.h>

#include "base/sort.h"
#include "kv/util/fan_out.h"

enum {
    RANGES_A_STEP = 500,
    RANGES_SHOWN = 20,   /* per rule; the others are counted */
    SESSIONS_SHOWN = 10, /* per rule */
};

/* ---- the table ---- */

/* Most severe first: this is the order of the response. A note is not a problem: it goes into a
 * separate list, and does not change the doctor's exit code. The findings of workload rules have
 * their own list too, and change the exit code only with --strict. */
static const struct rule {
    const char     *name, *severity;
    cluster_rule   *of_cluster;
    node_rule      *of_node;
    store_rule     *of_store;
    range_rule     *of_range;
    statement_rule *of_statement;
    job_rule       *of_job;
    slot_rule      *of_slot;
    index_rule     *of_index;
    location_rule  *of_location;
    schedule_rule  *of_schedule;
    waiter_rule    *of_waiter;
    session_rule   *of_session;
    busy_rule      *of_busy;
    workload_rule  *of_workload;
} rules[] = {
    {"cluster-waiting", "error", .of_cluster = doctor_is_waiting},
    {"old-copy", "error", .of_node = doctor_was_copied},
    {"other-cluster", "error", .of_cluster = doctor_is_expected_elsewhere,
     .of_node = doctor_is_displaced},
    {"no-replica", "error", .of_cluster = doctor_has_gap},
    {"quorum-lost", "error", .of_range = doctor_has_lost_quorum},
    {"region-down", "error", .of_node = doctor_begins_silent_region},
    {"cut-off", "error", .of_node = doctor_is_cut_off},
    {"slow-disk", "error", .of_node = doctor_is_silent_with_slow_disk},
    {"node-down", "error", .of_node = doctor_is_down},
    {"store-stopped", "error", .of_store = doctor_has_stopped},
    {"store-read-only", "error", .of_store = doctor_is_read_only},
    {"table-damaged", "error", .of_node = doctor_has_met_damage},
    {"flush-failed", "error", .of_store = doctor_cannot_flush},
    {"no-leader", "error", .of_range = doctor_has_no_leader},
    {"clock-skew", "error", .of_node = doctor_is_off_the_clock},
    {"clock-stopped", "error", .of_node = doctor_has_stopped_clock},
    {"clock-ahead", "error", .of_cluster = doctor_runs_ahead},
    {"orphaned-objects", "error", .of_cluster = doctor_has_orphans},
    {"catalog-mismatch", "warning", .of_cluster = doctor_has_mismatches},
    {"statement-refused", "error", .of_statement = doctor_has_crashed},
    {"shape-refused", "error", .of_statement = doctor_has_crashed_twice},
    {"insecure", "error", .of_node = doctor_is_insecure},
    {"archive-stalled", "error", .of_location = doctor_has_stalled},
    {"zone-forbidden", "error", .of_range = doctor_breaks_constraint},
    {"statement-suspected", "warning", .of_statement = doctor_is_suspected},
    {"out-of-memory", "warning", .of_statement = doctor_was_heavy},
    {"slow-disk", "warning", .of_node = doctor_has_slow_disk},
    {"worker-stalled", "warning", .of_node = doctor_was_kept_busy},
    {"blocker", "warning", .of_waiter = doctor_blocks_others},
    {"hot-key", "warning", .of_busy = doctor_has_hot_key},
    {"long-transaction", "warning", .of_session = doctor_stays_open},
    {"under-replicated", "warning", .of_cluster = doctor_has_few_nodes,
     .of_range = doctor_lacks_replicas},
    {"zone-unmet", "warning", .of_range = doctor_misses_preference},
    {"certificate-expires", "warning", .of_cluster = doctor_authority_expires,
     .of_node = doctor_certificate_expires},
    {"certificate-files", "warning", .of_node = doctor_has_broken_certificate},
    {"locality-mismatch", "warning", .of_node = doctor_is_mislabelled},
    {"plain-peers", "warning", .of_node = doctor_accepts_plain_peers},
    {"old-authority", "warning", .of_cluster = doctor_trusts_old_authority},
    {"plain-store", "warning", .of_node = doctor_is_not_encrypted},
    {"backup-stalled", "warning", .of_job = doctor_is_backup_stalled},
    {"backup-to-missing", "warning", .of_node = doctor_lacks_backup_prefix},
    {"schedule-failing", "warning", .of_schedule = doctor_is_failing},
    {"schedule-late", "warning", .of_schedule = doctor_is_late},
    {"schedule-paused", "warning", .of_schedule = doctor_is_schedule_paused},
    {"archive-lag", "warning", .of_location = doctor_lags},
    {"archive-paused", "warning", .of_location = doctor_is_archive_paused},
    {"archive-gap", "warning", .of_location = doctor_has_archive_gap},
    {"slot-lost", "warning", .of_slot = doctor_is_slot_lost},
    {"slot-behind", "warning", .of_slot = doctor_is_slot_behind},
    {"subscription-stopped", "warning", .of_job = doctor_is_subscription_stopped},
    {"upkeep-failing", "warning", .of_cluster = doctor_has_failing_schedules},
    {"upkeep-stopped", "note", .of_cluster = doctor_has_stopped_schedules},
    {"subscription-differs", "warning", .of_job = doctor_has_schema_differences},
    {"job-paused", "warning", .of_job = doctor_is_paused},
    {"job-failed", "warning", .of_job = doctor_has_failed},
    {"erasure-waiting", "warning", .of_job = doctor_is_erasure_waiting},
    {"erasure-cancelled", "warning", .of_job = doctor_is_erasure_cancelled},
    {"disk-nearly-full", "warning", .of_store = doctor_is_nearly_full},
    {"history-shrunk", "warning", .of_cluster = doctor_has_shrunk_history},
    {"ascending-key", "warning", .of_range = doctor_has_ascending_keys},
    {"library-mismatch", "warning", .of_node = doctor_has_other_libraries},
    {"index-outdated", "warning", .of_index = doctor_needs_rebuild},
    {"version-mismatch", "warning", .of_node = doctor_is_of_another_version},
    {"file-missing", "error", .of_workload = doctor_finds_missing_files},
    {"node-outlier", "warning", .of_workload = doctor_finds_outliers},
    {"slow-link", "warning", .of_workload = doctor_finds_slow_links},
    {"link-breaks", "warning", .of_workload = doctor_finds_broken_links},
    {"limit-reached", "warning", .of_workload = doctor_finds_reached_limits},
    {"limit-near", "warning", .of_workload = doctor_finds_near_limits},
    {"credential-expires", "warning", .of_workload = doctor_finds_expiring_credentials},
    {"login-refused", "warning", .of_workload = doctor_finds_refused_logins},
    {"sessions-ended", "warning", .of_workload = doctor_finds_ended_sessions},
    {"job-errors", "warning", .of_workload = doctor_finds_job_errors},
    {"connections-full", "warning", .of_workload = doctor_finds_full_nodes},
    {"backup-vanished", "warning", .of_workload = doctor_finds_vanished_backups},
    {"sequence-near-end", "warning", .of_workload = doctor_finds_ending_sequences},
    {"error-burst", "warning", .of_workload = doctor_finds_error_bursts},
    {"no-retry", "warning", .of_workload = doctor_finds_missing_retries},
    {"connection-leak", "warning", .of_workload = doctor_finds_leaks},
    {"connection-churn", "warning", .of_workload = doctor_finds_connection_churn},
    {"replication-lag", "warning", .of_workload = doctor_finds_replication_lag},
    {"plan-regressed", "warning", .of_workload = doctor_finds_worse_plans},
    {"full-scans", "warning", .of_workload = doctor_finds_full_scans},
    {"slow-statements", "warning", .of_workload = doctor_finds_slow_statements},
    {"busy-statement", "note", .of_workload = doctor_finds_busy_statements},
    {"no-rows", "note", .of_workload = doctor_finds_lost_rows},
    {"cpu-saturated", "note", .of_node = doctor_is_saturated},
    {"worker-stalled", "note", .of_node = doctor_stood_still},
    {"node-drained", "note", .of_node = doctor_is_drained},
    {"keys-lost", "note", .of_cluster = doctor_has_unused_gap},
    {"old-tokens", "note", .of_cluster = doctor_has_old_tokens},
    {"not-checked", "note", .of_cluster = doctor_has_unread_sequences,
     .of_location = doctor_has_unchecked_backup},
    {"no-backup", "note", .of_cluster = doctor_lacks_backups},
    {"shared-machine", "note", .of_cluster = doctor_finds_undeclared_machine},
    {"few-machines", "note", .of_cluster = doctor_has_few_machines},
};

struct findings {
    struct facts    facts;
    struct finding *list; /* on the heap of the arena */
    size_t          count, capacity;
    uint64_t        ranges[ARRAY_LEN(rules)]; /* found by each rule */
    /* For each batch of ranges that had gaps: from the start of its first gap to the end of its
     * last. */
    struct gap_candidate {
        slice start, end;
    } * candidates;
    size_t candidate_count, candidate_capacity;
};

/* Several nodes or workers may report the same. */
static bool is_repeated(const struct findings *f, const struct finding *x)
{
    for (size_t i = f->count; i > 0 && f->list[i - 1].rule == x->rule; i--)
        if (f->list[i - 1].node == x->node && strcmp(f->list[i - 1].what, x->what) == 0 &&
            (x->advice == NULL || f->list[i - 1].advice == NULL ||
             strcmp(f->list[i - 1].advice, x->advice) == 0))
            return true;
    return false;
}

static void keep(struct findings *f, const struct finding *found)
{
    if (is_repeated(f, found))
        return;
    ARENA_GROW(f->facts.a, f->list, f->count, f->capacity);
    f->list[f->count++] = *found;
}

static void examine_node(struct findings *f, size_t rule, const struct cluster_node *n)
{
    const struct rule *r = &rules[rule];
    struct finding     found = {.rule = rule, .node = n->id};

    if (r->of_node != NULL && r->of_node(&f->facts, n, &found))
        keep(f, &found);
    if (r->of_store != NULL && n->live) {
        struct store_state store = state_of_store(f->facts.plane, n);

        if (r->of_store(&f->facts, n, &store, &found))
            keep(f, &found);
    }
}

static void examine_range(struct findings *f, const struct range_state *range)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        struct finding found = {.rule = i, .range = range->desc.id};

        if (rules[i].of_range != NULL && rules[i].of_range(&f->facts, range, &found) &&
            f->ranges[i]++ < RANGES_SHOWN)
            keep(f, &found);
    }
}

static void note_gap(struct findings *f, slice start, slice end, bool is_first_of_step)
{
    if (is_first_of_step) {
        ARENA_GROW(f->facts.a, f->candidates, f->candidate_count, f->candidate_capacity);
        f->candidates[f->candidate_count++].start = arena_copy(f->facts.a, start);
    }
    f->candidates[f->candidate_count - 1].end = arena_copy(f->facts.a, end);
    f->facts.has_gap = true;
}

static status examine_ranges(struct findings *f)
{
    SCOPED(arena) struct arena *step = arena_new(env_heap(f->facts.plane->env), NULL);
    SCOPED(buf) struct buf      from = {0};
    struct range_survey         survey = {.arena = f->facts.a};
    struct range_state         *ranges;
    size_t                      count;

    do {
        size_t candidates_before = f->candidate_count;

        arena_reset(step);
        TRY_RETURN(ranges_list(f->facts.plane->ranges, step, buf_slice(&from), SLICE_EMPTY,
                               RANGES_A_STEP, &ranges, &count));
        for (size_t i = 0; i < count; i++) {
            if (ranges_is_first_entry(&ranges[i], SLICE_EMPTY))
                examine_range(f, &ranges[i]);
            f->facts.lacks_quorum |= !state_has_quorum(f->facts.cluster, &ranges[i].desc);
            if (slice_cmp(ranges[i].span.start, buf_slice(&from)) > 0)
                note_gap(f, buf_slice(&from), ranges[i].span.start,
                         f->candidate_count == candidates_before);
            buf_set(&from, ranges[i].span.end);
        }
        env_yield(f->facts.plane->env);
    } while (count == RANGES_A_STEP && ranges_skip_healthy(f->facts.plane->ranges, &survey, &from));
    if (count == 0 || from.size > 0)
        note_gap(f, buf_slice(&from), SLICE_EMPTY, true);
    return STATUS_OK;
}

static void count_the_rest(struct findings *f)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        struct finding rest = {.rule = i, .advice = "the same"};

        if (f->ranges[i] <= RANGES_SHOWN)
            continue;
        rest.what =
            arena_printf(f->facts.a, "%" PRIu64 " more ranges", f->ranges[i] - RANGES_SHOWN);
        keep(f, &rest);
    }
}

static int compare_findings(const void *a, const void *b, void *ctx)
{
    const struct finding *x = a, *y = b;

    (void)ctx;
    return (x->rule > y->rule) - (x->rule < y->rule);
}

static void examine_statements(struct findings *f, size_t rule)
{
    for (size_t i = 0; rules[rule].of_statement != NULL && i < f->facts.refusal_count; i++) {
        const struct refusal *x = &f->facts.refusals[i];
        struct finding        found = {.rule = rule, .node = x->node_id};

        if (rules[rule].of_statement(&f->facts, x, &found))
            keep(f, &found);
    }
}

static void examine_jobs(struct findings *f, size_t rule)
{
    for (size_t i = 0; rules[rule].of_job != NULL && i < f->facts.job_count; i++) {
        struct finding found = {.rule = rule};

        if (rules[rule].of_job(&f->facts, f->facts.jobs[i], &found))
            keep(f, &found);
    }
}

static void examine_slots(struct findings *f, size_t rule)
{
    for (size_t i = 0; rules[rule].of_slot != NULL && i < f->facts.slot_count; i++) {
        struct finding found = {.rule = rule};

        if (rules[rule].of_slot(&f->facts, &f->facts.slots[i], &found))
            keep(f, &found);
    }
}

static void examine_indexes(struct findings *f, size_t rule)
{
    size_t                count = 0;
    struct changed_index *list =
        rules[rule].of_index != NULL
            ? libraries_changed_indexes(f->facts.plane, f->facts.a, f->facts.jobs != NULL, &count)
            : NULL;

    for (size_t i = 0; i < count; i++) {
        struct finding found = {.rule = rule};

        if (rules[rule].of_index(&f->facts, &list[i], &found))
            keep(f, &found);
    }
}

static void examine_backups(struct findings *f, size_t rule)
{
    const struct backup_survey *b = &f->facts.backups;
    struct finding              found = {.rule = rule};

    for (size_t i = 0; rules[rule].of_location != NULL && i < b->location_count; i++) {
        if (rules[rule].of_location(&f->facts, &b->locations[i], &found))
            keep(f, &found);
    }
    for (size_t i = 0; rules[rule].of_schedule != NULL && i < b->schedule_count; i++) {
        if (rules[rule].of_schedule(&f->facts, b->schedules[i], &found))
            keep(f, &found);
    }
}

static void examine_activity(struct findings *f, size_t rule)
{
    const struct facts *s = &f->facts;
    const struct rule  *r = &rules[rule];
    size_t              end = f->count + SESSIONS_SHOWN;
    size_t              count = r->of_waiter != NULL    ? s->waiter_count
                                : r->of_session != NULL ? s->activity.session_count
                                : r->of_busy != NULL    ? s->busy_range_count
                                                        : 0;

    for (size_t i = 0; i < count && f->count < end; i++) {
        struct finding found = {.rule = rule};

        if (r->of_waiter != NULL    ? r->of_waiter(s, &s->waiters[i], &found)
            : r->of_session != NULL ? r->of_session(s, &s->activity.sessions[i], &found)
                                    : r->of_busy(s, &s->busy_ranges[i], &found))
            keep(f, &found);
    }
}

static void examine_workload(struct findings *f, size_t rule)
{
    struct finding found[WORKLOAD_SHOWN];
    size_t count = rules[rule].of_workload != NULL ? rules[rule].of_workload(&f->facts, found) : 0;

    for (size_t i = 0; i < count; i++) {
        found[i].rule = rule;
        keep(f, &found[i]);
    }
}

static void examine_cluster(struct findings *f, size_t rule)
{
    struct finding found = {.rule = rule};

    if (rules[rule].of_cluster != NULL && rules[rule].of_cluster(&f->facts, &found))
        keep(f, &found);
}

struct inquiry {
    struct findings *f;
    bool             is_about_ranges, has_begun;
    status           st;
};

static void inquire(UNUSED struct env *env, void *arg)
{
    struct inquiry *q = arg;

    q->has_begun = true;
    if (q->is_about_ranges)
        q->st = examine_ranges(q->f);
    else
        facts_ask_nodes(&q->f->facts);
}

/* Concurrently, since both wait for each node that has just gone silent. */
static status ask_nodes_and_ranges(struct findings *f)
{
    struct inquiry both[] = {{.f = f}, {f, .is_about_ranges = true, .st = STATUS_OK}};

    fan_out(f->facts.plane->env, "doctor", inquire, both, ARRAY_LEN(both), sizeof *both);
    return both[1].has_begun ? both[1].st : examine_ranges(f);
}

static bool misses_node(const struct facts *s)
{
    for (size_t i = 0; i < s->node_count; i++)
        if (is_silent(&s->nodes[i]) || s->nodes[i].state == NODE_LOST)
            return true;
    return false;
}

static status apply_rules(struct findings *f)
{
    struct facts *facts = &f->facts;

    if (facts->plane->cluster == NULL) { /* only the first rule works without a cluster */
        examine_cluster(f, 0);
        return STATUS_OK;
    }
    TRY_RETURN(facts_find_nodes(facts));
    TRY_RETURN(ask_nodes_and_ranges(f)); /* first: the advice on nodes depends on the ranges */
    /* Check the gaps again: a split or a slow response leaves one too. */
    if (facts->has_gap && misses_node(facts)) {
        for (const struct gap_candidate *d = f->candidates; d < f->candidates + f->candidate_count;
             d++)
            TRY_RETURN(outage_add_gaps(facts->plane, facts->a, d->start, d->end, &facts->gaps));
        facts->has_gap = doctor_has_gap(facts, &(struct finding){0});
    }
    facts_read_ranges(facts);
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        examine_cluster(f, i);
        for (size_t k = 0; k < facts->node_count; k++)
            examine_node(f, i, &facts->nodes[k]);
        examine_statements(f, i);
        examine_jobs(f, i);
        examine_slots(f, i);
        examine_indexes(f, i);
        examine_backups(f, i);
        examine_activity(f, i);
        examine_workload(f, i);
    }
    facts_close(facts);
    count_the_rest(f);
    sort_stable(arena_heap(facts->a), f->list, f->count, sizeof *f->list, compare_findings, NULL);
    return STATUS_OK;
}

struct rule_name doctor_rule(size_t rule)
{
    const struct rule *r = rule < ARRAY_LEN(rules) ? &rules[rule] : NULL;

    if (r == NULL)
        return (struct rule_name){0};
    return (struct rule_name){r->name, r->severity,
                              strcmp(r->severity, "note") == 0 ? "notes"
                              : r->of_workload != NULL         ? "workload"
                                                               : "findings"};
}

status doctor_examine(const struct control_plane *p, struct arena *a,
                      const struct tls_identity *caller, struct examination *out)
{
    struct findings f = {.facts = {.a = a, .plane = p, .caller = caller}};

    TRY_RETURN(apply_rules(&f));
    *out =
        (struct examination){f.list, f.count, f.facts.gaps, f.facts.budgets, f.facts.budget_count};
    return STATUS_OK;
}

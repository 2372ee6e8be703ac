/* The doctor's rules on the wait history: why statements are slow, and what uses the CPU. */
#include <inttypes.h>
#include <strings.h>

#include "base/sort.h"
#include "control/doctor/rules.h"

enum {
    MS = 1000,
    WINDOW_STEPS = 3,       /* and the one in progress */
    NOTABLE_US = 5000 * MS, /* of one statement in that window */
    RUNAWAY_US = 25000 * MS,
    REPEATED_CALLS = 3,
    USUAL_CALLS_MIN = 20,
    SLOWER_FACTOR = 5,
    SLOWER_US = 2 * MS,
    SATURATED_PERCENT = 90,
    SATURATED_FACTOR = 2, /* every wait is longer on a busy machine */
    BUSY_CALL_US = 40 * MS,
    MANY_ROWS = 1000,
    CHURN_PER_SECOND = 20,
    SYNC_SHARE = 4, /* a commit takes about two syncs, and waits for those in progress */
};

static const struct wait_class {
    const char *name;
    uint64_t    slow_us; /* for each call; 0: never */
    const char *doing, *advice;
} classes[] = {
    {"cpu", 1000 * MS, "computing",
     "read its plan: it may process far more rows than it returns, or maintain many indexes"},
    {"plan", 100 * MS, "being parsed and planned", "prepare it once, or make it smaller"},
    {"lock", 250 * MS, "waiting for locks:",
     "unless this is intended, make the holders release the lock sooner; linera-admin locks shows "
     "them"},
    {"replication", 250 * MS, "waiting for the replication of",
     "check the disks and the network of that range's replicas"},
    {"disk", 50 * MS, "waiting for",
     "check that disk (iostat -x); a sort or join that spills needs more work_mem"},
    {"remote", 500 * MS, "waiting for",
     "check both nodes and the network between them; a statement with many round trips should run "
     "where its rows are"},
    {"queue", 20 * MS, "waiting in",
     "have the tenant run fewer transactions at once, raise its --cpu-weight, or add nodes; or "
     "lift the pause or limit of its writes"},
    {"trigger", 10 * MS, "running", "speed up the trigger's function, or drop the trigger"},
    {"foreign_key", 10 * MS, "checking",
     "index the referencing columns, or change fewer referencing rows"},
    {"client", 1000 * MS, "waiting for",
     "fix the client or its network; the transaction stays open meanwhile"},
    {"sleep", 250 * MS, "waiting in",
     "remove pg_sleep(), unless it is intended; other pauses come from GLOBAL tables, schema "
     "changes and nodes that have failed"},
    {"job", 0, "waiting for", ""},
};

void facts_ask_causes(struct facts *s)
{
    uint64_t now_us = env_wall_us(s->plane->env),
             since_us = (now_us / TIME_STEP_US - WINDOW_STEPS) * TIME_STEP_US;

    s->waits_us = now_us - since_us;
    facts_survey_sql(
        s, (struct activity_query){.errors = true, .times = {TIMES_SUMMED, .since_us = since_us}},
        &s->causes);
}

static const char *statement_text(const struct facts *s, const struct time_fact *x)
{
    return arena_printf(s->a, "%s in database %s: %s",
                        doctor_client_text(s, x->role, x->application), x->database,
                        x->text[0] != '\0' ? doctor_shape_of(s, x->text) : "(unknown)");
}

/* ---- the CPU ---- */

static bool is_saturated(const Survey__Answer *m)
{
    return m != NULL && m->machine_total_us > 0 &&
           (m->machine_busy_us * 100 >= m->machine_total_us * SATURATED_PERCENT ||
            m->process_cpu_us * 100 >= (uint64_t)m->cores * 1000 * MS * SATURATED_PERCENT);
}

static bool is_any_saturated(const struct facts *s)
{
    for (size_t i = 0; i < s->survey_count; i++)
        if (is_saturated(s->surveys[i].answer))
            return true;
    return false;
}

/* NULL: no statement has run there. */
static const struct time_fact *largest_computation(const struct facts   *s,
                                                   const Survey__Answer *machine)
{
    for (size_t i = 0; i < s->causes.time_count; i++) {
        const struct time_fact *x = &s->causes.times[i];
        const Survey__Answer   *m = survey_of(s, &(struct cluster_node){.id = x->node});

        if (x->statement != 0 && strcmp(x->wait_class, "cpu") == 0 &&
            (m == NULL || m->boot == machine->boot))
            return x;
    }
    return NULL;
}

/* One finding for the nodes of a machine, at the first of them that is saturated. */
bool doctor_is_saturated(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    const Survey__Answer   *m = survey_of(s, n);
    const struct time_fact *top = is_saturated(m) ? largest_computation(s, m) : NULL;
    uint64_t                own_us = 0, others_us;

    if (top == NULL)
        return false;
    for (const struct node_survey *x = s->surveys; x < s->surveys + s->survey_count; x++) {
        if (x->answer == NULL || (x->answer != m && (m->boot == 0 || x->answer->boot != m->boot)))
            continue;
        if (x->node_id < n->id && is_saturated(x->answer))
            return false;
        own_us += x->answer->process_cpu_us;
    }
    others_us = m->machine_busy_us - MIN(m->machine_busy_us, own_us);
    out->what = arena_printf(
        s->a,
        "the CPU of node %" PRIu64
        " is saturated: LineraDB uses %.1f cores of its machine, and other processes %.1f",
        n->id, (double)own_us / 1e6, (double)others_us / 1e6);
    out->advice = "find the other processes (top), and move them or the node";
    if (own_us < others_us)
        return true;
    out->statement = doctor_history_of(s, top->statement) != NULL ? top->statement : 0;
    out->what = arena_printf(s->a, "%s; the statement that computes most is of %s", out->what,
                             statement_text(s, top));
    out->advice =
        "make the largest statements cheaper, or add cores; see " COMMAND("linera-admin waits");
    return true;
}

/* ---- slow statements ---- */

/* One statement in the window. */
struct timed {
    const struct time_fact *largest;
    const struct wait_class *class; /* of that part */
    const struct waiter *blocker;
    uint64_t             us, class_us;
    double               calls, usual_us; /* `usual_us` is 0 if it is not known */
    size_t               others;          /* slow statements with the same culprit */
};

static const struct wait_class *class_of(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        if (strcmp(classes[i].name, name) == 0)
            return &classes[i];
    return NULL;
}

/* `x` must have a known class. */
static const char *cause_text(const struct facts *s, const struct time_fact *x)
{
    const char *doing = class_of(x->wait_class)->doing;

    if (x->culprit[0] != '\0')
        return arena_printf(s->a, "%s %s", doing, x->culprit);
    return strstr(doing, "waiting") != NULL ? arena_printf(s->a, "%s (unknown)", doing) : doing;
}

/* Its mean before the last minute or two. */
static double usual_us(const struct facts *s, uint64_t id)
{
    const struct statement_info *x = doctor_history_of(s, id);
    struct statement_sample      recent =
        x != NULL ? statement_past_total(&x->past) : (struct statement_sample){0};

    if (x == NULL || x->calls < recent.calls + USUAL_CALLS_MIN || x->total_us <= recent.total_us)
        return 0;
    return (double)(x->total_us - recent.total_us) / (double)(x->calls - recent.calls);
}

/* `first` is the statement's largest part. */
static struct timed time_statement(const struct facts *s, const struct time_fact *first)
{
    struct timed t = {first, class_of(first->wait_class),
                      .usual_us = usual_us(s, first->statement)};

    for (const struct time_fact *x = first; x < s->causes.times + s->causes.time_count; x++) {
        if (x->statement != first->statement)
            continue;
        t.us += x->us;
        t.calls += x->calls;
        t.class_us += strcmp(x->wait_class, first->wait_class) == 0 ? x->us : 0;
    }
    return t;
}

static double mean_us(const struct timed *t, uint64_t us)
{
    return (double)us / MAX(t->calls, 1.0);
}

/* The lowest sync time of all nodes, if that explains the wait for replication; else 0. */
static uint64_t common_sync_us(const struct facts *s, const struct timed *t)
{
    uint64_t least_us = UINT64_MAX;

    for (size_t i = 0; i < s->node_count; i++)
        if (s->nodes[i].live && s->nodes[i].load.health.is_known)
            least_us = MIN(least_us, (uint64_t)s->nodes[i].load.health.indicators[INDICATOR_SYNC]);
    return t->class == class_of("replication") && least_us != UINT64_MAX &&
                   indicator_is_bad(INDICATOR_SYNC, least_us, 0) &&
                   (double)(SYNC_SHARE * least_us) >= mean_us(t, t->class_us)
               ? least_us
               : 0;
}

/* Applications wait for these on purpose, as in an election. */
static bool waits_for_advisory_lock(const struct timed *t)
{
    return strcmp(t->largest->culprit, CULPRIT_ADVISORY_LOCK) == 0;
}

static bool is_slow(const struct facts *s, const struct timed *t, double factor)
{
    double call_us = mean_us(t, t->us);

    if (t->class == NULL || t->class->slow_us == 0 || t->class_us < NOTABLE_US ||
        waits_for_advisory_lock(t))
        return false;
    if (t->usual_us > 0 && t->calls >= REPEATED_CALLS &&
        call_us >= factor * factor * SLOWER_FACTOR * t->usual_us &&
        call_us >= t->usual_us + factor * SLOWER_US)
        return true;
    if (t->class == class_of("cpu") && t->calls < REPEATED_CALLS) /* such as a load or a report */
        return t->class_us >= RUNAWAY_US;
    return common_sync_us(s, t) != 0 ||
           mean_us(t, t->class_us) >= factor * (double)t->class->slow_us;
}

/* It keeps half a session busy, and is either slowish or most of all the work. That may be intended. */
static bool is_busy(const struct facts *s, const struct timed *t, double factor)
{
    uint64_t all_us = 0;

    if (t->class == NULL || t->class->slow_us == 0 || 2 * t->class_us < s->waits_us ||
        is_slow(s, t, factor))
        return false;
    for (size_t i = 0; i < s->causes.time_count; i++)
        all_us += s->causes.times[i].us;
    return mean_us(t, t->class_us) >= factor * BUSY_CALL_US || 2 * t->class_us >= all_us;
}

/* A short wait does not explain the statement's earlier ones. */
static bool is_waiting_in(const struct facts *s, const struct waiter *w, const struct timed *t)
{
    const struct time_fact *x = t->largest;

    return w->wait != NULL && w->session != NULL && w->session->database_oid == x->database_oid &&
           (double)w->wait->lock->waited_us >=
               MAX(mean_us(t, t->class_us) / 4, (double)t->class->slow_us) &&
           strcmp(lock_object(s->tables, s->a, w->wait->lock), x->culprit) == 0 &&
           strcmp(doctor_shape_of(s, w->session->query), doctor_shape_of(s, x->text)) == 0;
}

/* The session that blocks a call of the statement now, directly or not; or NULL. */
static const struct waiter *find_blocker(const struct facts *s, const struct timed *t)
{
    const struct waiter *root = NULL;

    for (size_t i = 0; i < s->waiter_count && t->class == class_of("lock"); i++) {
        root = s->waiters[i].depth == 0 ? &s->waiters[i] : root;
        if (root != NULL && root->session != NULL && is_waiting_in(s, &s->waiters[i], t))
            return root;
    }
    return NULL;
}

/* Only the rule "blocker" advises to end a session. */
static const char *name_blocker(const struct facts *s, const struct waiter *x, struct finding *out)
{
    out->session = x->process_id;
    return arena_printf(
        s->a, ", which session %" PRIu32 " (%s%s%s; %s) holds; its last statement: %s",
        x->process_id, x->session->user, x->session->application_name[0] != '\0' ? ", " : "",
        x->session->application_name, x->session->state, doctor_shape_of(s, x->session->query));
}

/* What else explains a statement's computing. */
static const char *work_text(const struct facts *s, const struct timed *t, struct finding *out)
{
    const struct statement_info *history = doctor_history_of(s, t->largest->statement);
    struct statement_sample      recent =
        history != NULL ? statement_past_total(&history->past) : (struct statement_sample){0};
    const char *scan = doctor_full_scan_of(s, t->largest->statement), *text = "";

    if (strcasecmp(t->largest->text, "commit") == 0) {
        out->advice = "a commit computes for large writes, for deferred constraints, and for each "
                      "session that listens to its notifications";
        return "";
    }
    if (t->calls >= REPEATED_CALLS && mean_us(t, t->us) < BUSY_CALL_US) {
        text = arena_printf(s->a, ", %.0f times a second", t->calls * 1e6 / (double)s->waits_us);
        out->advice = "run it less often: look for a loop in the client that one statement could "
                      "replace, or for polling and retries without a pause";
    }
    if (scan != NULL) {
        text = arena_printf(s->a, "%s, with a %s", text, scan);
        out->advice = "add an index, or write the condition so that it can use one: a cast or a "
                      "function around a column prevents that";
    }
    if (recent.calls > 0 && recent.rows >= MANY_ROWS * recent.calls) {
        text =
            arena_printf(s->a, "%s, for %" PRIu64 " rows a call", text, recent.rows / recent.calls);
        out->advice = "have it return or change fewer rows at once: add a LIMIT or a condition, or "
                      "work in batches";
    }
    return text;
}

static struct finding describe(const struct facts *s, const struct timed *t)
{
    const struct time_fact      *x = t->largest;
    const struct statement_info *history = doctor_history_of(s, x->statement);
    struct finding               f = {.node = x->node,
                                      .statement = history != NULL && history->calls > 0 ? x->statement : 0,
                                      .text_of = x->statement,
                                      .advice = t->class->advice};
    const char                  *details = t->blocker != NULL ? name_blocker(s, t->blocker, &f)
                                           : t->class == class_of("cpu") ? work_text(s, t, &f)
                                                                         : "";
    const char                  *cause = arena_printf(s->a, "%s%s", cause_text(s, x), details);
    const char                  *took = t->calls < 1
                                            ? "has not finished"
                                            : arena_printf(s->a, "takes %s", doctor_duration(s, mean_us(t, t->us)));

    if (common_sync_us(s, t) != 0) {
        cause = arena_printf(s->a, "waiting for log syncs, which take at least %s on every node",
                             doctor_duration(s, (double)common_sync_us(s, t)));
        f.advice = "check the disks (iostat -x), and what they have in common";
    }
    if (t->calls >= 1 && t->usual_us > 0 && mean_us(t, t->us) >= 2 * t->usual_us)
        took = arena_printf(s->a, "%s instead of %s", took, doctor_duration(s, t->usual_us));
    f.what = arena_printf(
        s->a, "a statement%s %s, and spends %" PRIu64 "%% of its time %s%s; it is of %s%s",
        x->node != 0 && s->node_count > 1 ? arena_printf(s->a, " at node %" PRIu64, x->node) : "",
        took, 100 * t->class_us / t->us, cause,
        doctor_changes_text(s, x->statement, x->database, 0), statement_text(s, x),
        t->others > 0 ? arena_printf(s->a, "; %zu more statement%s the same cause", t->others,
                                     t->others == 1 ? " has" : "s have")
                      : "");
    return f;
}

static bool is_first_of_statement(const struct facts *s, const struct time_fact *x)
{
    for (const struct time_fact *earlier = s->causes.times; earlier < x; earlier++)
        if (earlier->statement == x->statement)
            return false;
    return x->statement != 0;
}

/* Statements that only compute have no common cause. */
static bool has_same_cause(const struct timed *a, const struct timed *b)
{
    return a->class == b->class && a->blocker == b->blocker && a->largest->culprit[0] != '\0' &&
           strcmp(a->largest->culprit, b->largest->culprit) == 0;
}

static size_t find_statements(const struct facts *s,
                              bool is_reported(const struct facts *, const struct timed *, double),
                              struct finding *out)
{
    struct timed slow[WORKLOAD_SHOWN];
    double       factor = is_any_saturated(s) ? SATURATED_FACTOR : 1;
    size_t       count = 0;

    for (size_t i = 0; i < s->causes.time_count && s->causes.times[i].us >= NOTABLE_US / 4; i++) {
        struct timed t;
        size_t       at = 0;

        if (!is_first_of_statement(s, &s->causes.times[i]))
            continue;
        t = time_statement(s, &s->causes.times[i]);
        if (!is_reported(s, &t, factor))
            continue;
        t.blocker = find_blocker(s, &t);
        while (at < count && !has_same_cause(&slow[at], &t))
            at++;
        if (at < count)
            slow[at].others++;
        else if (count < WORKLOAD_SHOWN)
            slow[count++] = t;
    }
    for (size_t i = 0; i < count; i++)
        out[i] = describe(s, &slow[i]);
    return count;
}

size_t doctor_finds_slow_statements(const struct facts *s, struct finding *out)
{
    return find_statements(s, is_slow, out);
}

size_t doctor_finds_busy_statements(const struct facts *s, struct finding *out)
{
    return find_statements(s, is_busy, out);
}

/* ---- work that is no statement ---- */

void doctor_add_job_waits(const struct facts *s, uint64_t job, struct finding *out)
{
    const char *name = arena_printf(s->a, APPLICATION_OF_JOB, (unsigned long long)job);

    for (size_t i = 0; i < s->causes.time_count; i++) {
        const struct time_fact *x = &s->causes.times[i];

        if (x->statement != 0 || x->us < NOTABLE_US || strcmp(x->application, name) != 0 ||
            class_of(x->wait_class) == NULL)
            continue;
        out->what =
            arena_printf(s->a, "%s; it spends most of its time %s", out->what, cause_text(s, x));
        out->advice =
            class_of(x->wait_class) == class_of("cpu")
                ? "check that the tables have indexes for the source's keys, and no costly triggers"
                : class_of(x->wait_class)->advice;
        return;
    }
}

size_t doctor_finds_connection_churn(const struct facts *s, struct finding *out)
{
    size_t count = 0;

    for (size_t i = 0; i < s->causes.time_count && count < WORKLOAD_SHOWN; i++) {
        const struct time_fact *x = &s->causes.times[i];
        double                  rate = x->calls * 1e6 / (double)s->waits_us;

        if (strcmp(x->culprit, CULPRIT_LOGIN) == 0 && rate >= CHURN_PER_SECOND &&
            x->calls >= 2 * (double)s->activity.session_count)
            out[count++] = (struct finding){
                .what =
                    arena_printf(s->a, "%s opens %.0f connections a second to database %s",
                                 doctor_client_text(s, x->role, x->application), rate, x->database),
                .advice = "give the client a connection pool"};
    }
    return count;
}

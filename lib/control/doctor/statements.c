/* The doctor's rules on the histories of statements: retries and plans. */
#include <inttypes.h>

#include "base/format.h"
#include "base/sort.h"
#include "control/doctor/rules.h"
#include "sql/catalog/catalog.h"
#include "sql/session/session.h"

enum {
    IN_USE_US = 5 * STATEMENT_FINE_US,
    SLOWER_FACTOR = 3,
    SLOWER_US = 200,
    SLOWER_RUNS = 5,
    OVERLAP_US = 1000 * 1000, /* of two plans, while all sessions replace theirs */
    REGRESSION_SHOWN_S = DAY_S,
    SCAN_RUNS = 10,
};

/* ---- naming statements ---- */

/* With its texts. NULL: they were not requested, or the statement has been evicted. */
static const struct statement_info *details_of(const struct facts *s, uint64_t id)
{
    for (size_t i = 0; i < s->named_statements.statement_count; i++)
        if (s->named_statements.statements[i].id == id)
            return &s->named_statements.statements[i];
    return NULL;
}

const struct statement_info *doctor_history_of(const struct facts *s, uint64_t id)
{
    for (size_t i = 0; i < s->histories.statement_count; i++)
        if (s->histories.statements[i].id == id)
            return &s->histories.statements[i];
    return NULL;
}

const char *doctor_statement_text(const struct facts *s, uint64_t id)
{
    const struct statement_info *details = details_of(s, id);

    return details != NULL ? doctor_shape_of(s, details->text) : "(unknown)";
}

const char *doctor_full_scan_of(const struct facts *s, uint64_t id)
{
    const struct statement_info *details = details_of(s, id);
    const char                  *start =
        details != NULL && details->plan != NULL ? strstr(details->plan, "Seq Scan on ") : NULL;
    const char *end = start != NULL ? strstr(start, "  (cost=") : NULL;

    return end != NULL ? arena_cstr(s->a, slice_make(start, (size_t)(end - start))) : NULL;
}

const char *doctor_duration(const struct facts *s, double us)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(s->a)};

    format_duration_us(&text, (uint64_t)us);
    return arena_strdup(s->a, buf_cstr(&text));
}

/* ---- one finding for many statements ---- */

/* Evidence against a statement. Those with the same subject make one finding. */
struct suspect {
    const struct statement_info *statement;
    const char                  *detail; /* the subject is this, the database and the role */
    uint64_t                     weight;
    uint64_t                     sum, count; /* of its subject, after heaviest_subjects() */
};

struct suspects {
    struct suspect *items;
    size_t          count, capacity;
};

static void add_suspect(const struct facts *s, struct suspects *l, const struct statement_info *x,
                        const char *detail, uint64_t weight)
{
    ARENA_GROW(s->a, l->items, l->count, l->capacity);
    l->items[l->count++] = (struct suspect){x, detail, weight, weight, 1};
}

static int compare_subjects(const void *a, const void *b, void *ctx)
{
    const struct suspect *x = a, *y = b;
    int                   order = strcmp(x->detail, y->detail);

    (void)ctx;
    order = order != 0 ? order : strcmp(x->statement->database, y->statement->database);
    return order != 0 ? order : strcmp(x->statement->user, y->statement->user);
}

static int compare_sums(const void *a, const void *b, void *ctx)
{
    const struct suspect *x = a, *y = b;

    (void)ctx;
    return (x->sum < y->sum) - (x->sum > y->sum);
}

/* Keep the heaviest suspect of each subject, and sort them by the sums of their subjects. */
static void heaviest_subjects(const struct facts *s, struct suspects *l)
{
    size_t kept = 0;

    sort_stable(arena_heap(s->a), l->items, l->count, sizeof *l->items, compare_subjects, NULL);
    for (size_t i = 0; i < l->count; i++) {
        struct suspect x = l->items[i], *last = &l->items[kept > 0 ? kept - 1 : 0];

        if (kept == 0 || compare_subjects(last, &x, NULL) != 0) {
            l->items[kept++] = x;
            continue;
        }
        last->sum += x.weight;
        last->count++;
        if (x.weight > last->weight) {
            last->statement = x.statement;
            last->weight = x.weight;
        }
    }
    l->count = kept;
    sort_stable(arena_heap(s->a), l->items, l->count, sizeof *l->items, compare_sums, NULL);
}

static const char *statements_text(const struct facts *s, const struct suspect *x)
{
    if (x->count == 1)
        return arena_printf(s->a, "the statement: %s", doctor_statement_text(s, x->statement->id));
    return arena_printf(s->a, "the most frequent of %" PRIu64 " statements: %s", x->count,
                        doctor_statement_text(s, x->statement->id));
}

/* ---- retries ---- */

static uint64_t count_retried(const struct facts *s, const struct statement_info *like)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < s->histories.statement_count; i++) {
        const struct statement_info *x = &s->histories.statements[i];

        if (strcmp(x->user, like->user) == 0 && strcmp(x->database, like->database) == 0)
            sum += x->past.retries.retried;
    }
    return sum;
}

static struct finding describe_no_retry(const struct facts *s, const struct suspect *x)
{
    const struct statement_info *top = x->statement;

    return (struct finding){
        .statement = top->id,
        .text_of = top->id,
        .what = arena_printf(s->a,
                             "role %s did not retry at least %" PRIu64
                             " transaction%s that failed with 40001 in database %s; %s",
                             top->user, x->sum, x->sum == 1 ? "" : "s", top->database,
                             statements_text(s, x)),
        .advice = arena_printf(
            s->a,
            "make the application retry; or, if it was written for PostgreSQL's default, READ "
            "COMMITTED, run this and reconnect: " COMMAND(
                "ALTER ROLE %s SET default_transaction_isolation = 'read committed'"),
            doctor_quote(s, top->user))};
}

size_t doctor_finds_missing_retries(const struct facts *s, struct finding *out)
{
    struct suspects l = {0};
    size_t          count = 0;

    for (size_t i = 0; i < s->histories.statement_count; i++) {
        const struct statement_info *x = &s->histories.statements[i];

        if (x->past.retries.abandoned > 0)
            add_suspect(s, &l, x, "", x->past.retries.abandoned);
    }
    heaviest_subjects(s, &l);
    for (size_t i = 0; i < l.count && count < WORKLOAD_SHOWN; i++)
        if (l.items[i].sum > count_retried(s, l.items[i].statement))
            out[count++] = describe_no_retry(s, &l.items[i]);
    return count;
}

/* ---- plans ---- */

/* NULL: the statement has not run lately. */
static const struct statement_plan *plan_in_use(const struct facts          *s,
                                                const struct statement_info *x)
{
    return x->past.plan_count > 0 &&
                   x->past.plans->last_seen_us > sql_now_us(s->plane->env) - IN_USE_US
               ? x->past.plans
               : NULL;
}

static bool is_much_slower(double us, double former_us)
{
    return us >= SLOWER_FACTOR * former_us && us >= former_us + SLOWER_US;
}

/* The latest earlier plan that has run often enough to be compared. NULL: none. */
static const struct statement_plan *former_plan(const struct statement_info *x)
{
    for (size_t i = 1; i < x->past.plan_count; i++)
        if (x->past.plans[i].runs >= SLOWER_RUNS)
            return &x->past.plans[i];
    return NULL;
}

/* Lock waits and a busy machine raise the mean, but not the time of the fastest run. */
static bool has_regressed(const struct facts *s, const struct statement_info *x)
{
    const struct statement_plan *now = plan_in_use(s, x), *former = former_plan(x);

    return now != NULL && former != NULL && !now->is_variant && now->runs >= SLOWER_RUNS &&
           former->first_seen_us < now->first_seen_us &&
           former->last_seen_us - OVERLAP_US <= now->first_seen_us &&
           now->first_seen_us > sql_now_us(s->plane->env) - REGRESSION_SHOWN_S * INT64_C(1000000) &&
           is_much_slower(statement_plan_mean_us(now), statement_plan_mean_us(former)) &&
           is_much_slower((double)now->min_us, (double)former->min_us);
}

/* "": it was not saved. */
static const char *plan_text(const struct facts *s, const struct statement_info *x,
                             const struct statement_plan *plan)
{
    const struct statement_info *details = details_of(s, x->id);

    for (size_t i = 0; details != NULL && i < details->past.plan_count; i++) {
        const struct statement_plan *p = &details->past.plans[i];

        if (p->identity == plan->identity && p->text != NULL)
            return p->text;
    }
    return "";
}

/* " (Seq Scan on t)": the first operator of a plan that the other plan lacks; "": none. */
static const char *own_operator(const struct facts *s, const char *plan, const char *other)
{
    static const char costs[] = "  (cost=";

    for (const char *end = strstr(plan, costs); end != NULL; end = strstr(end + 1, costs)) {
        const char *start = end;
        int         size;

        while (start > plan && start[-1] != '\n')
            start--;
        start += strspn(start, " ->");
        size = (int)MAX(end - start, 0);
        if (strstr(other, arena_printf(s->a, "%.*s%s", size, start, costs)) == NULL)
            return arena_printf(s->a, " (%.*s)", size, start);
    }
    return "";
}

static struct finding describe_regression(const struct facts *s, const struct statement_info *x)
{
    const struct statement_plan *plan = x->past.plans, *earlier = former_plan(x);
    const char                  *now = plan_text(s, x, plan), *former = plan_text(s, x, earlier);
    const char                  *changes = doctor_changes_text(s, x->id, x->database, 0);

    return (struct finding){
        .statement = x->id,
        .text_of = x->id,
        .what = arena_printf(
            s->a,
            "a statement of role %s in database %s takes %s with its new plan%s, "
            "and took %s with its former plan%s%s%s: %s",
            x->user, x->database, doctor_duration(s, statement_plan_mean_us(plan)),
            own_operator(s, now, former), doctor_duration(s, statement_plan_mean_us(earlier)),
            own_operator(s, former, now), changes, changes[0] != '\0' ? "; the statement" : "",
            doctor_statement_text(s, x->id)),
        .advice = arena_printf(
            s->a,
            "compare the plans: " COMMAND(
                "linera-admin statement show %016" PRIx64) "; then undo the change that has caused "
                                                           "it, such as a dropped index, or "
                                                           "ANALYZE the tables",
            x->id)};
}

size_t doctor_finds_worse_plans(const struct facts *s, struct finding *out)
{
    struct suspects l = {0};
    size_t          count = 0;

    for (size_t i = 0; i < s->histories.statement_count; i++) {
        const struct statement_info *x = &s->histories.statements[i];

        if (has_regressed(s, x))
            add_suspect(s, &l, x, "", x->past.plans->total_us);
    }
    sort_stable(arena_heap(s->a), l.items, l.count, sizeof *l.items, compare_sums, NULL);
    for (; count < MIN(l.count, (size_t)WORKLOAD_SHOWN); count++)
        out[count] = describe_regression(s, l.items[count].statement);
    return count;
}

/* Advice is outdated once the table has got another index. */
static bool is_advice_current(const struct facts *s, const struct statement_advice *x)
{
    const struct table_desc *t =
        x->create_index != NULL ? tables_with_oid(s->tables, x->table_oid) : NULL;

    return t != NULL && t->next_key_id <= x->next_key_id;
}

static struct finding describe_scans(const struct facts *s, const struct suspect *x)
{
    const struct statement_info   *top = x->statement;
    const struct statement_advice *advice = &top->past.plans->advice;

    return (struct finding){
        .statement = top->id,
        .text_of = top->id,
        .what = arena_printf(s->a,
                             "role %s has scanned all of %s (about %" PRIu64 " rows) %" PRIu64
                             " times for a few of its rows; %s",
                             top->user, tables_name_of(s->tables, s->a, advice->table_oid),
                             advice->table_rows, x->sum, statements_text(s, x)),
        .advice =
            arena_printf(s->a, "in database %s, run: " COMMAND("%s"), top->database, x->detail)};
}

size_t doctor_finds_full_scans(const struct facts *s, struct finding *out)
{
    struct suspects l = {0};
    size_t          count = 0;

    for (size_t i = 0; i < s->histories.statement_count; i++) {
        const struct statement_info *x = &s->histories.statements[i];
        const struct statement_plan *p = plan_in_use(s, x);

        if (p != NULL && is_advice_current(s, &p->advice))
            add_suspect(s, &l, x, p->advice.create_index, p->runs);
    }
    heaviest_subjects(s, &l);
    for (; count < MIN(l.count, (size_t)WORKLOAD_SHOWN) && l.items[count].sum >= SCAN_RUNS; count++)
        out[count] = describe_scans(s, &l.items[count]);
    return count;
}

/* ---- facts ---- */

void facts_ask_histories(struct facts *s)
{
    int64_t               now_us = sql_now_us(s->plane->env);
    struct history_query  recent = {now_us - now_us % STATEMENT_FINE_US - STATEMENT_FINE_US,
                                    STATEMENT_FINE_US, .is_summed = true};
    struct activity_query q = {.statements = true, .without_text = true, .history = &recent};

    facts_survey_sql(s, q, &s->histories);
}

/* Texts are most of the size of statistics. So the rules first run without them, to select the few
 * statements whose texts are needed. */
void facts_name_statements(struct facts *s)
{
    static workload_rule *const rules[] = {
        doctor_finds_error_bursts,    doctor_finds_reached_limits, doctor_finds_missing_retries,
        doctor_finds_worse_plans,     doctor_finds_full_scans,     doctor_finds_slow_statements,
        doctor_finds_busy_statements, doctor_finds_lost_rows};
    struct history_query  none = {INT64_MAX, STATEMENT_FINE_US, .is_summed = true};
    uint64_t              ids[ARRAY_LEN(rules) * WORKLOAD_SHOWN];
    struct activity_query q = {.statements = true, .statement_ids = ids, .history = &none};

    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        struct finding found[WORKLOAD_SHOWN];

        for (size_t k = 0, count = rules[i](s, found); k < count; k++)
            ids[q.statement_count++] = found[k].text_of;
    }
    if (q.statement_count > 0)
        facts_survey_sql(s, q, &s->named_statements);
}

/* The doctor's rules on the error counts (env/error_counts.h). */
#include <inttypes.h>
#include <stdlib.h>

#include "base/hmap.h"
#include "base/sort.h"
#include "control/doctor/rules.h"

enum {
    BURST_ERRORS = 10,
    BURST_PERCENT = 1,            /* of a statement's calls */
    CONSTRAINT_BURST_PERCENT = 5, /* clients use constraints to check their input */
    CONFLICT_BURST_PERCENT = 50,  /* clients are expected to retry conflicts */
    CONSEQUENCES = 5,
    BROKEN_LINKS = 9, /* one fault ends a connection of each class, in both directions */
    REFUSED_LOGINS = 5,
    ENDED_SESSIONS = 5,
    DISCONNECTIONS = 100, /* killing a client program or a node ends all its sessions */
    LIMIT_ERRORS = 3,     /* one statement may simply be too large */
    RETRYING_US = 20 * 1000 * 1000,
    ONSET_US = 60 * 1000 * 1000, /* from a change to the first error that it causes */
};

/* The recent errors that make one finding. */
struct burst {
    const struct error_fact *largest;
    const char              *key;
    uint64_t                 sum, parts;
    uint64_t                 same_cause, same_statement; /* the errors that share the largest's */
};

/* Returns the key of the error's burst; NULL: it belongs to none. */
typedef const char *select_fn(const struct facts *s, const struct error_count *x);
/* False: the burst is too small. */
typedef bool        describe_fn(const struct facts *s, const struct burst *b, struct finding *out);

static int compare_bursts(const void *a, const void *b, UNUSED void *ctx)
{
    const struct burst *x = a, *y = b;

    return (x->sum < y->sum) - (x->sum > y->sum);
}

/* The errors are sorted, so the first of a burst is its largest part. */
static size_t find_bursts(const struct facts *s, select_fn *select, describe_fn *describe,
                          struct finding *out)
{
    struct burst *all = ARENA_ARRAY(s->a, struct burst, s->causes.error_count + 1);
    size_t        count = 0, shown = 0;
    struct hmap   by_key;

    hmap_init(&by_key, arena_heap(s->a));
    for (size_t i = 0; i < s->causes.error_count && s->causes.errors[i].count.recent > 0; i++) {
        const struct error_fact *x = &s->causes.errors[i];
        const char              *key = select(s, &x->count);
        struct burst            *b = key != NULL ? hmap_get(&by_key, slice_cstr(key)) : NULL;

        if (key == NULL)
            continue;
        if (b == NULL) {
            *(b = &all[count++]) = (struct burst){x, .key = key};
            hmap_put(&by_key, slice_cstr(key), b);
        }
        b->sum += x->count.recent;
        b->parts++;
        if (strcmp(x->count.of.cause, b->largest->count.of.cause) == 0)
            b->same_cause += x->count.recent;
        if (x->count.of.statement == b->largest->count.of.statement)
            b->same_statement += x->count.recent;
    }
    hmap_deinit(&by_key);
    sort_stable(arena_heap(s->a), all, count, sizeof *all, compare_bursts, NULL);
    for (size_t i = 0; i < count && shown < WORKLOAD_SHOWN; i++) {
        out[shown] = (struct finding){0};
        shown += describe(s, &all[i], &out[shown]);
    }
    return shown;
}

static bool is_from(const struct error_count *x, const char *source)
{
    return strcmp(x->of.source, source) == 0;
}

/* Other rules report the state of disks, nodes and sequences. */
static bool is_of_limit(const struct error_count *x)
{
    enum budget_id id = budget_by_name(x->of.budget);

    return id != BUDGET_NONE && id != BUDGET_DISK && id != BUDGET_NODE_CONNECTIONS &&
           id != BUDGET_SEQUENCE && id != BUDGET_LOGIN_ATTEMPTS;
}

const char *doctor_client_text(const struct facts *s, const char *role, const char *application)
{
    if (role[0] == '\0')
        return "an unknown role";
    return application[0] == '\0'
               ? arena_printf(s->a, "role %s", role)
               : arena_printf(s->a, "role %s (application %s)", role, application);
}

static const char *advise(const struct facts *s, const struct error_cause *x, const char *otherwise)
{
    enum budget_id id = budget_by_name(x->budget);

    return id != BUDGET_NONE    ? budget_remedy(s->a, id, x->object)
           : x->hint[0] != '\0' ? x->hint
                                : otherwise;
}

static const char *name_statement(const struct facts *s, const struct burst *b, struct finding *out)
{
    uint64_t                     id = b->largest->count.of.statement;
    const struct statement_info *history = doctor_history_of(s, id);

    out->text_of = id;
    out->statement = history != NULL && history->calls > 0 ? id : 0;
    if (id == 0)
        return "";
    return b->same_statement == b->sum
               ? arena_printf(s->a, "; the statement: %s", doctor_statement_text(s, id))
               : arena_printf(s->a, "; the statement of %" PRIu64 " of them: %s", b->same_statement,
                              doctor_statement_text(s, id));
}

/* ---- statements ---- */

/* The usual causes of a burst, by prefix of the SQLSTATE. The first match counts. */
static const struct {
    const char *sqlstates[4], *text;
} usual_causes[] = {
    {{"23505"},
     "if the key comes from a sequence, that sequence is behind the table's rows, as after an "
     "import: advance it with setval(); otherwise the client repeats its writes"},
    {{"23514"},
     "the client's data fails a check, or fits no partition: correct the data, or create the "
     "partition"},
    {{"0A000"},
     "use another feature; but if a schema change has invalidated a prepared statement, make the "
     "client prepare it again, or reconnect"},
    {{"08"},
     "the client, or a proxy before it, closes connections while their statements run: raise its "
     "timeout, or speed the statement up"},
    {{"23"}, "the client's data violates the schema: check what has changed in either"},
    {{"22003", "22001"}, "a value has outgrown its column or type: widen that"},
    {{"22007", "22008", "22021", "22P05"},
     "check the client's data, and its settings for dates and encodings"},
    {{"22"}, "check the values that the statement gets, and what has changed"},
    {{"25P02"},
     "the client keeps using a transaction that has failed: make it or its pool send ROLLBACK "
     "after an error"},
    {{"25006"},
     "the transaction is read-only: check default_transaction_read_only of the role and the "
     "database"},
    {{"26000", "42P05", "34000"},
     "the client and its session disagree on prepared statements or cursors, as behind a pooler in "
     "transaction mode"},
    {{"40P01"}, "transactions lock the same rows in different orders: make them use one order"},
    {{"40001"}, "transactions conflict too often: make them shorter, or use SELECT FOR UPDATE"},
    {{"42501"},
     "GRANT the privilege, or correct the row security policy; a table that was created again has "
     "lost its grants"},
    {{"42P01", "42703", "42883", "3F000"},
     "the client and the schema disagree: check the last migration, and the role's search_path"},
    {{"55P03", "57014"},
     "it gave up after a timeout: linera-admin waits shows what it had waited for"},
    {{"53100", "58", "XX"}, "a node has a problem: see the other findings, and its log"},
    {{""}, "the client has the error messages"},
};

static const char *usual_cause(const char *sqlstate)
{
    for (size_t i = 0;; i++)
        for (size_t k = 0;
             k < ARRAY_LEN(usual_causes[i].sqlstates) && usual_causes[i].sqlstates[k] != NULL; k++)
            if (slice_starts_with(slice_cstr(sqlstate), slice_cstr(usual_causes[i].sqlstates[k])))
                return usual_causes[i].text;
}

/* A few errors 25P02 normally follow each other error of that role. */
static bool is_consequence(const struct facts *s, const struct error_count *x)
{
    uint64_t own = 0, others = 0;

    if (strcmp(x->of.sqlstate, "25P02") != 0)
        return false;
    for (const struct error_fact *y = s->causes.errors;
         y < s->causes.errors + s->causes.error_count; y++)
        if (y->count.of.role_oid == x->of.role_oid)
            *(strcmp(y->count.of.sqlstate, "25P02") == 0 ? &own : &others) += y->count.recent;
    return own <= CONSEQUENCES * others;
}

/* Whether enough calls of its statement fail with that SQLSTATE, in whichever application. */
static bool is_frequent(const struct facts *s, const struct error_count *x)
{
    const struct statement_info *history = doctor_history_of(s, x->of.statement);
    uint64_t calls = history != NULL ? statement_past_total(&history->past).calls : 0, failed = 0;
    bool     is_conflict = strcmp(x->of.sqlstate, "40001") == 0;
    uint64_t percent = is_conflict                             ? CONFLICT_BURST_PERCENT
                       : strncmp(x->of.sqlstate, "23", 2) == 0 ? CONSTRAINT_BURST_PERCENT
                                                               : BURST_PERCENT;

    if (calls == 0)
        return !is_conflict;
    for (const struct error_fact *y = s->causes.errors;
         y < s->causes.errors + s->causes.error_count && y->count.recent > 0 &&
         failed * 100 < calls * percent;
         y++)
        if (y->count.of.statement == x->of.statement &&
            strcmp(y->count.of.sqlstate, x->of.sqlstate) == 0)
            failed += y->count.recent;
    return failed * 100 >= calls * percent;
}

static const char *select_failure(const struct facts *s, const struct error_count *x)
{
    if (!is_from(x, "statement") || is_of_limit(x) || is_consequence(s, x) || !is_frequent(s, x))
        return NULL;
    return arena_printf(s->a, "%s %u %u", x->of.sqlstate, x->of.role_oid, x->of.database_oid);
}

static bool describe_failures(const struct facts *s, const struct burst *b, struct finding *out)
{
    const struct error_cause *x = &b->largest->count.of;
    const char               *cause = b->same_cause == b->sum ? x->cause
                                                              : arena_printf(s->a, "%" PRIu64 " of them: %s",
                                                                             b->same_cause, x->cause);

    out->what = arena_printf(
        s->a, "role %s got %" PRIu64 " errors %s (%s) in database %s in the last two minutes%s%s",
        x->role, b->sum, x->sqlstate, cause, x->database,
        doctor_changes_text(s, x->statement, x->database, b->largest->count.first_us - ONSET_US),
        name_statement(s, b, out));
    out->advice =
        advise(s, x,
               x->statement == 0
                   ? usual_cause(x->sqlstate)
                   : arena_printf(s->a,
                                  "%s; compare linera-admin events with: " COMMAND(
                                      "linera-admin statement history --statement %016" PRIx64),
                                  usual_cause(x->sqlstate), x->statement));
    return b->sum >= BURST_ERRORS;
}

size_t doctor_finds_error_bursts(const struct facts *s, struct finding *out)
{
    return find_bursts(s, select_failure, describe_failures, out);
}

/* ---- limits ---- */

static const char *select_limit(const struct facts *s, const struct error_count *x)
{
    return is_of_limit(x) ? arena_printf(s->a, "%s %s", x->of.budget, x->of.object) : NULL;
}

static bool describe_limit(const struct facts *s, const struct burst *b, struct finding *out)
{
    const struct error_cause *x = &b->largest->count.of;
    enum budget_id            id = budget_by_name(x->budget);
    const char               *holder =
        x->object[0] != '\0'
                          ? x->object
                          : arena_printf(s->a, "%" PRIu64, b->largest->node != 0 ? b->largest->node : s->self);

    out->what = arena_printf(
        s->a, "%s has refused %" PRIu64 " %s%s of %s in the last two minutes: %s%s",
        doctor_describe_budget(s, id, holder), b->sum, x->source, b->sum == 1 ? "" : "s",
        doctor_client_text(s, x->role, x->application), x->cause, name_statement(s, b, out));
    out->advice = budget_remedy(s->a, id, holder);
    return b->sum >= (id == BUDGET_DISK_QUOTA ? 1 : LIMIT_ERRORS);
}

size_t doctor_finds_reached_limits(const struct facts *s, struct finding *out)
{
    return find_bursts(s, select_limit, describe_limit, out);
}

/* ---- logins and sessions ---- */

/* Not by role, so that guessing many names is one burst. */
static const char *select_login(UNUSED const struct facts *s, const struct error_count *x)
{
    return is_from(x, "login") && !is_of_limit(x) ? x->of.cause : NULL;
}

static bool describe_logins(const struct facts *s, const struct burst *b, struct finding *out)
{
    const struct error_cause *x = &b->largest->count.of;

    out->node = b->largest->node;
    out->what = arena_printf(
        s->a, "%" PRIu64 " logins were refused in the last two minutes, %s %s%s%s: %s", b->sum,
        b->parts == 1 ? "all of" : "most often of", doctor_client_text(s, x->role, x->application),
        x->database[0] != '\0' ? " to database " : "", x->database, x->cause);
    out->advice = advise(s, x,
                         "correct the client's settings, or the account; the lines \"login "
                         "refused\" in the node's log have the client's address");
    return b->sum >= REFUSED_LOGINS;
}

size_t doctor_finds_refused_logins(const struct facts *s, struct finding *out)
{
    return find_bursts(s, select_login, describe_logins, out);
}

static const char *select_session(const struct facts *s, const struct error_count *x)
{
    return is_from(x, "session") && !is_of_limit(x)
               ? arena_printf(s->a, "%s %u", x->of.sqlstate, x->of.role_oid)
               : NULL;
}

static bool describe_sessions(const struct facts *s, const struct burst *b, struct finding *out)
{
    const struct error_cause *x = &b->largest->count.of;
    bool is_common = strcmp(x->sqlstate, "08006") == 0 || strcmp(x->sqlstate, "57P01") == 0;

    out->what = arena_printf(
        s->a,
        "%" PRIu64 " sessions of %s in database %s have ended with %s in the last two minutes: %s",
        b->sum, doctor_client_text(s, x->role, x->application), x->database, x->sqlstate, x->cause);
    out->advice = advise(s, x,
                         "fix the client, or change the setting that ends them; " COMMAND(
                             "linera-admin errors") " shows when it began");
    return b->sum >= (is_common ? DISCONNECTIONS : ENDED_SESSIONS);
}

size_t doctor_finds_ended_sessions(const struct facts *s, struct finding *out)
{
    return find_bursts(s, select_session, describe_sessions, out);
}

/* ---- jobs and links ---- */

static bool keeps_recurring(const struct facts *s, const struct error_count *x)
{
    return x->last_us - x->first_us >= RETRYING_US &&
           x->last_us + RETRYING_US >= env_wall_us(s->plane->env);
}

static const char *select_job(const struct facts *s, const struct error_count *x)
{
    return is_from(x, "job") && keeps_recurring(s, x) ? x->of.object : NULL;
}

static bool describe_job(const struct facts *s, const struct burst *b, struct finding *out)
{
    const struct error_cause *x = &b->largest->count.of;

    out->node = b->largest->node;
    out->what =
        arena_printf(s->a, "job %s has had %" PRIu64 " errors %s in the last two minutes: %s",
                     x->object, b->sum, x->sqlstate, x->cause);
    out->advice = advise(
        s, x,
        arena_printf(s->a,
                     "fix the cause, and it continues; or: " COMMAND("linera-admin job cancel %s"),
                     x->object));
    return b->sum >= BURST_ERRORS;
}

size_t doctor_finds_job_errors(const struct facts *s, struct finding *out)
{
    return find_bursts(s, select_job, describe_job, out);
}

/* A peer that has restarted or stopped explains its broken connections itself. */
static const char *select_link(const struct facts *s, const struct error_count *x)
{
    uint64_t            since_us = env_wall_us(s->plane->env) - ERRORS_RECENT_S * 1000 * 1000;
    struct cluster_node peer;

    return is_from(x, "link") && keeps_recurring(s, x) &&
                   cluster_node(s->cluster, strtoull(x->of.object, NULL, 10), &peer) && peer.live &&
                   peer.started_us < MAX(since_us, x->first_us)
               ? x->of.cause
               : NULL;
}

static bool describe_link(const struct facts *s, const struct burst *b, struct finding *out)
{
    out->node = b->largest->node;
    out->what = arena_printf(
        s->a, "%s %" PRIu64 " times in the last two minutes, although both nodes are up", b->key,
        b->sum);
    out->advice = "check whether one of them freezes, and the network between them: a firewall or "
                  "NAT may drop connections, or a "
                  "wrong MTU large packets (ping -M do -s 1472)";
    return b->sum >= BROKEN_LINKS;
}

size_t doctor_finds_broken_links(const struct facts *s, struct finding *out)
{
    return find_bursts(s, select_link, describe_link, out);
}

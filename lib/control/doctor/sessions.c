/* The doctor's rules on blocking sessions, long transactions and hot keys. */
#include <inttypes.h>

#include "base/shell.h"
#include "base/utf8.h"
#include "control/doctor/rules.h"
#include "sql/session/server/process_id.h"
#include "sql/types/text/keywords.h"

enum {
    BLOCKED_US = 5 * 1000 * 1000,
    /* A key is hot if transactions queue up for it, and the queue moves ... */
    HOT_WAITERS = 3,
    HOT_WRITES_PER_S = 5,
    /* ... or if it causes most of the load of a busy range. */
    HOT_PERCENT = 50,
};

const char *doctor_shape_of(const struct facts *s, const char *statement)
{
    SCOPED(buf) struct buf shape = {.heap = arena_heap(s->a)};
    slice                  shown;

    refusal_describe(slice_cstr(statement), &shape);
    shown = slice_make(buf_cstr(&shape), MIN(shape.size, (size_t)STATEMENT_SHOWN));
    (void)utf8_is_valid(shown, &shown.size);
    return arena_printf(s->a, "%.*s%s", SLICE_FMT(shown), shown.size < shape.size ? "..." : "");
}

const char *doctor_quote(const struct facts *s, const char *name)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(s->a)};

    reg_quote_identifier(slice_cstr(name), &text);
    return arena_strdup(s->a, buf_cstr(&text));
}

const char *doctor_shell_word(const struct facts *s, const char *word)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(s->a)};

    shell_put_word(&text, word);
    return arena_strdup(s->a, buf_cstr(&text));
}

static uint64_t seconds_since(const struct facts *s, int64_t time_us)
{
    return (uint64_t)MAX(sql_now_us(s->plane->env) - time_us, 0) / 1000000;
}

/* "session 7 (alice, psql; idle in transaction for 9 s)" */
static const char *introduce(const struct facts *s, const struct session_info *x,
                             struct finding *out)
{
    out->session = x->process_id;
    out->node = process_id_node(x->process_id) != 0 ? process_id_node(x->process_id) : s->self;
    return arena_printf(s->a, "session %" PRIu32 " (%s%s%s; %s for %" PRIu64 " s)", x->process_id,
                        x->user, x->application_name[0] != '\0' ? ", " : "", x->application_name,
                        x->state, seconds_since(s, x->state_change_us));
}

static const char *advise_to_end(const struct facts *s, const struct session_info *x)
{
    if (strcmp(x->state, "active") == 0)
        return arena_printf(s->a,
                            "let it finish, or cancel its statement: " COMMAND(
                                "linera-admin session cancel %" PRIu32),
                            x->process_id);
    return arena_printf(
        s->a,
        "have its client commit, or roll it back: " COMMAND("linera-admin session kill %" PRIu32),
        x->process_id);
}

/* Applications wait for advisory locks on purpose, often for days. */
static const struct lock_fact *longest_wait_for(const struct waiter *root)
{
    const struct lock_fact *longest = NULL;

    for (const struct waiter *x = root + 1; x <= root + root->below; x++) {
        const struct lock_fact *l = x->wait->lock;

        if (!lock_is_advisory(l) && (longest == NULL || l->waited_us > longest->waited_us))
            longest = l;
    }
    return longest;
}

bool doctor_blocks_others(const struct facts *s, const struct waiter *x, struct finding *out)
{
    const struct lock_fact *l = x->depth == 0 ? longest_wait_for(x) : NULL;
    const char             *harm;

    if (l == NULL || l->waited_us < BLOCKED_US)
        return false;
    harm = arena_printf(s->a, "blocks %zu session%s; the longest wait is %" PRIu64 " s, for %s",
                        x->below, x->below == 1 ? "" : "s", l->waited_us / 1000000,
                        lock_object(s->tables, s->a, l));
    if (x->session != NULL) {
        out->what =
            arena_printf(s->a, "%s %s; its last statement: %s", introduce(s, x->session, out), harm,
                         doctor_shape_of(s, x->session->query));
        out->advice = advise_to_end(s, x->session);
    } else if (x->process_id != 0) {
        out->what = arena_printf(s->a, "session %" PRIu32 ", whose node is unreachable, %s",
                                 x->process_id, harm);
        out->advice = "check that node; its locks are released once it is considered down";
    } else {
        out->what = arena_printf(s->a, "a transaction without a client %s", harm);
        out->advice =
            "it is usually a job: see " COMMAND("linera-admin job list") ", and linera-admin locks";
    }
    return true;
}

bool doctor_stays_open(const struct facts *s, const struct session_info *x, struct finding *out)
{
    if (s->long_transaction_us == 0 || x->transaction_start_us == 0 ||
        sql_now_us(s->plane->env) - x->transaction_start_us < (int64_t)s->long_transaction_us)
        return false;
    out->what = arena_printf(
        s->a,
        "%s has been in one transaction for %" PRIu64
        " s, which holds its locks and retains old row versions; its last statement: %s",
        introduce(s, x, out), seconds_since(s, x->transaction_start_us),
        doctor_shape_of(s, x->query));
    out->advice = advise_to_end(s, x);
    return true;
}

const Survey__Key *doctor_hot_key_of(const struct facts *s, const struct busy_range *r)
{
    for (size_t i = 0; i < r->at_node->n_keys; i++) {
        const Survey__Key *k = r->at_node->keys[i];

        if ((k->waiters >= HOT_WAITERS && k->writes >= HOT_WRITES_PER_S) ||
            (k->cpu_us >= s->busy_cpu_us && hot_key_percent(r, k) >= HOT_PERCENT))
            return k;
    }
    return NULL;
}

bool doctor_has_hot_key(const struct facts *s, const struct busy_range *r, struct finding *out)
{
    const Survey__Key           *k = doctor_hot_key_of(s, r);
    const struct statement_info *statements[HOT_STATEMENTS_MAX];
    const char                  *table;

    if (k == NULL)
        return false;
    table = tables_name_at(s->tables, s->a, hot_key_bytes(k));
    out->node = r->node_id;
    out->range = r->at_node->id;
    out->what = arena_printf(s->a,
                             "one key of %s is hot: %" PRIu64 " reads and %" PRIu64
                             " writes per second, and %" PRIu64 " transactions are waiting for it",
                             table != NULL ? table : "a table", k->reads, k->writes, k->waiters);
    if (hot_statements(&s->statements, tables_oid_at(s->tables, hot_key_bytes(k)),
                       sql_now_us(s->plane->env), statements) > 0)
        out->what = arena_printf(s->a, "%s; the table's most frequent statement: %s", out->what,
                                 doctor_shape_of(s, statements[0]->text));
    out->advice =
        "splitting or adding nodes will not help: make the application spread this work "
        "over several rows; " COMMAND("linera-admin range list --hot --values") " shows the key";
    return true;
}

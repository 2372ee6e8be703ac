#include "sql/session/monitor/activity_causes.h"

#include "base/sort.h"
#include "kv/kv.h"
#include "sql/session/monitor/wait_history.h"
#include "sql/session/session_internal.h"

#define TIME_NUMBERS(X)  X(start_us) X(node) X(statement) X(us) X(calls) X(role_oid) X(database_oid)
#define CAUSE_NUMBERS(X) X(role_oid) X(database_oid) X(statement)
#define ERROR_NUMBERS(X) X(total) X(recent) X(first_us) X(last_us)

/* ---- this thread ---- */

/* An allocation in `a` may yield, so the lists are first made in an arena without an account. */
static void describe_times(struct arena *a, struct sql_server *server, const Sessions__TimeQuery *q,
                           Sessions__Answer *out)
{
    SCOPED(arena) struct arena *scratch = arena_new(server->heap, NULL);
    struct time_query           asked = {(enum time_detail)q->detail, q->since_us, q->until_us};
    const struct time_fact     *all = wait_history_list(server, scratch, &asked, &out->n_times);

    out->times = ARENA_ARRAY(a, Sessions__Time *, out->n_times);
    for (size_t i = 0; i < out->n_times; i++) {
        Sessions__Time *m = out->times[i] = ARENA_NEW(a, Sessions__Time);

        sessions__time__init(m);
#define X(field) m->field = all[i].field;
        TIME_NUMBERS(X)
#undef X
#define X(field) m->field = arena_strdup(a, all[i].field);
        TIME_TEXTS(X)
#undef X
    }
}

static void describe_errors(struct arena *a, struct sql_server *server, Sessions__Answer *out)
{
    SCOPED(arena) struct arena *scratch = arena_new(server->heap, NULL);
    const struct error_count   *all = env_list_errors(server->env, scratch, &out->n_errors);

    out->errors = ARENA_ARRAY(a, Sessions__ErrorCount *, out->n_errors);
    for (size_t i = 0; i < out->n_errors; i++) {
        Sessions__ErrorCount *m = out->errors[i] = ARENA_NEW(a, Sessions__ErrorCount);

        sessions__error_count__init(m);
        m->node = kv_node_id(sql_server_kv(server));
#define X(field) m->field = all[i].field;
        ERROR_NUMBERS(X)
#undef X
#define X(field) m->field = all[i].of.field;
        CAUSE_NUMBERS(X)
#undef X
#define X(field) m->field = arena_strdup(a, all[i].of.field);
        ERROR_TEXTS(X)
#undef X
    }
}

void activity_causes_describe(struct arena *a, struct sql_server *server, const Sessions__Query *q,
                              Sessions__Answer *m)
{
    if (q->times != NULL)
        describe_times(a, server, q->times, m);
    if (q->errors)
        describe_errors(a, server, m);
}

/* ---- all nodes ---- */

#define BY_NUMBER(a, b)                                                                            \
    if ((a) != (b))                                                                                \
        return (a) < (b) ? -1 : 1;
#define BY_TEXT(a, b)                                                                              \
    if (strcmp(a, b) != 0)                                                                         \
        return strcmp(a, b);

/* A sum over all steps is also a sum over the nodes. But a wait for another node may be the fault
 * of either. */
static uint64_t node_in_key(const struct time_fact *x)
{
    return x->start_us != 0 || strcmp(x->wait_class, phase_name(PHASE_REMOTE)) == 0 ? x->node : 0;
}

static int compare_time_keys(const void *a, const void *b, UNUSED void *ctx)
{
    const struct time_fact *x = a, *y = b;

    BY_NUMBER(x->start_us, y->start_us)
    BY_NUMBER(node_in_key(x), node_in_key(y))
    BY_NUMBER(x->statement, y->statement)
    BY_NUMBER(x->role_oid, y->role_oid)
    BY_NUMBER(x->database_oid, y->database_oid)
    BY_TEXT(x->wait_class, y->wait_class)
    BY_TEXT(x->culprit, y->culprit)
    return strcmp(x->application, y->application);
}

static int compare_times(const void *a, const void *b, UNUSED void *ctx)
{
    const struct time_fact *x = a, *y = b;

    BY_NUMBER(x->start_us, y->start_us)
    BY_NUMBER(y->us, x->us)
    return 0;
}

static void sum_times(struct arena *a, struct activity *out)
{
    size_t kept = 0;

    sort_stable(arena_heap(a), out->times, out->time_count, sizeof *out->times, compare_time_keys,
                NULL);
    for (const struct time_fact *x = out->times; x < out->times + out->time_count; x++) {
        struct time_fact *sum = &out->times[kept > 0 ? kept - 1 : 0];

        if (kept == 0 || compare_time_keys(sum, x, NULL) != 0) {
            out->times[kept++] = *x;
            continue;
        }
        sum->us += x->us;
        sum->calls += x->calls;
        sum->node = sum->node == x->node ? x->node : 0;
        sum->text = sum->text[0] != '\0' ? sum->text : x->text;
    }
    out->time_count = kept;
    sort_stable(arena_heap(a), out->times, kept, sizeof *out->times, compare_times, NULL);
}

static int compare_causes(const void *a, const void *b, UNUSED void *ctx)
{
    const struct error_cause *x = &((const struct error_fact *)a)->count.of,
                             *y = &((const struct error_fact *)b)->count.of;

#define X(field) BY_NUMBER(x->field, y->field)
    CAUSE_NUMBERS(X)
#undef X
#define X(field) BY_TEXT(x->field, y->field)
    ERROR_TEXTS(X)
#undef X
    return 0;
}

static int compare_errors(const void *a, const void *b, UNUSED void *ctx)
{
    const struct error_fact *x = a, *y = b;

    BY_NUMBER(y->count.recent, x->count.recent)
    BY_NUMBER(y->count.last_us, x->count.last_us)
    return 0;
}

static void sum_errors(struct arena *a, struct activity *out)
{
    size_t kept = 0;

    sort_stable(arena_heap(a), out->errors, out->error_count, sizeof *out->errors, compare_causes,
                NULL);
    for (const struct error_fact *x = out->errors; x < out->errors + out->error_count; x++) {
        struct error_fact *sum = &out->errors[kept > 0 ? kept - 1 : 0];

        if (kept == 0 || compare_causes(sum, x, NULL) != 0) {
            out->errors[kept++] = *x;
            continue;
        }
        sum->count.total += x->count.total;
        sum->count.recent += x->count.recent;
        sum->count.first_us = MIN(sum->count.first_us, x->count.first_us);
        sum->count.last_us = MAX(sum->count.last_us, x->count.last_us);
        sum->node = sum->node == x->node ? x->node : 0;
    }
    out->error_count = kept;
    sort_stable(arena_heap(a), out->errors, kept, sizeof *out->errors, compare_errors, NULL);
}

static struct time_fact decode_time(const Sessions__Time *m)
{
#define X(field) .field = m->field,
    return (struct time_fact){TIME_NUMBERS(X) TIME_TEXTS(X)};
#undef X
}

static struct error_fact decode_error(const Sessions__ErrorCount *m)
{
#define X(field) .field = m->field,
    return (struct error_fact){{.of = {CAUSE_NUMBERS(X) ERROR_TEXTS(X)}, ERROR_NUMBERS(X)},
                               m->node};
#undef X
}

void activity_causes_merge(struct arena *a, Sessions__Answer *const *answers, size_t count,
                           struct activity *out)
{
    size_t time_capacity = 0, error_capacity = 0;

    for (size_t k = 0; k < count; k++) {
        for (size_t i = 0; i < answers[k]->n_times; i++) {
            ARENA_GROW(a, out->times, out->time_count, time_capacity);
            out->times[out->time_count++] = decode_time(answers[k]->times[i]);
        }
        for (size_t i = 0; i < answers[k]->n_errors; i++) {
            ARENA_GROW(a, out->errors, out->error_count, error_capacity);
            out->errors[out->error_count++] = decode_error(answers[k]->errors[i]);
        }
    }
    if (out->time_count > 0)
        sum_times(a, out);
    if (out->error_count > 0)
        sum_errors(a, out);
}

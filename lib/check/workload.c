#include "check/workload.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

static const struct workload *const workloads[] = {
    &workload_append,    &workload_register,   &workload_bank,      &workload_set,
    &workload_long_fork, &workload_write_skew, &workload_monotonic, &workload_locks,
    &workload_notify,    &workload_ledger,     &workload_routines,  &workload_sums,
    &workload_owners,
};

const struct workload *workload_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(workloads); i++) {
        if (strcmp(workloads[i]->name, name) == 0)
            return workloads[i];
    }
    return NULL;
}

/* ---- what clients share ---- */

void work_init(struct work *w, struct arena *arena, const struct workload *workload,
               const struct work_options *options, struct recorder *recorder)
{
    *w = (struct work){.workload = workload, .options = *options, .recorder = recorder};
    pthread_mutex_init(&w->lock, NULL);
    w->slots = ARENA_ARRAY(arena, struct slot, options->keys);
    for (; w->next_key < options->keys; w->next_key++)
        w->slots[w->next_key] = (struct slot){.key = w->next_key};
}

void work_deinit(struct work *w)
{
    pthread_mutex_destroy(&w->lock);
}

bool work_table(const struct work *w, size_t i, struct buf *sql)
{
    const char *text = w->workload->tables[i], *number;

    buf_reset(sql);
    if (text == NULL)
        return false;
    number = strstr(text, "%d");
    if (number == NULL)
        buf_append_cstr(sql, text);
    else
        buf_printf(sql, "%.*s%llu%s", (int)(number - text), text,
                   (unsigned long long)w->options.keys, number + 2);
    return true;
}

void work_describe(const struct work *w)
{
    SCOPED(buf) struct buf value = {0};

    buf_printf(&value, "{\"name\":\"%s\",\"isolation\":\"%s\"", w->workload->name,
               w->options.isolation);
    if (w->workload->describe != NULL)
        w->workload->describe(w, &value);
    buf_append_cstr(&value, "}");
    recorder_write(w->recorder, &(struct recorder_event){.process = RECORDER_NEMESIS,
                                                         .type = "info",
                                                         .f = "workload",
                                                         .value = buf_cstr(&value),
                                                         .node = -1});
}

/* ---- a client ---- */

void client_init(struct client *c, const struct client_driver *driver, struct work *w,
                 uint64_t number)
{
    *c = (struct client){.driver = driver, .work = w, .process = (int64_t)number};
    prng_init(&c->rng, w->options.seed * 1000003 + number);
}

void client_deinit(struct client *c)
{
    buf_deinit(&c->value);
    buf_deinit(&c->answer);
    buf_deinit(&c->heard);
}

void client_hear(struct client *c, const char *payload)
{
    buf_printf(&c->heard, "%s%lld", c->heard.size > 0 ? "," : "", strtoll(payload, NULL, 10));
}

void client_set_error(struct client *c, const char *sqlstate, const char *message)
{
    snprintf(c->error, sizeof c->error, "%s%s%.*s", sqlstate, sqlstate[0] != '\0' ? " " : "",
             (int)strcspn(message, "\n"), message);
}

/* An ERROR is a definite outcome, unless its code says that the outcome is unknown. A FATAL
 * concerns the connection. */
bool client_is_answer(const char *severity, const char *sqlstate)
{
    return severity != NULL && strcmp(severity, "ERROR") == 0 && strncmp(sqlstate, "08", 2) != 0 &&
           strcmp(sqlstate, "40003") != 0;
}

static const char *isolation_sql(const char *name)
{
    return strcmp(name, "serializable") == 0      ? "serializable"
           : strcmp(name, "repeatable-read") == 0 ? "repeatable read"
                                                  : "read committed";
}

bool client_start(struct client *c)
{
    c->f = NULL;
    c->in_transaction = false;
    buf_reset(&c->heard);
    return client_run(c, "set default_transaction_isolation = '%s'",
                      isolation_sql(c->work->options.isolation)) &&
           (c->work->workload->start == NULL || c->work->workload->start(c));
}

/* ---- statements ---- */

/* An interrupted statement that could have had an effect may have had it. A statement inside a
 * transaction has no effect until COMMIT is sent. */
static bool end(struct client *c, bool answered, bool risky)
{
    c->outcome = answered || c->reads || !risky ? HISTORY_FAILED : HISTORY_UNKNOWN;
    return false;
}

static bool ask(struct client *c, const char *sql, bool risky)
{
    enum client_answer answer;

    c->error[0] = '\0';
    answer = c->driver->ask(c, sql);
    return answer == CLIENT_DONE || end(c, answer == CLIENT_REFUSED, risky);
}

bool client_run(struct client *c, const char *sql, ...)
{
    SCOPED(buf) struct buf text = {0};
    va_list                args;

    va_start(args, sql);
    buf_vprintf(&text, sql, args);
    va_end(args);
    return ask(c, buf_cstr(&text), !c->in_transaction);
}

bool client_begin(struct client *c)
{
    if (!ask(c, "begin", false))
        return false;
    c->in_transaction = true;
    return true;
}

bool client_commit(struct client *c)
{
    if (!ask(c, "commit", true))
        return false;
    c->in_transaction = false;
    if (strcmp(c->driver->tag(c), "COMMIT") != 0) {
        client_give_up(c, "it was rolled back");
        return false;
    }
    client_succeed(c);
    return true;
}

void client_succeed(struct client *c)
{
    c->outcome = HISTORY_OK;
}

void client_succeed_with_map(struct client *c)
{
    for (size_t i = 0; i < client_rows(c); i++)
        buf_printf(&c->answer, "%s\"%lld\":%lld", i == 0 ? "{" : ",", client_cell(c, i, 0),
                   client_cell(c, i, 1));
    buf_append_cstr(&c->answer, c->answer.size == 0 ? "{}" : "}");
    client_succeed(c);
}

void client_give_up(struct client *c, const char *why)
{
    client_set_error(c, "", why);
    (void)end(c, true, false);
}

long long client_cell(struct client *c, size_t row, size_t column)
{
    return strtoll(client_text(c, row, column), NULL, 10);
}

/* The last word of "INSERT 0 1". */
uint64_t client_changed(struct client *c)
{
    const char *tag = c->driver->tag(c), *last = strrchr(tag, ' ');

    return last != NULL ? strtoull(last, NULL, 10) : 0;
}

/* ---- the history ---- */

void client_invoke(struct client *c, const char *f)
{
    c->f = f;
    c->error[0] = '\0';
    c->outcome = HISTORY_FAILED; /* until something else is known */
    recorder_write(c->work->recorder, &(struct recorder_event){.process = c->process,
                                                               .type = "invoke",
                                                               .f = f,
                                                               .value = buf_cstr(&c->value),
                                                               .node = c->target});
}

static void count(struct client *c)
{
    struct work *w = c->work;

    atomic_fetch_add(c->outcome == HISTORY_OK       ? &w->ok
                     : c->outcome == HISTORY_FAILED ? &w->failed
                                                    : &w->unknown,
                     1);
    if (c->outcome == HISTORY_OK || c->error[0] == '\0')
        return;
    pthread_mutex_lock(&w->lock);
    if (w->first_error[0] == '\0')
        snprintf(w->first_error, sizeof w->first_error, "%s", c->error);
    pthread_mutex_unlock(&w->lock);
}

static void record_end(struct client *c)
{
    static const char *const types[] = {"ok", "fail", "info"};
    bool                     answered = c->outcome == HISTORY_OK && c->answer.size > 0;

    recorder_write(c->work->recorder,
                   &(struct recorder_event){.process = c->process,
                                            .type = types[c->outcome],
                                            .f = c->f,
                                            .value = buf_cstr(answered ? &c->answer : &c->value),
                                            .error = c->outcome != HISTORY_OK ? c->error : NULL,
                                            .node = -1});
    count(c);
    if (c->outcome == HISTORY_UNKNOWN) /* it may still be running */
        c->process += (int64_t)c->work->options.clients + 1;
}

bool client_complete(struct client *c)
{
    bool good = true;

    if (c->f != NULL)
        record_end(c);
    if (c->driver->in_transaction(c))
        good = ask(c, "rollback", false);
    c->in_transaction = false;
    c->f = NULL;
    c->reads = false;
    buf_reset(&c->value);
    buf_reset(&c->answer);
    return good;
}

/* ---- keys ---- */

uint64_t client_write_key(struct client *c, uint64_t *write)
{
    struct work *w = c->work;
    struct slot *s = &w->slots[client_below(c, w->options.keys)];
    uint64_t     key;

    pthread_mutex_lock(&w->lock);
    if (s->writes == w->options.key_size)
        *s = (struct slot){.key = w->next_key++};
    *write = ++s->writes;
    key = s->key;
    pthread_mutex_unlock(&w->lock);
    return key;
}

uint64_t client_read_key(struct client *c)
{
    struct work *w = c->work;
    uint64_t     key;

    pthread_mutex_lock(&w->lock);
    key = w->slots[client_below(c, w->options.keys)].key;
    pthread_mutex_unlock(&w->lock);
    return key;
}

/* Code shared by the workloads: lookup by name, batches, and small queries. */
#include "workload.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "client/connect.h"

static const struct workload *const workloads[] = {
    &kv_workload,   &bank_workload,  &tpcb_workload,   &tpcc_workload,
    &tpch_workload, &jsonb_workload, &insert_workload, &scan_workload};

const struct workload *workload_by_name(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(workloads); i++) {
        if (strcmp(workloads[i]->name, name) == 0)
            return workloads[i];
    }
    for (size_t i = 0; i < YCSB_WORKLOADS; i++) {
        if (strcmp(workloads_ycsb[i].name, name) == 0)
            return &workloads_ycsb[i];
    }
    if (strcmp(name, "engine") == 0) {
        cli_usage_error(
            PROGRAM,
            "the storage engine benchmark has no init or run; use \"linera-bench engine\"");
        return NULL;
    }
    cli_usage_error(PROGRAM, "unknown workload \"%s\"; the workloads are " WORKLOAD_NAMES, name);
    return NULL;
}

void workload_free_state(struct bench *b)
{
    heap_free(b->state);
    b->state = NULL;
}

/* ---- batches ---- */

const struct statement statement_begin = {NULL, "begin"};
const struct statement statement_commit = {NULL, "commit"};
const struct statement statement_rollback = {NULL, "rollback"};

struct call *batch_add_call(struct batch *b, const struct statement *statement)
{
    struct call *c = &b->calls[b->count];

    ASSERT(b->count < CALLS_MAX);
    b->count++;
    c->statement = statement;
    c->count = 0;
    return c;
}

/* The parameter's digits have been written. */
static void end_number(struct call *c, int size)
{
    struct parameter *p = &c->parameters[c->count++];

    p->text = slice_make(p->digits, (size_t)size);
    p->is_number = true;
    p->is_binary = false;
}

void call_add_number(struct call *c, int64_t value)
{
    struct parameter *p = &c->parameters[c->count];

    ASSERT(c->count < PARAMS_MAX);
    end_number(c, snprintf(p->digits, sizeof p->digits, "%" PRId64, value));
}

void call_add_cents(struct call *c, int64_t cents)
{
    struct parameter *p = &c->parameters[c->count];

    ASSERT(c->count < PARAMS_MAX);
    end_number(c, snprintf(p->digits, sizeof p->digits, "%" PRId64 ".%02" PRId64, cents / 100,
                           cents % 100));
}

void call_add_text(struct call *c, slice text)
{
    ASSERT(c->count < PARAMS_MAX);
    c->parameters[c->count++] = (struct parameter){.text = text, .is_binary = true};
}

void call_add_literal(struct call *c, const char *text)
{
    ASSERT(c->count < PARAMS_MAX);
    c->parameters[c->count++] = (struct parameter){.text = slice_cstr(text)};
}

/* ---- queries ---- */

status query_numbers(PGconn *conn, const char *sql, int64_t *out, int count)
{
    PGresult *result;

    TRY_RETURN(connect_query(conn, sql, &result));
    ASSERT(PQntuples(result) == 1 && PQnfields(result) == count);
    for (int i = 0; i < count; i++)
        out[i] = strtoll(PQgetvalue(result, 0, i), NULL, 10);
    PQclear(result);
    return STATUS_OK;
}

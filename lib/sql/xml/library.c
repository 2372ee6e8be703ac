#include "sql/xml/library.h"

#include <libxml/parserInternals.h>
#include <setjmp.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <threads.h>

#include "base/utf8.h"
#include "env/env.h"

enum {
    ON_WORKER_SIZE_MAX = 2048,
    BUDGET_MIN = 128 << 10,
    FIRST_BUDGET_PER_BYTE = 8,
    /* A tree takes up to 50 times the size of its text. Anything beyond that comes from entities or
     * XPath. */
    EXPANSION_ALLOWED = 64 << 20,
    EXPANSION_PER_BYTE = 256,
    BLOCK_OVERHEAD = 48, /* the header, and that of malloc() */
    POLL_US = 20000,
};

#define NULL_ITEM UINT32_MAX

struct block {
    _Alignas(16) struct block *previous;
    struct block *next; /* NULL: it belongs to no run */
    size_t        size;
};

struct xml_run {
    const struct xml_task *task;
    size_t                 budget, used;
    struct block           blocks; /* the head of a ring */
    jmp_buf                exit;
    atomic_bool            must_stop; /* relaxed: the thread only has to see it soon */
    bool                   is_over_budget;
    char                  *items; /* each its size u32le and its bytes */
    size_t                 size, capacity;
    const char            *sqlstate, *message;
    char                   detail[200];

    struct env_cond ended;
    bool            has_ended;
};

/* libxml2's allocator has no context argument. A task does not yield, so a thread runs only one at
 * a time. */
static _Thread_local struct xml_run *running;

/* ---- memory ---- */

static void block_free(void *p)
{
    struct block *b = p != NULL ? (struct block *)p - 1 : NULL;

    if (b != NULL && b->next != NULL) {
        b->previous->next = b->next;
        b->next->previous = b->previous;
        running->used -= b->size + BLOCK_OVERHEAD;
    }
    free(b);
}

static void *block_new(size_t size)
{
    struct xml_run *run = running;
    bool            fits =
        run == NULL || (size < run->budget && size + BLOCK_OVERHEAD <= run->budget - run->used);
    struct block *b;

    if (run != NULL && atomic_load_explicit(&run->must_stop, memory_order_relaxed))
        longjmp(run->exit, 1);
    b = fits ? malloc(sizeof *b + size) : NULL;
    if (b == NULL && run != NULL) {
        run->is_over_budget = true;
        longjmp(run->exit, 1);
    }
    if (b == NULL)
        return NULL;
    *b = (struct block){.size = size};
    if (run != NULL) {
        b->previous = &run->blocks;
        b->next = run->blocks.next;
        b->next->previous = run->blocks.next = b;
        run->used += size + BLOCK_OVERHEAD;
    }
    return b + 1;
}

/* Grow by at least half, because libxml2 often asks for just a few more bytes. */
static void *block_resize(void *p, size_t size)
{
    size_t before = p != NULL ? ((const struct block *)p - 1)->size : 0;

    if (p != NULL && size <= before)
        return p;
    void *larger = block_new(MAX(size, before + before / 2));

    if (larger != NULL && p != NULL) {
        memcpy(larger, p, before);
        block_free(p);
    }
    return larger;
}

static char *block_of_text(const char *text)
{
    return (char *)xml_copy(slice_cstr(text));
}

xmlChar *xml_copy(slice text)
{
    xmlChar *copy = block_new(text.size + 1);

    if (copy == NULL)
        return NULL;
    if (text.size > 0)
        memcpy(copy, text.data, text.size);
    copy[text.size] = 0;
    return copy;
}

/* Free all blocks except the result, which is detached from the run. */
static void free_blocks(struct xml_run *run)
{
    for (struct block *b = run->blocks.next, *next; b != &run->blocks; b = next) {
        next = b->next;
        if ((char *)(b + 1) == run->items)
            b->next = NULL;
        else
            free(b);
    }
}

/* ---- the library ---- */

static xmlParserInput *load_nothing(UNUSED const char *url, UNUSED const char *id,
                                    xmlParserCtxt *parser)
{
    return xmlNewStringInputStream(parser, (const xmlChar *)"");
}

static void ignore_message(UNUSED void *ctx, UNUSED const char *format, ...)
{
}

/* Before any other part of the program can use the library. */
__attribute__((constructor)) static void set_allocator(void)
{
    xmlMemSetup(block_free, block_new, block_resize, block_of_text);
}

static void start_library(void)
{
    xmlInitParser();
    xmlSetExternalEntityLoader(load_nothing);
}

/* Treat the text as UTF-8 regardless of its declaration, so that no converter is opened. Specifying
 * UTF-8 explicitly would open one too, and libxml2 would then reject text nodes above 10 MB. */
xmlDoc *xml_read(slice text, int options, bool is_strict)
{
    xmlParserCtxt *parser = xmlNewParserCtxt();
    xmlDoc        *doc = xmlCtxtReadMemory(
               parser, text.size > 0 ? text.data : "", (int)text.size, NULL, NULL,
               options | XML_PARSE_NONET | XML_PARSE_IGNORE_ENC | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);

    return is_strict && !parser->nsWellFormed ? NULL : doc;
}

void xml_put_item(struct xml_run *run, const xmlChar *text)
{
    size_t size = text != NULL ? strlen((const char *)text) : 0;

    if (size >= NULL_ITEM)
        xml_fail(run, "54000", "XML value is too large");
    if (run->size + 4 + size > run->capacity) {
        run->items = block_resize(run->items, run->size + 4 + size);
        run->capacity = run->size + 4 + size;
    }
    put_u32le(run->items + run->size, text != NULL ? (uint32_t)size : NULL_ITEM);
    if (size > 0)
        memcpy(run->items + run->size + 4, text, size);
    run->size += 4 + size;
}

bool xml_next_item(slice *items, slice *out)
{
    slice head;

    *out = (slice){0};
    return take_bytes(items, 4, &head) &&
           (get_u32le(head.data) == NULL_ITEM || take_bytes(items, get_u32le(head.data), out));
}

void xml_fail(struct xml_run *run, const char *sqlstate, const char *message)
{
    const xmlError *last = xmlGetLastError();
    size_t          bad;

    run->sqlstate = sqlstate;
    run->message = message;
    if (last != NULL && last->message != NULL) {
        int size = (int)strcspn(last->message, "\n");

        if (last->line > 0)
            (void)snprintf(run->detail, sizeof run->detail, "line %d: %.*s", last->line, size,
                           last->message);
        else
            (void)snprintf(run->detail, sizeof run->detail, "%.*s", size, last->message);
        if (!utf8_is_valid(slice_cstr(run->detail), &bad))
            run->detail[bad] = '\0';
    }
    longjmp(run->exit, 1);
}

/* ---- running ---- */

static void run_task(void *arg)
{
    static once_flag started = ONCE_FLAG_INIT;

    call_once(&started, start_library);
    xmlSetGenericErrorFunc(NULL, ignore_message); /* per thread */
    running = arg;
    running->blocks.previous = running->blocks.next = &running->blocks;
    if (setjmp(running->exit) == 0)
        running->task->fn(running, running->task->arg);
    xmlResetLastError(); /* its strings are in the run's blocks */
    free_blocks(running);
    running = NULL;
}

static void run_offloaded(struct env *env, void *arg)
{
    struct xml_run *run = arg;

    env_offload(env, ENV_POOL_SQL, run_task, run);
    run->has_ended = true;
    env_signal(env, &run->ended);
}

/* An offload cannot be interrupted, so a helper fiber waits for it while this one checks for
 * cancellation. */
static status run_and_watch(struct sql_context *c, struct xml_run *run)
{
    struct fiber *helper;
    status        st;

    env_cond_init(&run->ended);
    st = env_spawn(c->env, "xml", run_offloaded, run, &helper);
    if (st_ok(st)) {
        while (st_ok(st) && !run->has_ended) {
            status waited = env_wait(c->env, &run->ended, env_deadline(c->env, POLL_US));

            st = sql_check_interrupts(c);
            if (st_ok(st) && status_code(waited) == ST_CANCELLED)
                st = status_copy(waited);
            st_clear(waited);
        }
        atomic_store_explicit(&run->must_stop, true, memory_order_relaxed);
        fiber_join(helper);
    }
    env_cond_deinit(&run->ended);
    return st;
}

static status outcome(const struct xml_run *run, struct arena *a, slice *out)
{
    if (run->sqlstate == NULL)
        return arena_try_copy(a, slice_make(run->items, run->size), out);
    status st = xml_error(run->sqlstate, run->message);

    return run->detail[0] != '\0' ? status_detail(st, "%s", run->detail) : st;
}

static status try_with(struct sql_context *c, struct arena *a, const struct xml_task *task,
                       size_t budget, slice *out, bool *is_over_budget)
{
    struct mem_account *account =
        arena_account(a) != NULL || c == NULL ? arena_account(a) : c->account;
    struct xml_run run = {.task = task, .budget = budget};
    status         st = STATUS_OK;

    TRY_RETURN(mem_account_check_more(account, budget));
    if (account != NULL)
        mem_account_charge(account, budget);
    if (c == NULL || c->env == NULL || fiber_self(c->env) == NULL ||
        (task->is_linear && task->input_size <= ON_WORKER_SIZE_MAX))
        run_task(&run);
    else
        st = run_and_watch(c, &run);
    if (account != NULL)
        mem_account_release(account, budget - run.size);
    *is_over_budget = run.is_over_budget;
    if (st_ok(st) && !run.is_over_budget)
        st = outcome(&run, a, out);
    block_free(run.items);
    if (account != NULL)
        mem_account_release(account, run.size);
    return st;
}

/* Another thread cannot charge a memory account. So the budget is charged in advance, and doubled
 * until it suffices. */
status xml_run(struct sql_context *c, struct arena *a, const struct xml_task *task, slice *out)
{
    size_t most = EXPANSION_ALLOWED + EXPANSION_PER_BYTE * task->input_size;

    if (task->input_size > INT32_MAX / 2)
        return status_new(ST_LIMIT_EXCEEDED, "XML text is %zu bytes, maximum is %d",
                          task->input_size, INT32_MAX / 2);
    if (c != NULL && c->env != NULL)
        TRY_RETURN(sql_check_stack(c));
    for (size_t budget = BUDGET_MIN + FIRST_BUDGET_PER_BYTE * task->input_size;;
         budget = MIN(2 * budget, most)) {
        bool is_over_budget = false;

        TRY_RETURN(try_with(c, a, task, budget, out, &is_over_budget));
        if (!is_over_budget)
            return STATUS_OK;
        if (budget == most)
            return status_hint(status_new(ST_LIMIT_EXCEEDED,
                                          "XML of %zu bytes expands to more than %zu bytes",
                                          task->input_size, most),
                               "Use fewer entities, or a path that selects less.");
    }
}

/* A call frame: its role, its settings, the visibility of writes to its statements, and its
 * cleanup. */
#include "base/search.h"
#include "env/env.h"
#include "sql/access/access.h"
#include "sql/bind/fixed_context.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/trigger.h"
#include "sql/exec/cursor_rows.h"
#include "sql/parse/identifiers.h"
#include "sql/routine/internal.h"
#include "sql/sequence/sequence.h"
#include "sql/types/datetime/timezone.h"
#include "sql/types/user.h"
#include "sql/value_log.h"
#include "sql/write/trigger.h"
#include "sql/write/trigger_batch.h"

enum { PATH_MAX_NAMES = 64, CONTEXT_LINES_MAX = 200 };

/* The caller's state, restored when the call ends. */
struct caller_state {
    uint32_t                   user_oid;
    const char                *user;
    struct maintenance         maintenance;
    struct bind_variables     *variables;
    const struct trigger_call *trigger;
    bool                       has_settings;
    struct settings_before     settings;
    uint64_t                   generation, inner_generation;
    /* In a fixed context, or without a host. Otherwise `values` is NULL. */
    const char *const         *path;
    size_t                     path_count;
    struct sql_settings       *values;
    effect_set                 effects; /* recorded before the call */
};

static bool is_for_table(const struct caller_state *outside)
{
    return outside->maintenance.table != 0 && outside->maintenance.table != MAINTENANCE_ROLE_ONLY;
}

/* ---- the role ---- */

bool routines_fix_role(const struct sql_context *c)
{
    return c->frame != NULL && c->frame->private->fixes_role;
}

static void become(struct sql_context *c, uint32_t role, const char *name)
{
    if (c->user_oid == role && c->user == name)
        return;
    c->user_oid = role;
    c->user = name;
    if (c->host != NULL)
        c->host->follow_role(c);
}

/* Its old body, or the old rows on which it bases decisions, could reveal data that it protects
 * now. */
static status check_past_definer(const struct frame *f, uint32_t owner)
{
    if (access_has_role(catalog_view_present(f->c->catalog), f->c->user_oid, owner))
        return STATUS_OK;
    return status_hint(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                  "permission denied to call function %s in a historical read",
                                  f->routine->signature),
                       "It is SECURITY DEFINER, so only its owner may call it.");
}

/* Background work has all privileges, so it calls user-defined code only when it acts as a table's
 * owner. */
static status take_role(struct frame *f, const struct caller_state *outside)
{
    struct sql_context *c = f->c;
    bool                is_definer = f->routine->desc->is_security_definer;
    uint32_t            oid = is_definer ? f->routine->private->owner : outside->maintenance.owner;
    const struct role_desc *role;

    if (is_for_table(outside)) {
        f->private->is_restricted = true;
        f->private->kept_table = outside->maintenance.table;
    } else if (outside->maintenance.table == 0 &&
               (outside->maintenance.owner != 0 ||
                (c->host == NULL && f->outer == NULL && c->user_oid == OID_ROLE_BOOTSTRAP))) {
        return status_new(ST_FEATURE_NOT_SUPPORTED, "function %s cannot be called here",
                          f->routine->signature);
    }
    if (is_definer && catalog_view_is_historical(c->catalog))
        TRY_RETURN(check_past_definer(f, oid));
    if (oid == 0 && f->trigger != NULL)
        oid = f->trigger->role;
    if (oid == 0)
        return STATUS_OK;
    if (UNLIKELY(c->routine_state->speculator != NULL))
        TRY_RETURN(speculator_admit(c->routine_state->speculator, oid));
    if ((role = catalog_peek_role(c->catalog, oid)) == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "role with OID %u does not exist", oid);
    f->private->fixes_role = true;
    become(c, oid, arena_strdup(f->arena, role->name));
    return STATUS_OK;
}

/* ---- settings ---- */

static bool changes_values(const char *name)
{
    static const char *const names[] = {
        "DateStyle", "IntervalStyle",      "bytea_output",         "lc_monetary",
        "role",      "extra_float_digits", "session_authorization"};

    return cstrs_contain(names, ARRAY_LEN(names), name) || strchr(name, '.') != NULL;
}

static status set_without_host(struct frame *f, const struct stored_setting *list, size_t count)
{
    const char             *path = NULL;
    const struct time_zone *zone = f->c->settings.time_zone;
    const char            **names = ARENA_ARRAY(f->arena, const char *, PATH_MAX_NAMES);

    for (size_t i = 0; i < count; i++) {
        if (strcmp(list[i].name, "search_path") == 0)
            path = list[i].value;
        else if (strcmp(list[i].name, "TimeZone") == 0)
            TRY_RETURN(time_zone_find(f->c->time_zones, slice_cstr(list[i].value), &zone));
        else if (changes_values(list[i].name))
            return status_hint(
                status_new(ST_FEATURE_NOT_SUPPORTED,
                           "a job cannot call function %s, which sets \"%s\"",
                           f->routine->signature, list[i].name),
                "Run the statement between BEGIN and COMMIT, so that it needs no job.");
    }
    f->c->settings.time_zone = zone;
    if (path == NULL)
        return STATUS_OK;
    count = split_identifiers(arena_strdup(f->arena, path), names, PATH_MAX_NAMES);
    for (size_t i = 0; i < count; i++)
        names[i] = strcmp(names[i], "$user") == 0 ? f->c->user : names[i];
    catalog_view_set_search_path(f->c->catalog, names, count);
    return STATUS_OK;
}

/* ---- fixed contexts, of which the host's settings know nothing ---- */

static bool enters_context(const struct frame *f)
{
    return f->private->context != NULL &&
           (f->outer == NULL || f->outer->private->context != f->private->context);
}

/* The caller's names are copied, because a SET clause frees them. */
static void take_fixed_path(struct frame *f, const struct caller_state *outside)
{
    const struct fixed_context *x = f->private->context;
    const char *const          *rest = outside->path;
    size_t                      rest_count = outside->path_count, count = 0;
    enum schema_trust           needed = is_for_table(outside) ? TRUSTED_BY_OWNER : TRUSTED_BY_ALL;
    const char                 *of_owner[PATH_MAX_NAMES];

    if (is_for_table(outside)) { /* the caller must not choose code that runs as the owner */
        rest = of_owner;
        rest_count = split_identifiers(
            arena_strdup(f->arena, maintenance_search_path(f->c, f->arena, outside->maintenance)),
            of_owner, PATH_MAX_NAMES);
    }
    const char **names = ARENA_ARRAY(f->arena, const char *, x->path_count + rest_count + 1);

    for (size_t i = 0; i < x->path_count; i++)
        if (x->trust[i] >= needed || cstrs_contain(rest, rest_count, x->path[i]))
            names[count++] = x->path[i];
    for (size_t i = 0; i < rest_count; i++)
        if (strncmp(rest[i], "pg_", strlen("pg_")) != 0)
            names[count++] = arena_strdup(f->arena, rest[i]);
    names[count++] = "pg_temp";
    catalog_view_set_search_path(f->c->catalog, names, count);
}

static void save_values(struct frame *f, struct caller_state *outside)
{
    frame_follow_settings(f);
    outside->values = ARENA_NEW(f->arena, struct sql_settings);
    *outside->values = f->c->settings;
    outside->path = catalog_view_search_path(f->c->catalog, &outside->path_count);
}

static void restore_values(struct frame *f, const struct caller_state *outside)
{
    if (outside->values == NULL)
        return;
    catalog_view_set_search_path(f->c->catalog, outside->path, outside->path_count);
    fixed_settings_copy(&f->c->settings, outside->values);
}

/* ---- entering and leaving ---- */

/* Plans are cached by settings generation. If each call created two new generations, neither the
 * routine nor its caller could reuse a plan. */
static void name_generation(struct frame *f, struct caller_state *outside)
{
    struct routine_private *r = f->routine->private;
    uint64_t                outer = outside->generation + 1;

    if (enters_context(f))
        outer = hash_u64(outer) + f->private->context->hash;
    else if (is_for_table(outside))
        outer = hash_u64(outer) + outside->maintenance.table;
    if (r->outer_generation != outer) {
        r->outer_generation = outer;
        r->inner_generation = ++f->c->routine_state->generations << 32;
    }
    f->c->settings.generation = outside->inner_generation = r->inner_generation;
}

static status take_settings(struct frame *f, struct caller_state *outside)
{
    const struct routine_desc *d = f->routine->desc;
    struct sql_context        *c = f->c;
    struct stored_setting     *list = d->settings;
    size_t                     count = d->setting_count;

    if (is_for_table(outside) && !enters_context(f)) {
        list = ARENA_ARRAY(f->arena, struct stored_setting, ++count);
        list[0] = (struct stored_setting){
            0, "search_path", maintenance_search_path(c, f->arena, outside->maintenance)};
        memcpy(list + 1, d->settings, d->setting_count * sizeof *list);
    }
    if (count == 0 && !enters_context(f))
        return STATUS_OK;
    outside->generation = c->settings.generation;
    outside->effects = c->effects;
    if (c->host == NULL || f->private->context != NULL)
        save_values(f, outside);
    if (enters_context(f))
        take_fixed_path(f, outside);
    status st = c->host != NULL ? c->host->set_settings(c, list, count, &outside->settings)
                                : set_without_host(f, list, count);

    if (!st_ok(st)) {
        restore_values(f, outside);
        return st;
    }
    outside->has_settings = true;
    name_generation(f, outside);
    return STATUS_OK;
}

/* That is the usual way to make a function independent of its caller's settings. */
static bool sets_time_zone(const struct routine_desc *d)
{
    for (size_t i = 0; i < d->setting_count; i++)
        if (strcmp(d->settings[i].name, "TimeZone") == 0)
            return true;
    return false;
}

static void restore_settings(struct frame *f, const struct caller_state *outside,
                             bool has_succeeded)
{
    struct sql_context *c = f->c;
    bool                has_changed = c->settings.generation != outside->inner_generation;

    if (c->host != NULL)
        c->host->restore_settings(c, &outside->settings,
                                  has_succeeded && !is_for_table(outside) &&
                                      f->private->context == NULL);
    restore_values(f, outside);
    if (sets_time_zone(f->routine->desc))
        c->effects &= outside->effects | ~(effect_set)EFFECT_SETTINGS;
    if (has_changed) /* the generations after its own are used up */
        f->routine->private->outer_generation = 0;
    c->settings.generation = outside->generation + has_changed;
}

void frame_follow_settings(struct frame *f)
{
    if (f->c->host != NULL)
        f->c->host->follow_settings(f->c);
}

/* ---- the transaction ---- */

status frame_nest(struct frame *f)
{
    struct frame_private *p = f->private;

    if (UNLIKELY(p->recording != NULL))
        return recording_give_up(p->recording);
    if (p->has_nest || !p->needs_nest)
        return STATUS_OK;
    TRY_RETURN(txn_nest_begin(f->c->txn, p->is_read_only, &p->nest));
    p->has_nest = true;
    return STATUS_OK;
}

/* The client's statement reads at one timestamp. A routine may still set another for later
 * statements. */
status frame_check_time(const struct frame *f)
{
    if (LIKELY(f->private->as_of == f->c->routine_state->as_of))
        return STATUS_OK;
    return status_hint(
        status_new(ST_FEATURE_NOT_SUPPORTED,
                   "changing linera.as_of for the statements inside a routine is not supported"),
        "Set it before the statement that calls the routine.");
}

status frame_step(struct frame *f)
{
    struct sql_context *c = f->c;

    TRY_RETURN(sql_maybe_yield(c));
    TRY_RETURN(frame_nest(f));
    frame_follow_settings(f);
    if (f->private->is_read_only)
        return STATUS_OK;
    txn_set_brief(c->txn, false);
    txn_step(c->txn);
    catalog_view_step(c->catalog);
    return c->host != NULL ? c->host->begin_statement(c) : STATUS_OK;
}

status nested_mark(struct frame *f, struct undo_mark *out)
{
    TRY_RETURN(frame_nest(f));
    if (f->private->is_read_only)
        TRY_RETURN(txn_nest_flush_locks(f->c->txn));
    TRY_RETURN(undo_set_mark(f->c, UNDO_ROLLBACK_TO, out));
    if (f->private->mark_count++ == 0)
        f->private->first_mark = *out;
    return STATUS_OK;
}

status nested_release(struct frame *f, const struct undo_mark *m)
{
    ASSERT(f->private->mark_count > 0);
    f->private->mark_count--;
    return undo_release(f->c, m);
}

/* A rollback begins a new statement, which would end the statement view that a stable routine
 * shares with its caller. */
status nested_undo(struct frame *f, const struct undo_mark *m)
{
    struct txn_cursor *view = NULL;
    status             st;

    loops_stop(f, f->private->mark_count);
    if (f->private->is_read_only)
        view = txn_swap_view(f->c->txn, NULL);
    st = undo_to(f->c, m, UNDO_ROLLBACK_TO);
    if (view != NULL)
        (void)txn_swap_view(f->c->txn, view);
    f->private->mark_count--;
    return st_ok(st) ? undo_release(f->c, m) : st;
}

bool nested_may_catch(status st)
{
    switch (status_code(st)) {
    case ST_SERIALIZATION:
    case ST_DEADLOCK:
    case ST_CANCELLED:
    case ST_TIMED_OUT:
    case ST_CONNECTION_FAILURE:
    case ST_CONNECTION_REFUSED:
    case ST_OUTCOME_UNKNOWN:
    case ST_COMPLETION_UNKNOWN:
    case ST_IN_FAILED_TRANSACTION:
    case ST_ADMIN_SHUTDOWN:
    case ST_CRASH_SHUTDOWN:
    case ST_CANNOT_CONNECT_NOW:
        return false;
    default:
        return true;
    }
}

static status end_transaction(struct frame *f, bool commits, bool chain)
{
    struct sql_context *c = f->c;

    if (!f->private->may_commit || c->host == NULL)
        return status_new(ST_INVALID_TRANSACTION_TERMINATION, "invalid transaction termination");
    if (c->undo->depth > 0)
        return status_new(ST_INVALID_TRANSACTION_TERMINATION,
                          "cannot %s while a subtransaction is active",
                          commits ? "commit" : "roll back");
    for (struct frame *each = f; each != NULL; each = each->outer) {
        ASSERT(!each->private->has_nest);
        TRY_RETURN(loops_hold(each));
        for (const struct pinned_cursor *p = each->private->pinned; p != NULL; p = p->outer)
            TRY_RETURN(c->host->hold_cursor(c, p->name));
    }
    return c->host->end_transaction(c, commits, chain);
}

status nested_commit(struct frame *f, bool chain)
{
    return end_transaction(f, true, chain);
}

status nested_rollback(struct frame *f, bool chain)
{
    return end_transaction(f, false, chain);
}

uint64_t nested_transaction_number(const struct frame *f)
{
    return f->c->host->transaction_number(f->c);
}

bool nested_commits_next(const struct frame *f)
{
    return f->outer == NULL && routine_output_count(f->routine->desc) == 0 &&
           f->c->host->commits_next(f->c);
}

status nested_restart(struct frame *f, uint64_t number, status st)
{
    ASSERT(number != 0);
    return number == nested_transaction_number(f) ? f->c->host->restart_transaction(f->c, st) : st;
}

/* ---- running ---- */

/* By position among all arguments. */
static void lay_out(struct frame *f, const struct invocation *call)
{
    const struct routine_desc *d = f->routine->desc;
    datum                     *args;
    bool                      *nulls;

    f->args = call->args;
    f->arg_nulls = call->nulls;
    if (routine_output_count(d) == 0)
        return;
    f->args = args = ARENA_ARRAY(f->arena, datum, d->arg_count);
    f->arg_nulls = nulls = ARENA_ARRAY(f->arena, bool, d->arg_count);
    for (size_t i = 0, taken = 0; i < d->arg_count; i++) {
        nulls[i] = !arg_is_input(&d->args[i]) || call->nulls[taken];
        if (!nulls[i])
            args[i] = call->args[taken];
        taken += routine_takes(d, &d->args[i]);
    }
}

/* The caller rolls back to its own mark, or ends the transaction. After a failed COMMIT there is no
 * transaction. */
static void clean_up(struct frame *f)
{
    struct frame_private *p = f->private;

    loops_close(f);
    if (p->mark_count > 0)
        st_clear(undo_release(f->c, &p->first_mark));
    if (p->has_nest)
        txn_nest_end(f->c->txn, &p->nest);
}

static status compile_body(struct frame *f)
{
    status st;

    frame_follow_settings(f);
    st = routine_compile(f->c, f->routine);
    if (!st_ok(st) && f->routine->oid != 0) /* each attempt would make the cached routine larger */
        cache_empty(cache_of(f->c));
    return st;
}

/* A deferred trigger would fire with the privileges of the role that started the table
 * maintenance. */
static status call_body(struct frame *f, const struct invocation *call)
{
    const struct deferred_checks *deferred = f->private->is_restricted ? f->c->deferred : NULL;
    size_t                        count = deferred != NULL ? deferred_checks_count(deferred) : 0;

    if (UNLIKELY(!f->routine->private->is_compiled))
        TRY_RETURN(compile_body(f));
    TRY_RETURN(call->body != NULL ? call->body(f, call->body_arg)
                                  : f->routine->private->language->call(f));
    if (deferred != NULL && deferred_has_trigger_since(deferred, count))
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "cannot fire deferred trigger within security-restricted operation");
    return STATUS_OK;
}

static status run_body(struct frame *f, const struct invocation *call, struct caller_state *outside)
{
    status st;

    TRY_RETURN(take_role(f, outside));
    TRY_RETURN(take_settings(f, outside));
    st = call_body(f, call);
    ASSERT(f->private->mark_count == 0 || !st_ok(st));
    clean_up(f);
    if (outside->has_settings)
        restore_settings(f, outside, st_ok(st));
    return st;
}

/* The call must see the rows that earlier triggers have inserted. A function that is not a trigger
 * turns batching off, because it may be called again where writes are impossible, as when an index
 * error is reported. */
static status run_batch(struct sql_context *c, struct trigger_batch *b,
                        const struct invocation *call)
{
    b->is_off |= call->trigger == NULL;
    return b->inserts != NULL ? routine_run_batch(c, b, STATUS_OK) : STATUS_OK;
}

status frame_run(struct sql_context *c, const struct invocation *call, struct frame_result *result)
{
    struct routine            *r = call->routine;
    const struct routine_desc *d = r->desc;
    struct frame_private       p = {.is_read_only = d->volatility != VOLATILITY_VOLATILE,
                                    .needs_nest = !call->is_statement,
                                    .may_commit = call->may_commit && !d->is_security_definer &&
                                                  d->setting_count == 0 &&
                                                  d->language != OID_LANGUAGE_SQL,
                                    .context = c->routine_state->fixed_context,
                                    .result = result};
    struct frame               f = {
                      .c = c, .outer = c->frame, .routine = r, .trigger = call->trigger, .private = &p};
    struct caller_state   outside = {c->user_oid, c->user, c->maintenance, c->variables,
                                     .trigger = c->trigger};
    struct trigger_batch *batch = c->routine_state->batch;
    status                st = sql_check_stack(c);

    if (!st_ok(st))
        return status_hint(st, "A function or a trigger may be in an infinite recursion.");
    if (f.outer != NULL && UNLIKELY(f.outer->private->recording != NULL))
        return recording_give_up(f.outer->private->recording);
    r->private->references++;
    if (UNLIKELY(batch != NULL) && call->body == NULL && !st_ok(st = run_batch(c, batch, call))) {
        routine_unref(r);
        return st;
    }
    c->routine_state->batch = NULL;
    p.as_of = f.outer != NULL ? f.outer->private->as_of : c->routine_state->as_of;
    if (f.outer != NULL) {
        p.is_restricted = f.outer->private->is_restricted;
        p.kept_table = f.outer->private->kept_table;
        p.fixes_role = f.outer->private->fixes_role;
    }
    f.arena = arena_new(env_heap(c->env), c->account);
    f.result_shape = r->private->shape != NULL ? r->private->shape : call->query_shape;
    lay_out(&f, call);
    result->null = true;
    /* cppcheck-suppress autoVariables ; it is set back below */
    c->frame = &f;
    c->effects |= EFFECT_ROUTINE;
    c->maintenance = (struct maintenance){0};
    c->variables = NULL;
    c->trigger = call->trigger != NULL ? call->trigger : c->trigger;
    uint32_t caller = value_log_set_routine(c, r->oid);
    bool     reads_older_input = c->reads_older_input;

    c->reads_older_input |=
        d->volatility == VOLATILITY_IMMUTABLE && !dialect_shows(d->dialect, SINCE_17_NUMBER_INPUT);
    st = sql_maybe_yield(c);
    if (st_ok(st))
        st = run_body(&f, call, &outside);
    (void)value_log_set_routine(c, caller);
    c->reads_older_input = reads_older_input;
    c->frame = f.outer;
    c->routine_state->batch = batch;
    c->maintenance = outside.maintenance;
    c->variables = outside.variables;
    c->trigger = outside.trigger;
    if (d->is_security_definer || outside.maintenance.table != 0 ||
        (call->trigger != NULL && call->trigger->role != 0))
        become(c, outside.user_oid, outside.user);
    arena_free(f.arena);
    routine_unref(r);
    if (UNLIKELY(status_code(st) == ST_OUT_OF_MEMORY) && c->routine_state->cache != NULL)
        cache_empty(c->routine_state->cache);
    return st;
}

/* ---- results ---- */

static uint32_t stored_type(const struct frame *f)
{
    return f->trigger != NULL ? OID_RECORD : f->routine->result_type;
}

static status add_row(struct frame *f, datum value, bool null)
{
    struct frame_result *result = f->private->result;
    struct column        column = {stored_type(f), true, &value, &null};

    if (result->rows == NULL)
        result->rows = cursor_rows_new(
            f->c, &(struct result_column){.name = "", .type = column.type, .typmod = -1}, 1);
    result->row_count++;
    return cursor_rows_add(result->rows,
                           &(struct batch){.rows = 1, .column_count = 1, .columns = &column});
}

status frame_return(struct frame *f, datum value, bool null)
{
    struct frame_result *result = f->private->result;
    const struct type   *t = type_by_oid(stored_type(f));

    if (t == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "type with OID %u does not exist", stored_type(f));
    if (t->oid == OID_VOID)
        value = (datum){0};
    if (f->routine->desc->returns_set)
        return add_row(f, value, null);
    result->null = null;
    result->value = value;
    return null || t->datum_kind != DATUM_SLICE || value.s.size == 0
               ? STATUS_OK
               : arena_try_copy(result->arena, value.s, &result->value.s);
}

status frame_return_fields(struct frame *f, const datum *values, const bool *nulls)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(f->arena), f->c->account);
    const struct type          *t = type_by_oid(stored_type(f));
    datum                       row;

    TRY_RETURN(record_build_shaped(a, f->result_shape, values, nulls, &row.s));
    if (t != NULL && t->kind == TYPE_DOMAIN)
        TRY_RETURN(domain_check(f->c, t, row, false));
    return frame_return(f, row, false);
}

/* ---- CONTEXT ---- */

static void put_line(struct buf *text, const char *line)
{
    if (line != NULL)
        buf_printf(text, "%s%s", text->size > 0 ? "\n" : "", line);
}

const char *frame_context(const struct frame *f, struct arena *a)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    for (int lines = 0; f != NULL && lines < CONTEXT_LINES_MAX; f = f->outer, lines++) {
        if (f->private->running != NULL && lines > 0)
            put_line(&text, nested_describe(f->private->running, a));
        if (f->describe != NULL)
            put_line(&text, f->describe(f->self, a));
    }
    return arena_cstr(a, buf_slice(&text));
}

void frame_notice(struct frame *f, const char *severity, status st)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(f->arena), f->c->account);

    if (UNLIKELY(f->private->recording != NULL)) {
        st_clear(recording_give_up(f->private->recording));
        st_clear(st);
        return;
    }
    if (f->c->sequences != NULL)
        sequence_note_seen(f->c->sequences);
    f->c->notice(f->c, severity, status_context(st, "%s", frame_context(f, a)));
}

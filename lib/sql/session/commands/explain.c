/* EXPLAIN: its options and its output. */
#include <string.h>

#include "base/ascii.h"
#include "env/cross_region.h"
#include "env/spans.h"
#include "kv/kv.h"
#include "rpc/distance.h"
#include "sql/catalog/temporary.h"
#include "sql/explain/explain.h"
#include "sql/plan/plan.h"
#include "sql/session/commands/utility.h"
#include "sql/statement/result_cache.h"
#include "sql/types/type.h"
#include "sql/xml/xml.h"

/* The value of an option as text; NULL: it has none. */
static const char *option_text(struct arena *a, const PgQuery__DefElem *o)
{
    if (o->arg == NULL)
        return NULL;
    if (o->arg->node_case == PG_QUERY__NODE__NODE_INTEGER)
        return arena_printf(a, "%d", o->arg->integer->ival);
    return o->arg->node_case == PG_QUERY__NODE__NODE_STRING ? o->arg->string->sval : "";
}

static status switch_option(const char *name, const char *value, bool *out)
{
    static const char *const words[] = {"false", "true", "off", "on", "0", "1"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        *out = value == NULL || i % 2 == 1;
        if (value == NULL || ascii_eq_any_case(slice_cstr(value), words[i]))
            return STATUS_OK;
    }
    return status_new(ST_SYNTAX_ERROR, "%s requires a Boolean value", name);
}

static status format_option(const char *value, enum explain_format *out)
{
    static const char *const names[] = {[EXPLAIN_TEXT] = "text",
                                        [EXPLAIN_JSON] = "json",
                                        [EXPLAIN_YAML] = "yaml",
                                        [EXPLAIN_XML] = "xml"};

    if (value == NULL)
        return status_new(ST_SYNTAX_ERROR, "format requires a parameter");
    for (*out = 0; *out < ARRAY_LEN(names); ++*out)
        if (strcmp(value, names[*out]) == 0)
            return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "unrecognized value for EXPLAIN option \"format\": \"%s\"", value);
}

/* MEMORY and SERIALIZE add nothing to the output. NO_DATA: the option is not among these. */
static status newer_option(struct arena *a, const PgQuery__DefElem *o, struct explain_options *out)
{
    const char *value = option_text(a, o);
    bool        ignored;

    if (strcmp(o->defname, "generic_plan") == 0)
        return switch_option(o->defname, value, &out->is_generic);
    if (strcmp(o->defname, "serialize") == 0 && value != NULL &&
        (strcmp(value, "none") == 0 || strcmp(value, "text") == 0 || strcmp(value, "binary") == 0))
        return STATUS_OK;
    return strcmp(o->defname, "serialize") == 0 || strcmp(o->defname, "memory") == 0
               ? switch_option(o->defname, value, &ignored)
               : STATUS_NO_DATA;
}

static status other_option(const struct sql_context *c, struct arena *a, const PgQuery__DefElem *o,
                           struct explain_options *out)
{
    status st = dialect_has(c, SINCE_17_OPTIONS) ? newer_option(a, o, out) : STATUS_NO_DATA;

    return st != STATUS_NO_DATA
               ? st
               : status_new(ST_SYNTAX_ERROR, "unrecognized EXPLAIN option \"%s\"", o->defname);
}

static status explain_options(const struct sql_context *c, struct arena *a,
                              const PgQuery__ExplainStmt *stmt, struct explain_options *out)
{
    const struct {
        const char *name;
        bool       *value;
    } switches[] = {{"analyze", &out->analyze}, {"verbose", &out->verbose},
                    {"costs", &out->costs},     {"timing", &out->timing},
                    {"summary", &out->summary}, {"buffers", &out->buffers},
                    {"wal", &out->wal},         {"settings", &out->settings}};
    bool has_timing = false, has_summary = false;

    *out = (struct explain_options){.costs = true};
    for (size_t i = 0; i < stmt->n_options; i++) {
        const PgQuery__DefElem *o = stmt->options[i]->def_elem;
        size_t                  k = 0;

        while (k < ARRAY_LEN(switches) && strcmp(o->defname, switches[k].name) != 0)
            k++;
        if (k < ARRAY_LEN(switches))
            TRY_RETURN(switch_option(o->defname, option_text(a, o), switches[k].value));
        else if (strcmp(o->defname, "format") == 0)
            TRY_RETURN(format_option(option_text(a, o), &out->format));
        else
            TRY_RETURN(other_option(c, a, o, out));
        has_timing |= strcmp(o->defname, "timing") == 0;
        has_summary |= strcmp(o->defname, "summary") == 0;
    }
    if (out->is_generic && out->analyze)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used together");
    if (out->wal && !out->analyze)
        return status_new(ST_INVALID_PARAMETER_VALUE, "EXPLAIN option WAL requires ANALYZE");
    if (has_timing && out->timing && !out->analyze)
        return status_new(ST_INVALID_PARAMETER_VALUE, "EXPLAIN option TIMING requires ANALYZE");
    out->timing = has_timing ? out->timing : out->analyze;
    out->summary = has_summary ? out->summary : out->analyze;
    return STATUS_OK;
}

static const char *const explain_names[] = {"QUERY PLAN"};

static const struct result_column *explain_columns(const struct sql_context *c, struct arena *a,
                                                   const PgQuery__ExplainStmt *stmt)
{
    struct explain_options      options;
    const struct result_column *text = session_text_columns(a, explain_names, 1);
    struct result_column       *typed;
    status                      st = explain_options(c, a, stmt, &options);

    if (!st_ok(st) || (options.format != EXPLAIN_JSON && options.format != EXPLAIN_XML)) {
        st_clear(st); /* reported at execution */
        return text;
    }
    typed = ARENA_NEW(a, struct result_column);
    *typed = *text;
    typed->type = options.format == EXPLAIN_JSON ? OID_JSON : OID_XML;
    return typed;
}

status columns_of_explain(struct sql_session *s, struct arena *a, const PgQuery__Node *node,
                          struct utility_rows *out)
{
    *out = (struct utility_rows){true, explain_columns(&s->context, a, node->explain_stmt), 1};
    return STATUS_OK;
}

/* One row per line. A structured document is a single value. */
static status send_plan(struct sql_session *s, struct buf *text, bool is_document, bool describe,
                        const struct result_column *columns)
{
    const char **lines;
    size_t       count = 0;
    char        *at = arena_cstr(s->scratch, buf_slice(text));

    if (describe)
        TRY_RETURN(s->sink->describe(s->sink, columns, 1, NULL));
    if (is_document) {
        const char *whole = at;

        return send_text_rows(s, explain_names, 1, &whole, 1, false);
    }
    for (const char *p = at; *p != '\0'; p++)
        count += *p == '\n';
    lines = ARENA_ARRAY(s->scratch, const char *, count + 1);
    for (size_t i = 0; i < count; i++) {
        char *end = strchr(at, '\n');

        *end = '\0';
        lines[i] = at;
        at = end + 1;
    }
    return send_text_rows(s, explain_names, 1, lines, count, false);
}

/* The settings that affect plans and differ from their defaults. */
static void list_changed(struct sql_session *s, struct explain_options *o)
{
    struct explain_setting *list = ARENA_ARRAY(s->scratch, struct explain_setting, SETTING_COUNT);

    o->changed = list;
    for (enum setting_id id = 0; id < SETTING_COUNT; id++) {
        const struct setting_def *d = setting_def_at(id);
        const char               *value = settings_get(s->settings, id);

        if ((id == SETTING_WORK_MEM || id == SETTING_SEARCH_PATH ||
             slice_starts_with(slice_cstr(d->category), SLICE_LIT("Query Tuning"))) &&
            strcmp(value, d->fallback) != 0)
            list[o->changed_count++] = (struct explain_setting){
                d->name, arena_strdup(s->scratch, setting_with_unit(s->scratch, id, value))};
    }
}

/* The state of one EXPLAIN. */
struct explaining {
    struct sql_session    *session;
    slice                  text;
    struct explain_options options;
    uint64_t               since_us;           /* start of planning, later of execution */
    uint64_t               cross_region_waits; /* of the fiber, when planning began */
    struct buf             out;
};

static uint64_t lap_us(struct explaining *e)
{
    uint64_t before_us = e->since_us;

    e->since_us = env_mono_us(e->session->context.env);
    return e->since_us - before_us;
}

static status print_run(struct explaining *e, const struct runner *r)
{
    const struct rpc  *rpc = kv_rpc(sql_server_kv(e->session->server));
    struct phase_times phases = env_phases(e->session->context.env);

    e->options.execution_us = lap_us(e);
    e->options.messages = phases.count[PHASE_REMOTE];
    e->options.lock_waits = phases.count[PHASE_LOCK];
    e->options.lock_wait_us = phases.us[PHASE_LOCK];
    e->options.result_cache = cache_run_text(r->cached);
    e->options.replays = e->session->log.replays;
    e->options.cross_region_waits =
        env_cross_region_waits(e->session->context.env) - e->cross_region_waits;
    e->options.has_regions = e->options.cross_region_waits > 0 || rpc_farthest_us(rpc) > 0;
    return plan_explain(r->context, r->planned->plan, r->execution, &e->options, &e->out);
}

static status measure_filling(void *arg, const struct runner *r, bool has_run)
{
    struct explaining *e = arg;

    if (has_run)
        return print_run(e, r);
    e->options.planning_us = lap_us(e);
    return STATUS_OK;
}

/* The runner has its parameters, and `planned` is the plan that it would choose. */
static status explain_plan(struct explaining *e, struct runner *r, const struct planned *planned)
{
    uint64_t rows;

    audit_plan(e->session, r->statement);
    e->options.planning_us = lap_us(e);
    if (!e->options.analyze) {
        struct explain_options options = e->options;

        struct plan_values values = {r->params, r->param_nulls, r->param_count};

        options.values = options.is_generic ? NULL : &values;
        return plan_explain(r->context, planned->plan, NULL, &options, &e->out);
    }
    r->instrument = r->is_lasting = r->may_cache = true;
    TRY_RETURN(runner_run(r, NULL, NULL, &rows));
    return print_run(e, r);
}

/* `cursor` is the DECLARE that has the query, or NULL. */
static status explain_query(struct explaining *e, const PgQuery__Node *query,
                            const PgQuery__DeclareCursorStmt *cursor)
{
    struct sql_session *s = e->session;
    struct prepared    *p = prepared_new(&s->context, "");
    struct runner       r;
    status              st;

    p->text = e->text;
    p->node = query;
    prepared_inherit_params(s, p);
    runner_init(&r, &s->context, p, &s->account);
    session_inherit_params(s, &r);
    p->forbids_params &= !e->options.is_generic;
    st = cursor != NULL ? cursor_bind(s, p, cursor->options) : STATUS_OK;
    if (st_ok(st))
        st = e->options.is_generic ? prepared_plan(&s->context, p, NULL) : runner_plan(&r);
    if (st_ok(st))
        st = explain_plan(e, &r, p->planned);
    runner_deinit(&r);
    prepared_unref(p);
    return st;
}

static status explain_execute(struct explaining *e, const PgQuery__ExecuteStmt *stmt)
{
    struct sql_session *s = e->session;
    struct prepared    *p;
    struct runner       r;
    status              st;

    TRY_RETURN(execute_find(s, stmt, e->text, &p));
    runner_init(&r, &s->context, p, &s->account);
    TRY(st, runner_keep_plan(&r), out);
    if (e->options.analyze && s->audit.classes != 0)
        audited_note_prepared(s, p);
    TRY(st, execute_params(s, stmt, e->text, &r), out);
    TRY(st, runner_suit_plan(&r), out);
    st = explain_plan(e, &r, r.planned);

out:
    runner_deinit(&r);
    return st;
}

/* Unlike CREATE, this needs no privilege and reserves nothing. */
static status check_name_is_free(struct catalog_view *v, const PgQuery__RangeVar *name)
{
    const char               *schema = name->schemaname;
    const struct schema_desc *first;
    const struct table_desc  *t;
    size_t                    position;
    status                    st;

    if (schema[0] == '\0' && (name->relpersistence[0] == 't' || catalog_path_is_temporary(v))) {
        schema = TEMP_SCHEMA_ALIAS;
    } else if (schema[0] == '\0') {
        TRY_RETURN(catalog_creation_schema(v, &first));
        schema = first->name;
    }
    st = catalog_table_by_name(v, schema, name->relname, &t);
    if (st_ok(st) && t == NULL)
        st = catalog_index_by_name(v, schema, name->relname, &t, &position);
    if (status_code(st) == ST_INSUFFICIENT_PRIVILEGE) { /* the schema's names stay hidden */
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    return t == NULL
               ? STATUS_OK
               : status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists", name->relname);
}

/* The relation that the statement must create; NULL: none. */
static const PgQuery__RangeVar *new_relation(const PgQuery__Node *node)
{
    if (statement_is(node, STATEMENT_SELECT_INTO))
        return node->select_stmt->into_clause->rel;
    if (node->node_case != PG_QUERY__NODE__NODE_CREATE_TABLE_AS_STMT ||
        node->create_table_as_stmt->if_not_exists)
        return NULL;
    return node->create_table_as_stmt->into->rel;
}

static status explain(struct explaining *e, const PgQuery__Node *node)
{
    const struct statement_kind *k = statement_kind(node);

    if (!e->options.analyze && new_relation(node) != NULL)
        TRY_RETURN(check_name_is_free(e->session->context.catalog, new_relation(node)));
    if (e->options.analyze &&
        (k->id == STATEMENT_CREATE_TABLE_AS || k->id == STATEMENT_SELECT_INTO)) {
        e->session->audit.of_plans |= k->audit;
        TRY_RETURN(schema_change_measure(e->session, node, e->text, measure_filling, e));
        if (e->out.size > 0)
            return STATUS_OK;
        e->options.analyze = false; /* WITH NO DATA or IF NOT EXISTS: the query has not run */
    }
    if (k->category == CATEGORY_PLANNED)
        return explain_query(e, node, NULL);
    if (k->id == STATEMENT_DECLARE)
        return explain_query(e, k->query(node), node->declare_cursor_stmt);
    if (k->id == STATEMENT_EXECUTE)
        return explain_execute(e, node->execute_stmt);
    if (k->id == STATEMENT_SELECT_INTO)
        return explain_query(e, select_without_into(e->session->scratch, node), NULL);
    if (k->query == NULL || (e->options.analyze && k->category == CATEGORY_DDL))
        return status_new(ST_FEATURE_NOT_SUPPORTED, "EXPLAIN%s of %s is not supported",
                          e->options.analyze ? " ANALYZE" : "", k->tag);
    return explain(e, k->query(node));
}

status utility_explain(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__ExplainStmt *stmt = u->node->explain_stmt;
    struct explaining           e = {.session = s,
                                     .text = u->text,
                                     .since_us = env_mono_us(s->context.env),
                                     .cross_region_waits = env_cross_region_waits(s->context.env)};
    status                      st;

    TRY_RETURN(explain_options(&s->context, s->scratch, stmt, &e.options));
    if (e.options.settings)
        list_changed(s, &e.options);
    buf_init(&e.out, s->heap);
    st = explain(&e, stmt->query);
    if (st_ok(st))
        st = send_plan(s, &e.out, e.options.format != EXPLAIN_TEXT, u->describe,
                       explain_columns(&s->context, s->scratch, stmt));
    buf_deinit(&e.out);
    return st;
}

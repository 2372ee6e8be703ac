/* The consistency check of replicas and indexes. Each request performs one step, on a part of a
 * range or on a table, and returns the cursor of the next step. So the node keeps no state, and the
 * check ends with its client. Cursors: "r" and a key in hexadecimal; "t" and the lowest OID of the
 * tables still to check. */
#include <inttypes.h>
#include <stdlib.h>

#include "cluster/ranges.h"
#include "control/call.h"
#include "control/page_cursor.h"
#include "control/monitor/outage.h"
#include "control/tables.h"
#include "range/keys.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "sql/table/table_check.h"

struct step {
    struct control_plane *plane;
    struct arena         *a;
    const char           *table, *cursor; /* NULL: not given */
    uint64_t              range_id;       /* 0: not given */
    /* The answer. */
    cJSON                *findings;
    uint64_t              ranges, keys, indexes, rows;
    bool                  is_truncated;
    const char           *next_cursor;
};

/* Zeroes are null. */
struct finding {
    const char *problem;
    uint64_t    range_id, node_id;
    const char *table, *index;
    slice       key;
    const char *what;
};

struct wording {
    const char *problem, *what;
};

static const struct wording replica_wordings[] = {
    [REPLICA_KEY_MISSING] = {"missing", "the replica lacks a key that exists on"},
    [REPLICA_KEY_SURPLUS] = {"surplus", "the replica has a key that does not exist on"},
    [REPLICA_KEY_WRONG] = {"wrong", "the replica's value or its timestamp differs from that on"},
};

static const struct wording index_wordings[] = {
    [INDEX_ENTRY_MISSING] = {"missing", "the index has no entry for"},
    [INDEX_ENTRY_SURPLUS] = {"surplus", "the index has a surplus entry for"},
    [INDEX_ENTRY_WRONG] = {"wrong", "the index has a wrong entry for"},
    [INDEX_ROW_DAMAGED] = {"damaged", "the table has undecodable bytes in"},
};

static void add_finding(struct step *p, struct finding f)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "problem", f.problem);
    http_add_number(o, "range", f.range_id != 0 ? f.range_id : HTTP_UNKNOWN);
    http_add_number(o, "node", f.node_id != 0 ? f.node_id : HTTP_UNKNOWN);
    http_add_text(o, "table", f.table);
    http_add_text(o, "index", f.index);
    http_add_text(o, "key", f.key.size > 0 ? key_print(p->a, f.key) : NULL);
    http_add_text(o, "what", f.what);
    cJSON_AddItemToArray(p->findings, o);
}

static const char *problem_of(enum status_code code)
{
    return code == ST_CORRUPT ? "damaged" : "unchecked";
}

/* ---- replicas ---- */

static void report_replicas(struct step *p, const struct comparison *c)
{
    struct tables *t = tables_open(p->plane->catalog, p->a);

    for (size_t i = 0; i < c->difference_count; i++) {
        const struct replica_difference *d = &c->differences[i];
        const struct wording            *w = &replica_wordings[d->problem];
        const char *what = arena_printf(p->a, "%s node %" PRIu64, w->what, d->other_node_id);

        add_finding(p, (struct finding){.problem = w->problem,
                                        .range_id = c->range_id,
                                        .node_id = d->node_id,
                                        .table = tables_name_at(t, p->a, d->key),
                                        .key = d->key,
                                        .what = what});
    }
    tables_close(t);
    for (size_t i = 0; i < c->failure_count; i++) {
        const struct replica_failure *f = &c->failures[i];

        add_finding(p, (struct finding){.problem = problem_of(f->code),
                                        .range_id = c->range_id,
                                        .node_id = f->node_id,
                                        .what = f->message});
    }
    p->ranges = c->node_count > 0 && !c->is_partial && c->is_last_span;
    p->keys = c->keys;
    p->is_truncated = c->difference_count == REPLICA_DIFFERENCES_MAX;
}

/* The keys that are still to be compared. */
static status find_span(struct step *p, slice *start, slice *end)
{
    struct range_state range = {0};

    if (p->range_id != 0)
        TRY_RETURN(ranges_get(p->plane->ranges, p->a, p->range_id, &range));
    *start = range.desc.start;
    *end = range.desc.end;
    if (p->table != NULL)
        TRY_RETURN(tables_find_newest(p->plane->catalog, p->a, p->table, start, end));
    if (p->cursor != NULL)
        TRY_RETURN(cursor_parse_key(p->a, p->cursor + 1, start));
    if (p->range_id != 0 && p->table == NULL) { /* skip the keys of other ranges */
        RANGE_FOR_EACH_SPAN (span, &range.desc) {
            if (key_is_below(*start, span.end)) {
                *start = key_max(*start, span.start);
                break;
            }
        }
    }
    return STATUS_OK;
}

/* No range has responded for `start`. Continue with the next one that does. */
static status pass_gap(struct step *p, slice start, slice end, slice *resume)
{
    struct range_state *next;
    size_t              count;
    struct gap          g;

    TRY_RETURN(ranges_list(p->plane->ranges, p->a, start, end, 1, &next, &count));
    *resume = count > 0 ? next->span.start : end;
    if (count > 0 && slice_cmp(*resume, start) <= 0) /* it is back, but too late */
        *resume = next->span.end;
    g = outage_judge_gap(p->plane, p->a, start, *resume);
    if (!g.is_unused)
        add_finding(p, (struct finding){.problem = "unchecked",
                                        .table = g.tables,
                                        .key = start,
                                        .what = "no replica of these keys answers"});
    return STATUS_OK;
}

static status check_replicas(struct step *p)
{
    struct comparison *c = ARENA_NEW(p->a, struct comparison);
    slice              start, end;
    status             st;

    TRY_RETURN(find_span(p, &start, &end));
    p->next_cursor = p->range_id == 0 ? "t0" : NULL;
    if (p->plane->store == NULL || !key_is_below(start, end))
        return STATUS_OK;
    st = ranges_compare(p->plane->ranges, p->a, start, end, c);
    if (status_code(st) == ST_WRONG_STATE) {
        st_clear(st);
        TRY_RETURN(pass_gap(p, start, end, &c->resume));
    } else {
        TRY_RETURN(st);
        report_replicas(p, c);
    }
    if (c->resume.size > 0 && key_is_below(c->resume, end))
        p->next_cursor = arena_printf(p->a, "r%s", cursor_of_key(p->a, c->resume));
    return STATUS_OK;
}

/* ---- indexes ---- */

static void report_indexes(struct step *p, const char *table, const struct table_check *c)
{
    for (size_t i = 0; i < c->difference_count; i++) {
        const struct index_difference *d = &c->differences[i];
        const struct wording          *w = &index_wordings[d->problem];
        const char *what = d->row != NULL ? arena_printf(p->a, "%s row %s", w->what, d->row)
                                          : arena_printf(p->a, "%s a row", w->what);

        add_finding(p, (struct finding){.problem = w->problem,
                                        .table = table,
                                        .index = d->index,
                                        .key = d->key,
                                        .what = what});
    }
    p->indexes = c->indexes;
    p->rows = c->rows;
    p->is_truncated = c->difference_count == INDEX_DIFFERENCES_MAX;
}

static status find_table(struct step *p, uint64_t oid_min, struct indexed_table *out)
{
    struct tables *t;
    status         st;

    if (p->plane->catalog == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW, "the node waits for its cluster");
    TRY_RETURN(tables_open_newest(p->plane->catalog, p->a, &t));
    st = tables_next_indexed(t, p->a, p->table, oid_min, out);
    tables_close(t);
    return st;
}

static status check_indexes(struct step *p, uint64_t oid_min)
{
    struct table_check  *c = ARENA_NEW(p->a, struct table_check);
    struct indexed_table t = {0};
    status               st;

    TRY_RETURN(find_table(p, oid_min, &t));
    if (t.oid == 0)
        return STATUS_OK;
    *c = (struct table_check){.env = p->plane->env,
                              .catalog = p->plane->catalog,
                              .txns = p->plane->txns,
                              .routines = sql_server_background(p->plane->sql)->routines,
                              .database_oid = t.database_oid,
                              .table_oid = t.oid,
                              .index_oid = t.index_oid};
    st = table_check(p->a, c);
    if (status_code(st) == ST_CANCELLED)
        return st;
    if (st_ok(st))
        report_indexes(p, t.name, c);
    else
        add_finding(p, (struct finding){.problem = problem_of(status_code(st)),
                                        .table = t.name,
                                        .what = status_message(st)});
    st_clear(st);
    if (p->table == NULL)
        p->next_cursor = arena_printf(p->a, "t%" PRIu64, (uint64_t)t.oid + 1);
    return STATUS_OK;
}

/* ---- the handler ---- */

static status make_step(struct step *p)
{
    char    *end = NULL;
    uint64_t oid_min;

    if (p->table != NULL && p->range_id != 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "table and range exclude each other");
    if (p->cursor == NULL || p->cursor[0] == 'r')
        return check_replicas(p);
    oid_min = p->cursor[0] == 't' ? strtoull(p->cursor + 1, &end, 10) : 0;
    if (end == NULL || end == p->cursor + 1 || *end != '\0')
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "cursor is the next_cursor of an earlier step, not \"%.100s\"",
                          p->cursor);
    return check_indexes(p, oid_min);
}

status serve_range_check(struct call *c)
{
    cJSON      *o = c->answer;
    struct step p = {.plane = c->plane,
                     .a = c->arena,
                     .table = call_text(c, "table"),
                     .cursor = call_text(c, "cursor"),
                     .range_id = call_number(c, "range", 0),
                     .findings = cJSON_AddArrayToObject(o, "findings")};

    TRY_RETURN(make_step(&p));
    cJSON_AddBoolToObject(o, "truncated", p.is_truncated);
    http_add_number(o, "ranges", p.ranges);
    http_add_number(o, "keys", p.keys);
    http_add_number(o, "indexes", p.indexes);
    http_add_number(o, "rows", p.rows);
    http_add_cursor(o, p.next_cursor);
    return STATUS_OK;
}

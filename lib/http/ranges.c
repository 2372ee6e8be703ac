/* The ranges that the keys are divided into. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/ascii.h"
#include "env/env.h"
#include "http/http_internal.h"
#include "http/tables.h"
#include "kv/keys.h"
#include "sql/session/session.h"

/* In the order of enum replica_type. */
static const char *const replica_types[] = {"voter", "learner", "incoming", "outgoing"};

static struct catalog *catalog_of(const struct http_server *s)
{
    return s->sql != NULL ? sql_server_catalog(s->sql) : NULL;
}

status http_table_span(struct http_server *s, struct arena *a, const char *name, slice *start,
                       slice *end)
{
    struct tables *t;
    status         st;

    TRY_RETURN(tables_open_newest(catalog_of(s), a, &t));
    st = tables_find(t, a, name, start, end);
    tables_close(t);
    return st;
}

status http_row_key(struct http_server *s, struct arena *a, const char *table,
                    const struct http_texts *values, slice *key)
{
    struct tables *t;
    status         st;

    TRY_RETURN(tables_open_newest(catalog_of(s), a, &t));
    st = tables_find_row(t, s->env, a, table, values->at, values->count, key);
    tables_close(t);
    return st;
}

/* ---- quorums ---- */

struct http_voters http_count_voters(const struct http_range *r, enum replica_type half)
{
    struct http_voters v = {0};

    for (size_t i = 0; i < r->desc.replica_count; i++) {
        enum replica_type type = r->desc.replicas[i].type;

        if (type != REPLICA_VOTER && type != half)
            continue;
        v.all++;
        v.live += r->replicas[i].live;
    }
    return v;
}

static bool is_quorum(struct http_voters v)
{
    return v.live > v.all / 2;
}

bool http_has_quorum(const struct http_range *r)
{
    return is_quorum(http_count_voters(r, REPLICA_INCOMING)) &&
           is_quorum(http_count_voters(r, REPLICA_OUTGOING));
}

/* ---- one range ---- */

static void add_replicas(cJSON *o, const struct http_range *r)
{
    cJSON *nodes = cJSON_AddArrayToObject(o, "nodes"),
          *list = cJSON_AddArrayToObject(o, "replicas");

    for (size_t i = 0; i < r->desc.replica_count; i++) {
        const struct replica_desc *d = &r->desc.replicas[i];
        cJSON                     *replica = cJSON_CreateObject();

        cJSON_AddItemToArray(nodes, cJSON_CreateNumber((double)d->node_id));
        http_add_number(replica, "node", d->node_id);
        http_add_number(replica, "id", d->replica_id);
        cJSON_AddStringToObject(replica, "type", replica_types[d->type]);
        http_add_number(replica, "match", r->replicas[i].match);
        cJSON_AddBoolToObject(replica, "live", r->replicas[i].live);
        cJSON_AddItemToArray(list, replica);
    }
}

static cJSON *describe_range(struct arena *a, const struct tables *t, const struct http_range *r)
{
    const struct range_desc *d = &r->desc;
    cJSON                   *o = cJSON_CreateObject();

    http_add_number(o, "id", d->id);
    http_add_text(o, "start_key", d->start.size > 0 ? key_print(a, d->start) : NULL);
    http_add_text(o, "end_key", d->end.size > 0 ? key_print(a, d->end) : NULL);
    http_add_text(o, "table", tables_name_at(t, a, d->start));
    http_add_number(o, "generation", d->generation);
    http_add_number(o, "leaseholder", r->leaseholder > 0 ? r->leaseholder : HTTP_UNKNOWN);
    cJSON_AddBoolToObject(o, "quorum", http_has_quorum(r));
    add_replicas(o, r);
    http_add_number(o, "term", r->term);
    http_add_number(o, "commit", r->commit);
    http_add_number(o, "applied", r->applied);
    http_add_number(o, "last", r->last);
    http_add_number(o, "size_bytes", r->size);
    http_add_number(o, "reads_per_second", r->reads_per_s);
    http_add_number(o, "writes_per_second", r->writes_per_s);
    return o;
}

void http_answer_range(struct http_server *s, uint64_t id, struct http_reply *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    struct http_range           range;
    struct tables              *t;
    status                      st = HTTP_CLUSTER(s, range, a, id, &range);
    cJSON                      *o;

    if (!st_ok(st)) {
        http_problem_of(out, st);
        return;
    }
    t = tables_open(catalog_of(s), a);
    o = http_document();
    cJSON_AddItemToObject(o, "range", describe_range(a, t, &range));
    tables_close(t);
    http_json(out, o);
}

void http_page_range(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    uint64_t id;

    if (http_parse_item(r, "range", &id, out))
        http_answer_range(s, id, out);
}

/* ---- the list ---- */

/* The cursor is the key at which the next page begins, in hexadecimal. */
const char *http_key_cursor(struct arena *a, slice key)
{
    char *text = arena_alloc(a, key.size * 2 + 1);

    for (size_t i = 0; i < key.size; i++)
        snprintf(text + 2 * i, 3, "%02x", (uint8_t)key.data[i]);
    return text;
}

status http_parse_key_cursor(struct arena *a, const char *text, slice *key)
{
    size_t size = strlen(text) / 2;
    char  *bytes = arena_alloc(a, size + 1);
    bool   good = strlen(text) % 2 == 0 && size > 0;

    for (size_t i = 0; good && i < size; i++) {
        int high = ascii_hex_value(text[2 * i]), low = ascii_hex_value(text[2 * i + 1]);

        good = high >= 0 && low >= 0;
        if (good)
            bytes[i] = (char)(high << 4 | low);
    }
    *key = slice_make(bytes, size);
    if (good)
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "cursor is the next_cursor of an earlier page, not \"%.100s\"", text);
}

/* The keys whose ranges are asked for; an empty `end`: to the end. */
static status parse_span(struct http_server *s, const struct http_request *r, struct arena *a,
                         slice *start, slice *end)
{
    const char *table = http_argument(r, "table"), *key = http_argument(r, "key"),
               *cursor = http_argument(r, "cursor");

    *start = *end = SLICE_EMPTY;
    if (table != NULL && key != NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "table and key exclude each other");
    if (table != NULL)
        TRY_RETURN(http_table_span(s, a, table, start, end));
    if (key != NULL) {
        TRY_RETURN(key_parse(a, key, start));
        *end = key_next(a, *start);
    }
    return cursor != NULL ? http_parse_key_cursor(a, cursor, start) : STATUS_OK;
}

static cJSON *describe_page(struct http_server *s, struct arena *a, const struct http_range *ranges,
                            size_t count, size_t limit)
{
    struct tables *t = tables_open(catalog_of(s), a);
    cJSON         *o = http_document(), *list = cJSON_AddArrayToObject(o, "ranges");

    for (size_t i = 0; i < MIN(count, limit); i++)
        cJSON_AddItemToArray(list, describe_range(a, t, &ranges[i]));
    tables_close(t);
    http_add_cursor(o, count > limit ? http_key_cursor(a, ranges[limit].desc.start) : NULL);
    return o;
}

/* In order of key. One more than asked for tells whether there is a next page. */
void http_page_ranges(struct http_server *s, const struct http_request *r, struct http_reply *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    struct http_range          *ranges;
    slice                       start, end;
    size_t                      limit, count;
    status                      st;

    if (!http_parse_limit(r, &limit, out))
        return;
    TRY(st, parse_span(s, r, a, &start, &end), fail);
    TRY(st, HTTP_CLUSTER(s, ranges, a, start, end, limit + 1, &ranges, &count), fail);
    http_json(out, describe_page(s, a, ranges, count, limit));
    return;

fail:
    http_problem_of(out, st);
}

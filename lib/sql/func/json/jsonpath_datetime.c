/* The method .datetime() of JSON paths, and how its results compare. */
#include "sql/func/datetime/date_template.h"
#include "sql/func/datetime/datetime.h"
#include "sql/func/json/jsonpath.h"
#include "sql/types/ops.h"
#include "sql/types/datetime/timetz.h"

/* Without a template, the text is a date, a time, or both with one of two separators. */
static const char *const iso_dates[] = {"", "yyyy-mm-dd ", "yyyy-mm-dd\"T\""};
static const char *const iso_times[] = {"HH24:MI:SS",        "HH24:MI:SS.US",
                                        "HH24:MI:SSTZH",     "HH24:MI:SS.USTZH",
                                        "HH24:MI:SSTZH:TZM", "HH24:MI:SS.USTZH:TZM"};
/* In the dialect 17, the zone may also be an abbreviation, such as Z. */
static const char *const iso_times_17[ARRAY_LEN(iso_times)] = {"HH24:MI:SS", "HH24:MI:SS.US",
                                                               "HH24:MI:SSTZ", "HH24:MI:SS.USTZ"};
enum { ISO_TEMPLATE_COUNT = 1 + ARRAY_LEN(iso_dates) * ARRAY_LEN(iso_times) };

/* The template is allocated in `a`, along with the copy of the text that it points into. */
static status make_template(const struct fn_call *call, struct arena *a, slice text,
                            const struct template **out)
{
    struct fn_call fresh = {.context = call->context, .arena = a, .call_arena = a};

    return template_of_call(&fresh, text, date_patterns, true, out);
}

/* Only SQL's separators may appear unquoted between the patterns. */
static status check_separators(const struct fn_call *call, slice text)
{
    const struct template *t;
    struct buf bare        SCOPED(buf);
    bool                   is_quoted = false;

    buf_init_in(&bare, call->arena);
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '"' || !is_quoted)
            buf_put_u8(&bare, text.data[i] == '"' ? ' ' : (uint8_t)text.data[i]);
        is_quoted ^= text.data[i] == '"';
        i += is_quoted && text.data[i] == '\\';
    }
    TRY_RETURN(make_template(call, call->arena, buf_slice(&bare), &t));
    for (size_t i = 0; i < t->count; i++) {
        if (t->nodes[i].kind != TEMPLATE_PATTERN &&
            strchr("-./,':; ", t->nodes[i].text.data[0]) == NULL)
            return status_new(ST_INVALID_DATETIME_FORMAT,
                              "invalid datetime format separator: \"%.*s\"",
                              SLICE_FMT(t->nodes[i].text));
    }
    return STATUS_OK;
}

status path_datetime_prepare(struct fn_call *call, const struct jsonpath *path,
                             struct path_node *node)
{
    struct arena           *a = path->arena;
    const struct template **made;
    const char *const      *times =
        dialect_reads(call->context, SINCE_17_DATETIME_INPUT) ? iso_times_17 : iso_times;

    if (node->templates != NULL)
        return STATUS_OK;
    made = ARENA_ARRAY(a, const struct template *, ISO_TEMPLATE_COUNT);
    if (node->has_template)
        TRY_RETURN(check_separators(call, node->text));
    TRY_RETURN(
        make_template(call, a, node->has_template ? node->text : SLICE_LIT("yyyy-mm-dd"), made));
    for (size_t i = 0; !node->has_template && i + 1 < ISO_TEMPLATE_COUNT; i++) {
        const char *date = iso_dates[i / ARRAY_LEN(iso_times)],
                   *time = times[i % ARRAY_LEN(iso_times)];

        if (time != NULL)
            TRY_RETURN(make_template(call, a, slice_cstr(arena_printf(a, "%s%s", date, time)),
                                     &made[i + 1]));
    }
    node->templates = made;
    return STATUS_OK;
}

enum { HAS_DATE = 1, HAS_TIME = 2, HAS_ZONE = 4 };

static unsigned part_of(enum date_pattern pattern)
{
    switch (pattern) {
    case D_FX:
        return 0;
    case D_TZH:
    case D_TZM:
    case D_TZ:
    case D_OF:
        return HAS_ZONE;
    case D_AM:
    case D_AM_DOTS:
    case D_HH12:
    case D_HH24:
    case D_MI:
    case D_SS:
    case D_SSSS:
    case D_MS:
    case D_US:
        return HAS_TIME;
    default:
        return pattern >= D_FF1 && pattern <= D_FF6 ? HAS_TIME : HAS_DATE;
    }
}

static status type_of_template(const struct template *t, uint32_t *out)
{
    static const uint32_t types[8] = {[HAS_DATE] = OID_DATE,
                                      [HAS_TIME] = OID_TIME,
                                      [HAS_TIME | HAS_ZONE] = OID_TIMETZ,
                                      [HAS_DATE | HAS_TIME] = OID_TIMESTAMP,
                                      [HAS_DATE | HAS_TIME | HAS_ZONE] = OID_TIMESTAMPTZ};
    unsigned              parts = 0;

    for (size_t i = 0; i < t->count; i++)
        parts |= t->nodes[i].kind == TEMPLATE_PATTERN ? part_of(t->nodes[i].pattern->id) : 0;
    *out = types[parts];
    if (*out != 0)
        return STATUS_OK;
    return status_new(ST_INVALID_DATETIME_FORMAT, "datetime format is %s",
                      parts & HAS_DATE ? "zoned but not timed" : "not dated and not timed");
}

static status read_by(struct fn_call *call, const struct template *t, slice text,
                      struct path_datetime *out)
{
    struct template_datetime m;

    TRY_RETURN(date_template_read_exactly(call, text, t, &m));
    TRY_RETURN(type_of_template(t, &out->type));
    out->east_s = m.east_s;
    switch (out->type) {
    case OID_DATE:
        out->value.i = m.days;
        if (m.days >= DATE_MIN && m.days < DATE_END)
            return STATUS_OK;
        return status_new(ST_DATETIME_OVERFLOW, "date out of range: \"%.*s\"", SLICE_FMT(text));
    case OID_TIME:
        out->value.i = m.time_us;
        return STATUS_OK;
    case OID_TIMETZ:
        out->value = timetz_pack(call->arena, m.time_us, -m.east_s);
        return STATUS_OK;
    default:
        if (m.days < DATE_MIN || m.days >= TIMESTAMP_END / US_PER_DAY)
            return datetime_overflow("timestamp");
        out->value.i = m.days * US_PER_DAY + m.time_us - m.east_s * US_PER_SECOND;
        return timestamp_check_range(out->value.i);
    }
}

status path_datetime_read(struct fn_call *call, const struct path_node *node, slice text,
                          struct path_datetime *out)
{
    if (node->has_template)
        return read_by(call, node->templates[0], text, out);
    for (size_t i = 0; i < ISO_TEMPLATE_COUNT; i++) {
        status st;

        if (node->templates[i] == NULL)
            continue;
        st = read_by(call, node->templates[i], text, out);
        if (st_ok(st) || status_code(st) == ST_OUT_OF_MEMORY)
            return st;
        st_clear(st);
    }
    return status_hint(status_new(ST_JSON_DATETIME, "datetime format is not recognized: \"%.*s\"",
                                  SLICE_FMT(text)),
                       "Use a datetime template argument to specify the input data format.");
}

/* ---- order ---- */

/* Only stable functions, such as jsonb_path_query_tz(), may use the session's zone. */
status path_need_session_zone(const struct fn_call *call, uint32_t from, uint32_t to)
{
    if (call->fn->volatility != VOLATILITY_IMMUTABLE)
        return STATUS_OK;
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "cannot convert value from %s to %s without time zone usage",
                                  type_by_oid(from)->name, type_by_oid(to)->name),
                       "Use *_tz() function for time zone support.");
}

/* Interpret a value without a zone in the session's zone. */
static status apply_session_zone(struct fn_call *call, struct path_datetime *m, uint32_t type)
{
    TRY_RETURN(path_need_session_zone(call, m->type, type));
    const struct time_zone *zone = zone_of(call);

    if (type == OID_TIMETZ) {
        int64_t today = us_to_date(utc_to_local(zone, txn_start(call))) * US_PER_DAY;

        m->value =
            timetz_pack(call->arena, m->value.i, -time_zone_offset_local(zone, today + m->value.i));
    } else {
        m->value.i = local_to_utc(zone, m->value.i);
    }
    m->type = type;
    return STATUS_OK;
}

status path_datetime_compare(struct fn_call *call, struct path_datetime a, struct path_datetime b,
                             bool *are_comparable, int *order)
{
    *are_comparable = is_point_in_time(a.type) == is_point_in_time(b.type);
    if (!*are_comparable)
        return STATUS_OK;
    if (a.type == OID_DATE && b.type != OID_DATE)
        a.value.i = date_to_us(a.value.i);
    if (b.type == OID_DATE && a.type != OID_DATE)
        b.value.i = date_to_us(b.value.i);
    if (path_type_has_zone(a.type) != path_type_has_zone(b.type))
        TRY_RETURN(path_type_has_zone(a.type) ? apply_session_zone(call, &b, a.type)
                                              : apply_session_zone(call, &a, b.type));
    *order =
        a.type == OID_TIMETZ ? timetz_compare(a.value, b.value) : integer_compare(a.value, b.value);
    return STATUS_OK;
}

#include "sql/ddl/upkeep.h"

#include "cluster/version.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/upkeep/records.h"
#include "sql/types/datetime/calendar.h"
#include "sql/types/datetime/timezone.h"
#include "sql/types/text/keywords.h"

static const char *const upkeep_options[] = {EXPIRE_COLUMN, EXPIRE_AFTER, EXPIRE_TIME_ZONE,
                                             REFRESH_INTERVAL};

bool is_upkeep_option(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(upkeep_options); i++)
        if (ddl_equal(name, upkeep_options[i]))
            return true;
    return false;
}

void upkeep_remove_options(struct arena *a, struct table_desc *t)
{
    for (size_t i = 0; i < ARRAY_LEN(upkeep_options); i++)
        relation_put_option(&(struct ddl){.a = a}, t, upkeep_options[i], NULL);
}

status expiry_find_column(const struct table_desc *t, const struct column_desc **out)
{
    const char *name = view_option(t, EXPIRE_COLUMN);

    if ((*out = table_column_by_name(t, name)) == NULL)
        return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                          name, t->name);
    uint32_t type = type_base_oid((*out)->type);

    if (type == OID_TIMESTAMPTZ || type == OID_TIMESTAMP || type == OID_DATE)
        return STATUS_OK;
    return status_new(ST_DATATYPE_MISMATCH, EXPIRE_COLUMN " \"%s\" must be a timestamp or a date",
                      name);
}

status expiry_need_index(struct arena *a, const struct table_desc *t, const struct column_desc *c)
{
    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++)
        if (x->part_count > 0 && x->parts[0].column == c->number && x->method == METHOD_BTREE &&
            x->state == INDEX_PUBLIC && x->predicate_text == NULL)
            return STATUS_OK;
    return status_hint(
        status_new(ST_WRONG_STATE,
                   "no row of table \"%s\" expires until an index begins with column \"%s\"",
                   t->name, c->name),
        "CREATE INDEX ON %s (%s);", quoted_name(a, t->name), quoted_name(a, c->name));
}

/* It must mean the same under every IntervalStyle, and have a unit. */
static status check_interval(const struct table_desc *t, const char *name, int64_t us_min)
{
    const char     *text = view_option(t, name);
    struct interval i = {0};

    if (text == NULL)
        return STATUS_OK;
    status st = interval_parse(NULL, slice_cstr(text), INTERVAL_ALL_FIELDS, &i);
    bool   is_valid = st_ok(st) && strchr(text, '-') == NULL && interval_span(i) >= us_min &&
                    interval_span(i) <= 1000 * 366 * (int128_t)US_PER_DAY &&
                    (interval_span(i) == 0 || text[strspn(text, "0123456789. ")] != '\0');

    st_clear(st);
    if (is_valid)
        return STATUS_OK;
    return status_detail(
        status_new(ST_INVALID_PARAMETER_VALUE, "invalid value for \"%s\": \"%s\"", name, text),
        "Valid values are intervals with a unit, from \"%s\" to \"1000 years\".",
        us_min > 0 ? "1 second" : "0");
}

uint64_t upkeep_interval_us(const struct table_desc *t, const char *name)
{
    struct interval i = {0};

    if (view_option(t, name) != NULL)
        st_clear(interval_parse(NULL, slice_cstr(view_option(t, name)), INTERVAL_ALL_FIELDS, &i));
    return (uint64_t)interval_span(i);
}

static status check_options(const struct table_desc *t)
{
    bool is_view = relation_is_materialized(t), expires = view_option(t, EXPIRE_COLUMN) != NULL;

    if (is_view ? expires : view_option(t, REFRESH_INTERVAL) != NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "a %s cannot have the parameter \"%s\"",
                          relation_noun(t), is_view ? EXPIRE_COLUMN : REFRESH_INTERVAL);
    if (expires != (view_option(t, EXPIRE_AFTER) != NULL))
        return status_hint(
            status_new(ST_INVALID_PARAMETER_VALUE,
                       "set or reset \"" EXPIRE_COLUMN "\" and \"" EXPIRE_AFTER "\" together"),
            "If the column has the time of expiry itself, set " EXPIRE_AFTER " = '0'.");
    if (expires && t->is_temporary)
        return ddl_unsupported("the rows of a temporary table cannot expire");
    TRY_RETURN(check_interval(t, EXPIRE_AFTER, 0));
    return check_interval(t, REFRESH_INTERVAL, US_PER_SECOND);
}

/* Dumps turn this setting off. Rows that expired during a restore would break its foreign keys. */
static status is_restoring(const struct ddl *d, bool *out)
{
    const char *value = NULL;

    if (d->c->setting_get != NULL)
        TRY_RETURN(d->c->setting_get(d->c, SLICE_LIT("check_function_bodies"), d->a, &value));
    *out = value == NULL || ddl_equal(value, "off");
    return STATUS_OK;
}

/* The runs have other settings than the application's sessions. */
static status record_time_zone(const struct ddl *d, struct table_desc *t,
                               const struct column_desc *c)
{
    const struct time_zone *zone = d->c->settings.time_zone;
    const char             *name = view_option(t, EXPIRE_TIME_ZONE);

    if (name != NULL)
        return time_zone_find(d->c->time_zones, slice_cstr(name), &zone);
    if (type_base_oid(c->type) == OID_TIMESTAMPTZ)
        return STATUS_OK;
    name = zone != NULL ? time_zone_name(zone) : "UTC";
    relation_put_option(d, t, EXPIRE_TIME_ZONE, name);
    ddl_notice(d, status_hint(status_new(ST_SUCCESS,
                                         "the values of column \"%s\" expire in time zone \"%s\"",
                                         c->name, name),
                              "To change that, set " EXPIRE_TIME_ZONE "."));
    return STATUS_OK;
}

status upkeep_follow_options(const struct ddl *d, struct table_desc *t)
{
    const struct column_desc *column = NULL;
    bool                      is_held;

    TRY_RETURN(check_options(t));
    if (view_option(t, EXPIRE_COLUMN) == NULL)
        relation_put_option(d, t, EXPIRE_TIME_ZONE, NULL);
    if (!relation_has_schedule(t))
        return schedule_stop(d->c->txn, d->a, (struct upkeep_id){t->oid, 0});
    TRY_RETURN(gate_require(catalog_view_txns(d->v), GATE_UPKEEP));
    if (!relation_is_materialized(t)) {
        TRY_RETURN(expiry_find_column(t, &column));
        TRY_RETURN(record_time_zone(d, t, column));
    }
    TRY_RETURN(is_restoring(d, &is_held));
    if (is_held) {
        ddl_warning(d, status_hint(status_new(ST_SUCCESS,
                                              "the schedule of \"%s\" has not been started, "
                                              "because check_function_bodies is off",
                                              t->name),
                                   "After a restore, run SELECT linera_start_schedules()."));
        return STATUS_OK;
    }
    status lack = column != NULL ? expiry_need_index(d->a, t, column) : STATUS_OK;

    if (!st_ok(lack))
        ddl_notice(d, lack);
    return schedule_start(d->c->txn, d->a, relation_schedule(t));
}

status upkeep_follow_column(const struct ddl *d, struct table_desc *t, const char *from,
                            const char *to)
{
    const char *name = view_option(t, EXPIRE_COLUMN);

    if (name == NULL || !ddl_equal(name, from))
        return STATUS_OK;
    relation_put_option(d, t, EXPIRE_COLUMN, to);
    if (to != NULL)
        return STATUS_OK;
    relation_put_option(d, t, EXPIRE_AFTER, NULL);
    ddl_notice(d, status_new(ST_SUCCESS, "the rows of table \"%s\" no longer expire", t->name));
    return upkeep_follow_options(d, t);
}

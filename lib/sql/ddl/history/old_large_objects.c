/* A row that comes back is incomplete without the large objects that it names. */
#include "sql/access/historical_access.h"
#include "sql/ddl/history/undo.h"
#include "sql/ddl/large_objects.h"
#include "sql/table/table_build.h"
#include "sql/types/container/array.h"

/* ---- the values ---- */

struct oid_scan {
    const struct table_desc *t;
    bool                    *wanted; /* by column position */
    oid_value_fn            *fn;
    void                    *arg;
};

bool holds_oids(uint32_t type)
{
    uint32_t base = type_base_oid(type), element = type_element_oid(base);

    return base == OID_OID || (base != OID_OIDVECTOR && element != 0 && holds_oids(element));
}

static status visit_value(const struct oid_scan *s, uint32_t type, datum value)
{
    struct array_view elements;
    bool              is_null;

    type = type_base_oid(type);
    if (type == OID_OID)
        return value.i != 0 ? s->fn(s->arg, s->t, (uint32_t)value.i) : STATUS_OK;
    TRY_RETURN(array_open(value.s, &elements));
    while (array_next(&elements, &value, &is_null))
        if (!is_null)
            TRY_RETURN(visit_value(s, type_element_oid(type), value));
    return STATUS_OK;
}

static status visit_row(void *scan, const struct table_row *row, UNUSED struct arena *a)
{
    const struct oid_scan *s = scan;

    for (size_t i = 0; i < s->t->column_count; i++)
        if (s->wanted[i] && !row->nulls[i])
            TRY_RETURN(visit_value(s, s->t->columns[i].type, row->values[i]));
    return STATUS_OK;
}

status table_each_oid(const struct ddl *d, const struct table_desc *t, oid_value_fn *fn, void *arg)
{
    struct oid_scan s = {t, ARENA_ARRAY(d->a, bool, t->column_count + 1), fn, arg};
    bool            has_oids = false;
    struct table   *table;
    status          st;

    if (t->kind != RELATION_TABLE || t->is_internal || t->is_unpopulated)
        return STATUS_OK;
    for (size_t i = 0; i < t->column_count; i++) {
        s.wanted[i] = !t->columns[i].dropped && holds_oids(t->columns[i].type);
        has_oids |= s.wanted[i];
    }
    if (!has_oids)
        return STATUS_OK;
    txn_step_within_statement(d->c->txn);
    TRY_RETURN(ddl_open_table(d, t, &table));
    st = table_read_chunk(table, &(struct table_chunk){0}, s.wanted, visit_row, &s);
    table_close(table);
    return st;
}

/* ---- objects from history ---- */

struct returning {
    const struct ddl   *d;
    struct sql_context  then;
    uint64_t            count;
    /* For the object that is being copied. */
    struct large_store *store;
    enum large_table    table;
};

static status copy_row(void *returning, UNUSED struct arena *a, const struct table_row *row)
{
    const struct returning *x = returning;

    TRY_RETURN(sql_maybe_yield(x->d->c));
    return large_store_write(x->store, x->table, row->values, false);
}

static status check_owner(const struct returning *x, const struct table_desc *t,
                          const struct large_object *o)
{
    uint32_t user = x->d->c->user_oid;

    if (access_is_superuser(x->d->v, user) || (access_has_role(x->d->v, user, o->owner) &&
                                               access_had_role(x->then.catalog, user, o->owner)))
        return STATUS_OK;
    return status_hint(
        status_new(ST_INSUFFICIENT_PRIVILEGE,
                   "must be owner of removed large object %u, which table \"%s\" needs", o->oid,
                   t->name),
        "A superuser can recover both.");
}

static status bring_back(void *returning, const struct table_desc *t, uint32_t oid)
{
    struct returning           *x = returning;
    const struct ddl           *d = x->d;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(d->a), d->c->account);
    struct large_store         *past;
    struct large_object         o;
    bool                        is_taken;

    TRY_RETURN(sql_maybe_yield(d->c));
    TRY_RETURN(large_store_open(d->c, a, t->database_oid, TABLE_LOCK_WRITE, &x->store));
    TRY_RETURN(large_object_try_get(x->store, oid, LOCK_NONE, &o));
    if (o.oid != 0)
        return STATUS_OK;
    TRY_RETURN(large_store_open(&x->then, a, t->database_oid, TABLE_LOCK_READ, &past));
    TRY_RETURN(large_object_try_get(past, oid, LOCK_NONE, &o));
    if (o.oid == 0)
        return STATUS_OK;
    TRY_RETURN(check_owner(x, t, &o));
    o.acl = NULL;
    if (catalog_peek_role(d->v, o.owner) == NULL)
        o.owner = t->owner_oid;
    TRY_RETURN(large_objects_admit(d->c, a, o.owner));
    TRY_RETURN(large_store_open(d->c, a, t->database_oid, TABLE_LOCK_WRITE, &x->store));
    TRY_RETURN(large_object_insert(x->store, &o, &is_taken));
    x->count += !is_taken;
    for (x->table = LARGE_PAGES; !is_taken && x->table <= LARGE_COMMENTS; x->table++)
        TRY_RETURN(large_store_scan(
            past, &(struct large_scan){.table = x->table, .oid = oid, .fn = copy_row, .arg = x}));
    return STATUS_OK;
}

status large_objects_bring_back(const struct ddl *d, const struct as_of_catalog *e,
                                const uint32_t *relations, size_t count)
{
    struct returning    x = {.d = d, .then = *d->c};
    uint32_t            database = catalog_view_database(d->v);
    struct large_store *s;
    status              st = STATUS_OK;

    TRY_RETURN(large_store_open(d->c, d->a, database, TABLE_LOCK_READ, &s));
    if (s->schema == 0)
        return STATUS_OK;
    x.then.txn = e->reader;
    TRY_RETURN(as_of_open_view(d, e, database, &x.then.catalog));
    for (size_t i = 0; i < count && st_ok(st); i++)
        st = table_each_oid(d, catalog_pin_table(d->v, relations[i]), bring_back, &x);
    catalog_view_close(x.then.catalog);
    if (st_ok(st))
        large_objects_warn_returned(d->c, x.count);
    return st;
}

status large_objects_bring_back_value(struct sql_context *c, const struct sql_context *then,
                                      const struct table_desc *t, uint32_t type, datum value,
                                      uint64_t *count)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    struct returning    x = {.d = &(struct ddl){.c = c, .a = a, .v = c->catalog}, .then = *then};
    struct large_store *s;

    TRY_RETURN(large_store_open(c, a, t->database_oid, TABLE_LOCK_READ, &s));
    if (s->schema != 0)
        TRY_RETURN(
            visit_value(&(struct oid_scan){.t = t, .fn = bring_back, .arg = &x}, type, value));
    *count += x.count;
    return STATUS_OK;
}

void large_objects_warn_returned(struct sql_context *c, uint64_t count)
{
    if (count > 0)
        ddl_warning(&(struct ddl){.c = c},
                    status_new(ST_SUCCESS,
                               "large objects that come back with the rows, without grants: %llu",
                               (unsigned long long)count));
}

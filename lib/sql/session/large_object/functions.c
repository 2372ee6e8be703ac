/* The SQL functions of large objects. Each call is a nested statement (txn/nest.h). Most see what
 * the earlier ones have written, but lo_get() has the snapshot of its query. */
#include "sql/catalog/history/foreign.h"
#include "sql/access/historical_access.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/tenant.h"
#include "sql/ddl/large_objects.h"
#include "sql/func/implement.h"
#include "sql/sequence/sequence.h"
#include "sql/session/large_object/descriptors.h"
#include "txn/nest.h"
#include "txn/speculate.h"

enum { MODE_WRITE = 0x20000, MODE_READ = 0x40000, VALUE_SIZE_MAX = (1 << 30) - 5 };
enum { FROM_START, FROM_POSITION, FROM_END };

struct lo_call {
    struct fn_call     *call;
    struct sql_context *c;
    struct sql_session *session; /* NULL unless the function uses descriptors */
    struct arena       *a;
    const datum        *args;
    datum              *out;
    struct large_store *store;
    struct large_object object;
};

enum lo_use { READS = 0, WRITES = 1 << 0, USES_DESCRIPTORS = 1 << 1 };

static status refuse_read_only(const struct lo_call *x)
{
    return txn_is_read_only(x->c->txn)
               ? status_new(ST_READ_ONLY_TRANSACTION,
                            "cannot execute %s() in a read-only transaction", x->call->fn->name)
               : STATUS_OK;
}

static status open_store(struct lo_call *x, unsigned use)
{
    return large_store_open(x->c, x->a, catalog_view_database(x->c->catalog),
                            use & WRITES ? TABLE_LOCK_WRITE : TABLE_LOCK_READ, &x->store);
}

/* A statement with its own timestamp has its own transaction, which ends with it. */
static status find_session(struct lo_call *x)
{
    TRY_RETURN(session_of_call(x->call, &x->session));
    const struct session_historical *past = &x->session->historical;
    if (past->entered == NULL || past->entered == past->of_block ||
        past->entered == past->of_setting)
        return STATUS_OK;
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "%s() is not supported in a statement with AS OF SYSTEM TIME",
                                  x->call->fn->name),
                       "Use lo_get(), or BEGIN AS OF SYSTEM TIME.");
}

static status run(struct fn_call *call, const datum *args, datum *out, unsigned use,
                  status (*body)(struct lo_call *x))
{
    struct sql_context         *c = call->context;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(call->arena), c->account);
    struct lo_call              x = {.call = call, .c = c, .a = a, .args = args, .out = out};
    struct txn_nest             nest;

    if (c->txn == NULL || c->catalog == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "%s() cannot be called here", call->fn->name);
    TRY_RETURN(txn_refuse_attempt(c->txn));
    if (use & USES_DESCRIPTORS)
        TRY_RETURN(find_session(&x));
    if (use & WRITES)
        TRY_RETURN(refuse_read_only(&x));
    sql_record_effects(c, EFFECT_TABLES);
    TRY_RETURN(txn_nest_begin(c->txn, use == READS, &nest));
    status st = open_store(&x, use);

    if (st_ok(st))
        st = body(&x);
    txn_nest_end(c->txn, &nest);
    if (st_ok(st) && (use & WRITES) && c->facts != NULL && catalog_has_limits(c->catalog))
        st = c->facts->check_quota(c);
    return st;
}

/* LO_FN(name, use) { ... } defines the function with a body that gets `x`. */
#define LO_FN(name, use)                                                                           \
    static status name(struct lo_call *x);                                                         \
    FN(be_##name)                                                                                  \
    {                                                                                              \
        return run(call, args, out, use, name);                                                    \
    }                                                                                              \
    static status name(struct lo_call *x)

/* ---- objects ---- */

static status get(struct lo_call *x, uint32_t oid)
{
    return large_object_get(x->store, oid, LOCK_NONE, &x->object);
}

/* At READ COMMITTED, the pages of the previous writer may be newer than the snapshot. */
static status lock(struct lo_call *x, uint32_t oid, enum lock_strength strength)
{
    TRY_RETURN(large_object_get(x->store, oid, strength, &x->object));
    txn_step(x->c->txn);
    return STATUS_OK;
}

static status check_object(const struct lo_call *x, const struct large_object *o,
                           uint32_t privilege)
{
    struct securable s = large_object_securable(x->a, o);

    return securable_allows(x->c->catalog, &s, x->c->user_oid, privilege) ? STATUS_OK
                                                                          : securable_denied(&s);
}

static status check_in_present(struct lo_call x, uint32_t privilege)
{
    TRY_RETURN(open_store(&x, READS));
    TRY_RETURN(large_object_try_get(x.store, x.object.oid, LOCK_NONE, &x.object));
    return x.object.oid != 0 ? check_object(&x, &x.object, privilege) : STATUS_OK;
}

/* A historical catalog admits only the owner of that time, as for a dropped table. If the object
 * still exists, that role must also have the privilege now. */
static status check(const struct lo_call *x, uint32_t privilege)
{
    struct sql_session *s;

    TRY_RETURN(check_object(x, &x->object, privilege));
    if (!catalog_view_is_historical(x->c->catalog))
        return STATUS_OK;
    TRY_RETURN(access_check_past_session(x->c->catalog, x->c));
    TRY_RETURN(session_of_call(x->call, &s));
    struct historical_read *past = historical_read_ref(s->historical.entered);

    historical_switch(s, NULL);
    status st = check_in_present(*x, privilege);
    historical_switch(s, past);
    historical_read_unref(past);
    return st;
}

static status take_last_oid(void *oid, UNUSED struct arena *a, const struct table_row *row)
{
    *(int64_t *)oid = row->values[LARGE_OID].i;
    return STATUS_NO_DATA;
}

/* After a taken OID, continue above all objects: a restore has probably created many. */
static status draw_oid(struct lo_call *x, bool was_taken)
{
    uint32_t sequence = catalog_find_name(x->c->catalog, OBJECT_TABLE, x->store->schema, "oids");
    int64_t  last = 0, next;

    if (was_taken)
        TRY_RETURN(large_store_scan(x->store, &(struct large_scan){.table = LARGE_OBJECTS,
                                                                   .reverse = true,
                                                                   .fn = take_last_oid,
                                                                   .arg = &last}));
    TRY_RETURN(sequence_next_internal(x->c, sequence,
                                      last > x->object.oid && last < INT32_MAX ? last : 0, &next));
    x->object.oid = (uint32_t)next;
    return STATUS_OK;
}

/* `oid` 0: choose one. */
static status create(struct lo_call *x, uint32_t oid)
{
    bool is_taken = false;

    TRY_RETURN(large_objects_admit(x->c, x->a, x->c->user_oid));
    TRY_RETURN(open_store(x, WRITES));
    x->object = (struct large_object){.oid = oid, .owner = x->c->user_oid};
    do {
        if (oid == 0)
            TRY_RETURN(draw_oid(x, is_taken));
        TRY_RETURN(large_object_insert(x->store, &x->object, &is_taken));
        TRY_RETURN(sql_maybe_yield(x->c));
    } while (is_taken && oid == 0);
    x->out->i = x->object.oid;
    if (!is_taken)
        return STATUS_OK;
    return status_detail(status_new(ST_UNIQUE_VIOLATION,
                                    "duplicate key value violates unique constraint "
                                    "\"pg_largeobject_metadata_oid_index\""),
                         "Key (oid)=(%u) already exists.", oid);
}

static status check_offset(int64_t offset, const char *what)
{
    return offset >= 0 && offset <= LARGE_OBJECT_SIZE_MAX
               ? STATUS_OK
               : status_new(ST_INVALID_PARAMETER_VALUE, "invalid large object %s target: %lld",
                            what, (long long)offset);
}

static status read_bytes(struct lo_call *x, int64_t offset, int64_t wanted)
{
    size_t size = (size_t)MAX(MIN(wanted, x->object.size - offset), 0);
    void  *bytes;

    if (size > VALUE_SIZE_MAX)
        return status_new(ST_LIMIT_EXCEEDED, "large object read request is too large");
    TRY_RETURN(arena_try_alloc(x->call->arena, size + 1, &bytes));
    x->out->s = slice_make(bytes, size);
    return large_object_read(x->store, &x->object, offset, bytes, size);
}

static status write_bytes(struct lo_call *x, int64_t offset, slice data)
{
    if (offset + (int64_t)data.size > LARGE_OBJECT_SIZE_MAX)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "invalid large object write request size: %zu", data.size);
    return large_object_write(x->store, &x->object, offset, data);
}

LO_FN(lo_creat, WRITES)
{
    return create(x, 0);
}

LO_FN(lo_create, WRITES)
{
    return create(x, (uint32_t)x->args[0].i);
}

LO_FN(lo_from_bytea, WRITES)
{
    TRY_RETURN(create(x, (uint32_t)x->args[0].i));
    return write_bytes(x, 0, x->args[1].s);
}

LO_FN(lo_unlink, WRITES)
{
    TRY_RETURN(lock(x, (uint32_t)x->args[0].i, LOCK_UPDATE));
    TRY_RETURN(large_object_check_owner(x->c, &x->object));
    if (x->c->session != NULL)
        lo_descriptors_close_object(x->c->session, x->object.oid);
    x->out->i = 1;
    return large_object_delete(x->store, &x->object);
}

LO_FN(lo_get, READS)
{
    bool is_part = x->call->arg_count > 1;

    if (is_part && x->args[2].i < 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "requested length cannot be negative");
    TRY_RETURN(get(x, (uint32_t)x->args[0].i));
    TRY_RETURN(check(x, ACL_SELECT));
    TRY_RETURN(check_offset(is_part ? x->args[1].i : 0, "seek"));
    return is_part ? read_bytes(x, x->args[1].i, x->args[2].i) : read_bytes(x, 0, INT64_MAX);
}

LO_FN(lo_put, WRITES)
{
    TRY_RETURN(lock(x, (uint32_t)x->args[0].i, LOCK_NO_KEY_UPDATE));
    TRY_RETURN(check(x, ACL_SELECT));
    TRY_RETURN(check(x, ACL_UPDATE));
    TRY_RETURN(check_offset(x->args[1].i, "seek"));
    x->out->s = SLICE_EMPTY;
    return write_bytes(x, x->args[1].i, x->args[2].s);
}

FN(be_lo_file)
{
    return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                  "%s() with a file on the server is not supported",
                                  call->fn->name),
                       "Use the client's function of that name, or psql's \\%s.", call->fn->name);
}

/* ---- descriptors ---- */

LO_FN(lo_open, USES_DESCRIPTORS)
{
    bool               writes = (x->args[1].i & MODE_WRITE) != 0;
    struct txn_cursor *view = NULL;

    if (!writes && (x->args[1].i & MODE_READ) == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "invalid flags for opening a large object: %d", (int)x->args[1].i);
    if (writes && dialect_has(x->c, SINCE_17_LARGE_OBJECTS))
        TRY_RETURN(refuse_read_only(x));
    TRY_RETURN(get(x, (uint32_t)x->args[0].i));
    TRY_RETURN(check(x, ACL_SELECT));
    if (writes)
        TRY_RETURN(check(x, ACL_UPDATE));
    else if (!catalog_view_is_historical(x->c->catalog)) /* or else nothing changes */
        TRY_RETURN(txn_keep_view(x->c->txn, &view));
    return lo_descriptor_open(x->session, x->object.oid, view, &x->out->i);
}

/* Call `body` with the object as the descriptor of the first argument sees it. */
static status as_seen(struct lo_call *x, status (*body)(struct lo_call *x, int64_t position))
{
    struct lo_descriptor d;

    TRY_RETURN(lo_descriptor_get(x->session, x->args[0].i, &d));
    if (d.view == NULL)
        txn_step(x->c->txn);
    struct txn_cursor *before = txn_swap_view(x->c->txn, d.view);
    status             st = get(x, d.oid);

    if (st_ok(st))
        st = body(x, d.position);
    (void)txn_swap_view(x->c->txn, before);
    return st;
}

static status read_at(struct lo_call *x, int64_t position)
{
    TRY_RETURN(read_bytes(x, position, x->args[1].i));
    lo_descriptor_seek(x->session, x->args[0].i, position + (int64_t)x->out->s.size);
    return STATUS_OK;
}

LO_FN(loread, USES_DESCRIPTORS)
{
    return as_seen(x, read_at);
}

static status return_position(struct lo_call *x, int64_t position)
{
    x->out->i = position;
    if (x->call->result_type == OID_INT8 || position <= INT32_MAX)
        return STATUS_OK;
    return status_new(ST_NUMERIC_OUT_OF_RANGE,
                      "%s result out of range for large-object descriptor %d", x->call->fn->name,
                      (int)x->args[0].i);
}

static status seek_from(struct lo_call *x, int64_t base)
{
    int64_t position = (int64_t)((uint64_t)base + (uint64_t)x->args[1].i);

    TRY_RETURN(check_offset(position, "seek"));
    lo_descriptor_seek(x->session, x->args[0].i, position);
    return return_position(x, position);
}

static status seek_from_end(struct lo_call *x, UNUSED int64_t position)
{
    return seek_from(x, x->object.size);
}

LO_FN(lo_lseek, USES_DESCRIPTORS)
{
    struct lo_descriptor d;

    TRY_RETURN(lo_descriptor_get(x->session, x->args[0].i, &d));
    switch (x->args[2].i) {
    case FROM_START:
        return seek_from(x, 0);
    case FROM_POSITION:
        return seek_from(x, d.position);
    case FROM_END:
        return as_seen(x, seek_from_end);
    default:
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid whence setting: %d",
                          (int)x->args[2].i);
    }
}

LO_FN(lo_tell, USES_DESCRIPTORS)
{
    struct lo_descriptor d;

    TRY_RETURN(lo_descriptor_get(x->session, x->args[0].i, &d));
    return return_position(x, d.position);
}

LO_FN(lo_close, USES_DESCRIPTORS)
{
    struct lo_descriptor d;

    TRY_RETURN(lo_descriptor_get(x->session, x->args[0].i, &d));
    lo_descriptor_close(x->session, x->args[0].i);
    x->out->i = 0;
    return STATUS_OK;
}

static status lock_opened(struct lo_call *x, struct lo_descriptor *d)
{
    TRY_RETURN(lo_descriptor_get(x->session, x->args[0].i, d));
    if (d->view != NULL)
        return status_new(ST_WRONG_STATE, "large object descriptor %d was not opened for writing",
                          (int)x->args[0].i);
    return lock(x, d->oid, LOCK_NO_KEY_UPDATE);
}

LO_FN(lowrite, WRITES | USES_DESCRIPTORS)
{
    struct lo_descriptor d;

    TRY_RETURN(lock_opened(x, &d));
    TRY_RETURN(write_bytes(x, d.position, x->args[1].s));
    x->out->i = (int64_t)x->args[1].s.size;
    lo_descriptor_seek(x->session, x->args[0].i, d.position + x->out->i);
    return STATUS_OK;
}

LO_FN(lo_truncate, WRITES | USES_DESCRIPTORS)
{
    struct lo_descriptor d;

    TRY_RETURN(lock_opened(x, &d));
    TRY_RETURN(check_offset(x->args[1].i, "truncation"));
    x->out->i = 0;
    return large_object_truncate(x->store, &x->object, x->args[1].i);
}

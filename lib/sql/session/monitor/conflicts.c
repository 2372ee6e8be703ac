#include "sql/session/monitor/conflicts.h"

#include "kv/lock/advisory_key.h"
#include "kv/lock/guard_key.h"
#include "range/keys.h"
#include "sql/access/access.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/placement/placement.h"
#include "sql/catalog/search.h"
#include "sql/parse/fingerprint.h"
#include "sql/session/monitor/suspects.h"
#include "sql/session/session_internal.h"
#include "sql/table/disclose.h"

static struct txn_author describe_author(void *session)
{
    const struct sql_session *s = session;

    return (struct txn_author){s->process_id, s->identity.login_oid,
                               replay_is_running(s) ? replay_running_text(s)
                                                    : slice_cstr(s->query_text)};
}

void conflicts_follow(struct sql_session *s)
{
    txn_set_author(s->txn, describe_author, s);
}

struct explanation {
    struct sql_session *session;
    struct sql_context *c;
    struct arena       *arena;
    struct buf          text;
    bool                hides_literals; /* they could reveal a key that is not shown */
    const char         *schema, *table; /* of the first key */
};

/* ---- keys ---- */

/* An index, by names that are copies. */
struct place {
    uint32_t    table_oid; /* 0: unknown, or not a table key */
    uint64_t    storage_id, key_id;
    const char *table, *index; /* index NULL: the rows */
};

/* SIZE_MAX: the key is not in an index of the table. */
static size_t index_position(const struct table_desc *t, const struct place *p)
{
    for (size_t i = 0; t->storage_id == p->storage_id && i < t->index_count; i++)
        if (t->indexes[i].key_id == p->key_id)
            return i;
    return SIZE_MAX;
}

static struct place find_place(struct explanation *x, slice key)
{
    const struct table_desc *t = NULL;
    struct place             p = {0};
    size_t                   at;

    if (key_take_index(&key, &p.storage_id, &p.key_id))
        t = catalog_table_of_storage(x->c->catalog, p.storage_id);
    if (t == NULL || t->database_oid != x->c->database_oid ||
        (at = index_position(t, &p)) == SIZE_MAX)
        return p;
    p.table_oid = t->oid;
    p.table = arena_strdup(x->arena, t->name);
    p.index = at > 0 ? arena_strdup(x->arena, t->indexes[at].name) : NULL;
    return p;
}

/* Applications log their errors in any region, so the keys of restricted tables are not shown. */
static bool put_values(struct explanation *x, const struct place *p, slice key, struct buf *out)
{
    const struct table_desc *t = NULL;
    const char              *schema;

    st_clear(catalog_lock_by_oid(x->c->catalog, p->table_oid, TABLE_LOCK_READ, &t));
    if (t == NULL || index_position(t, p) == SIZE_MAX) {
        x->hides_literals = true;
        return false;
    }
    if (x->table == NULL && (schema = table_schema_name(x->c, t)) != NULL) {
        x->schema = arena_strdup(x->arena, schema);
        x->table = p->table;
    }
    if (!access_has(x->c->catalog, x->c->user_oid, ACL_ON_SCHEMA, t->schema_oid, ACL_USAGE) &&
        !t->is_temporary) {
        x->hides_literals = true;
        return false;
    }
    if (!placement_pins(catalog_own_database(x->c->catalog), t) &&
        describe_stored_key(x->c, x->arena, t, index_position(t, p), key, out))
        return true;
    x->hides_literals |= !may_disclose(x->c, t, &(int16_t){0}, 1);
    return false;
}

/* "key (id)=(1) of relation "t"", with as much of it as is known and may be shown. */
static void put_row(struct explanation *x, slice key)
{
    SCOPED(buf) struct buf values = {.heap = x->text.heap};
    struct place           p = find_place(x, key);

    if (p.table_oid == 0) {
        x->hides_literals = true;
        buf_append_cstr(&x->text, key_is_system(key) ? "a system record" : "a row");
        return;
    }
    if (put_values(x, &p, key, &values))
        buf_printf(&x->text, "key %s of ", buf_cstr(&values));
    else
        buf_append_cstr(&x->text, p.index != NULL ? "an entry of " : "a row of ");
    if (p.index != NULL)
        buf_printf(&x->text, "index \"%s\" of ", p.index);
    buf_printf(&x->text, "relation \"%s\"", p.table);
}

static void put_advisory_lock(struct explanation *x, const struct advisory_name *name)
{
    if (name->form == 1)
        buf_printf(&x->text, "advisory lock %lld", (long long)name->number);
    else
        buf_printf(&x->text, "advisory lock (%d, %d)", (int32_t)(name->number >> 32),
                   (int32_t)name->number);
}

/* NULL unless the key is that of a relation's descriptor. */
static const struct table_desc *relation_of(const struct explanation *x, slice key)
{
    enum object_kind kind;
    uint32_t         oid;

    return catalog_key_is_descriptor(key, &kind, &oid) && kind == OBJECT_TABLE
               ? catalog_peek_table(x->c->catalog, oid)
               : NULL;
}

static void put_lock(struct explanation *x, const struct evidence *e)
{
    static const char *const table_locks[LOCK_STRENGTH_COUNT] = {
        "a lock", "AccessShareLock", "RowExclusiveLock", "ShareRowExclusiveLock",
        "AccessExclusiveLock"};
    const struct table_desc *t = relation_of(x, e->key);
    struct advisory_name     name;
    slice                    key = e->key;

    if (key.size == 0) { /* an older node has reported the wait */
        buf_append_cstr(&x->text, "a lock");
    } else if (t != NULL) {
        buf_printf(&x->text, "%s on relation \"%s\"", table_locks[e->strength], t->name);
    } else if (advisory_key_take(key, &name)) {
        put_advisory_lock(x, &name);
    } else {
        buf_printf(&x->text, "%s lock on ",
                   guard_key_take(&key) ? "an adaptive" : lock_strength_name(e->strength));
        put_row(x, key);
    }
}

/* ---- the detail ---- */

static void begin_line(struct explanation *x)
{
    if (x->text.size > 0)
        buf_put_u8(&x->text, '\n');
}

static void put_item(struct explanation *x, const struct evidence *e, const Sessions__Suspect *by)
{
    begin_line(x);
    if (e->ts == 0) {
        buf_printf(&x->text, "Process %llu waits for ", (unsigned long long)e->waiter_process);
        put_lock(x, e);
        buf_printf(&x->text, "; blocked by process %llu.", (unsigned long long)e->blocker_process);
        return;
    }
    if (by != NULL)
        buf_printf(&x->text, "Process %u changed ", by->process_id);
    else
        buf_append_cstr(&x->text, "Another transaction changed ");
    put_row(x, e->key);
    buf_put_u8(&x->text, '.');
}

static bool hides_literals(const struct explanation *x, const char *query)
{
    const struct sql_session *s = x->session;

    return x->hides_literals || placement_pins(catalog_own_database(x->c->catalog), NULL) ||
           (s->hides_literals && !access_is_superuser(x->c->catalog, s->identity.login_oid)) ||
           text_may_have_password(query);
}

/* The rules are those of pg_stat_activity. */
static void put_statement(struct explanation *x, const Sessions__Suspect *by)
{
    const struct sql_context *c = x->c;

    begin_line(x);
    buf_printf(&x->text, "Process %u: ", by->process_id);
    if (!access_has_role(c->catalog, c->user_oid, OID_ROLE_READ_ALL_STATS) &&
        !access_has_role(c->catalog, c->user_oid, by->user_oid))
        buf_append_cstr(&x->text, "<insufficient privilege>");
    else if (hides_literals(x, by->query))
        fingerprint(slice_cstr(by->query), 2 * strlen(by->query) + sizeof "$10", &x->text);
    else
        buf_append_cstr(&x->text, by->query);
}

static status with_detail(struct explanation *x, status st,
                          const Sessions__Suspect *const *suspects)
{
    slice           items = evidence_of(st);
    struct evidence e;

    if (status_code(st) != ST_DEADLOCK && status_fields(st)->detail != NULL)
        buf_append_cstr(&x->text, status_fields(st)->detail);
    for (size_t i = 0; evidence_take(&items, &e); i++)
        put_item(x, &e, i < SUSPECTS_MAX ? suspects[i] : NULL);
    for (size_t i = 0; i < SUSPECTS_MAX; i++)
        if (suspects[i] != NULL)
            put_statement(x, suspects[i]);
    st = status_object_names(st, x->schema, x->table, NULL, NULL, NULL);
    return status_detail(st, "%s", buf_cstr(&x->text));
}

/* The session's transaction has failed or ended, so the context borrows another one. */
static status explain_in(struct sql_session *s, struct txn *t, struct catalog_view *v,
                         uint32_t role, status st)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct sql_context         *c = &s->context;
    struct explanation          x = {s, c, a, .text = {.heap = s->heap}};
    struct txn                 *own_txn = c->txn;
    struct catalog_view        *own_view = c->catalog;
    uint32_t                    own_role = c->user_oid;
    const Sessions__Suspect    *suspects[SUSPECTS_MAX];

    suspects_find(s->server, a, evidence_of(st), suspects);
    c->txn = t;
    c->catalog = v;
    c->user_oid = role;
    st = with_detail(&x, st, suspects);
    c->txn = own_txn;
    c->catalog = own_view;
    c->user_oid = own_role;
    buf_deinit(&x.text);
    return st;
}

status conflict_explain(struct sql_session *s, uint32_t role, status st)
{
    const struct txn_options options = {.read_only = true, .lock_timeout_us = TXN_NO_WAIT_US};
    struct txn              *t = NULL;
    struct catalog_view     *v = NULL;
    status                   failure;

    if (LIKELY(st_ok(st)) || evidence_of(st).size == 0)
        return st;
    TRY(failure, txn_begin(s->server->txns, &options, &t), done);
    TRY(failure, catalog_view_open(s->server->catalog, t, s->context.database_oid, &v), done);
    TRY(failure, catalog_view_validate(v), done);
    st = explain_in(s, t, v, role, st);

done:
    st_clear(failure); /* the conflict is reported without its explanation */
    if (t != NULL)
        txn_rollback(t);
    catalog_view_close(v);
    txn_free(t);
    return status_with_evidence(st, NULL, 0);
}

#include "sql/catalog/placement/hot_keys.h"

#include <stdatomic.h>

#include "kv/kv.h"
#include "range/keys.h"
#include "rpc/rpc.h"
#include "sql/catalog/cache/head.pb-c.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/search.h"
#include "sql/types/text/keywords.h"

enum {
    SHARDS_ADVISED = 8,
    NODES_MAX = 1024,
    WARN_WITHIN_US = 60 * 1000 * 1000, /* a range that stays hot is reported again by then */
};

/* ---- messages ---- */

struct advice {
    const char *problem, *remedy;
};

static const char *qualified(const struct catalog_view *v, struct arena *a,
                             const struct table_desc *t, const char *name)
{
    const struct object   *schema = view_peek(v, OBJECT_SCHEMA, t->schema_oid);
    SCOPED(buf) struct buf text = {0};

    if (schema != NULL) {
        reg_quote_identifier(slice_cstr(schema->schema->name), &text);
        buf_put_u8(&text, '.');
    }
    reg_quote_identifier(slice_cstr(name), &text);
    return arena_cstr(a, buf_slice(&text));
}

/* False if the table has no such index, or if sharding would not help. */
static bool advise(const struct catalog_view *v, struct arena *a, const struct table_desc *t,
                   uint64_t key_id, struct advice *out)
{
    const struct index_desc *x = t->indexes, *end = x + t->index_count;

    while (x < end && x->key_id != key_id)
        x++;
    if (x == end || x->state != INDEX_PUBLIC || index_is_inverted(x) ||
        x->enforces == CONSTRAINT_EXCLUSION || x->shard_count > 0)
        return false;
    out->problem = arena_printf(
        a, "inserts into table \"%s\" are limited by one range, because %s ascend", t->name,
        x->oid == 0 ? "its hidden row ids" : arena_printf(a, "the keys of index \"%s\"", x->name));
    if (x->method != METHOD_BTREE)
        out->remedy = arena_printf(a, "replace the index by a btree index WITH (shards = %d)",
                                   SHARDS_ADVISED);
    else
        out->remedy = arena_printf(
            a, "run ALTER %s %s SET (shards = %d)%s", x->oid == 0 ? "TABLE" : "INDEX",
            qualified(v, a, t, x->oid == 0 ? t->name : x->name), SHARDS_ADVISED,
            x->unique || x->enforces != 0
                ? ""
                : "; equal keys share a shard, so add a column to the index if most are equal");
    return true;
}

/* ---- reports ---- */

static void note(struct catalog *c, uint64_t storage_id, uint64_t key_id)
{
    struct hot_index *place = &c->hot[0];

    for (struct hot_index *h = c->hot; h < c->hot + HOT_INDEXES_MAX; h++) {
        if (h->storage_id == storage_id && h->key_id == key_id) {
            place = h;
            break;
        }
        if (h->until_us < place->until_us)
            place = h;
    }
    place->storage_id = storage_id;
    place->key_id = key_id;
    place->until_us = c->hot_until_us = env_deadline(c->env, WARN_WITHIN_US);
}

static void tell_nodes(struct catalog *c, struct arena *a, uint64_t storage_id, uint64_t key_id)
{
    Linera__Catalog__HotIndex m = LINERA__CATALOG__HOT_INDEX__INIT;
    struct kv                *kv = txn_system_kv(c->txns);
    uint64_t                 *nodes = ARENA_ARRAY(a, uint64_t, NODES_MAX);
    size_t                    count = kv_rpc(kv) != NULL ? kv_nodes(kv, nodes, NODES_MAX) : 0;

    m.storage_id = storage_id;
    m.key_id = key_id;
    for (size_t i = 0; i < count; i++)
        if (nodes[i] != kv_node_id(kv))
            (void)rpc_send(kv_rpc(kv), nodes[i], RPC_HOT_INDEX, &m.base);
}

static const char *words_for_operators(struct catalog_view *v, struct arena *a, uint64_t storage_id,
                                       uint64_t key_id)
{
    const struct table_desc *t = catalog_table_of_storage(v, storage_id);
    const struct object     *database;
    struct advice            advice;

    if (t == NULL || t->is_temporary || !advise(v, a, t, key_id, &advice))
        return NULL;
    database = view_peek(v, OBJECT_DATABASE, t->database_oid);
    return arena_printf(a, "%s; in database \"%s\", %s", advice.problem,
                        database != NULL ? database->database->name : "?", advice.remedy);
}

const char *hot_keys_report(struct catalog *c, struct arena *a, slice key)
{
    struct catalog_view *v;
    uint64_t             storage_id, key_id;
    const char          *words;
    status               st;

    if (!key_take_index(&key, &storage_id, &key_id))
        return NULL;
    st = catalog_view_open_cached(c, &v);
    if (!st_ok(st)) {
        st_clear(st);
        return NULL;
    }
    words = words_for_operators(v, a, storage_id, key_id);
    catalog_view_close(v);
    if (words != NULL) {
        note(c, storage_id, key_id);
        tell_nodes(c, a, storage_id, key_id);
    }
    return words;
}

static void on_report(void *catalog, UNUSED const struct rpc_peer *from,
                      const ProtobufCMessage *message)
{
    const Linera__Catalog__HotIndex *m = (const Linera__Catalog__HotIndex *)message;

    note(catalog, m->storage_id, m->key_id);
}

void hot_keys_listen(struct catalog *c)
{
    struct rpc *rpc = kv_rpc(txn_system_kv(c->txns));

    if (rpc != NULL)
        rpc_on_message(rpc, RPC_HOT_INDEX, &linera__catalog__hot_index__descriptor, on_report, c);
}

void hot_keys_close(struct catalog *c)
{
    if (c->shared && kv_rpc(txn_system_kv(c->txns)) != NULL)
        rpc_off(kv_rpc(txn_system_kv(c->txns)), RPC_HOT_INDEX);
}

/* ---- sessions ---- */

static void warn(struct sql_context *c, const struct table_desc *t, uint64_t key_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), NULL);
    struct advice               advice;

    if (advise(c->catalog, a, t, key_id, &advice))
        c->notice(c, "WARNING",
                  status_hint(status_new(ST_SUCCESS, "%s", advice.problem),
                              "To spread them over the nodes, %s.", advice.remedy));
}

void hot_keys_warn(struct sql_context *c, const struct table_desc *t)
{
    struct catalog *own = c->catalog->catalog,
                   *node = own->node_catalog != NULL ? own->node_catalog : own;
    uint64_t now_us;

    if (LIKELY(node->hot_until_us == 0) || c->session == NULL)
        return;
    now_us = env_mono_us(c->env);
    for (size_t i = 0; i < HOT_INDEXES_MAX && now_us < node->hot_until_us; i++) {
        struct hot_index *h = &node->hot[i];

        if (h->storage_id == t->storage_id && h->until_us > now_us &&
            atomic_exchange(&h->until_us, 0) > now_us)
            warn(c, t, h->key_id);
    }
}

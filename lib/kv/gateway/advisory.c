#include "kv/advisory.h"

#include "base/codec.h"
#include "range/keys.h"
#include "kv/kv_locks.h"

enum { SYSTEM_ADVISORY = 0x30 };

void advisory_key_put(char key[ADVISORY_KEY_SIZE], const struct advisory_name *name)
{
    key[0] = KEY_SPACE_SYSTEM;
    key[1] = SYSTEM_ADVISORY;
    put_u32be(key + 2, name->database_oid);
    key[6] = (char)name->form;
    put_u64be(key + 7, name->number);
}

bool advisory_key_take(slice key, struct advisory_name *name)
{
    if (key.size != ADVISORY_KEY_SIZE || key.data[0] != KEY_SPACE_SYSTEM ||
        key.data[1] != SYSTEM_ADVISORY)
        return false;
    if (name != NULL)
        *name = (struct advisory_name){.database_oid = get_u32be(key.data + 2),
                                       .form = (uint8_t)key.data[6],
                                       .number = get_u64be(key.data + 7)};
    return true;
}

/* A store takes the messages of a connection in order, so any answer shows that it has the news. */
static void await_store(struct kv *kv, uint64_t node)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    Kv__Confirm                 m = KV__CONFIRM__INIT;
    const Kv__Confirmed        *got;

    m.gateway = kv->options.node_id;
    st_clear(ask_to_confirm(kv, node, 0, &m, a, &got));
}

void kv_end_and_wait(struct kv *kv, struct kv_txn *const *txns, size_t count)
{
    struct umap stores;
    uint64_t    node;
    void       *value;

    umap_init(&stores, env_heap(kv->env));
    for (size_t i = 0; i < count; i++) {
        for (const struct kv_contact *c = txns[i]->contacts; c != NULL; c = c->next)
            if (c->locks)
                umap_put(&stores, c->node, kv);
        kv_end(kv, txns[i], false);
    }
    for (size_t at = 0; umap_next(&stores, &at, &node, &value);)
        await_store(kv, node);
    umap_deinit(&stores);
}

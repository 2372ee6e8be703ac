#include "login/bearer.h"

#include "base/budget.h"
#include "login/login_internal.h"
#include "sql/catalog/catalog.h"

enum { FORMAT_VERSION = 1, ID_SIZE = 8 };
enum {
    AT_HASH = 1,
    AT_ROLE = AT_HASH + DIGEST_SIZE,
    AT_CREATED = AT_ROLE + 4,
    AT_EXPIRES = AT_CREATED + 8,
    AT_NOTE = AT_EXPIRES + 8
};

static const char *id_of(struct arena *a, const void *hash)
{
    return hex_text(a, slice_make(hash, ID_SIZE));
}

static slice key_of(struct arena *a, const char *id)
{
    return login_key(a, arena_printf(a, "token/%s", id));
}

/* out->role is NULL when the token has expired or its role was dropped. */
static status decode(struct sql_context *c, struct arena *a, slice value, struct bearer *out)
{
    const struct role_desc *role;

    if (value.size < AT_NOTE || value.data[0] != FORMAT_VERSION)
        return status_new(ST_CORRUPT, "a stored token has an unknown format");
    *out = (struct bearer){.id = id_of(a, value.data + AT_HASH),
                           .note = arena_cstr(a, slice_from(value, AT_NOTE)),
                           .created_us = get_u64le(value.data + AT_CREATED),
                           .expires_us = get_u64le(value.data + AT_EXPIRES)};
    TRY_RETURN(catalog_role_by_oid(c->catalog, get_u32le(value.data + AT_ROLE), &role));
    if (role != NULL && env_wall_us(c->env) < out->expires_us)
        out->role = arena_strdup(a, role->name);
    return STATUS_OK;
}

static status scan(struct sql_context *c, struct arena *a, bool removes_invalid,
                   struct bearer **out, size_t *count)
{
    struct txn_scan    all = {.start = key_of(a, ""), .end = key_of(a, "~")};
    struct txn_cursor *cursor;
    size_t             capacity = 0;
    slice              key, value;
    status             st;

    *out = NULL;
    *count = 0;
    TRY_RETURN(txn_scan_open(c->txn, &all, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        ARENA_GROW(a, *out, *count, capacity);
        TRY(st, decode(c, a, value, &(*out)[*count]), done);
        if ((*out)[*count].role != NULL)
            ++*count;
        else if (removes_invalid)
            TRY(st, txn_delete(c->txn, key), done);
    }
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

status bearer_list(struct sql_context *c, struct arena *a, struct bearer **out, size_t *count)
{
    return scan(c, a, false, out, count);
}

static status purge_expired(struct sql_context *c, struct arena *a)
{
    struct bearer *valid;
    size_t         count;

    TRY_RETURN(scan(c, a, true, &valid, &count));
    if (count < BEARER_TOKENS_MAX)
        return STATUS_OK;
    return status_hint(budget_error(BUDGET_TOKENS, NULL, "there are %zu tokens, maximum is %d",
                                    count, BEARER_TOKENS_MAX),
                       "Revoke some.");
}

status bearer_create(struct sql_context *c, struct arena *a, struct bearer *b, const char **token)
{
    SCOPED(buf) struct buf  value = {.heap = arena_heap(a)};
    const struct role_desc *role;
    struct digest           bits, hash;

    if (strlen(b->note) > BEARER_NOTE_SIZE_MAX)
        return status_too_large("the note", strlen(b->note), BEARER_NOTE_SIZE_MAX);
    TRY_RETURN(purge_expired(c, a));
    TRY_RETURN(catalog_role_by_name(c->catalog, b->role, &role));
    if (role == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", b->role);
    if (!role->can_login)
        return status_new(ST_WRONG_STATE, "role \"%s\" is not permitted to log in", b->role);
    env_random(c->env, &bits, sizeof bits);
    *token = arena_printf(a, "linera_%s", hex_text(a, digest_slice(&bits)));
    hash = digest_of(slice_cstr(*token));
    b->id = id_of(a, &hash);
    b->created_us = env_wall_us(c->env);
    buf_put_u8(&value, FORMAT_VERSION);
    buf_append_slice(&value, digest_slice(&hash));
    buf_put_u32le(&value, role->oid);
    buf_put_u64le(&value, b->created_us);
    buf_put_u64le(&value, b->expires_us);
    buf_append_cstr(&value, b->note);
    return txn_put(c->txn, key_of(a, b->id), buf_slice(&value));
}

status bearer_restore(struct sql_context *c, struct arena *a, slice key, slice value,
                      bearer_role_map_fn *map_role, void *arg)
{
    SCOPED(buf) struct buf copy = {.heap = arena_heap(a)};
    slice                  existing;
    uint32_t               role;
    bool                   found;

    if (!slice_starts_with(key, key_of(a, "")))
        return STATUS_NO_DATA;
    if (value.size < AT_NOTE || value.data[0] != FORMAT_VERSION)
        return status_new(ST_CORRUPT, "a token of the backup has an unknown format");
    role = map_role(arg, get_u32le(value.data + AT_ROLE));
    key = key_of(a, id_of(a, value.data + AT_HASH));
    TRY_RETURN(txn_get(c->txn, key, a, &existing, &found));
    if (found || role == 0 || env_wall_us(c->env) >= get_u64le(value.data + AT_EXPIRES))
        return STATUS_OK;
    buf_append_slice(&copy, value);
    put_u32le(copy.data + AT_ROLE, role);
    return txn_put(c->txn, key, buf_slice(&copy));
}

status bearer_revoke(struct sql_context *c, struct arena *a, const char *id)
{
    slice key = key_of(a, id), value;
    bool  found;

    TRY_RETURN(txn_get(c->txn, key, a, &value, &found));
    if (!found) /* `id` is not quoted: it may be the token itself, by mistake */
        return status_hint(status_new(ST_UNDEFINED_OBJECT, "there is no token with this id"),
                           "See \"linera-admin token list\".");
    return txn_delete(c->txn, key);
}

status bearer_find(struct sql_context *c, struct arena *a, slice token, struct bearer *out)
{
    struct digest hash = digest_of(token);
    struct bearer b = {0};
    slice         value;
    bool          found;

    *out = b;
    TRY_RETURN(txn_get(c->txn, key_of(a, id_of(a, &hash)), a, &value, &found));
    if (!found)
        return STATUS_OK;
    TRY_RETURN(decode(c, a, value, &b));
    if (secret_eq(digest_slice(&hash), slice_make(value.data + AT_HASH, DIGEST_SIZE)))
        *out = b;
    return STATUS_OK;
}

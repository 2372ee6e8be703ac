#include "control/operations/backups/backup_values.h"

#include <inttypes.h>

#include <sodium.h>

#include "hlc/time_text.h"

static status read_key(const struct call *c, const char *name, uint8_t bytes[BACKUP_KEY_SIZE])
{
    const char *text = call_text(c, name);

    if (strlen(text) == 2 * BACKUP_KEY_SIZE &&
        sodium_hex2bin(bytes, BACKUP_KEY_SIZE, text, 2 * BACKUP_KEY_SIZE, NULL, NULL, NULL) == 0)
        return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE, "\"%s\" must have 64 hexadecimal digits", name);
}

status read_public_key(const struct call *c, struct backup_public_key *out)
{
    uint8_t product[crypto_scalarmult_BYTES];

    *out = (struct backup_public_key){0};
    if (call_text(c, "public_key") == NULL)
        return STATUS_OK;
    /* Zeroes would mean no encryption, and no other low-order point can be used to encrypt. */
    if (backup_public_key_parse(call_text(c, "public_key"), out) &&
        crypto_scalarmult(product, (const uint8_t[crypto_scalarmult_SCALARBYTES]){1}, out->bytes) ==
            0)
        return STATUS_OK;
    return status_hint(
        status_new(ST_INVALID_PARAMETER_VALUE, "\"public_key\" is not a valid public key"),
        "Give what \"linera-admin backup public-key\" prints, not the key itself.");
}

status read_secret_key(const struct call *c, struct backup_secret **out)
{
    *out = call_text(c, "key") != NULL ? ARENA_NEW(c->arena, struct backup_secret) : NULL;
    return *out != NULL ? read_key(c, "key", (*out)->bytes) : STATUS_OK;
}

status forget_secret(struct backup_secret *secret, status st)
{
    status plain;

    if (secret != NULL)
        sodium_memzero(secret, sizeof *secret);
    if (status_code(st) != ST_INVALID_PASSWORD)
        return st;
    plain = status_new(ST_INVALID_PARAMETER_VALUE, "%s", status_message(st));
    st_clear(st);
    return status_hint(plain, "Give the key that the backup was made with: --key FILE.");
}

struct retention read_retention(const struct call *c)
{
    return (struct retention){.last = (uint32_t)call_number(c, "keep_last", 0),
                              .hourly = (uint32_t)call_number(c, "keep_hourly", 0),
                              .daily = (uint32_t)call_number(c, "keep_daily", 0),
                              .weekly = (uint32_t)call_number(c, "keep_weekly", 0),
                              .monthly = (uint32_t)call_number(c, "keep_monthly", 0),
                              .yearly = (uint32_t)call_number(c, "keep_yearly", 0),
                              .within_us = (uint64_t)call_number(c, "keep_within_us", 0)};
}

status check_scope(const struct call *c)
{
    const char *database = call_text(c, "database"), *table = call_text(c, "table");

    if ((database != NULL && database[0] == '\0') || (table != NULL && table[0] == '\0'))
        return status_new(ST_INVALID_PARAMETER_VALUE, "the name of a database or table is empty");
    if (table != NULL && database == NULL)
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE, "a table needs its database"),
                           "Add --database NAME.");
    return STATUS_OK;
}

const char *id_text(struct arena *a, uint64_t id)
{
    return id != 0 ? arena_printf(a, "%016" PRIx64, id) : NULL;
}

const char *scope_text(struct arena *a, const char *database, const char *table)
{
    if (cstr_or_null(database) == NULL)
        return "cluster";
    return cstr_or_null(table) == NULL ? arena_printf(a, "database %s", database)
                                       : arena_printf(a, "table %s.%s", database, table);
}

cJSON *describe_backup(const struct call *c, const struct layer_header *h)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "id", id_text(c->arena, h->id));
    http_add_text(o, "kind", h->kind == LAYER_FULL ? "full" : "incremental");
    http_add_text(o, "parent", id_text(c->arena, h->parent));
    http_add_time(o, "time", hlc_wall_us(h->to));
    http_add_text(o, "commit_time", hlc_to_text(c->arena, h->to));
    http_add_text(o, "scope", scope_text(c->arena, h->scope.database, h->scope.table));
    http_add_text(o, "database", cstr_or_null(h->scope.database));
    http_add_text(o, "table", cstr_or_null(h->scope.table));
    http_add_text(o, "cluster", id_text(c->arena, h->cluster));
    cJSON_AddBoolToObject(o, "encrypted", h->key_id != 0);
    http_add_text(o, "key_id", id_text(c->arena, h->key_id));
    http_add_number(o, "files", h->file_count);
    http_add_number(o, "size_bytes", h->stored_size);
    http_add_number(o, "raw_bytes", h->raw_size);
    return o;
}

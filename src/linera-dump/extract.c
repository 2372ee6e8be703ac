/* Writes the part of a backup that one dump needs as a separate backup. It has cluster scope, so
 * that a restore creates the roles and keeps all references to other tables. */
#include <sodium.h>

#include "backup.h"
#include "base/ascii.h"
#include "dump.h"
#include "range/keys.h"
#include "backup_format/writer.h"
#include "transfer.h"

enum { LINK_ID = 1, CUT_NAME_SIZE_MIN = 60 };

struct extraction {
    struct extract             *x;
    struct opened_backup        from;
    struct data_segment_writer *writer;
    uint32_t                    database_oid;
    bool                        needs_all_rows; /* of the database */
    struct umap needed; /* a set of OIDs: a query on a parent reads its children too */
};

/* ---- which rows are needed ---- */

/* A false positive only costs time. A name may have been truncated, and SQL may spell it with
 * escapes. */
static bool mentions(const char *text, const char *name)
{
    size_t size = strlen(name);

    if (size == 0 || strcasestr(text, "u&\"") != NULL ||
        (strchr(name, '"') != NULL && strchr(text, '"') != NULL))
        return true;
    for (const char *at = text; (at = strcasestr(at, name)) != NULL; at++)
        if ((at == text || !ascii_is_word(at[-1])) &&
            (!ascii_is_word(at[size]) || size >= CUT_NAME_SIZE_MIN))
            return true;
    return false;
}

static bool is_mentioned(const struct transfer_options *o, const struct table_desc *t)
{
    for (size_t i = 0; i < o->tables.count; i++)
        if (mentions(o->tables.items[i], t->name))
            return true;
    return o->where != NULL && mentions(o->where, t->name);
}

static status choose_database(struct extraction *e)
{
    const struct backup_scope *scope = &restore_point_backup(e->from.point)->scope;
    const char                *name = e->x->options->database;

    e->database_oid = name == NULL ? scope->database_oid : 0;
    for (size_t i = 0; i < e->from.count; i++) {
        struct descriptor d = e->from.descriptors[i];

        if (d.kind == OBJECT_DATABASE && name != NULL && strcmp(d.database->name, name) == 0)
            e->database_oid = d.oid;
        if (d.kind == OBJECT_ROLE && d.oid == OID_ROLE_BOOTSTRAP)
            e->x->bootstrap_role = d.role;
    }
    e->x->database = backup_name(&e->from, OBJECT_DATABASE, e->database_oid);
    if (e->x->database[0] != '\0')
        return STATUS_OK;
    return status_hint(
        name != NULL
            ? status_new(ST_UNDEFINED_DATABASE, "the backup has no database \"%s\"", name)
            : status_new(ST_INVALID_PARAMETER_VALUE, "specify one of the backup's databases"),
        "\"" PROGRAM " backup URL --show tables\" lists them");
}

static status choose_rows(struct extraction *e)
{
    const struct backup_scope *scope = &restore_point_backup(e->from.point)->scope;
    struct extract            *x = e->x;

    if (x->options->roles && scope->database_oid != 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "--roles requires a cluster backup");
    e->needs_all_rows = x->options->tables.count == 0;
    for (size_t i = 0; i < e->from.count; i++) {
        if (e->from.descriptors[i].kind != OBJECT_TABLE)
            continue;
        const struct table_desc *t = e->from.descriptors[i].table;
        const char              *schema = backup_name(&e->from, OBJECT_SCHEMA, t->schema_oid);

        if (t->oid == scope->table_oid)
            x->only_table = relation_sql(x->arena, &(struct relation){schema, .name = t->name});
        if (t->database_oid != e->database_oid || !is_mentioned(x->options, t))
            continue;
        e->needs_all_rows |= t->kind == RELATION_VIEW;
        backup_add_descendants(&e->from, t->oid, &e->needed);
        if (x->with_rows && scope->table_oid != 0 && !backup_has_rows(&e->from, t) &&
            (t->kind == RELATION_VIEW || t->kind == RELATION_TABLE))
            return status_hint(status_new(ST_UNDEFINED_TABLE, "the backup has no rows of \"%s.%s\"",
                                          schema, t->name),
                               "it is a single-table backup; use --backup-id to select another");
    }
    return STATUS_OK;
}

/* ---- copying ---- */

static status copy_pair(void *writer, slice key, slice value)
{
    return data_segment_add(writer, key, 0, false, value);
}

static status put_image(struct extraction *e, slice prefix, bool with_keys)
{
    hlc_ts               time = restore_point_time(e->from.point);
    struct layer_section s = {prefix, key_prefix_end(e->x->arena, prefix), time, time, true};

    TRY_RETURN(data_segment_begin_section(e->writer, &s));
    return with_keys ? restore_point_scan(e->from.point, s.start, s.end, copy_pair, e->writer)
                     : STATUS_OK;
}

static status put_table(struct extraction *e, const struct table_desc *t)
{
    SCOPED(buf) struct buf prefix = {0};
    bool                   with_rows = e->x->with_rows && t->database_oid == e->database_oid &&
                     backup_has_rows(&e->from, t) &&
                     (e->needs_all_rows || umap_has(&e->needed, t->oid));

    for (size_t i = 0; t->kind == RELATION_TABLE && i < t->index_count; i++) {
        buf_reset(&prefix);
        key_append_index(&prefix, t->storage_id, t->indexes[i].key_id);
        if (t->indexes[i].state == INDEX_PUBLIC)
            TRY_RETURN(put_image(e, buf_slice(&prefix), with_rows));
    }
    buf_reset(&prefix);
    key_append_index(&prefix, t->storage_id, KEY_ID_LARGE_VALUES);
    return t->kind == RELATION_TABLE ? put_image(e, buf_slice(&prefix), with_rows) : STATUS_OK;
}

/* The copy of an encrypted backup is encrypted with an ephemeral key. */
static struct backup_data_key make_key(struct env *env, struct extract *x)
{
    struct backup_secret     secret;
    struct backup_public_key owner = {0};

    if (x->options->backup.key != NULL) {
        env_random(env, &secret, sizeof secret);
        owner = backup_public_key_of(&secret);
        x->key = sodium_bin2hex(arena_alloc(x->arena, 2 * BACKUP_KEY_SIZE + 1),
                                2 * BACKUP_KEY_SIZE + 1, secret.bytes, BACKUP_KEY_SIZE);
    }
    return backup_data_key_new(env, &owner);
}

static status put_layer(struct extraction *e, struct objstore *store)
{
    struct env            *env = e->from.env;
    struct arena          *a = e->x->arena;
    hlc_ts                 time = restore_point_time(e->from.point);
    struct layer_header    header = {LINK_ID, LAYER_FULL, .from = time, .to = time, .cluster = 1};
    struct backup_data_key key = make_key(env, e->x);
    slice                  receipt;

    e->writer = data_segment_writer_new(env, store, LINK_ID, &key);
    TRY_RETURN(put_image(e, foreign_descriptors_prefix(a), true));
    TRY_RETURN(put_image(e, foreign_positions_prefix(a), true));
    for (size_t i = 0; i < e->from.count; i++)
        if (e->from.descriptors[i].kind == OBJECT_TABLE)
            TRY_RETURN(put_table(e, e->from.descriptors[i].table));
    TRY_RETURN(data_segment_finish(e->writer, a, &receipt));
    return layer_finish(env, store, &header, &key, &receipt, 1, SLICE_EMPTY);
}

status extract_write(struct env *env, struct extract *x)
{
    struct objstore_access access = {.allows_all = true};
    struct extraction      e = {.x = x, .from = {.env = env, .arena = x->arena}};
    struct objstore       *store = NULL;
    status                 st;

    umap_init(&e.needed, env_heap(env));
    TRY(st, backup_open(&e.from, &x->options->backup, x->options->database, x->temp_dir), done);
    x->time = dump_time_us(x->arena, hlc_wall_us(restore_point_time(e.from.point)));
    TRY(st, choose_database(&e), done);
    TRY(st, choose_rows(&e), done);
    TRY(st, objstore_open(env, &access, x->url, NULL, &store), done);
    st = put_layer(&e, store);
done:
    umap_deinit(&e.needed);
    data_segment_writer_free(e.writer);
    objstore_close(store);
    backup_close(&e.from);
    return st;
}

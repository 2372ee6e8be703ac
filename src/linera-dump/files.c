/* Finds and opens the files of a store, without modifying them. */
#include <sys/stat.h>

#include <sodium.h>

#include "client/store_key.h"
#include "dump.h"
#include "env/file.h"
#include "storage/lsm/manifest.h"
#include "storage/store_files.h"

bool dump_is_dir(const struct dump *d)
{
    struct stat info;

    return stat(d->options.path, &info) == 0 && S_ISDIR(info.st_mode);
}

uint64_t dump_file_size(struct dump *d, const char *path)
{
    struct env_file *f;
    uint64_t         size = 0;
    status           st = env_file_open(d->env, path, ENV_READ, &f);

    if (st_ok(st)) {
        st = env_file_size(f, &size);
        env_file_close(f);
    }
    st_clear(st); /* the code that reads the file reports the error */
    return size;
}

const char *dump_base_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

static const char *store_of(struct dump *d)
{
    const char *path = d->options.path, *name = dump_base_name(path);

    if (dump_is_dir(d))
        return path;
    return name == path ? "." : arena_printf(d->arena, "%.*s", (int)(name - path), path);
}

const char *dump_join(struct dump *d, const char *name)
{
    return arena_printf(d->arena, "%s/%s", store_of(d), name);
}

status dump_lock_store(struct dump *d)
{
    struct env_file *lock; /* held until the process exits */
    status           st = env_lock_file_shared(d->env, dump_join(d, "lock"), &lock);

    if (st_ok(st) || status_code(st) == ST_UNDEFINED_FILE) {
        /* The lock file may have been deleted under a running node, which also locks the
         * directory. */
        st_clear(st);
        st = env_lock_file_shared(d->env, store_of(d), &lock);
        if (status_code(st) != ST_STORE_LOCKED) {
            st_clear(st);
            return STATUS_OK;
        }
    }
    if (status_code(st) != ST_STORE_LOCKED)
        return st;
    st_clear(st);
    return status_hint(
        status_new(ST_STORE_LOCKED, "store \"%s\" is in use by a node", d->options.path),
        "Stop the node, or inspect individual files, which may change while they are read.");
}

status dump_read_identity(struct dump *d, struct identity *out)
{
    const char *path = dump_join(d, "identity");
    slice       bytes;

    if (!env_file_exists(d->env, path))
        return status_new(ST_UNDEFINED_FILE, "no store found in \"%s\"", d->options.path);
    TRY_RETURN(env_file_read_all(d->env, path, 4096, d->arena, &bytes));
    if (!identity_take(bytes, out))
        return status_new(ST_CORRUPT, "file \"%s\" is damaged", path);
    return identity_check_version(out, d->options.path);
}

status dump_open_keys(struct dump *d)
{
    uint8_t         key[STORE_KEY_SIZE];
    struct identity id;
    const char     *dir = store_of(d);
    status          st;

    if (d->options.key == NULL)
        return STATUS_OK;
    TRY_RETURN(store_key_read(d->options.key, key));
    st = dump_read_identity(d, &id);
    if (st_ok(st) && !keyring_exists(d->env, dir))
        st = status_new(ST_CONFIG_ERROR,
                        "the store in \"%s\" is not encrypted, or its file \"keys\" is missing",
                        dir);
    if (st_ok(st))
        st = keyring_open(d->env, dir, id.incarnation, key, NULL, &d->keyring);
    sodium_memzero(key, sizeof key);
    return st;
}

status dump_open_table(struct dump *d, const char *path, struct lsm_table **out)
{
    struct lsm_table_options o = {
        .path = path, .cache = d->cache, .codec = d->codec, .keyring = d->keyring};

    if (store_file_kind(dump_base_name(path), &o.number) != STORE_FILE_TABLE)
        return status_hint(
            status_new(ST_CONFIG_ERROR, "file \"%s\" does not have an SSTable file name", path),
            "The blocks of an SSTable are bound to its number; name the file <number>.sst.");
    return lsm_table_open(d->env, &o, out);
}

status dump_find_manifest(struct dump *d, const char **path)
{
    uint8_t  incarnation[16];
    uint64_t number;
    char    *found;

    if (!dump_is_dir(d)) {
        *path = d->options.path;
        return STATUS_OK;
    }
    TRY_RETURN(manifest_current(d->env, d->options.path, &number, incarnation));
    found = store_file_path(NULL, d->options.path, STORE_FILE_MANIFEST, number);
    *path = arena_strdup(d->arena, found);
    heap_free(found);
    return STATUS_OK;
}

struct replay {
    struct version_set *set;
    uint64_t            records, next_edit;
};

static status replay(void *ctx, uint64_t offset, const struct manifest_record *r,
                     const struct manifest_edit *e)
{
    struct replay *p = ctx;

    (void)offset;
    TRY_RETURN(version_set_check_edit(p->set, e));
    version_set_apply(p->set, e);
    p->records++;
    p->next_edit = r->edit + 1;
    return STATUS_OK;
}

status dump_read_manifest(struct dump *d, struct version_set *set, const char **path,
                          uint64_t *records)
{
    struct replay          p = {.set = set};
    struct manifest_header header;
    uint64_t               torn, number;

    *records = 0;
    TRY_RETURN(dump_find_manifest(d, path));
    TRY_RETURN(manifest_read(d->env, *path, d->keyring, &header, replay, &p, &torn));
    *records = p.records;
    if (store_file_kind(dump_base_name(*path), &number) == STORE_FILE_MANIFEST &&
        number != header.number)
        return status_new(ST_CORRUPT, "file \"%s\": the header identifies it as manifest %" PRIu64,
                          *path, header.number);
    return dump_is_dir(d)
               ? manifest_check_end(d->env, d->options.path, *path, header.incarnation, p.next_edit)
               : STATUS_OK;
}

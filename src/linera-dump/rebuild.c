/* linera-dump store DIR --rebuild: recreates the small metadata files of a store whose contents can
 * be derived from its other files.
 *
 * - identity: the store's incarnation, which is also in the header of every segment and manifest.
 * - current: the name of the active manifest, which is the newest intact one.
 * - A manifest's header: the first record contains the header's checksum, so a wrong guess cannot
 *   pass.
 *
 * Nothing is written unless it could be verified. */
#include <inttypes.h>

#include "dump.h"
#include "env/file.h"
#include "storage/lsm/manifest.h"
#include "storage/store_files.h"

enum { HEADER_READ_SIZE = 4096 };

struct rebuild {
    struct dump *d;
    const char **names;
    size_t       count;
    uint8_t      incarnation[16];
    const char  *source_file; /* where the incarnation was found; NULL: nowhere yet */
};

static void report_rebuilt(const struct rebuild *r, const char *name)
{
    printf("%s\n", dump_join(r->d, name));
}

/* Read up to HEADER_READ_SIZE bytes from the start of the file. */
static status read_front(struct rebuild *r, const char *name, slice *out)
{
    char            *bytes = arena_alloc(r->d->arena, HEADER_READ_SIZE);
    struct env_file *file = NULL;
    size_t           n = 0;
    status           st = env_file_open(r->d->env, dump_join(r->d, name), ENV_READ, &file);

    if (st_ok(st))
        st = env_file_read_at(file, bytes, HEADER_READ_SIZE, 0, ENV_POOL_IO, &n);
    env_file_close(file);
    *out = slice_make(bytes, n);
    return st;
}

/* ---- identity ---- */

static bool incarnation_of(enum store_file_kind kind, slice front, uint8_t out[16])
{
    struct segment_header  segment;
    struct manifest_header manifest;
    struct identity        identity;
    uint64_t               number;
    status                 st;

    switch (kind) {
    case STORE_FILE_LOG:
        return segment_header_take(front, &segment) && memcpy(out, segment.incarnation, 16) != NULL;
    case STORE_FILE_IDENTITY:
        return identity_take(front, &identity) && memcpy(out, identity.incarnation, 16) != NULL;
    case STORE_FILE_MANIFEST:
        st = manifest_header_take(front, &manifest);
        if (st_ok(st))
            memcpy(out, manifest.incarnation, 16);
        break;
    case STORE_FILE_CURRENT:
        st = manifest_current_take(front, &number, out);
        break;
    default:
        return false;
    }
    return st_clear(st), st_ok(st);
}

/* A recycled segment still has a header from its earlier use, but always from the same store. */
static status find_incarnation(struct rebuild *r)
{
    for (size_t i = 0; i < r->count; i++) {
        uint64_t             number;
        enum store_file_kind kind = store_file_kind(r->names[i], &number);
        uint8_t              found[16];
        slice                front;

        if (kind > STORE_FILE_IDENTITY)
            continue;
        TRY_RETURN(read_front(r, r->names[i], &front));
        if (!incarnation_of(kind, front, found))
            continue;
        if (r->source_file != NULL && memcmp(found, r->incarnation, sizeof found) != 0)
            return status_new(ST_CORRUPT, "files \"%s\" and \"%s\" belong to different stores",
                              r->source_file, r->names[i]);
        memcpy(r->incarnation, found, sizeof found);
        r->source_file = r->names[i];
    }
    return r->source_file != NULL ? STATUS_OK
                                  : status_new(ST_CORRUPT, "no file in \"%s\" identifies the store",
                                               r->d->options.path);
}

static status rebuild_identity(struct rebuild *r)
{
    struct identity id = {.version = IDENTITY_VERSION}, found;
    slice           front = SLICE_EMPTY;
    struct buf      b;
    status          st = STATUS_OK;

    if (!env_file_exists(r->d->env, dump_join(r->d, "identity")))
        return status_new(ST_CORRUPT,
                          "store \"%s\" has no file \"identity\": it may be an incomplete copy "
                          "that is missing other files too",
                          r->d->options.path);
    TRY_RETURN(read_front(r, "identity", &front));
    if (identity_take(front, &found))
        return STATUS_OK;
    memcpy(id.incarnation, r->incarnation, sizeof id.incarnation);
    buf_init(&b, env_heap(r->d->env));
    identity_put(&b, &id);
    st = env_file_replace(r->d->env, dump_join(r->d, "identity"), buf_slice(&b));
    buf_deinit(&b);
    if (st_ok(st))
        report_rebuilt(r, "identity");
    return st;
}

/* ---- manifests ---- */

/* Whether the candidate header matches the checksum in the first record. */
static bool fits(struct manifest_header *h, uint32_t crc, struct buf *b)
{
    buf_reset(b);
    manifest_header_put(b, h);
    return h->crc == crc;
}

/* The header records the size that was durable when the manifest was created. That size ends at a
 * record boundary, so there is one candidate header per record. */
static bool guess_header(const struct rebuild *r, slice file, uint64_t number, struct buf *header)
{
    for (int sealed = 0; sealed < 2; sealed++) {
        struct manifest_header h = {.number = number, .is_encrypted = sealed == 1};
        size_t                 start = manifest_header_size(h.is_encrypted);
        struct manifest_record first, next;
        slice                  rest;

        if (file.size < start)
            return false;
        rest = slice_from(file, start);
        if (!manifest_record_take(&rest, number, &first))
            continue;
        h.first_edit = first.edit;
        memcpy(h.incarnation, r->incarnation, sizeof h.incarnation);
        for (h.whole_size = start;; h.whole_size = file.size - rest.size) {
            if (fits(&h, first.previous, header))
                return true;
            if (h.whole_size == start)
                rest = slice_from(file, start);
            if (!manifest_record_take(&rest, number, &next))
                break;
        }
    }
    return false;
}

static status rebuild_header(struct rebuild *r, const char *name, uint64_t number)
{
    const char            *path = dump_join(r->d, name);
    struct env_file       *file = NULL;
    struct manifest_header h;
    struct buf             header;
    slice                  bytes;
    status st = env_file_read_all(r->d->env, path, SIZE_MAX / 2, r->d->arena, &bytes);

    if (!st_ok(st))
        return st;
    st = manifest_header_take(bytes, &h);
    if (status_code(st) != ST_CORRUPT)
        return st;
    st_clear(st);
    buf_init(&header, env_heap(r->d->env));
    st = STATUS_OK;
    if (guess_header(r, bytes, number, &header)) {
        TRY(st, env_file_open(r->d->env, path, ENV_WRITE, &file), out);
        /* The encryption metadata after the header is left unchanged. */
        TRY(st, env_file_write_at(file, header.data, MANIFEST_HEADER_SIZE, 0, ENV_POOL_IO), out);
        TRY(st, env_file_sync(file, ENV_POOL_LOG_SYNC), out);
        report_rebuilt(r, name);
    }
out:
    env_file_close(file);
    buf_deinit(&header);
    return st;
}

static status ignore_edit(void *ctx, uint64_t offset, const struct manifest_record *r,
                          const struct manifest_edit *e)
{
    (void)ctx, (void)offset, (void)r, (void)e;
    return STATUS_OK;
}

/* The newest intact manifest, or 0. A manifest that was being written during a crash is not
 * intact. */
static status newest_manifest(struct rebuild *r, uint64_t *newest)
{
    *newest = 0;
    for (size_t i = 0; i < r->count; i++) {
        struct manifest_header h;
        uint64_t               number, torn;
        status                 st;

        if (store_file_kind(r->names[i], &number) != STORE_FILE_MANIFEST || number < *newest)
            continue;
        TRY_RETURN(rebuild_header(r, r->names[i], number));
        st = manifest_read(r->d->env, dump_join(r->d, r->names[i]), r->d->keyring, &h, ignore_edit,
                           NULL, &torn);
        if (st_ok(st) && h.number == number)
            *newest = number;
        else if (!st_ok(st) && status_code(st) != ST_CORRUPT)
            return st;
        st_clear(st);
    }
    return STATUS_OK;
}

static status rebuild_current(struct rebuild *r)
{
    uint64_t   newest, number;
    uint8_t    incarnation[16];
    slice      front = SLICE_EMPTY;
    struct buf b;
    status     st;

    TRY_RETURN(newest_manifest(r, &newest));
    if (env_file_exists(r->d->env, dump_join(r->d, "current")))
        TRY_RETURN(read_front(r, "current", &front));
    st = manifest_current_take(front, &number, incarnation);
    if (st_ok(st) || newest == 0) {
        st_clear(st);
        return STATUS_OK;
    }
    st_clear(st);
    buf_init(&b, env_heap(r->d->env));
    manifest_current_put(&b, newest, r->incarnation);
    st = env_file_replace(r->d->env, dump_join(r->d, "current"), buf_slice(&b));
    buf_deinit(&b);
    if (st_ok(st))
        report_rebuilt(r, "current");
    return st;
}

status dump_store_rebuild(struct dump *d)
{
    struct rebuild r = {.d = d};

    if (!dump_is_dir(d))
        return status_new(ST_CONFIG_ERROR, "\"%s\" is not a directory", d->options.path);
    TRY_RETURN(dump_lock_store(d));
    TRY_RETURN(env_list_dir(d->env, d->options.path, d->arena, &r.names, &r.count));
    TRY_RETURN(find_incarnation(&r));
    TRY_RETURN(rebuild_identity(&r));
    TRY_RETURN(dump_open_keys(d));
    return rebuild_current(&r);
}

#include "storage/wal/log_end.h"

#include <string.h>

#include "env/file.h"

status log_end_write(struct env *env, const char *dir, enum store_file_kind kind,
                     const struct log_end *end, enum env_pool pool)
{
    SCOPED(buf) struct buf b = {.heap = env_heap(env)};
    char                  *path = store_file_path(env_heap(env), dir, kind, 0);
    struct env_file       *file = NULL;
    status                 st = env_file_open_on(env, path, ENV_WRITE | ENV_DSYNC, pool, &file);

    log_end_put(&b, end);
    if (st_ok(st)) {
        st = env_file_write_at(file, b.data, b.size, 0, pool);
    } else if (status_code(st) == ST_UNDEFINED_FILE) {
        st_clear(st);
        st = env_file_replace_on(env, path, buf_slice(&b), pool);
    }
    env_file_close(file);
    heap_free(path);
    return st;
}

struct log_end log_end_read(struct env *env, const char *dir, enum store_file_kind kind,
                            const uint8_t incarnation[16])
{
    struct arena  *a = arena_new(env_heap(env), NULL);
    char          *path = store_file_path(env_heap(env), dir, kind, 0);
    struct log_end end = {.sequence = 0};
    slice          bytes;
    status         st =
        env_file_exists(env, path) ? env_file_read_all(env, path, 4096, a, &bytes) : STATUS_NO_DATA;

    if (!st_ok(st) || !log_end_take(bytes, &end) || memcmp(end.incarnation, incarnation, 16) != 0)
        end = (struct log_end){.sequence = 0};
    st_clear(st);
    heap_free(path);
    arena_free(a);
    return end;
}

#include "storage/wal/log_end.h"

#include <string.h>

#include "env/file.h"
#include "storage/wal/log_format.h"
#include "storage/store_files.h"

status log_end_write(struct env *env, const char *dir, const uint8_t incarnation[16],
                     uint64_t sequence)
{
    struct log_end end = {.sequence = sequence};
    char          *path = store_file_path(env_heap(env), dir, STORE_FILE_END, 0);
    struct buf     b;
    status         st;

    memcpy(end.incarnation, incarnation, sizeof end.incarnation);
    buf_init(&b, env_heap(env));
    log_end_put(&b, &end);
    st = env_file_replace_on(env, path, buf_slice(&b), ENV_POOL_WRITE);
    buf_deinit(&b);
    heap_free(path);
    return st;
}

uint64_t log_end_read(struct env *env, const char *dir, const uint8_t incarnation[16])
{
    struct arena  *a = arena_new(env_heap(env), NULL);
    char          *path = store_file_path(env_heap(env), dir, STORE_FILE_END, 0);
    struct log_end end = {.sequence = 0};
    slice          bytes;
    status         st =
        env_file_exists(env, path) ? env_file_read_all(env, path, 4096, a, &bytes) : STATUS_NO_DATA;

    if (!st_ok(st) || !log_end_take(bytes, &end) || memcmp(end.incarnation, incarnation, 16) != 0)
        end.sequence = 0;
    st_clear(st);
    heap_free(path);
    arena_free(a);
    return end.sequence;
}

#include "kv/fan_out.h"

void fan_out(struct env *env, const char *name, env_fn *fn, void *items, size_t count, size_t size)
{
    struct fiber **fibers;

    if (count == 1)
        fn(env, items);
    if (count <= 1)
        return;
    fibers = heap_must_alloc(env_heap(env), count, sizeof *fibers);
    for (size_t i = 1; i < count; i++)
        st_clear(env_spawn(env, name, fn, (char *)items + i * size, &fibers[i]));
    fn(env, items);
    for (size_t i = 1; i < count; i++) {
        if (fibers[i] != NULL && env_cancelled(env))
            fiber_cancel(fibers[i]);
        if (fibers[i] != NULL)
            fiber_join(fibers[i]);
    }
    heap_free(fibers);
}

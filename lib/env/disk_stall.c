#include "env/disk_stall.h"

#include "env/env_internal.h"
#include "env/file.h"

enum { POLL_US = 100 * 1000, STALLED_SYNC_US = 2 * 1000 * 1000 };

/* ---- measuring ---- */

void disk_latency_end(struct disk_latency *d, const struct env_io *io, uint64_t us)
{
    /* A write without a sync says something about the disk only if it is slow. */
    if (io->kind == IO_SYNC || (io->file->flags & ENV_DSYNC) != 0 || us > DISK_SLOW_US)
        atomic_store(&d->earlier_sync_us, atomic_exchange(&d->last_sync_us, us));
    atomic_store(&d->sync_began_us, 0);
}

static struct disk_latency *latency_of(struct env *env)
{
    return env->store_thread != NULL ? &env->store_thread->pace : &env->pace;
}

/* The longer of the sync before the last one and the sync in progress. */
static uint64_t adjacent_sync_us(struct env *env)
{
    uint64_t began_us = atomic_load(&latency_of(env)->sync_began_us);
    uint64_t earlier_us = atomic_load(&latency_of(env)->earlier_sync_us);
    uint64_t now_us = began_us != 0 ? env_mono_us(env) : 0;

    return MAX(earlier_us, now_us - MIN(began_us, now_us));
}

static uint64_t delay_of(uint64_t sync_us)
{
    return sync_us < DISK_DELAY_LEAST_US ? 0 : MIN(sync_us, (uint64_t)DISK_DELAY_MAX_US);
}

uint64_t env_disk_delay_us(struct env *env)
{
    uint64_t adjacent_us = adjacent_sync_us(env);
    uint64_t last_us = atomic_load(&latency_of(env)->last_sync_us);

    return delay_of(MAX(last_us, adjacent_us));
}

uint64_t env_disk_sustained_delay_us(struct env *env)
{
    uint64_t last_us = atomic_load(&latency_of(env)->last_sync_us);
    uint64_t adjacent_us = adjacent_sync_us(env);

    return delay_of(MIN(last_us, adjacent_us));
}

/* ---- compared with other nodes ---- */

void env_set_peer_disk_delay_us(struct env *env, uint64_t us)
{
    atomic_store(&latency_of(env)->peer_delay_us, us);
}

uint64_t env_peer_disk_delay_us(struct env *env)
{
    return atomic_load(&latency_of(env)->peer_delay_us);
}

uint64_t env_commit_delay_us(struct env *env)
{
    uint64_t own_us = env_disk_delay_us(env), peer_us = env_peer_disk_delay_us(env);

    return SYNCS_PER_COMMIT * MAX(own_us, peer_us);
}

bool env_disk_is_stalled(struct env *env)
{
    return env_disk_sync_us(env) >= STALLED_SYNC_US + env_peer_disk_delay_us(env);
}

status env_await_disk(struct env *env)
{
    while (env_disk_is_stalled(env))
        TRY_RETURN(env_sleep_us(env, POLL_US));
    return STATUS_OK;
}

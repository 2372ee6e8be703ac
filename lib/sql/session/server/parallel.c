#include "sql/session/server/parallel.h"

#include <stdlib.h>

#include "env/system_file.h"
#include "sql/exec/parallel/worker_pool.h"

static struct thread_resources workplace_of(struct sql_server *s)
{
    return (struct thread_resources){s->env, s->txns, &s->account, s->zones};
}

void server_start_worker_pool(struct sql_server *root, unsigned worker_count)
{
    struct thread_resources place = workplace_of(root);

    root->background.worker_pool = worker_pool_start(&place, worker_count);
}

void server_join_worker_pool(struct sql_server *worker)
{
    struct thread_resources place = workplace_of(worker);

    worker->background.worker_pool = worker_pool_join(worker->root->background.worker_pool, &place);
}

static void limit_helpers(struct sql_session *s, int64_t limit, enum setting_id other)
{
    int64_t other_limit = settings_get_int(s->settings, other);

    s->context.settings.helpers_max = (uint16_t)MIN(limit, other_limit);
}

/* The environment variable is for test suites that start their own nodes. */
void parallel_settings_init(struct sql_session *s)
{
    const char *forced = system_variable("LINERA_FORCE_PARALLEL");

    s->context.worker_pool = s->server->background.worker_pool;
    limit_helpers(s, settings_get_int(s->settings, SETTING_MAX_PARALLEL_WORKERS),
                  SETTING_MAX_PARALLEL_WORKERS_PER_GATHER);
    if (forced != NULL && strcmp(forced, "1") == 0)
        st_clear(
            settings_set(s->settings, SETTING_FORCE_PARALLEL_MODE, "regress", SETTING_AT_START));
}

static enum use_mode use_mode_of(const char *value)
{
    return strcmp(value, "auto") == 0 ? USE_AUTO : strcmp(value, "off") == 0 ? USE_OFF : USE_FORCED;
}

void parallel_settings_apply(struct sql_session *s, enum setting_id id, const char *value)
{
    struct sql_settings *o = &s->context.settings;

    if (id == SETTING_DISTRIBUTION)
        o->distribution = (uint8_t)use_mode_of(value);
    else if (id == SETTING_VECTORS)
        o->vectors = (uint8_t)use_mode_of(value);
    else if (id == SETTING_FORCE_PARALLEL_MODE || id == SETTING_DEBUG_PARALLEL_QUERY)
        o->forces_parallel = strcmp(value, "off") != 0;
    else if (id == SETTING_MAX_PARALLEL_WORKERS)
        limit_helpers(s, atoi(value), SETTING_MAX_PARALLEL_WORKERS_PER_GATHER);
    else if (id == SETTING_MAX_PARALLEL_WORKERS_PER_GATHER)
        limit_helpers(s, atoi(value), SETTING_MAX_PARALLEL_WORKERS);
}

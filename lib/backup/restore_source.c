/* lib/backup/restore_source.c: adapts a restore point of a repository as the source of a
 * restore. */
#include "backup/restore.h"
#include "backup/contents.h"
#include "base/budget.h"
#include "cluster/membership.h"
#include "cluster/settings.h"
#include "env/worker.h"
#include "range/keys.h"
#include "range/pb.h"
#include "rpc/version.h"

struct visit {
    copier_pair_fn *fn;
    void           *arg;
    bool            has_failed;
};

static status visit_pair(void *arg, slice key, slice value)
{
    struct visit *v = arg;
    status        st = v->fn(v->arg, key, value);

    v->has_failed = !st_ok(st);
    return st;
}

static status scan(void *arg, slice start, slice end, copier_pair_fn *fn, void *fn_arg)
{
    struct backup_source *s = arg;
    struct visit          v = {fn, fn_arg, false};
    status                st;

    s->is_unavailable = false;
    st = restore_point_scan(s->point, start, end, visit_pair, &v);
    if (!v.has_failed) /* else a scan within `fn` may have set it */
        s->is_unavailable = objstore_error_is_temporary(st);
    return st;
}

static slice table_key(struct arena *a, uint64_t storage_id)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_table(&key, storage_id);
    return arena_copy(a, buf_slice(&key));
}

static status load_tables(const struct backup_source *s, struct arena *a)
{
    const struct table_desc *t;
    struct restore_span     *spans = NULL;
    size_t                   count = 0, capacity = 0;

    while ((t = catalog_restore_table(s->restorer, count)) != NULL) {
        ARENA_GROW(a, spans, count, capacity);
        spans[count++] =
            (struct restore_span){table_key(a, t->storage_id), table_key(a, t->storage_id + 1)};
    }
    return restore_point_load(s->point, spans, count);
}

/* The source may outlive the SQL server of its worker, so it borrows nothing from that. */
status backup_source_open(struct backups *b, struct objstore *store, const restore_spec *spec,
                          struct backup_source **out)
{
    SCOPED(arena) struct arena    *a = arena_new(env_heap(b->env), NULL);
    struct backup_source          *s = *out = heap_must_alloc(env_heap(b->env), 1, sizeof *s);
    struct restore_point_options   options = {.temp_dir = b->root->background->temp_dir};
    struct catalog_restore_request request = {
        cstr_or_null(spec->database),     cstr_or_null(spec->table),
        .into = cstr_or_null(spec->into), .is_isolated = spec->is_isolated,
        .is_linked = spec->is_linked,     .without_placement = spec->without_placement};

    *s = (struct backup_source){.env = b->env, .store = store};
    /* Only the backup's catalog tells which tables are needed. */
    if (request.database != NULL || request.table != NULL)
        options.defers_from = table_key(a, 0);
    TRY_RETURN(restore_point_open(b->env, store, pb_slice(spec->packed_plan), &options, &s->point));
    TRY_RETURN(contents_check_version(env_heap(b->env), restore_point_extras(s->point),
                                      rpc_active_version(b->root->rpc)));
    TRY_RETURN(restore_point_check_files(s->point));
    request.only_database_oid = restore_point_backup(s->point)->scope.database_oid;
    request.only_table_oid = restore_point_backup(s->point)->scope.table_oid;
    request.is_from_here =
        restore_point_backup(s->point)->cluster == get_u64be(cluster_id(b->root->cluster));
    TRY_RETURN(catalog_restore_open(b->env, &(struct copier_source){.scan = scan, .arg = s},
                                    &request, &s->restorer));
    return options.defers_from.size > 0 ? load_tables(s, a) : STATUS_OK;
}

static void close_main(UNUSED struct env *env, void *source)
{
    struct backup_source *s = source;

    catalog_restore_close(s->restorer);
    restore_point_close(s->point);
    objstore_close(s->store);
    heap_free(s);
}

void backup_source_close(struct backup_source *s)
{
    if (s == NULL)
        return;
    if (env_or_store_thread(s->env) == s->env)
        close_main(s->env, s);
    else
        env_call(s->env, close_main, s);
}

uint64_t backup_source_size(const struct backup_source *s, struct arena *a)
{
    const struct table_desc *t;
    uint64_t                 size = 0;

    for (size_t i = 0; (t = catalog_restore_table(s->restorer, i)) != NULL; i++)
        size += restore_point_size(s->point, table_key(a, t->storage_id),
                                   table_key(a, t->storage_id + 1));
    return size;
}

/* Uses a lower bound, so that no restore that fits is refused: a store compresses no better than a
 * backup. */
status restore_check_space(struct backups *b, const struct backup_source *s, uint64_t size)
{
    const struct layer_header *h = restore_point_backup(s->point);
    double share = h->raw_size > h->stored_size ? (double)h->stored_size / (double)h->raw_size : 1;
    uint64_t            nodes = 0, available = 0, needed;
    struct cluster_node n = {0};

    while (cluster_next_node(b->cluster, n.id, &n)) {
        if (n.state != NODE_ACTIVE && n.state != NODE_DRAINING)
            continue;
        if (n.load.capacity == 0) /* not reported yet */
            return STATUS_OK;
        nodes++;
        available += n.load.available;
    }
    needed = (uint64_t)((double)size * share) *
             MIN(nodes, cluster_setting_number(b->cluster, "range.replicas"));
    if (needed <= available)
        return STATUS_OK;
    return status_hint(budget_error(BUDGET_DISK, NULL,
                                    "cannot restore %s: it needs at least %llu MiB, the nodes have "
                                    "%llu MiB",
                                    catalog_restore_subject(s->restorer),
                                    (unsigned long long)(needed >> 20),
                                    (unsigned long long)(available >> 20)),
                       "Add nodes or disk space.");
}

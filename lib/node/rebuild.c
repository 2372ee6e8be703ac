#include "node/rebuild.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "certs/directory.h"
#include "cluster/membership.h"
#include "cluster/settings.h"
#include "env/file.h"
#include "range/replica/store.h"
#include "storage/store_files.h"

enum { PEERS_MAX = 16, FILE_MAX = 64 << 10, NODES_MIN = 3, RETRY_US = 500 * 1000 };

#define PEERS_FILE "peers"
#define MARK_FILE  "damaged"

/* A file in the new store, in the format of PEERS_FILE: the addresses to join, and the node that is
 * replaced. It is written before the store exists, because the command line may have neither. A
 * first node has no --join, and would bootstrap a second cluster if its first start with the new
 * store were interrupted. */
#define FORMER_FILE "former"
#define NEXT_SUFFIX ".next" /* for the new store, until the old one has been moved away */

/* Names the subdirectory that the files of the store are being moved to. */
#define MOVING_FILE "moving"

/* "ID HOST:PORT,HOST:PORT"; empty if the other nodes cannot do without this one. */
static void describe_peers(const struct cluster *c, struct buf *out)
{
    struct cluster_node n;
    size_t              count = 0;

    buf_printf(out, "%llu", (unsigned long long)cluster_self(c));
    for (uint64_t id = 0; count < PEERS_MAX && cluster_next_node(c, id, &n); id = n.id) {
        if (n.id != cluster_self(c) && n.state < NODE_DECOMMISSIONING)
            buf_printf(out, "%s%s:%u", count++ == 0 ? " " : ",", n.host, (unsigned)n.port);
    }
    if (count + 1 < NODES_MIN)
        buf_reset(out);
}

status rebuild_note_peers(struct env *env, const char *path, const struct cluster *c,
                          struct buf *written)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    SCOPED(buf) struct buf      now = {0};

    buf_init(&now, env_heap(env));
    describe_peers(c, &now);
    if (slice_eq(buf_slice(&now), buf_slice(written)))
        return STATUS_OK;
    TRY_RETURN(env_file_replace_on(env, arena_printf(a, "%s/" PEERS_FILE, path), buf_slice(&now),
                                   ENV_POOL_IO));
    buf_set(written, buf_slice(&now));
    return STATUS_OK;
}

bool rebuild_can_miss(const struct range_desc *d, uint64_t self, rebuild_answers_fn *answers,
                      void *ctx)
{
    size_t voters = 0, others = 0;

    for (size_t i = 0; i < d->replica_count; i++) {
        if (!replica_type_votes(d->replicas[i].type))
            continue;
        if (d->replicas[i].type != REPLICA_VOTER) /* the configuration is joint */
            return false;
        voters++;
        others += d->replicas[i].node_id != self && answers(ctx, d->replicas[i].node_id);
    }
    return others > voters / 2;
}

static bool is_supported(void *store, uint64_t node_id)
{
    return store_supports(store, node_id);
}

bool rebuild_is_safe(struct store *s, uint64_t self)
{
    SCOPED(buf) struct buf position = {0};
    struct range_info      info;

    buf_init(&position, NULL);
    while (store_next_range(s, &position, &info)) {
        if (!rebuild_can_miss(info.desc, self, is_supported, s))
            return false;
    }
    return true;
}

/* An address gossiped by an earlier incarnation of the node says nothing about the current one. */
static bool serves_clients(const struct rpc *r, const struct cluster *c, uint64_t node)
{
    struct cluster_node    other;
    struct rpc_peer_record w;

    if (!cluster_node(c, node, &other) || other.sql_address[0] == '\0')
        return false;
    for (size_t position = 0; rpc_next_peer_record(r, &position, &w);)
        if (w.node_id == node)
            return w.incarnation == other.incarnation;
    return false;
}

/* Each store begins with the replica after its own. Otherwise two damaged stores could pass the
 * lease back and forth, and never try an intact one. */
static uint64_t node_after(const struct range_desc *d, uint64_t node_id, size_t distance)
{
    const struct replica_desc *own = range_desc_on_node(d, node_id);
    size_t                     first = own != NULL ? (size_t)(own - d->replicas) + 1 : 0;

    return d->replicas[(first + distance) % d->replica_count].node_id;
}

bool rebuild_pass_lease(struct store *s, const struct rpc *r, const struct cluster *c,
                        uint64_t range_id)
{
    struct range_info info;

    for (size_t i = 0; store_range(s, range_id, &info) && i < info.desc->replica_count; i++) {
        uint64_t node = node_after(info.desc, cluster_self(c), i);
        status   st;

        if (!info.leaseholder || info.is_changing)
            return true; /* another reader hit the damage first */
        if (node == cluster_self(c) || !store_supports(s, node) || !serves_clients(r, c, node))
            continue;
        st = store_transfer_lease(s, range_id, node);
        if (st_ok(st))
            return true;
        st_clear(st);
    }
    return false;
}

status rebuild_mark(struct env *env, const char *path)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);

    return env_file_replace(env, arena_printf(a, "%s/" MARK_FILE, path), SLICE_EMPTY);
}

bool rebuild_is_marked(struct env *env, const char *path)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);

    return env_file_exists(env, arena_printf(a, "%s/" MARK_FILE, path));
}

static status read_former(struct env *env, const char *file, struct arena *a, slice *text,
                          struct former *out)
{
    char *end;

    TRY_RETURN(env_file_read_all(env, file, FILE_MAX, a, text));
    out->node_id = strtoull(text->data, &end, 10);
    if (out->node_id == 0 || *end != ' ') {
        out->node_id = 0;
        return status_new(ST_UNDEFINED_FILE, "the node has too few others to be replaced");
    }
    out->join = end + 1;
    return STATUS_OK;
}

const char *rebuild_peers(struct env *env, const char *path, struct arena *a)
{
    struct former written = {0};
    slice         text;

    st_clear(read_former(env, arena_printf(a, "%s/" PEERS_FILE, path), a, &text, &written));
    return written.join;
}

static status remove_unfinished(struct env *env, const char *dir, struct arena *a)
{
    const char **names;
    size_t       count;

    if (!env_file_exists(env, dir))
        return STATUS_OK;
    TRY_RETURN(env_list_dir(env, dir, a, &names, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(env_unlink(env, arena_printf(a, "%s/%s", dir, names[i])));
    return env_rmdir(env, dir);
}

/* Sync the store's parent directory. */
static status sync_beside(struct env *env, const char *path, struct arena *a)
{
    const char *slash = strrchr(path, '/');

    return env_sync_dir(
        env, slash != NULL ? arena_printf(a, "%.*s/", (int)(slash - path), path) : ".", ENV_INLINE);
}

static status take_place(struct env *env, const char *path, struct arena *a)
{
    TRY_RETURN(env_rename(env, arena_printf(a, "%s" NEXT_SUFFIX, path), path));
    return sync_beside(env, path, a);
}

/* Prepare the new directory, and rename the old one to PATH.NAME. On error it keeps its name. */
static status move_beside(struct env *env, const char *path, const char *name, slice peers,
                          struct arena *a)
{
    const char *next = arena_printf(a, "%s" NEXT_SUFFIX, path);
    const char *former = arena_printf(a, "%s/" FORMER_FILE, next);
    const char *certs = arena_printf(a, "%s/" CERT_DIR_NAME, next);
    status      st;

    TRY(st, env_mkdir_all(env, next), fail);
    TRY(st, cert_dir_copy(env, arena_printf(a, "%s/" CERT_DIR_NAME, path), certs), fail);
    TRY(st, env_file_replace(env, former, peers), fail);
    TRY(st, sync_beside(env, path, a), fail);
    TRY(st, env_rename(env, path, arena_printf(a, "%s.%s", path, name)), fail);
    return STATUS_OK;

fail:
    st_clear(env_unlink(env, former));
    st_clear(remove_unfinished(env, certs, a));
    st_clear(env_rmdir(env, next));
    return st;
}

static bool is_of_store(const char *name)
{
    uint64_t number;

    return store_file_kind(name, &number) != STORE_FILE_OTHER || strcmp(name, PEERS_FILE) == 0 ||
           strcmp(name, MARK_FILE) == 0;
}

/* Move the files of the store to the subdirectory that MOVING_FILE names. Each step can be repeated
 * after a crash. */
static status move_inside(struct env *env, const char *path, struct arena *a)
{
    const char *moving = arena_printf(a, "%s/" MOVING_FILE, path), *to, **names;
    slice       name, peers;
    size_t      count;

    TRY_RETURN(env_file_read_all(env, moving, FILE_MAX, a, &name));
    to = arena_printf(a, "%s/%s", path, name.data);
    TRY_RETURN(env_mkdir_all(env, to));
    TRY_RETURN(env_sync_dir(env, path, ENV_INLINE));
    TRY_RETURN(env_list_dir(env, path, a, &names, &count));
    for (size_t i = 0; i < count; i++) {
        if (is_of_store(names[i]))
            TRY_RETURN(env_rename(env, arena_printf(a, "%s/%s", path, names[i]),
                                  arena_printf(a, "%s/%s", to, names[i])));
    }
    TRY_RETURN(env_sync_dir(env, to, ENV_INLINE));
    TRY_RETURN(env_sync_dir(env, path, ENV_INLINE));
    TRY_RETURN(env_file_read_all(env, arena_printf(a, "%s/" PEERS_FILE, to), FILE_MAX, a, &peers));
    TRY_RETURN(env_file_replace(env, arena_printf(a, "%s/" FORMER_FILE, path), peers));
    TRY_RETURN(env_unlink(env, moving));
    return env_sync_dir(env, path, ENV_INLINE);
}

status rebuild_begin(struct env *env, const char *path, const char *why, struct arena *a,
                     struct former *out)
{
    const char *name;
    slice       peers;
    status      st;

    TRY_RETURN(read_former(env, arena_printf(a, "%s/" PEERS_FILE, path), a, &peers, out));
    name = arena_printf(a, "%s-%llu", why, (unsigned long long)out->node_id);
    st = move_beside(env, path, name, peers, a);
    out->aside = arena_printf(a, "%s%c%s", path, st_ok(st) ? '.' : '/', name);
    if (st_ok(st))
        return take_place(env, path, a);
    st_clear(st); /* a mount point, or the parent directory is not writable */
    TRY_RETURN(env_file_replace(env, arena_printf(a, "%s/" MOVING_FILE, path), slice_cstr(name)));
    return move_inside(env, path, a);
}

status rebuild_resume(struct env *env, const char *path, struct arena *a, struct former *out)
{
    const char *file = arena_printf(a, "%s/" FORMER_FILE, path);
    slice       text;

    if (env_file_exists(env, arena_printf(a, "%s/" MOVING_FILE, path)))
        TRY_RETURN(move_inside(env, path, a));
    if (!env_file_exists(env, path) &&
        env_file_exists(env, arena_printf(a, "%s" NEXT_SUFFIX "/" FORMER_FILE, path)))
        TRY_RETURN(take_place(env, path, a));
    return env_file_exists(env, file) ? read_former(env, file, a, &text, out) : STATUS_OK;
}

void rebuild_retire_former(struct env *env, const char *path, struct cluster *c,
                           struct txn_system *txns, const struct former *former)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    status                      st;

    st = cluster_change_node_state(c, txns, former->node_id, NODE_DECOMMISSIONED);
    while (!st_ok(st) && !env_cancelled(env)) {
        st_clear(st);
        st_clear(env_sleep_us(env, RETRY_US));
        st = cluster_change_node_state(c, txns, former->node_id, NODE_DECOMMISSIONED);
    }
    if (st_ok(st)) /* on failure, the next start announces it again */
        st = env_unlink(env, arena_printf(a, "%s/" FORMER_FILE, path));
    st_clear(st);
}

/* ---- after an old copy was accepted ---- */

status rebuild_keep_state(struct env *env, const char *path, const struct cluster *c,
                          struct engine *e)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct cluster_node         n;

    for (uint64_t id = 0; cluster_next_node(c, id, &n); id = n.id) {
        const char *dir;

        if (n.state >= NODE_LOST || !cluster_has_accepted_copy(c, n.id))
            continue;
        dir = arena_printf(a, "%s/kept-%llu", path, (unsigned long long)n.id);
        if (env_file_exists(env, arena_printf(a, "%s/identity", dir)))
            continue;
        log_error(env_log(env),
                  "an old copy of a node was accepted, so commits may be missing; keeping the "
                  "state of this store",
                  kv_u64("node", n.id), kv_str("directory", dir));
        TRY_RETURN(remove_unfinished(env, dir, a));
        return engine_copy(e, dir); /* it yields, and `c` may be closed meanwhile */
    }
    return STATUS_OK;
}

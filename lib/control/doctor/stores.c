/* The doctor's rules on stores and their disks. */
#include <inttypes.h>

#include "control/doctor/rules.h"
#include "retention/history.h"

enum {
    DISK_FREE_PERCENT = 10,       /* compactions need free space to rewrite tables */
    DISK_FREE_LEAST = 1024 << 20, /* bytes, or half of a smaller disk */
};

/* A drain helps only if the other nodes can make a quorum of fast disks. */
static const char *advise_on_slow_disk(const struct facts *s, const struct cluster_node *n)
{
    size_t members = 0, slow = 0;

    for (const struct cluster_node *m = s->nodes; m < s->nodes + s->node_count; m++) {
        members += m->state < NODE_LOST;
        slow += m->state < NODE_LOST && vitals_of(s, m)->sync_us >= SLOW_SYNC_US;
    }
    if (members == 1)
        return "";
    if (2 * slow > members)
        return "; most nodes have a slow disk, so look for a common cause: draining will not help";
    if (n->state != NODE_ACTIVE)
        return "; the node is already drained";
    return arena_printf(s->a, "; meanwhile: " COMMAND("linera-admin node drain %" PRIu64), n->id);
}

static bool names_slow_disk(const struct facts *s, const struct cluster_node *n,
                            struct finding *out)
{
    if (vitals_of(s, n)->sync_us < SLOW_SYNC_US)
        return false;
    out->what = arena_printf(
        s->a, "the disk of node %" PRIu64 " is slow: a sync of its log takes %" PRIu64 " ms%s",
        n->id, vitals_of(s, n)->sync_us / 1000, is_silent(n) ? ", and the node is silent" : "");
    out->advice = arena_printf(s->a, "check that disk (iostat -x, the kernel log)%s",
                               advise_on_slow_disk(s, n));
    return true;
}

bool doctor_has_slow_disk(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    return !is_silent(n) && names_slow_disk(s, n, out);
}

bool doctor_is_silent_with_slow_disk(const struct facts *s, const struct cluster_node *n,
                                     struct finding *out)
{
    return is_silent(n) && names_slow_disk(s, n, out);
}

bool doctor_has_stopped(const struct facts *s, const struct cluster_node *n,
                        const struct store_state *x, struct finding *out)
{
    out->what = arena_printf(
        s->a, "store %" PRIu64 " of node %" PRIu64 " has stopped: its disk failed", n->id, n->id);
    out->advice =
        "see the node's log; restart the node once the disk is healthy, or else replace the node";
    return x->state == ENGINE_STOPPED;
}

bool doctor_is_read_only(const struct facts *s, const struct cluster_node *n,
                         const struct store_state *x, struct finding *out)
{
    bool is_of_inodes = lacks_inodes(survey_of(s, n));

    out->what =
        arena_printf(s->a, "store %" PRIu64 " of node %" PRIu64 " rejects writes: its disk %s",
                     n->id, n->id, is_of_inodes ? "has no free inodes" : "is full");
    out->advice =
        is_of_inodes ? budget_kind(BUDGET_INODES)->remedy
        : x->used < n->load.disk_size / 2
            ? arena_printf(s->a,
                           "free up disk space: the store uses only %" PRIu64 " of its %" PRIu64
                           " MiB, so look for other files; writes resume automatically",
                           x->used >> 20, n->load.disk_size >> 20)
            : "free up disk space, or delete rows; writes resume automatically";
    /* The node reports the same as others do about it, although its log may have space left. */
    return x->state == ENGINE_READ_ONLY || (x->state == ENGINE_RUNNING && x->available == 0);
}

bool doctor_cannot_flush(const struct facts *s, const struct cluster_node *n,
                         const struct store_state *x, struct finding *out)
{
    out->what = arena_printf(s->a,
                             "store %" PRIu64 " of node %" PRIu64
                             " could not flush a table file: its log and memory use keep growing",
                             n->id, n->id);
    out->advice = "see the node's log; free up disk space, or raise the file size limit";
    return n->load.cannot_flush && x->state == ENGINE_RUNNING;
}

bool doctor_is_nearly_full(const struct facts *s, const struct cluster_node *n,
                           const struct store_state *x, struct finding *out)
{
    uint64_t least = n->load.disk_size != 0 ? MIN((uint64_t)DISK_FREE_LEAST, n->load.disk_size / 2)
                                            : DISK_FREE_LEAST;

    if (x->state != ENGINE_RUNNING || x->available == HTTP_UNKNOWN || x->available == 0 ||
        (x->available >= least &&
         x->available / DISK_FREE_PERCENT >= (x->used + x->available) / 100))
        return false;
    out->what = arena_printf(s->a,
                             "store %" PRIu64 " of node %" PRIu64 " has %" PRIu64
                             " MiB left on its disk and uses %" PRIu64,
                             n->id, n->id, x->available >> 20, x->used >> 20);
    out->advice = "free up disk space, or add a node";
    return true;
}

bool doctor_has_shrunk_history(const struct facts *s, struct finding *out)
{
    uint64_t window_us = history_shrunk_window_us(s->plane->txns);

    out->what = arena_printf(
        s->a,
        "low disk space has shortened the history of some tables; the shortest is %" PRIu64 " s",
        window_us / 1000000);
    out->advice =
        COMMAND("linera-admin events") " names the node, and linera_catalog.gc_windows the tables; "
                                       "free up disk space, or shorten their gc_window";
    return window_us != 0;
}

bool doctor_is_not_encrypted(const struct facts *s, const struct cluster_node *n,
                             struct finding *out)
{
    out->what = arena_printf(
        s->a, "the store of node %" PRIu64 " is not encrypted, but other stores are", n->id);
    out->advice = arena_printf(s->a,
                               "add a node with a new directory and --store-key, then: " COMMAND(
                                   "linera-admin node decommission %" PRIu64),
                               n->id);
    return s->is_plain[n - s->nodes] && s->encrypted_count > 0;
}

size_t doctor_finds_missing_files(const struct facts *s, struct finding *out)
{
    size_t count = 0;

    for (size_t i = 0; i < s->survey_count && count < WORKLOAD_SHOWN; i++) {
        const struct node_survey *x = &s->surveys[i];

        if (x->answer != NULL && x->answer->missing_file[0] != '\0')
            out[count++] = (struct finding){
                .node = x->node_id,
                .what = arena_printf(s->a,
                                     "a file of the store of node %" PRIu64
                                     " has been deleted (%s), so the store will not open again",
                                     x->node_id, x->answer->missing_file),
                .advice = s->node_count > 1
                              ? "find what deletes files there, and replace the node"
                              : "keep the node running and take a backup, which works if the file "
                                "is still open; then find what deletes files there"};
    }
    return count;
}

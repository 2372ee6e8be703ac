#include "fault.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos.h"
#include "clock.h"
#include "http.h"
#include "rpc/distance.h"

enum { ASK_MS = 3000, FLIPS = 8, LEASE_SLACK_MS = 5000, HEAL_PAUSE_US = 100000 };

#define HEAL_NS UINT64_C(30000000000)

#define FAULTS_PATH "/api/v1/faults"

static const struct {
    const char      *name;
    enum fault_means means;
} kinds[FAULT_KIND_COUNT] = {
#define X(kind, name, means) [FAULT_##kind] = {name, means},
    FAULT_KINDS(X)
#undef X
};

const char *fault_name(enum fault_kind kind)
{
    return kinds[kind].name;
}

enum fault_means fault_means(enum fault_kind kind)
{
    return kinds[kind].means;
}

bool fault_parse_kind(const char *name, enum fault_kind *out)
{
    for (enum fault_kind k = 0; k < FAULT_KIND_COUNT; k++) {
        if (strcmp(kinds[k].name, name) == 0) {
            *out = k;
            return true;
        }
    }
    return false;
}

#define NODE(i)     (UINT64_C(1) << (i))
#define HAS(set, i) (((set)&NODE(i)) != 0)

static uint64_t everybody(const struct cluster *c)
{
    return c->count == 64 ? UINT64_MAX : NODE(c->count) - 1;
}

/* ---- parsing targets ---- */

/* "1,3" as a mask. */
static status parse_ids(const struct cluster *c, slice text, uint64_t *out)
{
    *out = 0;
    do {
        int id = 0, i;

        for (; text.size > 0 && text.data[0] >= '0' && text.data[0] <= '9' && id < 1000000;
             text = slice_from(text, 1))
            id = id * 10 + text.data[0] - '0';
        i = cluster_find(c, id);
        if (i < 0 || (text.size > 0 && text.data[0] != ','))
            return status_new(
                ST_INVALID_PARAMETER_VALUE,
                "specify a node by its ID (the cluster has %d nodes), or a region as in --locality",
                c->count);
        *out |= NODE(i);
        text = slice_from(text, 1);
    } while (text.size > 0);
    return STATUS_OK;
}

uint64_t fault_region(const struct cluster *c, const char *text)
{
    slice    name = locality_region(text);
    uint64_t nodes = 0;

    if (name.size == 0 || name.data[name.size] != '\0' ||
        (name.data == text && strspn(text, "0123456789") == name.size))
        return 0;
    for (int i = 0; i < c->count; i++) {
        if (c->nodes[i].locality != NULL && slice_eq(locality_region(c->nodes[i].locality), name))
            nodes |= NODE(i);
    }
    return nodes;
}

status fault_parse_victims(const struct cluster *c, const char *text, struct prng *rng,
                           uint64_t *out)
{
    int leader;

    if (strcmp(text, "all") == 0) {
        *out = everybody(c);
        return STATUS_OK;
    }
    if (strcmp(text, "random") == 0) {
        *out = NODE(prng_below(rng, (uint64_t)c->count));
        return STATUS_OK;
    }
    if (strcmp(text, "leader") != 0) {
        *out = fault_region(c, text);
        return *out != 0 ? STATUS_OK : parse_ids(c, slice_cstr(text), out);
    }
    leader = cluster_leader(c);
    if (leader < 0)
        return status_new(ST_CONNECTION_REFUSED, "no node reports a leader");
    *out = NODE(leader);
    return STATUS_OK;
}

/* ---- partition shapes ---- */

void fault_isolate(const struct cluster *c, uint64_t victims, struct fault *f)
{
    for (int i = 0; i < c->count; i++)
        f->deaf[i] |= HAS(victims, i) ? everybody(c) & ~victims : victims;
}

static void shuffle(const struct cluster *c, struct prng *rng, int *order)
{
    for (int i = 0; i < c->count; i++)
        order[i] = i;
    for (int i = c->count; i > 1; i--) {
        int k = (int)prng_below(rng, (uint64_t)i), t = order[i - 1];

        order[i - 1] = order[k];
        order[k] = t;
    }
}

static uint64_t first_of(const int *order, int count)
{
    uint64_t set = 0;

    for (int i = 0; i < count; i++)
        set |= NODE(order[i]);
    return set;
}

/* Each node hears only its neighbors, so there are majorities, but no two nodes see the same one.
 * With three nodes all are neighbors, so each drops messages from the next instead. */
static void cut_ring(const struct cluster *c, const int *order, struct fault *f)
{
    int n = c->count;

    for (int i = 0; i < n; i++) {
        uint64_t heard =
            NODE(order[i]) | NODE(order[(i + n - 1) % n]) | (n > 3 ? NODE(order[(i + 1) % n]) : 0);

        f->deaf[order[i]] = everybody(c) & ~heard;
    }
}

/* Two halves, and one node that is connected to both. */
static void cut_bridge(const struct cluster *c, const int *order, struct fault *f)
{
    uint64_t bridge = NODE(order[0]);
    uint64_t left = first_of(order + 1, (c->count - 1) / 2), right = everybody(c) & ~left & ~bridge;

    for (int i = 0; i < c->count; i++)
        f->deaf[i] = HAS(left, i) ? right : HAS(right, i) ? left : 0;
}

/* One node can send but not receive, or the reverse. */
static void cut_one_way(const struct cluster *c, const int *order, struct prng *rng,
                        struct fault *f)
{
    uint64_t victim = NODE(order[0]);
    bool     mute = prng_below(rng, 2) == 0;

    for (int i = 0; i < c->count; i++) {
        if (HAS(victim, i) != mute)
            f->deaf[i] = HAS(victim, i) ? everybody(c) & ~victim : victim;
    }
}

/* A node that is in no group stays connected to all others. */
static status parse_groups(const struct cluster *c, const char *text, struct fault *f)
{
    uint64_t group_of[CLUSTER_NODES_MAX] = {0}, all = 0;

    do {
        size_t   size = strcspn(text, "|");
        uint64_t group;

        TRY_RETURN(parse_ids(c, slice_make(text, size), &group));
        if ((group & all) != 0)
            return status_new(ST_INVALID_PARAMETER_VALUE, "a node is in two groups");
        for (int i = 0; i < c->count; i++)
            group_of[i] |= HAS(group, i) ? group : 0;
        all |= group;
        text += size;
    } while (*text++ == '|');
    for (int i = 0; i < c->count; i++)
        f->deaf[i] = group_of[i] != 0 ? all & ~group_of[i] : 0;
    return STATUS_OK;
}

status fault_parse_partition(const struct cluster *c, const char *text, struct prng *rng,
                             struct fault *f)
{
    int      order[CLUSTER_NODES_MAX];
    uint64_t leader;

    f->kind = FAULT_PARTITION;
    if (c->count < 2)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "a single-node cluster cannot be partitioned");
    shuffle(c, rng, order);
    if (strcmp(text, "halves") == 0) {
        fault_isolate(c, first_of(order, c->count / 2), f);
    } else if (strcmp(text, "majority") == 0) {
        fault_isolate(c, first_of(order, MAX((c->count - 1) / 2, 1)), f);
    } else if (strcmp(text, "ring") == 0) {
        cut_ring(c, order, f);
    } else if (strcmp(text, "bridge") == 0) {
        cut_bridge(c, order, f);
    } else if (strcmp(text, "one-way") == 0) {
        cut_one_way(c, order, rng, f);
    } else if (strcmp(text, "leader") == 0) {
        TRY_RETURN(fault_parse_victims(c, text, rng, &leader));
        fault_isolate(c, leader, f);
    } else if (strchr(text, '|') != NULL) {
        return parse_groups(c, text, f);
    } else if (fault_region(c, text) != 0) {
        fault_isolate(c, fault_region(c, text), f);
    } else {
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "a partition must be groups such as \"1|2,3\", a region, or one of %s",
                          FAULT_SHAPES);
    }
    for (int i = 0; i < c->count; i++)
        if (f->deaf[i] != 0)
            return STATUS_OK;
    return status_new(ST_INVALID_PARAMETER_VALUE,
                      "\"%s\" does not cut off any node in this cluster", text);
}

/* ---- faults inside the nodes ---- */

static void put_ids(struct buf *out, const struct cluster *c, uint64_t set, const char *separator)
{
    bool first = true;

    for (int i = 0; i < c->count; i++) {
        if (HAS(set, i)) {
            buf_printf(out, "%s%d", first ? "" : separator, c->nodes[i].id);
            first = false;
        }
    }
}

static status post(const struct node *n, const struct fault *f, struct buf *body)
{
    status st;

    if (n->shares_http)
        return status_hint(status_new(ST_WRONG_STATE,
                                      "node %d shares the address %s with another node", n->id,
                                      n->http),
                           "give each node an --http address of its own, or run this on its host");
    if (f->for_us > 0) /* if this program dies, the fault must end soon */
        buf_printf(body, ",\"for_ms\":%" PRIu64, f->for_us / 1000 + LEASE_SLACK_MS);
    buf_append_cstr(body, "}");
    st = http_call_node(n->http, "POST", FAULTS_PATH, buf_cstr(body), ASK_MS, NULL);
    if (status_code(st) != ST_UNDEFINED_OBJECT)
        return st;
    st_clear(st);
    return status_hint(status_new(ST_UNDEFINED_OBJECT, "node %d rejected the fault", n->id),
                       "nodes accept faults only if started with --chaos");
}

/* Send node `i` the senders that it must drop. A two-way cut is applied at both ends. */
static status post_partition(const struct cluster *c, const struct fault *f, int i)
{
    static const char *const directions[] = {"in", "both"};
    uint64_t                 peers[2] = {0, 0};

    for (int k = 0; k < c->count; k++) {
        if (HAS(f->deaf[i], k))
            peers[HAS(f->deaf[k], i)] |= NODE(k);
    }
    for (int d = 0; d < 2; d++) {
        SCOPED(buf) struct buf body = {0};

        if (peers[d] == 0)
            continue;
        buf_append_cstr(&body, "{\"kind\":\"partition\",\"peers\":[");
        put_ids(&body, c, peers[d], ",");
        buf_printf(&body, "],\"direction\":\"%s\"", directions[d]);
        TRY_RETURN(post(&c->nodes[i], f, &body));
    }
    return STATUS_OK;
}

static void put_parameters(struct buf *out, const struct fault *f)
{
    if (f->kind == FAULT_DELAY || f->kind == FAULT_CLOCK_SKEW || f->kind == FAULT_DISK_SLOW)
        buf_printf(out, ",\"ms\":%" PRId64, f->ms);
    if (f->kind == FAULT_DELAY && f->jitter_ms > 0)
        buf_printf(out, ",\"jitter_ms\":%" PRIu64, f->jitter_ms);
    if (f->kind == FAULT_LOSS)
        buf_printf(out, ",\"percent\":%" PRIu64, f->percent);
}

static status post_other(const struct cluster *c, const struct fault *f, int i)
{
    SCOPED(buf) struct buf body = {0};

    buf_printf(&body, "{\"kind\":\"%s\"", fault_name(f->kind));
    if (f->kind == FAULT_DELAY || f->kind == FAULT_LOSS) {
        buf_append_cstr(&body, ",\"peers\":[");
        put_ids(&body, c, everybody(c) & ~NODE(i) & ~f->spared, ",");
        buf_append_cstr(&body, "]");
    }
    put_parameters(&body, f);
    return post(&c->nodes[i], f, &body);
}

/* ---- files ---- */

static bool is_table(const char *name)
{
    size_t size = strlen(name);

    return size > 4 && strcmp(name + size - 4, ".sst") == 0;
}

/* Pick one of the store's SSTables at random; returns false if there is none. */
static bool choose_table(const char *dir, struct prng *rng, char *path, size_t path_size)
{
    DIR                 *d = opendir(dir);
    const struct dirent *e;
    uint64_t             seen = 0;

    while (d != NULL && (e = readdir(d)) != NULL) {
        if (is_table(e->d_name) && prng_below(rng, ++seen) == 0)
            snprintf(path, path_size, "%s/%s", dir, e->d_name);
    }
    if (d != NULL)
        closedir(d);
    return seen > 0;
}

/* Returns 1 on success, 0 if the file ended early, or -1 with errno set. */
static ssize_t flip_in_file(int fd, struct prng *rng)
{
    struct stat s;

    if (fstat(fd, &s) != 0)
        return -1;
    for (int i = 0; i < FLIPS; i++) {
        off_t   at = (off_t)prng_below(rng, (uint64_t)MAX(s.st_size, 1));
        uint8_t byte;
        ssize_t size = pread(fd, &byte, 1, at);

        if (size != 1)
            return size;
        byte ^= (uint8_t)(1 + prng_below(rng, 255));
        if (pwrite(fd, &byte, 1, at) != 1)
            return -1;
    }
    return 1;
}

static status flip_bytes(const struct node *n, struct prng *rng)
{
    char    path[4400];
    int     fd, error;
    ssize_t result;

    if (n->dir == NULL)
        return status_new(ST_WRONG_STATE, "the store of node %d is not on this machine", n->id);
    if (!choose_table(n->dir, rng, path, sizeof path))
        return status_new(ST_WRONG_STATE, "node %d has no SSTables yet", n->id);
    fd = open(path, O_RDWR | O_CLOEXEC);
    result = fd >= 0 ? flip_in_file(fd, rng) : -1;
    error = result < 0 ? errno : 0;
    if (fd >= 0)
        close(fd);
    if (result == 0 || error == ENOENT)
        return status_new(ST_WRONG_STATE, "node %d is writing or removing \"%s\"; try again", n->id,
                          path);
    return error == 0
               ? STATUS_OK
               : status_new(ST_IO_ERROR, "could not modify \"%s\": %s", path, strerror(error));
}

/* ---- all kinds ---- */

static status inject_one(struct cluster *c, const struct fault *f, int i, struct prng *rng)
{
    switch (kinds[f->kind].means) {
    case FAULT_BY_SIGNAL:
        return cluster_signal(&c->nodes[i], f->kind == FAULT_KILL ? SIGKILL : SIGSTOP);
    case FAULT_BY_FILE:
        return flip_bytes(&c->nodes[i], rng);
    case FAULT_BY_NODE:
        break;
    }
    return f->kind == FAULT_PARTITION || f->kind == FAULT_ISOLATE ? post_partition(c, f, i)
                                                                  : post_other(c, f, i);
}

/* The nodes that the fault affects. */
static uint64_t concerned(const struct cluster *c, const struct fault *f)
{
    uint64_t deaf = 0;

    if (f->kind != FAULT_PARTITION && f->kind != FAULT_ISOLATE)
        return f->victims;
    for (int i = 0; i < c->count; i++)
        deaf |= f->deaf[i] != 0 ? NODE(i) : 0;
    return deaf;
}

/* A node that was started without --chaos has no faults to end. */
static status end_faults(const struct node *n)
{
    status st = http_call_node(n->http, "DELETE", FAULTS_PATH, NULL, ASK_MS, NULL);

    if (status_code(st) != ST_UNDEFINED_OBJECT)
        return st;
    st_clear(st);
    return STATUS_OK;
}

status fault_inject(struct cluster *c, const struct fault *f, struct prng *rng)
{
    uint64_t nodes = concerned(c, f);
    status   st = STATUS_OK;

    for (int i = 0; i < c->count && st_ok(st); i++) {
        if (HAS(nodes, i))
            st = inject_one(c, f, i, rng);
    }
    /* A partially applied fault, such as half a partition, is not what was requested. */
    for (int i = 0; i < c->count && !st_ok(st) && kinds[f->kind].means == FAULT_BY_NODE; i++) {
        if (HAS(nodes, i))
            st_clear(end_faults(&c->nodes[i]));
    }
    return st;
}

status fault_heal(struct cluster *c, const struct fault *f)
{
    uint64_t nodes = concerned(c, f);

    if (f->kind == FAULT_KILL)
        return cluster_start_down(c);
    for (int i = 0; i < c->count; i++) {
        if (!HAS(nodes, i) || f->kind == FAULT_CORRUPT_SST)
            continue;
        TRY_RETURN(f->kind == FAULT_PAUSE ? cluster_signal(&c->nodes[i], SIGCONT)
                                          : end_faults(&c->nodes[i]));
    }
    return STATUS_OK;
}

/* A node that is down can start only when the others can reach each other. A node that has lost its
 * store responds only when enough others are up. So an unresponsive node must not keep the others
 * from being healed. */
static status heal_once(struct cluster *c)
{
    status refused = STATUS_OK, st;
    bool   down = false;

    for (int i = 0; i < c->count; i++) {
        enum node_state state = cluster_state(&c->nodes[i]);

        down |= state == NODE_DOWN;
        if (state == NODE_PAUSED)
            TRY_RETURN(cluster_signal(&c->nodes[i], SIGCONT));
        st = state != NODE_DOWN ? end_faults(&c->nodes[i]) : STATUS_OK;
        if (st_ok(refused))
            refused = st;
        else
            st_clear(st);
    }
    st = down ? cluster_start_down(c) : STATUS_OK;
    if (st_ok(st))
        return refused;
    st_clear(refused);
    return st;
}

/* A node may be about to exit, for example because of a failing disk, and be gone before it is
 * contacted. */
status fault_heal_all(struct cluster *c)
{
    uint64_t until_ns = clock_now_ns() + HEAL_NS;
    status   st;

    while (status_code(st = heal_once(c)) == ST_CONNECTION_REFUSED && clock_now_ns() < until_ns) {
        st_clear(st);
        clock_sleep_us(HEAL_PAUSE_US);
    }
    return st;
}

/* ---- descriptions ---- */

/* Print the partition as connected groups, if these describe it completely. */
static bool put_groups(struct buf *out, const struct cluster *c, const struct fault *f)
{
    uint64_t told = 0;

    for (int i = 0; i < c->count; i++) {
        for (int k = 0; k < c->count; k++) {
            if (!HAS(f->deaf[i], k) && (f->deaf[i] != f->deaf[k] || HAS(f->deaf[k], i)))
                return false;
        }
    }
    for (int i = 0; i < c->count; i++) {
        if (HAS(told, i))
            continue;
        buf_append_cstr(out, told != 0 ? " | " : "");
        put_ids(out, c, everybody(c) & ~f->deaf[i], " ");
        told |= everybody(c) & ~f->deaf[i];
    }
    return true;
}

static void put_deaf(struct buf *out, const struct cluster *c, const struct fault *f)
{
    bool first = true;

    for (int i = 0; i < c->count; i++) {
        if (f->deaf[i] == 0)
            continue;
        buf_printf(out, "%s%d deaf to ", first ? "" : ", ", c->nodes[i].id);
        put_ids(out, c, f->deaf[i], " ");
        first = false;
    }
}

void fault_describe(struct buf *out, const struct cluster *c, const struct fault *f)
{
    buf_printf(out, "%s ", fault_name(f->kind));
    if (f->kind == FAULT_PARTITION || f->kind == FAULT_ISOLATE) {
        if (!put_groups(out, c, f))
            put_deaf(out, c, f);
        return;
    }
    put_ids(out, c, f->victims, " ");
    if (f->ms != 0)
        buf_printf(out, " by %" PRId64 " ms", f->ms);
    if (f->percent != 0)
        buf_printf(out, " by %" PRIu64 " %%", f->percent);
}

void fault_put_json(struct buf *out, const struct cluster *c, const struct fault *f)
{
    bool first = true;

    buf_append_cstr(out, "{\"nodes\":[");
    put_ids(out, c, concerned(c, f), ",");
    buf_append_cstr(out, "]");
    put_parameters(out, f);
    if (f->kind == FAULT_PARTITION || f->kind == FAULT_ISOLATE) {
        buf_append_cstr(out, ",\"deaf\":{");
        for (int i = 0; i < c->count; i++) {
            if (f->deaf[i] == 0)
                continue;
            buf_printf(out, "%s\"%d\":[", first ? "" : ",", c->nodes[i].id);
            put_ids(out, c, f->deaf[i], ",");
            buf_append_cstr(out, "]");
            first = false;
        }
        buf_append_cstr(out, "}");
    }
    buf_append_cstr(out, "}");
}

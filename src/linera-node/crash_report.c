#include "crash_report.h"

#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cjson/cJSON.h>

#include "certs/directory.h"
#include "control/refusals.h"
#include "env/crash.h"
#include "env/file.h"
#include "env/tls/tls.h"
#include "symbols.h"

enum {
    PEERS_MAX = 8, /* these spread the report to the other nodes */
    ANSWER_US = 1000 * 1000,
    PEM_SIZE_MAX = 1 << 20,
    REPORTS_MAX = 20, /* number of report files kept */
};

/* ---- the file ---- */

static void print_time(FILE *f, uint64_t us)
{
    time_t    s = (time_t)(us / 1000000);
    struct tm tm;

    gmtime_r(&s, &tm);
    fprintf(f, "%04d-%02d-%02dT%02d:%02d:%02d.%06uZ", tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday,
            tm.tm_hour, tm.tm_min, tm.tm_sec, (unsigned)(us % 1000000));
}

static void print_statement(FILE *f, const struct crash_record *r)
{
    static const char *const blame_texts[] = {
        [CRASH_BLAMES_NOBODY] = "no statement is known to have caused the crash",
        [CRASH_BLAMES_ONLY] = "the only one running; it will be refused if this happens again",
        [CRASH_BLAMES_TASK] =
            "the crashed code was executing it; all nodes will refuse it from now on",
    };

    fprintf(f, "statement: %s\n", r->blame <= CRASH_BLAMES_TASK ? blame_texts[r->blame] : "");
    if (r->task[0] != '\0')
        fprintf(f, "    %s\n", r->task);
}

static void print_report(FILE *f, const struct crash_record *r)
{
    struct symbols *symbols = symbols_open("/proc/self/exe");

    fprintf(f, "LineraDB %s crashed\ntime: ", r->build);
    print_time(f, r->crashed_us);
    fprintf(f, "\nnode: %" PRIu64 "\nsignal: %d (%s)\n", r->node_id, r->signal,
            strsignal(r->signal));
    if (r->address != 0)
        fprintf(f, "address: 0x%" PRIx64 "\n", r->address);
    if (r->assertion[0] != '\0')
        fprintf(f, "assertion: %s\n", r->assertion);
    fprintf(f, "fiber: %s\n", r->fiber[0] != '\0' ? r->fiber : "none");
    print_statement(f, r);
    fprintf(f, "backtrace, innermost frame first; addresses are program offsets for addr2line:\n");
    for (size_t i = 0; i < r->frame_count && i < CRASH_FRAMES_MAX; i++) {
        uint64_t place = r->frames[i] - r->program;

        /* A return address points after its call, which may be the function's last instruction. */
        fprintf(f, "    0x%" PRIx64 " %s\n", place, symbols_name(symbols, place - (i > 0)));
    }
    symbols_close(symbols);
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static int is_report(const struct dirent *d)
{
    return strncmp(d->d_name, "crash-", 6) == 0;
}

/* Delete the oldest reports. File names begin with the time. */
static void remove_old_reports(const char *dir)
{
    struct dirent **names;
    int             count = scandir(dir, &names, is_report, by_name);

    for (int i = 0; i < count; i++) {
        char path[4096];

        if (i < count - REPORTS_MAX &&
            (size_t)snprintf(path, sizeof path, "%s/%s", dir, names[i]->d_name) < sizeof path)
            (void)unlink(path);
        free(names[i]);
    }
    if (count >= 0)
        free(names);
}

static void write_report(const struct crash_record *r)
{
    char   path[sizeof r->reports + 64];
    time_t s = (time_t)(r->crashed_us / 1000000);
    FILE  *f;

    (void)mkdir(r->reports, 0700);
    snprintf(path, sizeof path, "%s/crash-%010lld-%06u.txt", r->reports, (long long)s,
             (unsigned)(r->crashed_us % 1000000));
    f = fopen(path, "we");
    if (f != NULL) {
        print_report(f, r);
        fclose(f);
        remove_old_reports(r->reports);
    }
    fprintf(stderr, "linera-node: crashed: %s%s%s; see \"%s\"\n", strsignal(r->signal),
            r->task[0] != '\0' ? "; statement: " : "", r->task,
            f != NULL ? path : "standard error");
    if (f == NULL)
        print_report(stderr, r);
}

/* ---- the other nodes ---- */

#define CERTS_VARIABLE "LINERA_REPORT_CERTS"

void report_use_certificates(const char *directory, const char *store)
{
    static char entry[sizeof CERTS_VARIABLE + PATH_MAX];

    if (directory != NULL)
        snprintf(entry, sizeof entry, CERTS_VARIABLE "=%s", directory);
    else
        snprintf(entry, sizeof entry, CERTS_VARIABLE "=%s/" CERT_DIR_NAME, store);
    crash_putenv(entry);
}

static char *make_body(const struct crash_record *r)
{
    cJSON *o = cJSON_CreateObject();
    char   number[32], *body;

    cJSON_AddStringToObject(o, "statement", r->task);
    snprintf(number, sizeof number, "%" PRIu64, r->node_id);
    cJSON_AddRawToObject(o, "node", number);
    snprintf(number, sizeof number, "%" PRIu64, r->crashed_us / 1000);
    cJSON_AddRawToObject(o, "time_ms", number);
    cJSON_AddBoolToObject(o, "suspected", r->blame != CRASH_BLAMES_TASK);
    if (r->has_shape) {
        char mark[REFUSAL_MARK_SIZE];

        refusal_mark_print(&(struct refusal_mark){r->place, r->shape}, mark);
        cJSON_AddStringToObject(o, "shape", mark);
    }
    body = cJSON_PrintUnformatted(o);
    cJSON_Delete(o);
    return body;
}

struct message {
    struct tls   *tls; /* NULL: the node has no certificates */
    struct arena *arena;
    char         *peers;
    char         *body;
    uint64_t      deadline_us;
};

struct delivery {
    const struct message *message;
    const char           *address;
    struct fiber         *fiber;
};

/* Does not take the directory's lock, which the crashed process may hold. */
static status load_certificates(struct env *env, struct message *m, const char *directory)
{
    struct tls_credentials c = {0};
    const struct {
        const char *name;
        slice      *text;
    } files[] = {{"ca.crt", &c.authorities}, {"node.crt", &c.certificate}, {"node.key", &c.key}};

    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        TRY_RETURN(env_file_read_all(env, arena_printf(m->arena, "%s/%s", directory, files[i].name),
                                     PEM_SIZE_MAX, m->arena, files[i].text));
    m->tls = tls_new(env);
    return tls_set(m->tls, &c);
}

/* Returns when the peer begins to respond. */
static status post(struct conn *c, const struct delivery *d)
{
    const struct message *m = d->message;
    slice                 request =
        slice_cstr(arena_printf(m->arena,
                                "POST /api/v1/refusals HTTP/1.1\r\nHost: %s\r\nContent-Type: "
                                "application/json\r\nConnection: close\r\nContent-Length: "
                                "%zu\r\n\r\n%s",
                                d->address, strlen(m->body), m->body));

    if (m->tls != NULL) {
        TRY_RETURN(tls_connect(m->tls, c, TLS_FOR_NODES, m->deadline_us));
        if (conn_tls(c)->peer.kind != TLS_NODE)
            return status_new(ST_INSUFFICIENT_PRIVILEGE, "%s is not a node", d->address);
    }
    TRY_RETURN(conn_write(c, &request, 1, m->deadline_us));
    return conn_readable_wait(c, m->deadline_us);
}

static void deliver(struct env *env, void *arg)
{
    const struct delivery *d = arg;
    const char            *colon = strrchr(d->address, ':');
    struct conn           *c = NULL;
    status                 st;

    if (colon == NULL)
        return;
    st = env_connect(env, arena_cstr(d->message->arena, slice_make(d->address, colon - d->address)),
                     (uint16_t)atoi(colon + 1), d->message->deadline_us, &c);
    st_clear(st_ok(st) ? post(c, d) : st);
    conn_close(c);
}

static void deliver_all(struct env *env, void *arg)
{
    struct message *m = arg;
    struct delivery all[PEERS_MAX];
    size_t          count = 0;
    const char     *directory = getenv(CERTS_VARIABLE);
    status          st = directory != NULL ? load_certificates(env, m, directory) : STATUS_OK;
    char           *rest, *at = strtok_r(m->peers, ",", &rest);

    m->deadline_us = env_deadline(env, ANSWER_US);
    while (st_ok(st) && m->body != NULL && at != NULL && count < PEERS_MAX) {
        all[count] = (struct delivery){.message = m, .address = at};
        st = env_spawn(env, "report", deliver, &all[count], &all[count].fiber);
        count += st_ok(st);
        at = strtok_r(NULL, ",", &rest);
    }
    for (size_t i = 0; i < count; i++)
        fiber_join(all[i].fiber);
    st_clear(st);
    tls_free(m->tls);
    env_stop(env);
}

/* If this fails, the other nodes learn of the crash when this node restarts. */
static void notify_peers(const struct crash_record *r)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct message              m = {.arena = a,
                                     .peers = arena_cstr(a, slice_make(r->peers, sizeof r->peers)),
                                     .body = make_body(r)};
    struct env                 *env = NULL;
    status                      st = env_new(NULL, &env);

    if (st_ok(st))
        st = env_spawn(env, "report", deliver_all, &m, NULL);
    if (st_ok(st))
        env_run(env);
    st_clear(st);
    env_free(env);
    free(m.body);
}

int report_crash(const char *record)
{
    struct crash_record r;
    status              st = crash_read(record, &r);

    if (!st_ok(st)) {
        fprintf(stderr, "linera-node: %s\n", status_message(st));
        st_clear(st);
        return 1;
    }
    if (r.blame != CRASH_BLAMES_NOBODY) /* do this first: clients will soon be disconnected */
        notify_peers(&r);
    write_report(&r);
    return 0;
}

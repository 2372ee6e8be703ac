/* linera-node: the server. man/linera-node.1 documents its options, output and exit codes. */
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cjson/cJSON.h>
#include <sodium.h>

#include "arguments.h"
#include "knobs.h"
#include "backup_locations.h"
#include "base/log.h"
#include "client/cli.h"
#include "client/credentials.h"
#include "client/store_key.h"
#include "control/refusals.h"
#include "env/env.h"
#include "env/fiber_stop.h"
#include "env/file.h"
#include "key_wait.h"
#include "log_output.h"
#include "network.h"
#include "node/certificates.h"
#include "node/node.h"
#include "crash_report.h"
#include "service.h"

#define PORTS_VARIABLE "LINERA_PORTS"

enum { STOP_GRACE_US = 10 * 1000 * 1000, PRINT_RETRY_US = 100 * 1000 };

/* Where this node listens. */
struct hosts {
    char sql[256], rpc[256], http[256];
};

/* The ports that this node has listened on; 0: not yet. */
struct ports {
    uint16_t sql, rpc, http;
};

struct server {
    struct arguments     args;
    struct hosts         hosts;
    struct machine_names names;
    struct ports         ports;
    struct node         *node;
    struct env          *env;
    uint8_t              store_key[STORE_KEY_BYTES], old_store_key[STORE_KEY_BYTES];
    char               **argv;
    unsigned             restarts;   /* consecutive, after crashes */
    char                *ready_line; /* owned: the loop may end while it waits for a full pipe */
    atomic_bool          stopping;   /* also read by the key command's thread */
    bool                 is_partial; /* the node is starting or stopping, and `node` is NULL */
    int                  exit;
};

static bool split_address(const char *text, struct node_address *out, char *host, size_t host_size)
{
    const char *colon = strrchr(text, ':');
    char       *end;
    long        port;
    size_t      n;

    if (colon == NULL || colon == text)
        return false;
    port = strtol(colon + 1, &end, 10);
    n = (size_t)(colon - text);
    if (*end != '\0' || end == colon + 1 || port < 0 || port > 65535 || n >= host_size)
        return false;
    if (text[0] == '[' && text[n - 1] == ']') { /* [::1]:5432 */
        text++;
        n -= 2;
    }
    memcpy(host, text, n);
    host[n] = '\0';
    *out = (struct node_address){host, (uint16_t)port};
    return true;
}

static const char *system_user(void)
{
    const struct passwd *pw = getpwuid(geteuid());

    return pw != NULL ? pw->pw_name : "root";
}

static char *ready_line(const struct server *s)
{
    const struct hosts *hosts = &s->hosts;
    cJSON              *o = cJSON_CreateObject();
    char                text[300], *line;

    cJSON_AddStringToObject(o, "event", "ready");
    cJSON_AddNumberToObject(o, "node", (double)node_id(s->node));
    snprintf(text, sizeof text, "%s:%u", hosts->sql, node_sql_port(s->node));
    cJSON_AddStringToObject(o, "sql", text);
    if (node_rpc_port(s->node) != 0) {
        snprintf(text, sizeof text, "%s:%u", hosts->rpc, node_rpc_port(s->node));
        cJSON_AddStringToObject(o, "rpc", text);
    }
    snprintf(text, sizeof text, "%s:%u", hosts->http, node_http_port(s->node));
    cJSON_AddStringToObject(o, "http", text);
    cJSON_AddStringToObject(o, "store", s->args.store);
    cJSON_AddNumberToObject(o, "pid", getpid());
    line = cJSON_PrintUnformatted(o);
    cJSON_Delete(o);
    return line;
}

/* On a full disk the node runs without this file. The ready line has the same information, and a
 * stale file would be wrong. */
static status write_addresses(const struct server *s, const char *line)
{
    char   path[4096];
    status st;

    if (strcmp(s->args.store, "mem:") == 0)
        return STATUS_OK;
    if ((size_t)snprintf(path, sizeof path, "%s/addresses.json", s->args.store) >= sizeof path)
        return status_new(ST_LIMIT_EXCEEDED, "the store path is too long");
    st = env_file_replace(s->env, path, slice_cstr(line));
    if (status_code(st) != ST_DISK_FULL)
        return st;
    log_warn(env_log(s->env), "could not write the address file", kv_status(st));
    st_clear(st);
    st_clear(env_unlink(s->env, path));
    return STATUS_OK;
}

static status write_pid_file(const struct server *s)
{
    char text[32];

    if (s->args.pid_file == NULL)
        return STATUS_OK;
    snprintf(text, sizeof text, "%d\n", (int)getpid());
    return env_file_replace(s->env, s->args.pid_file, slice_cstr(text));
}

/* Returns false if stdout is a full pipe, so that a write would block the worker. */
static bool print_if_taken(const char *line)
{
    if (poll(&(struct pollfd){.fd = STDOUT_FILENO, .events = POLLOUT}, 1, 0) == 0)
        return false;
    printf("%s\n", line);
    if (fflush(stdout) != 0 && errno == EPIPE) { /* the parent does not wait for the line */
        __fpurge(stdout);
        clearerr(stdout);
    }
    return true;
}

static status announce(struct server *s)
{
    const char *line;
    status      st;

    free(s->ready_line);
    line = s->ready_line = ready_line(s);
    st = write_addresses(s, line);
    if (st_ok(st))
        st = write_pid_file(s);
    if (st_ok(st)) {
        bool is_printed = print_if_taken(line);

        if (s->args.ready_fd != UINT64_MAX) {
            (void)!write((int)s->args.ready_fd, "\n", 1);
            close((int)s->args.ready_fd);
            s->args.ready_fd = UINT64_MAX; /* the descriptor number may be reused */
        }
        service_notify("READY=1\nSTATUS=serving");
        while (!is_printed && !s->stopping) { /* the node serves clients meanwhile */
            st_clear(env_sleep_us(s->env, PRINT_RETRY_US));
            is_printed = print_if_taken(line);
        }
    }
    return st;
}

static void on_stop(struct env *env, void *arg)
{
    struct server *s = arg;

    if (s->stopping) /* a second signal exits immediately */
        _exit(CLI_FAILED);
    s->stopping = true;
    crash_disable_restart();
    service_notify("STOPPING=1");
    node_stop(s->node, STOP_GRACE_US);
    s->node = NULL;
    if (s->args.pid_file != NULL)
        st_clear(env_unlink(env, s->args.pid_file));
    env_stop(env);
}

/* Tools that rotate logs or reload services send these signals. */
static void on_unused_signal(struct env *env, void *arg)
{
    (void)arg;
    log_warn(env_log(env), "SIGHUP, SIGUSR1 and SIGUSR2 are ignored; SIGTERM stops the node");
}

/* Read the specified keys into the server, and point *o to them. */
static status read_keys(struct server *s, struct engine_options *o)
{
    struct key_wait w = {.timeout_us = s->args.key_timeout_us,
                         .is_endless = s->args.restart,
                         .give_up = &s->stopping};

    if (s->args.store_key == NULL) {
        if (s->args.old_store_key == NULL)
            return STATUS_OK;
        return status_hint(
            status_new(ST_CONFIG_ERROR, "--old-store-key requires --store-key"),
            "Specify the new key with --store-key; an encrypted store cannot be decrypted.");
    }
    TRY_RETURN(key_wait_read(s->env, &w, s->args.store_key, s->store_key));
    o->store_key = s->store_key;
    if (s->args.old_store_key == NULL)
        return STATUS_OK;
    TRY_RETURN(status_wrap(key_wait_read(s->env, &w, s->args.old_store_key, s->old_store_key),
                           "--old-store-key"));
    o->old_store_key = s->old_store_key;
    return STATUS_OK;
}

static status read_store_key(void *ctx, uint8_t *key)
{
    const struct server *s = ctx;

    return store_key_read_within(s->args.store_key, s->args.key_timeout_us, &s->stopping, key);
}

static status take_address(const char *flag, const char *text, struct node_address *out,
                           char host[256])
{
    if (!split_address(text, out, host, 256))
        return status_new(ST_CONFIG_ERROR, "--%s must be HOST:PORT, not \"%s\"", flag, text);
    return STATUS_OK;
}

static status check_cluster_flags(const struct arguments *a)
{
    bool in_memory = strcmp(a->store, "mem:") == 0;

    if (in_memory && a->join != NULL)
        return status_hint(status_new(ST_CONFIG_ERROR, "an in-memory store cannot join a cluster"),
                           "specify a directory with --store");
    if (a->expect != 0 && a->join == NULL)
        return status_hint(status_new(ST_CONFIG_ERROR, "--expect requires --join"),
                           "list the --rpc addresses of all new nodes in --join");
    if (a->expect > 99)
        return status_new(ST_CONFIG_ERROR, "--expect must be at most 99");
    return STATUS_OK;
}

/* Check early: the file is written only when the node is ready, and by then a cluster has been
 * bootstrapped. */
static status check_pid_file(const struct arguments *a)
{
    const char *path = a->pid_file;
    char        dir[PATH_MAX];

    if (path == NULL)
        return STATUS_OK;
    snprintf(dir, sizeof dir, "%s", path);
    if (strstr(a->store, dirname(dir)) != NULL && access(a->store, F_OK) != 0)
        return STATUS_OK; /* the node may create that directory with its store */
    snprintf(dir, sizeof dir, "%s", path);
    return access(dirname(dir), W_OK) == 0
               ? STATUS_OK
               : status_new(ST_IO_ERROR, "could not write --pid-file \"%s\": %s", path,
                            strerror(errno));
}

/* A node that restarts keeps its addresses, even if it originally chose any free port. */
static void keep_ports(struct server *s, struct node_options *o)
{
    if (s->ports.sql == 0)
        return;
    o->sql.port = s->ports.sql;
    o->rpc.port = s->ports.rpc;
    o->http.port = s->ports.http;
}

static void note_ports(struct server *s)
{
    static char entry[sizeof PORTS_VARIABLE "=65535 65535 65535"];

    s->ports = (struct ports){.sql = node_sql_port(s->node),
                              .rpc = node_rpc_port(s->node),
                              .http = node_http_port(s->node)};
    snprintf(entry, sizeof entry, PORTS_VARIABLE "=%u %u %u", (unsigned)s->ports.sql,
             (unsigned)s->ports.rpc, (unsigned)s->ports.http);
    crash_putenv(entry);
}

static void recall_ports(struct server *s)
{
    const char *text = getenv(PORTS_VARIABLE);

    if (text == NULL || sscanf(text, "%" SCNu16 " %" SCNu16 " %" SCNu16, &s->ports.sql,
                               &s->ports.rpc, &s->ports.http) != 3)
        s->ports = (struct ports){0};
}

static void on_damaged(void *ctx);

/* Only a new process can read back what is really on the disk. */
static void on_store_stopped(void *ctx, status reason)
{
    (void)ctx, (void)reason;
    crash_restart();
    _exit(CLI_FAILED);
}

/* Only the first start needs the file, and a careful operator deletes it afterwards. */
static bool password_file_is_gone(const struct server *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);

    if (access(s->args.password_file, F_OK) == 0 || errno != ENOENT ||
        !env_file_exists(s->env, arena_printf(a, "%s/identity", s->args.store)))
        return false;
    log_warn(env_log(s->env), "--password-file is ignored: the file does not exist");
    return true;
}

static status start_node(struct server *s, const struct node_options *o)
{
    status st;

    s->is_partial = true;
    st = node_start(s->env, o, &s->node);
    s->is_partial = false;
    return st;
}

/* Hides the node from on_stop(), so that a signal that arrives meanwhile does not stop it twice. */
static void take_node_down(struct server *s, uint64_t grace_us)
{
    struct node *n = s->node;

    s->node = NULL;
    s->is_partial = true;
    node_stop(n, grace_us);
    s->is_partial = false;
}

static status start_with_password(struct server *s, struct node_options *o)
{
    SCOPED(buf) struct buf password = {0};
    status                 st;

    if (s->args.password_file == NULL || password_file_is_gone(s))
        return start_node(s, o);
    TRY_RETURN(credentials_read_secret(s->args.password_file, "--password-file", &password));
    o->password = buf_cstr(&password);
    st = start_node(s, o);
    sodium_memzero(password.data, password.size);
    return st;
}

static status start(struct server *s)
{
    const struct arguments *a = &s->args;
    const char             *temp_dir = getenv("TMPDIR");
    struct node_options     o = {.store = a->store,
                                 .user = a->user != NULL ? a->user : system_user(),
                                 .user_is_given = a->user != NULL,
                                 .default_isolation = a->isolation_level,
                                 .default_dialect = a->default_dialect,
                                 .temp_dir = temp_dir != NULL && temp_dir[0] == '/' ? temp_dir : NULL,
                                 .rpc_may_move = a->rpc == NULL && a->join == NULL,
                                 .join = a->join,
                                 .expect = (unsigned)a->expect,
                                 .wanted_id = a->node_id,
                                 .advertise = a->advertise,
                                 .insecure = a->insecure,
                                 .admin_only = a->admin_only,
                                 .trusts_copy = a->trusts_copy,
                                 .without_nodes = a->without_nodes,
                                 .certs = a->certs,
                                 .token = a->token,
                                 .locality = a->locality,
                                 .machine = a->machine,
                                 .engine = {.cache_size = a->cache},
                                 .sql_memory = a->sql_memory,
                                 .max_clock_offset_us = a->max_offset_us,
                                 .connections_max = a->connections,
                                 .workers = (unsigned)a->workers,
                                 .traces = true,
                                 .otlp_endpoint = a->otlp_endpoint,
                                 .chaos = a->chaos,
                                 .support_us = knobs_support_us(),
                                 .distances = a->distances_text != NULL ? &a->distances : NULL,
                                 .on_store_stopped = on_store_stopped,
                                 .on_damaged = on_damaged,
                                 .read_store_key = read_store_key,
                                 .on_store_stopped_ctx = s};

    o.backup = (struct objstore_access){.prefixes = a->backup_to.items,
                                        .prefix_count = a->backup_to.count,
                                        .credentials_file = a->backup_credentials};
    o.sources = (struct allowed_sources){a->subscribe_from.items, a->subscribe_from.count};
    TRY_RETURN(allowed_sources_check(&o.sources));
    TRY_RETURN(backup_locations_check(&o.backup, a->store));
    TRY_RETURN(check_cluster_flags(a));
    TRY_RETURN(check_pid_file(a));
    TRY_RETURN(take_address("sql", a->sql, &o.sql, s->hosts.sql));
    TRY_RETURN(take_address("http", a->http, &o.http, s->hosts.http));
    TRY_RETURN(take_address("rpc", a->rpc != NULL ? a->rpc : RPC_DEFAULT, &o.rpc, s->hosts.rpc));
    TRY_RETURN(env_on_signal(s->env, SIGTERM, on_stop, s));
    TRY_RETURN(env_on_signal(s->env, SIGINT, on_stop, s));
    TRY_RETURN(env_on_signal(s->env, SIGHUP, on_unused_signal, NULL));
    TRY_RETURN(env_on_signal(s->env, SIGUSR1, on_unused_signal, NULL));
    TRY_RETURN(env_on_signal(s->env, SIGUSR2, on_unused_signal, NULL));
    TRY_RETURN(read_keys(s, &o.engine));
    network_complete(s->env, &o, &s->names);
    keep_ports(s, &o);
    if (certificates_are_wanted(s->env, &o))
        report_use_certificates(a->certs, a->store);
    if (a->workers_limit != NULL)
        log_info(env_log(s->env), "using fewer workers than cores because of a resource limit",
                 kv_u64("workers", a->workers), kv_str("limit", a->workers_limit));
    TRY_RETURN(start_with_password(s, &o));
    note_ports(s);
    sodium_memzero(s->store_key, sizeof s->store_key); /* the store no longer needs them */
    sodium_memzero(s->old_store_key, sizeof s->old_store_key);
    return announce(s);
}

static void main_fiber(struct env *env, void *arg)
{
    struct server *s = arg;
    struct fiber  *pleader = service_extend_timeout(env);
    status         st = start(s);

    fiber_stop(pleader);
    if (st_ok(st))
        return;
    if (s->restarts > 0 && status_code(st) != ST_CONFIG_ERROR) {
        log_error(env_log(env), "could not restart after a crash", kv_status(st));
        crash_restart();
    }
    s->exit = status_code(st) == ST_CONFIG_ERROR ? CLI_USAGE : CLI_FAILED;
    env_yield(env); /* a long-slice warning must not follow the error, which is the last line */
    cli_fail(PROGRAM, st);
    take_node_down(s, 0);
    env_stop(env);
}

/* Until this node is back, clients fail over to the other nodes, which take over its leases. */
static void restart_with_new_store(struct env *env, void *arg)
{
    struct server *s = arg;

    if (s->stopping)
        return;
    take_node_down(s, STOP_GRACE_US);
    main_fiber(env, s);
}

/* On the next start, the other nodes fill a new store (lib/node/rebuild.h). The restart happens
 * within this process, because there may be no supervisor to start another. */
static void on_damaged(void *ctx)
{
    struct server *s = ctx;
    status         st = env_spawn(s->env, "begin-anew", restart_with_new_store, s, NULL);

    if (!st_ok(st))
        _exit(CLI_FAILED);
}

static uint64_t log_time(void *ctx)
{
    return env_wall_us(ctx);
}

static int serve(struct server *s)
{
    struct log_output  output;
    struct log_options log_options = {
        .sink = log_output_write, .sink_ctx = &output, .clock = log_time};
    struct crash_options crash_options = {
        .argv = s->argv, .again = s->args.restart, .describe = refusal_describe};
    struct log *log;
    status      st;

    s->restarts = crash_await_backoff();
    if (s->restarts > 0)
        recall_ports(s);
    st = env_new(NULL, &s->env);
    if (!st_ok(st))
        return cli_fail(PROGRAM, st);
    crash_options.env = s->env;
    st = crash_watch(&crash_options);
    if (!st_ok(st)) {
        env_free(s->env);
        return cli_fail(PROGRAM, st);
    }
    log_output_init(&output);
    log_options.clock_ctx = s->env;
    log_options.format = strcmp(s->args.log_format, "json") == 0 ? LOG_JSON : LOG_TEXT;
    log_level_parse(slice_cstr(s->args.log_level), &log_options.level);
    log = log_new(env_heap(s->env), &log_options);
    env_set_log(s->env, log);
    output.log = log;
    st = env_spawn(s->env, "main", main_fiber, s, NULL);
    if (st_ok(st))
        env_run(s->env);
    else
        s->exit = cli_fail(PROGRAM, st);
    /* A signal during a start or a rebuild has ended the loop, and workers may still use the
     * env. */
    if (s->is_partial || s->node != NULL)
        _exit(cli_finish(PROGRAM, s->exit));
    log_free(log);
    env_free(s->env);
    log_output_deinit(&output);
    free(s->ready_line);
    return cli_finish(PROGRAM, s->exit);
}

int main(int argc, char **argv)
{
    struct server s = {.argv = argv};

    if (argc == 3 && strcmp(argv[1], "--report-crash") == 0) /* run by a crashing node */
        return report_crash(argv[2]);
    cli_start();
    if (arguments_read(argc, argv, &s.args, &s.exit)) {
        /* The node must survive if the reader of the log or the ready line exits. */
        signal(SIGPIPE, SIG_IGN);
        s.exit = serve(&s);
    }
    arguments_deinit(&s.args);
    return s.exit;
}

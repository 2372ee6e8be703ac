#include "arguments.h"

#include <string.h>
#include <strings.h>

#include "client/store_key.h"
#include "cluster/address.h"
#include "config_file.h"
#include "env/clock_ahead.h"
#include "cluster/zones/zone_rule.h"
#include "env/cpu.h"
#include "env/machine.h"
#include "env/worker.h"
#include "knobs.h"
#include "sql/parse/parse.h"
#include "trace/exporter.h"

#define ISOLATION_LEVELS "serializable|repeatable-read|read-committed"

static const struct arguments defaults = {.store = STORE_DEFAULT,
                                          .key_timeout_us = STORE_KEY_TIMEOUT_US,
                                          .sql = "127.0.0.1:5432",
                                          .http = "127.0.0.1:8432",
                                          .log_level = "info",
                                          .log_format = "text",
                                          .ready_fd = UINT64_MAX,
                                          .nodes_per_machine = 1,
                                          .connections = 20000};

/* The option table, allocated in `arena`. Its values point into *a. */
static const struct cli_option *list_options(struct arena *arena, struct arguments *a)
{
    const struct cli_option options[] = {
        {"store", 's', CLI_TEXT, "DIR",
         "data directory (default: " STORE_DEFAULT "); \"mem:\" keeps all data in memory", NULL,
         &a->store},
        {"sql", 0, CLI_TEXT, "HOST:PORT",
         "listen address for SQL clients (default: 127.0.0.1:5432)", NULL, &a->sql},
        {"http", 0, CLI_TEXT, "HOST:PORT",
         "listen address for the control plane and metrics (default: 127.0.0.1:8432)", NULL,
         &a->http},
        {"user", 'U', CLI_TEXT, "NAME",
         "bootstrap superuser of a new store (default: your user name)", NULL, &a->user},
        {"default-dialect", 0, CLI_TEXT, "VERSION",
         "PostgreSQL version that a new cluster's databases follow; default: 15", "15|17",
         &a->default_dialect},
        {"default-isolation", 0, CLI_TEXT, "LEVEL",
         "default isolation level of a new cluster; default: serializable", ISOLATION_LEVELS,
         &a->default_isolation},
        {"sql-memory", 0, CLI_SIZE, "SIZE",
         "memory for running statements (default: 1/4 of the machine's or container's memory)",
         NULL, &a->sql_memory},
        {"connections", 0, CLI_NUMBER, "N", "maximum number of client connections (default: 20000)",
         NULL, &a->connections},
        {"workers", 0, CLI_NUMBER, "N", "number of SQL worker threads (default or 0: one per core)",
         NULL, &a->workers},
        {"max-offset", 0, CLI_DURATION, "TIME",
         "maximum clock offset between nodes (default: 250ms)", NULL, &a->max_offset_us},
        {"clock-ahead", 0, CLI_DURATION, "TIME",
         "recover a store that ran with its clock set this far in the future", NULL,
         &a->clock_ahead_us},
        {"insecure", 0, CLI_FLAG, NULL,
         "disable TLS and passwords on all addresses; for trusted networks only", NULL,
         &a->insecure},
        {"admin-only", 0, CLI_FLAG, NULL, "accept only administrator certificates", NULL,
         &a->admin_only},
        {"log-level", 0, CLI_CHOICE, "LEVEL", "minimum level of messages logged to stderr",
         "debug|info|warn|error", &a->log_level},
        {"log-format", 0, CLI_CHOICE, "FORMAT", "log format", "json|text", &a->log_format},
        {"pid-file", 0, CLI_TEXT, "FILE", "write the process ID to this file when ready", NULL,
         &a->pid_file},
        {"ready-fd", 0, CLI_NUMBER, "N",
         "write a line to this file descriptor when ready, then close it", NULL, &a->ready_fd},
        {"cache", 0, CLI_SIZE, "SIZE",
         "block cache size (default: 1/8 of the machine's or container's memory)", NULL, &a->cache},
        {"store-key", 0, CLI_TEXT, "FILE",
         "encrypt the store with this key (32 bytes or 64 hex digits); '|COMMAND' reads it from a "
         "command",
         NULL, &a->store_key},
        {"old-store-key", 0, CLI_TEXT, "FILE", "previous store key, for key rotation", NULL,
         &a->old_store_key},
        {"key-timeout", 0, CLI_DURATION, "TIME",
         "time limit for running and retrying a key command (default: 20s)", NULL,
         &a->key_timeout_us},
        {"rpc", 0, CLI_TEXT, "HOST:PORT",
         "listen address for node-to-node traffic (default: " RPC_DEFAULT ")", NULL, &a->rpc},
        {"join", 0, CLI_TEXT, "HOST:PORT,...", "--rpc addresses of the cluster to join", NULL,
         &a->join},
        {"expect", 0, CLI_NUMBER, "N",
         "with --join and new stores: bootstrap a cluster once N nodes see each other", NULL,
         &a->expect},
        {"peers", 0, CLI_TEXT, "HOST:PORT,...",
         "--rpc addresses of the nodes that form a cluster together; replaces --join and --expect",
         NULL, &a->peers},
        {"node-id", 0, CLI_NUMBER, "N",
         "ID of a new node, counted from 1 (default: assigned by the cluster)", NULL, &a->node_id},
        {"trust-copy", 0, CLI_FLAG, NULL,
         "start from a copied store although some nodes do not respond", NULL, &a->trusts_copy},
        {"without-nodes", 0, CLI_TEXT, "N,...",
         "upgrade an old store although these nodes are gone for good", NULL, &a->without_nodes},
        {"advertise", 0, CLI_TEXT, "HOST",
         "host name at which other nodes and clients reach this node", NULL, &a->advertise},
        {"locality", 0, CLI_TEXT, "KEY=VALUE,...",
         "location of the node, such as region=eu-west-1,zone=a", NULL, &a->locality},
        {"machine", 0, CLI_TEXT, "NAME",
         "name of this host; nodes with the same name avoid voting in the same range", NULL,
         &a->machine},
        {"nodes-per-machine", 0, CLI_NUMBER, "N",
         "base the default memory sizes and workers on 1/N of this host (default: 1)", NULL,
         &a->nodes_per_machine},
        {"restart", 0, CLI_FLAG, NULL, "restart in the same process after a crash", NULL,
         &a->restart},
        {"distances", 0, CLI_TEXT, "REGION=MS,...",
         "simulate these round-trip times to other regions, for testing", NULL, &a->distances_text},
        {"chaos", 0, CLI_FLAG, NULL, "allow fault injection by linera-chaos, for testing", NULL,
         &a->chaos},
        {"password-file", 0, CLI_TEXT, "FILE",
         "password for the bootstrap superuser, if it has none", NULL, &a->password_file},
        {"certs", 0, CLI_TEXT, "DIR",
         "certificate directory (default: certs in the data directory)", NULL, &a->certs},
        {"token", 0, CLI_TEXT, "@FILE|TOKEN",
         "with --join, on first start: join token for obtaining this node's certificate", NULL,
         &a->token},
        {"backup-to", 0, CLI_LIST, "PREFIX",
         "allow backups under this directory or s3://bucket/path; can be repeated", NULL,
         &a->backup_to},
        {"backup-credentials", 0, CLI_TEXT, "FILE",
         "S3 credentials and endpoint (default: the AWS_* variables)", NULL,
         &a->backup_credentials},
        {"subscribe-from", 0, CLI_LIST, "HOST[:PORT]",
         "allow subscriptions to connect to this server; can be repeated", NULL,
         &a->subscribe_from},
        {"otlp-endpoint", 0, CLI_TEXT, "URL",
         "send traces to this OpenTelemetry collector, using OTLP over HTTP", NULL,
         &a->otlp_endpoint},
        {"config", 0, CLI_TEXT, "FILE",
         "read options from a file of \"name = value\" lines; the command line overrides them",
         NULL, &a->config},
        {"print-config", 0, CLI_FLAG, NULL, "print all options in config file format, then exit",
         NULL, &a->prints_config},
        {0},
    };

    return memcpy(arena_alloc(arena, sizeof options), options, sizeof options);
}

/* Also accepts SQL's spellings, such as "READ COMMITTED". */
static status take_isolation(struct arguments *a)
{
    static const char *const levels[] = {"serializable", "repeatable read", "read committed",
                                         "read uncommitted"};
    char                    *words = arena_strdup(a->arena, a->default_isolation);

    for (char *at = words; (at = strpbrk(at, "-_")) != NULL;)
        *at = ' ';
    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        if (strcasecmp(words, levels[i]) == 0) {
            a->isolation_level = levels[i];
            return STATUS_OK;
        }
    }
    return status_new(ST_CONFIG_ERROR,
                      "--default-isolation must be one of " ISOLATION_LEVELS ", not \"%s\"",
                      a->default_isolation);
}

static status check_dialect(const char *name)
{
    if (dialect_by_name(name) == DIALECT_COUNT)
        return status_new(ST_CONFIG_ERROR, "--default-dialect must be 15 or 17, not \"%s\"", name);
    return STATUS_OK;
}

/* The list may omit this node. A cluster is bootstrapped only when all listed addresses respond, so
 * their number suffices for --expect in both cases. */
static status take_peers(struct arguments *a)
{
    struct addresses *peers = ARENA_NEW(a->arena, struct addresses);

    if (a->join != NULL || a->expect != 0)
        return status_new(ST_CONFIG_ERROR, "--peers cannot be used with --join or --expect");
    TRY_RETURN(status_wrap(parse_addresses(a->peers, peers), "--peers"));
    if (a->node_id > peers->count + 1)
        return status_new(ST_CONFIG_ERROR, "--node-id is %llu, but --peers lists only %zu nodes",
                          (unsigned long long)a->node_id, peers->count);
    a->join = a->peers;
    a->expect = peers->count;
    return STATUS_OK;
}

static status check(struct arguments *a)
{
    if (a->node_id > 1 && a->peers == NULL && a->join == NULL)
        return status_new(ST_CONFIG_ERROR, "--node-id above 1 requires --peers or --join");
    if (a->default_dialect != NULL)
        TRY_RETURN(check_dialect(a->default_dialect));
    if (a->default_isolation != NULL)
        TRY_RETURN(take_isolation(a));
    if (a->admin_only && a->insecure)
        return status_new(ST_CONFIG_ERROR, "--admin-only and --insecure cannot be used together");
    if (a->workers > WORKERS_MAX)
        return status_new(ST_CONFIG_ERROR, "--workers is %llu, maximum is %d",
                          (unsigned long long)a->workers, WORKERS_MAX);
    if (a->machine != NULL && !locality_is_word(slice_cstr(a->machine)))
        return status_new(ST_CONFIG_ERROR, "--machine must be a name such as db1, not \"%s\"",
                          a->machine);
    if (a->nodes_per_machine == 0 || a->nodes_per_machine > 64)
        return status_new(ST_CONFIG_ERROR, "--nodes-per-machine must be between 1 and 64");
    if (a->without_nodes != NULL && a->without_nodes[strspn(a->without_nodes, "0123456789,")] != 0)
        return status_new(ST_CONFIG_ERROR,
                          "--without-nodes must be node ids such as 2,3, not \"%s\"",
                          a->without_nodes);
    if (a->key_timeout_us == 0)
        return status_new(ST_CONFIG_ERROR, "--key-timeout must be greater than 0");
    if (a->otlp_endpoint != NULL)
        TRY_RETURN(status_wrap(exporter_check_endpoint(a->otlp_endpoint), "--otlp-endpoint"));
    if (a->distances_text != NULL)
        return status_wrap(rpc_parse_distances(a->distances_text, &a->distances), "--distances");
    return STATUS_OK;
}

static bool parse(const struct cli_option *options, int argc, char **argv, int *exit)
{
    const struct cli cli = {PROGRAM, "[--store DIR] [options]", "The LineraDB server.", options, 0};
    const char     **positional;
    size_t           count;

    return cli_parse(&cli, argc, argv, &positional, &count, exit);
}

/* Consumes `st`. */
static bool accept_or_refuse(status st, int *exit)
{
    if (st_ok(st))
        return true;
    *exit = cli_usage_error(PROGRAM, "%s", status_message(st));
    st_clear(st);
    return false;
}

/* The first pass over the command line has found the config file. A second pass overrides the
 * file's values. */
static bool read_config(const struct cli_option *options, int argc, char **argv,
                        struct arguments *a, int *exit)
{
    bool has_locations = a->backup_to.count > 0, has_sources = a->subscribe_from.count > 0;

    a->backup_to.count = a->subscribe_from.count = 0;
    if (!accept_or_refuse(config_file_read(a->arena, a->config, options), exit))
        return false;
    if (has_locations)
        a->backup_to.count = 0;
    if (has_sources)
        a->subscribe_from.count = 0;
    return parse(options, argc, argv, exit);
}

bool arguments_read(int argc, char **argv, struct arguments *a, int *exit)
{
    const struct cli_option *options;

    *a = defaults;
    a->arena = arena_new(NULL, NULL);
    options = list_options(a->arena, a);
    if (!parse(options, argc, argv, exit) ||
        (a->config != NULL && !read_config(options, argc, argv, a, exit)))
        return false;
    if (!accept_or_refuse(check(a), exit) || !accept_or_refuse(knobs_read_environment(), exit))
        return false;
    env_share_machine(a->nodes_per_machine);
    if (a->workers == 0) {
        struct worker_choice choice = env_choose_workers();

        a->workers = choice.count;
        a->workers_limit = choice.limit;
    }
    env_set_clock_ahead(a->clock_ahead_us);
    if (!a->prints_config)
        return a->peers == NULL || accept_or_refuse(take_peers(a), exit);
    config_file_print(options);
    *exit = cli_finish(PROGRAM, CLI_DONE);
    return false;
}

void arguments_deinit(struct arguments *a)
{
    arena_free(a->arena);
}

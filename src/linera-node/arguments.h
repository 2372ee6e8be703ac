/* src/linera-node/arguments.h: the node's options, from the command line and from --config. */
#ifndef LINERA_NODE_PROGRAM_ARGUMENTS_H
#define LINERA_NODE_PROGRAM_ARGUMENTS_H

#include "base/arena.h"
#include "client/cli.h"
#include "rpc/distance.h"

#define PROGRAM       "linera-node"
#define STORE_DEFAULT "linera-data"
#define RPC_DEFAULT   "127.0.0.1:7432"

struct arguments {
    const char *store, *sql, *http, *user, *log_level, *log_format, *pid_file;
    const char *store_key, *old_store_key, *password_file;
    const char *rpc, *join, *advertise, *locality, *machine, *certs, *token;
    const char *default_dialect;
    const char *default_isolation; /* as the option spells it */
    const char *isolation_level;   /* the same, as SQL spells it */
    const char *peers;             /* sets `join` and `expect` */
    uint64_t    expect, node_id;
    uint64_t    sql_memory, cache, ready_fd, connections, workers, nodes_per_machine;
    const char *workers_limit; /* worker_choice.limit; NULL also if --workers is given */
    uint64_t    max_offset_us, clock_ahead_us, key_timeout_us;
    const char *without_nodes;
    bool        insecure, admin_only, trusts_copy, chaos, restart;

    const char          *distances_text;
    struct rpc_distances distances;

    struct cli_list backup_to, subscribe_from;
    const char     *backup_credentials;
    const char     *otlp_endpoint;

    const char   *config;
    bool          prints_config;
    struct arena *arena; /* holds the strings from the config file */
};

/* Parse the options, and handle --help, --version and --print-config. Returns false if the program
 * should exit with *exit. Call arguments_deinit() in either case. */
bool arguments_read(int argc, char **argv, struct arguments *a, int *exit);
void arguments_deinit(struct arguments *a);

#endif

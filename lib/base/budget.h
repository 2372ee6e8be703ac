/* lib/base/budget.h: the table of everything that can run out or expire
 * (docs/design/17-operations.md, "Budgets").
 *
 * An error about an exhausted resource is made by budget_error(), so that the doctor knows the
 * limit and its remedy. scripts/lint rejects status_new() with such a code, and a setting
 * linera.max_* that is missing here. control/doctor/budgets.c measures the use. */
#ifndef LINERA_BASE_BUDGET_H
#define LINERA_BASE_BUDGET_H

#include "base/status.h"

enum budget_unit { BUDGET_BYTES, BUDGET_ITEMS, BUDGET_PERCENT, BUDGET_EXPIRY };

/* X(id, name, code of its error, unit, subject, remedy)
 *
 * The name is sent between nodes. In the subject and the remedy, % stands for the *holder*: the
 * tenant, role or other object that has the limit. Backquotes enclose a command. */
/* clang-format off */
#define BUDGETS(X) \
    X(DISK, "disk", DISK_FULL, BYTES, "the disk of node %", "free up disk space, or add a node") \
    X(INODES, "inodes", SUCCESS, ITEMS, "the inode table of the file system of node %", "remove many small files there (df -i, du --inodes)") \
    X(AUDIT_DISK, "audit log", DISK_FULL, BYTES, "the disk of the audit log", "free up disk space on that node") \
    X(DISK_QUOTA, "linera.max_disk", DISK_FULL, BYTES, "the disk quota of tenant %", \
      "have the tenant delete data, or: `linera-admin tenant set % --max-disk SIZE`") \
    X(HISTORY_QUOTA, "linera.max_history", DISK_FULL, BYTES, "the history quota of tenant %", \
      "accept a shorter history, or: `linera-admin tenant set % --max-history SIZE`") \
    X(NODE_CONNECTIONS, "--connections", TOO_MANY_CONNECTIONS, ITEMS, "the connection limit of node %", \
      "shrink the clients' pools, or raise --connections") \
    X(TENANT_CONNECTIONS, "linera.max_connections", TOO_MANY_CONNECTIONS, ITEMS, "the connection limit of tenant %", \
      "shrink its pools, or: `linera-admin tenant set % --max-connections N`") \
    X(ROLE_CONNECTIONS, "role connections", TOO_MANY_CONNECTIONS, ITEMS, "the connection limit of role %", \
      "shrink its pools, or: `ALTER ROLE % CONNECTION LIMIT n`") \
    X(DATABASE_CONNECTIONS, "database connections", TOO_MANY_CONNECTIONS, ITEMS, "the connection limit of database %", \
      "shrink its pools, or: `ALTER DATABASE % CONNECTION LIMIT n`") \
    X(LOGIN_ATTEMPTS, "failed logins", TOO_MANY_CONNECTIONS, ITEMS, "the limit of failed logins from one address", \
      "correct the client's password") \
    X(NODE_MEMORY, "--sql-memory", OUT_OF_MEMORY, BYTES, "the SQL memory of a node", \
      "make the statement keep less data, run fewer at once, or raise --sql-memory") \
    X(ROLE_MEMORY, "linera.max_memory", OUT_OF_MEMORY, BYTES, "the memory limit of role %", \
      "make the statement keep less data, or: `ALTER ROLE % SET linera.max_memory = size`") \
    X(STATEMENT_RATE, "linera.max_statements_per_second", CONFIGURATION_LIMIT_EXCEEDED, ITEMS, "the statement rate limit of role %", \
      "slow the client down, or: `ALTER ROLE % SET linera.max_statements_per_second = n`") \
    X(STATEMENT_TIME, "linera.max_statement_time", CANCELLED, ITEMS, "the statement time limit of role %", \
      "speed the statement up, or: `ALTER ROLE % SET linera.max_statement_time = time`") \
    X(TEMP_FILES, "temp_file_limit", CONFIGURATION_LIMIT_EXCEEDED, BYTES, "temp_file_limit", \
      "make the statement sort or hash less data, or raise temp_file_limit") \
    X(ADMISSION, "linera.queue_timeout", INSUFFICIENT_RESOURCES, ITEMS, "the admission queue of tenant %", \
      "have it run fewer transactions at once, add nodes, or: `linera-admin tenant set % --cpu-weight N`") \
    X(REQUESTS, "concurrent requests", INSUFFICIENT_RESOURCES, ITEMS, "the limit of concurrent requests to a node", \
      "run fewer statements at once, or add nodes") \
    X(DESCRIPTORS, "open files", INSUFFICIENT_RESOURCES, ITEMS, "the limit of open files of node %", \
      "raise it (LimitNOFILE, ulimit -n), and restart the node") \
    X(SEQUENCE, "sequence", SEQUENCE_LIMIT, PERCENT, "sequence %", "widen its type and its columns, or raise its MAXVALUE") \
    X(SLOTS, "replication slots", CONFIGURATION_LIMIT_EXCEEDED, ITEMS, "the limit of replication slots", \
      "drop unused slots: `SELECT pg_drop_replication_slot(name)`") \
    X(SLOT, "replication slot", SUCCESS, EXPIRY, "replication slot %", "check its consumer, or drop the slot") \
    X(TOKENS, "tokens", LIMIT_EXCEEDED, ITEMS, "the limit of API tokens", "revoke unused tokens: `linera-admin token list`") \
    X(TOKEN, "token", SUCCESS, EXPIRY, "an API token of role %", \
      "give its client a new one, and revoke the old one: `linera-admin token create %`") \
    X(PASSWORD, "password", SUCCESS, EXPIRY, "the password of role %", "extend it: `ALTER ROLE % VALID UNTIL time`") \
    X(CLIENT_CERTIFICATE, "client certificate", SUCCESS, EXPIRY, "the client certificate of % that this request used", \
      "issue a new one while it still works: see `linera-admin cert --help`") \
    X(NODE_CERTIFICATE, "node certificate", SUCCESS, EXPIRY, "the certificate of node %", "replace its node.crt and node.key") \
    X(AUTHORITY, "authority", SUCCESS, EXPIRY, "the certificate of authority %", "replace it: `linera-admin cert rotate --authority`")
/* clang-format on */

enum budget_id {
    BUDGET_NONE,
#define X(id, ...) BUDGET_##id,
    BUDGETS(X)
#undef X
        BUDGET_COUNT
};

struct budget_kind {
    const char      *name;
    enum status_code code;
    enum budget_unit unit;
    const char      *subject, *remedy;
};

/* The name of BUDGET_NONE is "". */
const struct budget_kind *budget_kind(enum budget_id id);
/* BUDGET_NONE: this release does not know the name. */
enum budget_id            budget_by_name(const char *name);

/* Like status_new(), with the budget's code. `holder` is copied, and may be NULL. The budget survives
 * status_wrap() and status_copy(), but not RPC. */
status budget_error(enum budget_id id, const char *holder, const char *fmt, ...) PRINTF(3, 4) COLD
    MUST_CHECK;
/* For an error from another node. */
status         status_with_budget(status st, enum budget_id id, const char *holder) MUST_CHECK;
/* *holder is "" if there is none, and lives as long as `st`. */
enum budget_id status_budget(status st, const char **holder);

#endif

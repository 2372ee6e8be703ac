/* src/linera-admin/admin.h: declarations shared by the commands ("verbs") of linera-admin, the
 * command-line client of the control plane. */
#ifndef LINERA_ADMIN_ADMIN_H
#define LINERA_ADMIN_ADMIN_H

#include <cjson/cJSON.h>

#include "base/arena.h"
#include "client/cli.h"
#include "client/connection_flags.h"
#include "client/control.h"
#include "client/table.h"
#include "control/operation.h"

#define PROGRAM "linera-admin"

enum { API_TIMEOUT_US = 10 * 1000 * 1000 }; /* for requests that only read state */

/* Options common to all verbs. */
struct options {
    struct connection_flags connection;
    const char             *format_name;
    uint64_t                timeout_us;  /* for operations that do work; 0: no limit */
    bool                    has_timeout; /* --timeout was given */
    bool                    no_header, wide, raw;
    enum table_format       format;
    bool                    header;
};

struct admin {
    struct options          options;
    const struct operation *operation;
    cJSON                  *values;  /* the parameters given, by name */
    struct control         *control; /* connects on first use */
    struct arena           *arena;
    uint64_t                read_timeout_us; /* for api_get(); 0: no limit */
    const char             *job_token; /* reads a job that may change the logins; may be NULL */
    bool is_scratch;                   /* the node is a scratch node that exits with this program */
};

/* Runs a verb and prints its result. *exit stays 0 unless the verb sets it. */
typedef status verb_fn(struct admin *a, int *exit);

#define OPERATION(handler, ...)
#define OPERATION_WITH(handler, verb, ...) verb_fn verb;
#define LOCAL_VERB(verb, ...)              verb_fn verb;
#include "control/operations.def"
#undef OPERATION
#undef OPERATION_WITH
#undef LOCAL_VERB

/* This machine may reach nodes that the queried node cannot. Change their "node-down" findings to
 * "cut-off", and withdraw the advice to run recover (recover.c). */
status correct_findings(struct admin *a, const cJSON *findings) MUST_CHECK;

/* Check all replicas and indexes, and add to `findings` what "range check" would print
 * (check.c). */
status check_everything(struct admin *a, cJSON *findings) MUST_CHECK;
/* Drain a node, and wait until it has no leases (node.c). */
status drain_node(struct admin *a, uint64_t id) MUST_CHECK;
/* The sum of a metric over all its labels (top.c). */
double read_metric(const char *text, const char *name);
/* Nodes reject relative paths in the "url" parameter (backup.c). */
void   make_url_absolute(struct admin *a);

/* ---- command.c ---- */

/* Set the operation, its parameters and the options. Returns false if the program should exit with
 * *exit. */
bool               parse_command(struct admin *a, int argc, char **argv, int *exit);
/* Print and free an error; returns the exit code. SYNTAX_ERROR means a usage error. */
int                report_error(status st);
/* The common options plus those of `o`, which may be NULL. An entry without a name ends the
 * list. */
struct cli_option *list_options(struct admin *a, const struct operation *o);
/* "dry-run" */
const char        *parameter_option(struct arena *a, const struct parameter *p);

/* ---- help.c ---- */

/* "range move R --from N --to N" */
const char *describe_usage(struct arena *a, const struct operation *o);
/* The --help text of the verb `o`. Without a verb, lists the verbs of `group`, or all verbs if that
 * is NULL. */
const char *describe_command(struct arena *a, const struct operation *o, const char *group);
/* Whether the verb begins with the words of `group`, and has more. */
bool        is_in_group(const struct operation *o, const char *group);

/* ---- input.c ---- */

/* The text of a file; "-" is standard input. */
status read_input(struct arena *a, const char *path, char **out) MUST_CHECK;
/* The first line of a file. Without a `path`, prompt twice on the terminal, without echo. */
status read_secret(struct arena *a, const char *name, const char *path, char **out) MUST_CHECK;

/* ---- job.c ---- */

/* From now on SIGINT, SIGTERM and SIGHUP only set is_interrupted(). */
void   catch_interrupts(void);
bool   is_interrupted(void);
/* They also kill this child; 0: none. */
void   kill_on_interrupt(int pid);
/* Poll the job in the member "job" of `document`, updating that member and showing progress until
 * the job ends. CANCELLED: interrupted. TIMED_OUT: only with --timeout. */
status wait_for_job(struct admin *a, cJSON *document) MUST_CHECK;
/* Print the warnings of a job. WRONG_STATE: the job did not succeed, and why. */
status job_outcome(const cJSON *job) MUST_CHECK;

/* ---- verify_restore.c ---- */

/* "backup verify --restore", after the key has been read. */
verb_fn verify_by_restore;

/* ---- watch.c ---- */

/* Run the verb repeatedly. Returns only if the first run fails, or when the output is closed. */
status watch_verb(struct admin *a, verb_fn *verb) MUST_CHECK;

/* ---- request.c ---- */

/* Send the operation's request with its parameters. The caller owns *out. */
status  send_request(struct admin *a, cJSON **out) MUST_CHECK;
/* The default implementation of a verb: confirm with the user, send the request, print the
 * response. */
verb_fn verb_plain;

/* ---- api.c ---- */

/* GET a document from the control plane. Paths are printf formats. The caller owns *out. */
status api_get(struct admin *a, cJSON **out, const char *path, ...) PRINTF(3, 4) MUST_CHECK;
/* Send a request that changes something. Frees `body`, which may be NULL. */
status api_send(struct admin *a, const char *method, cJSON *body, cJSON **out, const char *path,
                ...) PRINTF(5, 6) MUST_CHECK;
/* GET all pages of a list, and merge them into one document. `arguments` is "table=t" or "". */
status api_get_all(struct admin *a, const char *path, const char *arguments, const char *list,
                   cJSON **out) MUST_CHECK;
/* Percent-encode `text` for a path segment or query argument. */
const char *escaped(struct admin *a, const char *text);

/* The monotonic clock. */
uint64_t now_us(void);
/* Ask for confirmation. The caller has described the action on stderr, without a newline. Sets
 * *exit to nonzero if the action must not proceed. */
void     confirm(int *exit);

/* Members of a document; NULL or 0 if missing. */
const char *text_of(const cJSON *o, const char *name);
double      number_of(const cJSON *o, const char *name);
bool        flag_of(const cJSON *o, const char *name);
/* Replace the text of a member with a copy of `text`. */
void        replace_text(cJSON *o, const char *name, const char *text);

/* ---- print.c ---- */

/* Print a response as specified in the operation's table entry. Sets *exit if it reports a
 * violation. */
void print_answer(struct admin *a, const cJSON *document, int *exit);
/* Print the named list of a document. The json format prints the whole document, ndjson the items
 * of the list. */
void print_list(struct admin *a, const cJSON *document, const char *name,
                const struct answer_column *columns);
/* Print the named object, one member per line. */
void print_object(struct admin *a, const cJSON *document, const char *name,
                  const struct answer_column *columns);
/* If the document has "missing_nodes", warn about them on stderr. */
void print_missing(const cJSON *document);
void print_json(const cJSON *document);
/* Whether the output format is meant for people. */
bool is_human_format(const struct admin *a);

#endif

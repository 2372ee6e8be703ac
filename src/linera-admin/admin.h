/* src/linera-admin/admin.h: what the verbs share. */
#ifndef LINERA_ADMIN_ADMIN_H
#define LINERA_ADMIN_ADMIN_H

#include <cjson/cJSON.h>

#include "base/arena.h"
#include "client/cli.h"
#include "client/control.h"
#include "client/table.h"
#include "control/operation.h"

#define PROGRAM "linera-admin"

enum { ASK_TIMEOUT_US = 10 * 1000 * 1000 }; /* for what no node has to do anything */

/* Those of all verbs. */
struct options {
    const char       *http, *certs, *user;
    const char       *format_name;
    uint64_t          timeout_us;  /* for what is to be done; 0: no limit */
    bool              has_timeout; /* --timeout was given */
    bool              no_header, wide, asks_password;
    enum table_format format;
    bool              header;
};

struct admin {
    struct options          options;
    const struct operation *operation;
    cJSON                  *values;  /* its parameters that were given, by name */
    struct control         *control; /* connects when it is first asked */
    struct arena           *arena;
    uint64_t                read_timeout_us; /* of ask(); 0: no limit */
    bool                    is_scratch;      /* the node is this program's own, and ends with it */
};

/* Does it and prints; *exit is 0 unless it sets it. */
typedef status verb_fn(struct admin *a, int *exit);

#define OPERATION(handler, ...)
#define OPERATION_WITH(handler, verb, ...) verb_fn verb;
#define LOCAL_VERB(verb, ...)              verb_fn verb;
#include "control/operations.def"
#undef OPERATION
#undef OPERATION_WITH
#undef LOCAL_VERB

/* This machine may reach nodes that the asked node cannot reach. Turn their findings "node-down"
 * into "cut-off", and withdraw the advice to recover (recover.c). */
status correct_findings(struct admin *a, const cJSON *findings) MUST_CHECK;

/* Check all replicas and indexes, and add to `findings` what "range check" would print (check.c). */
status check_everything(struct admin *a, cJSON *findings) MUST_CHECK;
/* A node takes no relative path as the value "url" (backup.c). */
void   make_url_absolute(struct admin *a);

/* ---- command.c ---- */

/* Set the operation, its values and the options. False: the program ends with *exit. */
bool               parse_command(struct admin *a, int argc, char **argv, int *exit);
/* Print and free an error; returns the exit code. SYNTAX_ERROR is wrong usage. */
int                report_error(status st);
/* The options of all verbs and those of `o`, which may be NULL; up to one without a name. */
struct cli_option *list_options(struct admin *a, const struct operation *o);
/* "dry-run" */
const char        *option_name(struct arena *a, const struct parameter *p);

/* ---- help.c ---- */

/* "range move R --from N --to N" */
const char *describe_usage(struct arena *a, const struct operation *o);
/* The text of --help: of a verb; without one, of the verbs of a group, or of all if that is NULL. */
const char *describe_command(struct arena *a, const struct operation *o, const char *group);
/* Whether the verb begins with the words of `group`, and has more. */
bool        is_in_group(const struct operation *o, const char *group);

/* ---- input.c ---- */

/* The text of a file; "-" is standard input. */
status read_input(struct arena *a, const char *path, char **out) MUST_CHECK;
/* The first line of a file. Without a `path`, ask for it twice on the terminal, unseen. */
status read_secret(struct arena *a, const char *name, const char *path, char **out) MUST_CHECK;

/* ---- job.c ---- */

/* From now on SIGINT, SIGTERM and SIGHUP only set is_interrupted(). */
void   catch_interrupts(void);
bool   is_interrupted(void);
/* They also kill this child; 0: none. */
void   kill_on_interrupt(int pid);
/* Show the progress of the member "job" of `document`, and renew it until the job has ended.
 * CANCELLED: an interrupt. TIMED_OUT only with --timeout. */
status wait_for_job(struct admin *a, cJSON *document) MUST_CHECK;
/* Print the warnings of a job. WRONG_STATE says why it has not succeeded. */
status job_outcome(const cJSON *job) MUST_CHECK;

/* ---- prove.c ---- */

/* "backup verify --restore", after its key was read. */
verb_fn prove_backup;

/* ---- watch.c ---- */

/* Run the verb again and again. Returns only with an error of the first run, or when nobody reads. */
status watch_verb(struct admin *a, verb_fn *verb) MUST_CHECK;

/* ---- zip.c: an archive in memory ---- */

struct zip {
    struct buf files, directory;
    unsigned   count;
};

/* LIMIT_EXCEEDED: the format has no room for it. */
status zip_add(struct zip *z, const char *name, slice content) MUST_CHECK;
/* Then `files` is the archive. */
void   zip_finish(struct zip *z);
void   zip_deinit(struct zip *z);

/* ---- request.c ---- */

/* Send the operation's request with its values. *out is the caller's. */
status  send_request(struct admin *a, cJSON **out) MUST_CHECK;
/* What a verb without a function of its own does: ask the user, send, print. */
verb_fn verb_plain;

/* ---- ask.c ---- */

/* The control plane's answer. The paths are formats; *out is the caller's. */
status ask(struct admin *a, cJSON **out, const char *path, ...) PRINTF(3, 4) MUST_CHECK;
/* Have something done. `body` (may be NULL) is freed. */
status ask_to(struct admin *a, const char *method, cJSON *body, cJSON **out, const char *path, ...)
    PRINTF(5, 6) MUST_CHECK;
/* A list of all its pages, as if it were one. `arguments`: "table=t" or "". */
status      ask_all(struct admin *a, const char *path, const char *arguments, const char *list,
                    cJSON **out) MUST_CHECK;
/* `text` as a part of a path or an argument. */
const char *escaped(struct admin *a, const char *text);

/* The monotonic clock. */
uint64_t now_us(void);
/* A line on stderr, not yet ended, has said what is about to happen; *exit is no longer 0 when it
 * shall not. */
void     confirm(int *exit);

/* Members of a document; NULL and 0 where it has none. */
const char *text_of(const cJSON *o, const char *name);
double      number_of(const cJSON *o, const char *name);
bool        flag_of(const cJSON *o, const char *name);
/* Give a member another text, which is copied. */
void        replace_text(cJSON *o, const char *name, const char *text);

/* ---- print.c ---- */

/* Print an answer as the operation's entry says; *exit tells of a violation. */
void print_answer(struct admin *a, const cJSON *document, int *exit);
/* The list of that name in a document; with json the document itself, with ndjson its items. */
void print_list(struct admin *a, const cJSON *document, const char *name,
                const struct answer_column *columns);
/* The object of that name, a member a line. */
void print_object(struct admin *a, const cJSON *document, const char *name,
                  const struct answer_column *columns);
/* Say on stderr which nodes the document lacks, if it has "missing_nodes". */
void print_missing(const cJSON *document);
void print_json(const cJSON *document);
/* Whether the output is for eyes. */
bool is_for_eyes(const struct admin *a);

#endif

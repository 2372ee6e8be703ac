/* src/linera-admin/admin.h: what the verbs share. */
#ifndef LINERA_ADMIN_ADMIN_H
#define LINERA_ADMIN_ADMIN_H

#include <cjson/cJSON.h>

#include "base/arena.h"
#include "client/cli.h"
#include "client/control.h"
#include "client/table.h"

#define PROGRAM   "linera-admin"
#define NOT_GIVEN UINT64_MAX

enum { ASK_TIMEOUT_US = 10 * 1000 * 1000 }; /* for what no node has to do anything */

struct options {
    const char       *http, *table;
    uint64_t          from, to;   /* nodes */
    uint64_t          timeout_us; /* for what is to be done */
    bool              hot, follow, yes, dry_run, allow_underreplicated;
    enum table_format format;
    bool              header;
};

struct admin {
    struct options  options;
    const char    **words; /* the verb's arguments */
    size_t          word_count;
    struct control *control;
    struct arena   *arena;
};

/* Does it and prints; *exit is 0 unless it sets it. */
typedef status verb_fn(struct admin *a, int *exit);

verb_fn verb_init, verb_status, verb_doctor, verb_events, verb_settings, verb_settings_get,
    verb_settings_set, verb_settings_reset, verb_version; /* cluster.c */
verb_fn verb_node_list, verb_node_show, verb_node_drain, verb_node_undrain, verb_node_decommission,
    verb_node_recommission; /* node.c */
verb_fn verb_range_list, verb_range_show, verb_range_split, verb_range_move, verb_range_lease,
    verb_range_scatter; /* range.c */
verb_fn verb_job_list, verb_job_show, verb_job_pause, verb_job_resume, verb_job_cancel; /* job.c */
verb_fn verb_range_check;                          /* check.c */
verb_fn verb_statement_list, verb_statement_allow; /* statement.c */
verb_fn verb_recover;                              /* recover.c */

/* This machine may reach nodes that the asked node cannot reach. Turn their findings "node-down"
 * into "cut-off", and withdraw the advice to recover (recover.c). */
status  correct_findings(struct admin *a, const cJSON *findings) MUST_CHECK;
verb_fn verb_top; /* top.c */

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
/* A word that is the number of something. SYNTAX_ERROR, which main() takes for wrong
 * usage: it is none. */
status      parse_id(const char *what, const char *word, uint64_t *out) MUST_CHECK;

/* The monotonic clock. */
uint64_t now_us(void);
/* A line on stderr, not yet ended, has said what is about to happen; *exit is no longer 0 when it
 * shall not. */
void     confirm(int *exit);

/* Members of a document; NULL and 0 where it has none. */
const char *text_of(const cJSON *o, const char *name);
double      number_of(const cJSON *o, const char *name);

/* ---- print.c ---- */

enum column_kind {
    COLUMN_TEXT,
    COLUMN_NUMBER,
    COLUMN_BYTES,
    COLUMN_US,
    COLUMN_BOOLEAN,
    COLUMN_LIST
};

/* A member of a document and how people call it. For programs names and numbers are the document's
 * own, for eyes they have units. */
struct column {
    const char      *title, *field;
    enum column_kind kind;
};

/* The list of that name in a document; with json the document itself, with ndjson its items. */
void print_list(struct admin *a, const cJSON *document, const char *name,
                const struct column *columns, size_t count);
/* The object of that name, a member a line. */
void print_object(struct admin *a, const cJSON *document, const char *name,
                  const struct column *columns, size_t count);
void print_json(const cJSON *document);
/* Whether the output is for eyes. */
bool is_for_eyes(const struct admin *a);

extern const struct column node_columns[], range_columns[];
extern const size_t        node_column_count, range_column_count;

#endif

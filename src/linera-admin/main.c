/* linera-admin: the cluster, looked after. Flags, output and exit codes: man/linera-admin.1.
 *
 * main.c has the verbs and the command line; check.c, cluster.c, job.c, node.c, range.c and
 * others do them; ask.c talks to the control plane and to the user, print.c prints
 * documents. */
#include <string.h>
#include <unistd.h>

#include "admin.h"

enum { WORDS_MAX = 40, TIMEOUT_US = 600 * 1000 * 1000 };

/* The verbs, in the order of --help. A verb that is the beginning of another stands behind it. */
static const struct verb {
    const char *name;
    const char *arguments; /* as the usage calls them, divided by blanks; "[X...]": any number */
    const char *options;   /* those that only some verbs take; "!" behind one: it must be given */
    verb_fn    *run;
    const char *text;
} verbs[] = {
    {"init", "", "timeout", verb_init, "found a cluster with the nodes that wait for one"},
    {"status", "", "", verb_status, "the cluster and its nodes"},
    {"doctor", "", "", verb_doctor, "find problems and say what to do; exit 5 if there are any"},
    {"recover", "[N...]", "dry-run yes timeout", verb_recover,
     "restore ranges that have permanently lost their majority"},
    {"top", "", "", verb_top, "what each node does, every second"},
    {"events", "", "follow", verb_events, "events of the cluster"},
    {"settings get", "NAME", "", verb_settings_get, "show the value of a setting"},
    {"settings set", "NAME VALUE", "timeout", verb_settings_set, "change a setting for all nodes"},
    {"settings reset", "NAME", "timeout", verb_settings_reset, "return a setting to its default"},
    {"settings", "", "", verb_settings, "all settings"},
    {"version", "", "", verb_version, "versions of this program and of the nodes"},
    {"node list", "", "", verb_node_list, "the nodes"},
    {"node show", "N", "", verb_node_show, "details of a node"},
    {"node drain", "N", "timeout allow-underreplicated", verb_node_drain,
     "move a node's leases to others before it stops"},
    {"node undrain", "N", "timeout", verb_node_undrain, "let a drained node take leases again"},
    {"node decommission", "N", "yes timeout allow-underreplicated", verb_node_decommission,
     "move all data off a node and remove it from the cluster"},
    {"node recommission", "N", "timeout", verb_node_recommission, "cancel a decommission"},
    {"statement list", "", "", verb_statement_list, "statements that have crashed a node"},
    {"statement allow", "ID", "timeout", verb_statement_allow, "allow such a statement again"},
    {"range list", "", "table hot", verb_range_list, "the ranges, in order of key"},
    {"range show", "R", "", verb_range_show, "details of a range"},
    {"range split", "TABLE [VALUE...]", "timeout", verb_range_split,
     "split a table's range at the beginning of a row"},
    {"range move", "R", "from! to! timeout", verb_range_move, "move a replica to another node"},
    {"range lease", "R", "to! timeout", verb_range_lease, "move a range's lease to another node"},
    {"range scatter", "TABLE", "timeout", verb_range_scatter,
     "spread a table's ranges over the nodes"},
    {"range check", "[R...]", "table timeout", verb_range_check,
     "compare replicas and indexes; exit 5 if they differ"},
    {"job list", "", "", verb_job_list, "schema changes and other long work, open ones first"},
    {"job show", "J", "", verb_job_show, "details of a job"},
    {"job pause", "J", "timeout", verb_job_pause, "stop a job after its current step"},
    {"job resume", "J", "timeout", verb_job_resume, "continue a paused job"},
    {"job cancel", "J", "timeout", verb_job_cancel, "end a job and undo its work"},
};

/* Promised, and without a server side yet (docs/limits.md). */
static const char *const later[] = {"range merge", "zone",   "user",    "role", "cert",
                                    "join-token",  "backup", "restore", "key",  "audit",
                                    "debug",       "trace",  "upgrade"};

/* ---- finding the verb ---- */

/* How many of the words are the name; 0: it is another. */
static size_t match_name(const char *name, const char *const *words, size_t count)
{
    size_t used = 0;

    for (; *name != '\0'; used++, name += *name == ' ') {
        size_t n = strcspn(name, " ");

        if (used == count || strlen(words[used]) != n || memcmp(words[used], name, n) != 0)
            return 0;
        name += n;
    }
    return used;
}

static bool has_words_for(const struct verb *v, size_t given)
{
    size_t least = 0;
    bool   any = false;

    for (const char *text = v->arguments; *text != '\0';
         text += strcspn(text, " "), text += strspn(text, " ")) {
        least += *text != '[';
        any |= *text == '[';
    }
    return given == least || (any && given > least);
}

/* NULL: a line has been printed, and *exit is set. */
static const struct verb *find_verb(const char *const *words, size_t count, size_t *used, int *exit)
{
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++) {
        *used = match_name(verbs[i].name, words, count);
        if (*used > 0)
            return &verbs[i];
    }
    for (size_t i = 0; i < ARRAY_LEN(later); i++) {
        if (match_name(later[i], words, count) > 0) {
            fprintf(stderr, "%s: \"%s\" is not supported yet; docs/limits.md lists what is not\n",
                    PROGRAM, later[i]);
            *exit = CLI_FAILED;
            return NULL;
        }
    }
    *exit = count == 0 ? cli_usage_error(PROGRAM, "missing command")
                       : cli_usage_error(PROGRAM, "there is no \"%s%s%s\"", words[0],
                                         count > 1 ? " " : "", count > 1 ? words[1] : "");
    return NULL;
}

/* ---- options of some verbs ---- */

static bool is_given(const struct cli_option *o)
{
    switch (o->kind) {
    case CLI_FLAG:
        return *(const bool *)o->value;
    case CLI_NUMBER:
    case CLI_DURATION:
        return *(const uint64_t *)o->value != NOT_GIVEN;
    default:
        return *(const char *const *)o->value != NULL;
    }
}

/* What stands behind the option's name in the list: "!" or not; 0: it is not there. */
static char find_option(const char *options, const char *name)
{
    size_t n = strlen(name);

    for (const char *at = options; *at != '\0'; at += strcspn(at, " "), at += *at == ' ') {
        if (strncmp(at, name, n) == 0 && strchr(" !", at[n]) != NULL)
            return at[n] == '!' ? '!' : ' ';
    }
    return 0;
}

/* `options`: those that not all verbs take. */
static bool accept_options(const struct verb *v, const struct cli_option *options)
{
    for (const struct cli_option *o = options; o->name != NULL; o++) {
        char found = find_option(v->options, o->name);

        if (is_given(o) && found == 0) {
            cli_usage_error(PROGRAM, "\"%s\" takes no --%s", v->name, o->name);
            return false;
        }
        if (!is_given(o) && found == '!') {
            cli_usage_error(PROGRAM, "\"%s\" needs --%s %s", v->name, o->name, o->argument);
            return false;
        }
    }
    return true;
}

/* ---- the command line ---- */

/* "range move R --from N --to N": a verb with all that it needs. */
static void print_usage(struct buf *out, const struct verb *v)
{
    buf_printf(out, "%s%s%s", v->name, v->arguments[0] != '\0' ? " " : "", v->arguments);
    for (const char *at = v->options; *at != '\0'; at += strcspn(at, " "), at += *at == ' ') {
        size_t n = strcspn(at, " !");

        if (at[n] == '!')
            buf_printf(out, " --%.*s N", (int)n, at);
    }
}

static const char *describe_verbs(struct buf *out)
{
    buf_append_cstr(out, "The cluster, looked after.\n\nWhat to do:");
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++) {
        SCOPED(buf) struct buf usage = {0};

        print_usage(&usage, &verbs[i]);
        buf_printf(out, "\n  %-31s %s", buf_cstr(&usage), verbs[i].text);
    }
    return buf_cstr(out);
}

/* NULL: *exit is what the program ends with. */
static const struct verb *parse(int argc, char **argv, struct admin *a, int *exit)
{
    SCOPED(buf) struct buf  purpose = {0};
    struct options         *o = &a->options;
    const char             *format = NULL;
    bool                    no_header = false;
    const struct cli_option table[] = {
        {"http", 0, CLI_TEXT, "URL,...",
         "a node's control plane; default LINERA_HTTP, this machine", NULL, &o->http},
        {"format", 'F', CLI_CHOICE, "FORMAT", "default table, in a pipe tsv", TABLE_FORMATS,
         &format},
        {"no-header", 0, CLI_FLAG, NULL, "leave the names of columns out", NULL, &no_header},
        /* Those of some verbs only. */
        {"timeout", 0, CLI_DURATION, "TIME", "how long to wait until it is done; default 10min",
         NULL, &o->timeout_us},
        {"yes", 'y', CLI_FLAG, NULL, "do it without asking", NULL, &o->yes},
        {"dry-run", 'n', CLI_FLAG, NULL, "only say what would happen", NULL, &o->dry_run},
        {"allow-underreplicated", 0, CLI_FLAG, NULL,
         "although ranges will have fewer replicas than they should", NULL,
         &o->allow_underreplicated},
        {"follow", 'f', CLI_FLAG, NULL, "go on with what comes", NULL, &o->follow},
        {"table", 't', CLI_TEXT, "TABLE", "only its ranges: name, schema.name or OID", NULL,
         &o->table},
        {"hot", 0, CLI_FLAG, NULL, "the busiest first", NULL, &o->hot},
        {"from", 0, CLI_NUMBER, "N", "the node that gives the replica", NULL, &o->from},
        {"to", 0, CLI_NUMBER, "N", "the node that gets it", NULL, &o->to},
        {0},
    };
    const struct cli cli = {PROGRAM, "VERB [options]", describe_verbs(&purpose), table, WORDS_MAX};
    const struct verb *v;
    size_t             used;

    o->from = o->to = o->timeout_us = NOT_GIVEN;
    if (!cli_parse(&cli, argc, argv, &a->words, &a->word_count, exit))
        return NULL;
    v = find_verb(a->words, a->word_count, &used, exit);
    if (v == NULL)
        return NULL;
    *exit = CLI_USAGE;
    a->words += used;
    a->word_count -= used;
    if (!has_words_for(v, a->word_count)) {
        cli_usage_error(PROGRAM, "\"%s\" takes %s", v->name,
                        v->arguments[0] != '\0' ? v->arguments : "nothing more");
        return NULL;
    }
    if (!accept_options(v, table + 3))
        return NULL;
    if (o->timeout_us == NOT_GIVEN)
        o->timeout_us = TIMEOUT_US;
    o->format = isatty(STDOUT_FILENO) ? TABLE_FORMAT_TABLE : TABLE_FORMAT_TSV;
    if (format != NULL)
        table_format_parse(format, &o->format);
    o->header = !no_header && (format != NULL || isatty(STDOUT_FILENO));
    return v;
}

int main(int argc, char **argv)
{
    struct admin       a = {0};
    int                exit = CLI_DONE;
    const struct verb *v;
    status             st;

    cli_start();
    cli_use_utf8();
    v = parse(argc, argv, &a, &exit);
    if (v == NULL)
        return exit;
    exit = CLI_DONE;
    a.arena = arena_new(NULL, NULL);
    st = control_open(a.options.http, &a.control);
    if (st_ok(st))
        st = v->run(&a, &exit);
    if (status_code(st) == ST_SYNTAX_ERROR) {
        exit = cli_usage_error(PROGRAM, "%s", status_message(st));
        st_clear(st);
    } else if (!st_ok(st)) {
        exit = cli_fail(PROGRAM, st);
    }
    control_close(a.control);
    arena_free(a.arena);
    return cli_finish(PROGRAM, exit);
}

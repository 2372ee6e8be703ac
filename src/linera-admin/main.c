/* linera-admin: monitors and administers a cluster. man/linera-admin.1 documents its options,
 * output and exit codes. Its verbs are defined in lib/control/operations.def. */
#include "admin.h"

#define OPERATION(handler, ...)            verb_plain,
#define OPERATION_WITH(handler, verb, ...) verb,
#define LOCAL_VERB(verb, ...)              verb,
static verb_fn *const verbs[] = {
#include "control/operations.def"
};

static int run(struct admin *a)
{
    verb_fn *verb = verbs[a->operation - control_operations];
    int      exit = connection_flags_apply(&a->options.connection, PROGRAM, CONNECTION_CONTROL);
    status   st;

    if (exit != CLI_DONE)
        return exit;
    make_url_absolute(a);
    st = control_open(NULL, &a->control);
    if (st_ok(st))
        st = flag_of(a->values, "watch") ? watch_verb(a, verb) : verb(a, &exit);
    control_close(a->control);
    if (st_ok(st))
        return exit;
    exit = report_error(st);
    return is_interrupted() ? CLI_INTERRUPTED : exit;
}

int main(int argc, char **argv)
{
    struct admin a = {.arena = arena_new(NULL, NULL),
                      .values = cJSON_CreateObject(),
                      .read_timeout_us = API_TIMEOUT_US};
    int          exit;

    cli_start();
    cli_start_output();
    if (parse_command(&a, argc, argv, &exit))
        exit = cli_finish(PROGRAM, run(&a));
    cJSON_Delete(a.values);
    arena_free(a.arena);
    return exit;
}

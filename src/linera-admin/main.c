/* linera-admin: the cluster, looked after. Flags, output and exit codes: man/linera-admin.1.
 * Its verbs are those of lib/control/operations.def. */
#include <stdlib.h>

#include "admin.h"
#include "client/credentials.h"

#define OPERATION(handler, ...)            verb_plain,
#define OPERATION_WITH(handler, verb, ...) verb,
#define LOCAL_VERB(verb, ...)              verb,
static verb_fn *const verbs[] = {
#include "control/operations.def"
};

static int run(struct admin *a)
{
    int    exit = CLI_DONE;
    status st;

    if (a->options.certs != NULL)
        setenv(CERTS_VARIABLE, a->options.certs, 1);
    if (a->options.user != NULL)
        setenv(USER_VARIABLE, a->options.user, 1);
    st = control_open(a->options.http, &a->control);
    if (st_ok(st))
        st = verbs[a->operation - control_operations](a, &exit);
    control_close(a->control);
    return st_ok(st) ? exit : report_error(st);
}

int main(int argc, char **argv)
{
    struct admin a = {.arena = arena_new(NULL, NULL), .values = cJSON_CreateObject()};
    int          exit;

    cli_start();
    cli_use_utf8();
    if (parse_command(&a, argc, argv, &exit))
        exit = cli_finish(PROGRAM, run(&a));
    cJSON_Delete(a.values);
    arena_free(a.arena);
    return exit;
}

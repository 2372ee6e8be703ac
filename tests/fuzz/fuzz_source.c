/* Any bytes as what a subscription's source answers to the login and to a query, in the simulator.
 * The client must come to an end. */
#include "base/assert.h"
#include "env/net.h"
#include "env/sim/sim.h"
#include "subscriber/source.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

const unsigned fuzz_seeds = 200;

struct dialogue {
    slice            answers;
    struct listener *listener;
    bool             has_ended;
};

static void must(status st)
{
    ASSERT(st_ok(st));
}

static void server_main(struct env *env, void *dialogue)
{
    const struct dialogue *x = dialogue;
    struct conn           *c;

    must(env_accept(x->listener, &c));
    if (x->answers.size > 0)
        st_clear(conn_write(c, &x->answers, 1, 0));
    conn_drain(c, env_deadline(env, 1000 * 1000));
    conn_close(c);
}

static void client_main(struct env *env, void *dialogue)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct allowed_sources      allowed = {(const char *[]){"n"}, 1};
    struct source_options o = {&allowed, "host=n password=p sslmode=disable", "s", "u", false, 0};
    struct dialogue      *x = dialogue;
    struct source        *s = NULL;
    struct fiber         *server;

    must(env_listen(env, "", 5432, &x->listener));
    must(env_spawn(env, "server", server_main, x, &server));
    st_clear(source_open(env, &o, true, &s));
    if (s != NULL)
        st_clear(source_query(s, a, "q", &(struct source_rows){.width = 2}));
    source_close(s);
    fiber_join(server);
    listener_close(x->listener);
    x->has_ended = true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dialogue x = {.answers = slice_make(data, size)};
    struct sim     *sim = sim_new(1, NULL);

    (void)sim_add_node(sim, "n", client_main, &x);
    (void)sim_run_us(sim, 60 * 1000 * 1000);
    ASSERT(x.has_ended);
    sim_free(sim);
    return 0;
}

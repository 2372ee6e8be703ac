/* What the workloads that change schemas share. */
#include "simulation/schema.h"

enum { LINGER_US = 20 * MS, LINGER_LONG_US = 400 * MS };

static void open_step(struct buf *out)
{
    if (out->size == 0)
        buf_put_u8(out, '[');
    else
        out->data[out->size - 1] = ',';
}

void schema_put_read(struct buf *out, uint64_t key, const char *list)
{
    open_step(out);
    if (list == NULL)
        buf_printf(out, "[\"r\",%llu,null]]", (unsigned long long)key);
    else
        buf_printf(out, "[\"r\",%llu,[%s]]]", (unsigned long long)key, list + (list[0] == ','));
}

void schema_put_append(struct buf *out, uint64_t key, uint64_t value)
{
    open_step(out);
    buf_printf(out, "[\"append\",%llu,%llu]]", (unsigned long long)key, (unsigned long long)value);
}

int schema_new_number(struct client *c)
{
    return (int)++c->work->counter;
}

const char *schema_any_isolation(struct client *c)
{
    static const char *const levels[] = {"read committed", "repeatable read", "serializable"};

    return levels[client_below(c, ARRAY_LEN(levels))];
}

bool schema_begin(struct client *c, const char *isolation)
{
    c->in_transaction = true;
    return client_run(c, "begin isolation level %s", isolation);
}

void schema_linger(struct client *c)
{
    if (client_below(c, 4) == 0)
        client_sleep(c, client_below(c, client_below(c, 10) == 0 ? LINGER_LONG_US : LINGER_US));
}

/* tpcc: the five transactions of TPC-C (clauses 2.4 to 2.8) in the standard mix, with one round
 * trip per statement.
 *
 * A client is a terminal. Each transaction is a state machine: a function that looks at which
 * statement has just completed, and sends the next one. Rows that the client computes with are read
 * FOR UPDATE, so the transactions are correct at READ COMMITTED and above. */
#include "tpcc.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

enum kind { NEW_ORDER, PAYMENT, ORDER_STATUS, DELIVERY, STOCK_LEVEL };

enum { WAREHOUSES_MAX = 100000, CUSTOMER_C = 259, ITEM_C = 7911, CUSTOMER_DATA_SIZE = 500 };
#define SCALE_MIN 0.01

/* Clause 5.2.5.7. */
static const struct {
    unsigned percent, keying_s, think_mean_s;
} mix[] = {[NEW_ORDER] = {45, 18, 12},
           [PAYMENT] = {43, 3, 12},
           [ORDER_STATUS] = {4, 2, 10},
           [DELIVERY] = {4, 2, 5},
           [STOCK_LEVEL] = {4, 2, 5}};

#define THE_DISTRICT " where d_w_id = $1 and d_id = $2"
#define THE_CUSTOMER " where c_w_id = $1 and c_d_id = $2 and c_id = $3"
#define THE_ORDER    " where o_w_id = $1 and o_d_id = $2 and o_id = $3"
#define ITS_LINES    " where ol_w_id = $1 and ol_d_id = $2 and ol_o_id = $3"
#define PAY                                                                                        \
    "update tpcc_customer set c_balance = c_balance - $4, c_ytd_payment = c_ytd_payment + $4, "    \
    "c_payment_cnt = c_payment_cnt + 1"

#define TPCC_STATEMENTS(X)                                                                         \
    X(READ_TERMS, "select c_discount, c_last, c_credit, w_tax from tpcc_customer "                 \
                  "join tpcc_warehouse on w_id = c_w_id" THE_CUSTOMER)                             \
    X(LOCK_DISTRICT, "select d_next_o_id, d_tax from tpcc_district" THE_DISTRICT " for update")    \
    X(COUNT_ORDER, "update tpcc_district set d_next_o_id = d_next_o_id + 1" THE_DISTRICT)          \
    X(ADD_ORDER, "insert into tpcc_order (o_w_id, o_d_id, o_id, o_c_id, o_entry_d, o_ol_cnt, "     \
                 "o_all_local) values ($1, $2, $3, $4, localtimestamp, $5, $6)")                   \
    X(ADD_NEW_ORDER, "insert into tpcc_new_order (no_w_id, no_d_id, no_o_id) values ($1, $2, $3)") \
    X(READ_ITEM, "select i_price, i_name, i_data from tpcc_item where i_id = $1")                  \
    X(LOCK_STOCK, "select s_quantity, s_dist_01, s_dist_02, s_dist_03, s_dist_04, s_dist_05, "     \
                  "s_dist_06, s_dist_07, s_dist_08, s_dist_09, s_dist_10, s_data from tpcc_stock " \
                  "where s_w_id = $1 and s_i_id = $2 for update")                                  \
    X(TAKE_STOCK, "update tpcc_stock set s_quantity = $3, s_ytd = s_ytd + $4, "                    \
                  "s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + $5 "               \
                  "where s_w_id = $1 and s_i_id = $2")                                             \
    X(ADD_LINE, "insert into tpcc_order_line (ol_w_id, ol_d_id, ol_o_id, ol_number, ol_i_id, "     \
                "ol_supply_w_id, ol_quantity, ol_amount, ol_dist_info) "                           \
                "values ($1, $2, $3, $4, $5, $6, $7, $8, $9)")                                     \
    X(PAY_WAREHOUSE, "update tpcc_warehouse set w_ytd = w_ytd + $2 where w_id = $1")               \
    X(READ_WAREHOUSE, "select w_name, w_street_1, w_street_2, w_city, w_state, w_zip "             \
                      "from tpcc_warehouse where w_id = $1")                                       \
    X(PAY_DISTRICT, "update tpcc_district set d_ytd = d_ytd + $3" THE_DISTRICT)                    \
    X(READ_DISTRICT, "select d_name, d_street_1, d_street_2, d_city, d_state, d_zip "              \
                     "from tpcc_district" THE_DISTRICT)                                            \
    X(FIND_CUSTOMER, "select c_id from tpcc_customer where c_w_id = $1 and c_d_id = $2 "           \
                     "and c_last = $3 order by c_first")                                           \
    X(LOCK_CUSTOMER, "select c_credit, c_first, c_middle, c_last, c_street_1, c_street_2, "        \
                     "c_city, c_state, c_zip, c_phone, c_since, c_credit_lim, c_discount, "        \
                     "c_balance from tpcc_customer" THE_CUSTOMER " for update")                    \
    X(READ_NOTES, "select c_data from tpcc_customer" THE_CUSTOMER)                                 \
    X(PAY_CUSTOMER, PAY THE_CUSTOMER)                                                              \
    X(PAY_WITH_NOTE, PAY ", c_data = $5" THE_CUSTOMER)                                             \
    X(ADD_HISTORY,                                                                                 \
      "insert into tpcc_history (h_c_w_id, h_c_d_id, h_c_id, h_w_id, h_d_id, "                     \
      "h_date, h_amount, h_data) values ($1, $2, $3, $4, $5, localtimestamp, $6, $7)")             \
    X(READ_BALANCE, "select c_balance, c_first, c_middle, c_last from tpcc_customer" THE_CUSTOMER) \
    X(LAST_ORDER, "select o_id, o_entry_d, o_carrier_id from tpcc_order where o_w_id = $1 "        \
                  "and o_d_id = $2 and o_c_id = $3 order by o_id desc limit 1")                    \
    X(READ_LINES, "select ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d "         \
                  "from tpcc_order_line" ITS_LINES)                                                \
    X(LOCK_OLDEST, "select no_o_id from tpcc_new_order where no_w_id = $1 and no_d_id = $2 "       \
                   "order by no_o_id limit 1 for update")                                          \
    X(DROP_NEW_ORDER,                                                                              \
      "delete from tpcc_new_order where no_w_id = $1 and no_d_id = $2 and no_o_id = $3")           \
    X(READ_ORDER, "select o_c_id from tpcc_order" THE_ORDER)                                       \
    X(SET_CARRIER, "update tpcc_order set o_carrier_id = $4" THE_ORDER)                            \
    X(DELIVER_LINES, "update tpcc_order_line set ol_delivery_d = localtimestamp" ITS_LINES)        \
    X(SUM_LINES, "select sum(ol_amount) from tpcc_order_line" ITS_LINES)                           \
    X(CHARGE_CUSTOMER, "update tpcc_customer set c_balance = c_balance + $4, "                     \
                       "c_delivery_cnt = c_delivery_cnt + 1" THE_CUSTOMER)                         \
    X(NEXT_ORDER, "select d_next_o_id from tpcc_district" THE_DISTRICT)                            \
    X(COUNT_LOW_STOCK, "select count(distinct s_i_id) from tpcc_order_line join tpcc_stock "       \
                       "on s_w_id = ol_w_id and s_i_id = ol_i_id where ol_w_id = $1 "              \
                       "and ol_d_id = $2 and ol_o_id >= $3 and ol_o_id < $4 and s_quantity < $5")

enum step {
#define X(name, sql) name,
    TPCC_STATEMENTS(X)
#undef X
        BEGIN,
    COMMIT,
    ROLLBACK
};

static const struct statement statements[] = {
#define X(name, sql) {"tpcc_" #name, sql},
    TPCC_STATEMENTS(X)
#undef X
};

struct tpcc {
    struct tpcc_size size;
    int64_t          orders_before; /* of all districts */
    int64_t          orders_acknowledged;
};

struct line {
    int64_t item, warehouse, quantity;
};

struct customer {
    int64_t warehouse, district, id;
    char    name[TPCC_NAME_SIZE]; /* if not empty, `id` is looked up by it */
};

struct terminal {
    uint64_t think_us; /* after the transaction that was chosen last */

    /* The input, which a retry repeats. */
    int64_t         warehouse, district;
    struct customer customer;
    struct line     lines[TPCC_LINES_MAX];
    int64_t         line_count;
    int64_t         amount_cents, carrier, threshold;

    /* The state of the current attempt. */
    enum step sent;
    int64_t   order, line, price_cents;
    char      info[25]; /* for a line or the history */
    char      notes[CUSTOMER_DATA_SIZE + 1];
    char      lists[3][TPCC_LINES_MAX * 12 + 2]; /* --procedures: the lines, as arrays */
};

/* One step of a transaction. */
struct txn_step {
    struct tpcc     *tpcc;
    struct terminal *t;
    const PGresult  *rows;
    struct batch    *out;
};

static bool tpcc_accept(const struct options *o)
{
    if (o->warehouses == 0 || (o->warehouses > WAREHOUSES_MAX && o->warehouses != NOT_GIVEN))
        cli_usage_error(PROGRAM, "--warehouses must be from 1 to %d", WAREHOUSES_MAX);
    else if (o->scale_factor < SCALE_MIN || o->scale_factor > 1)
        cli_usage_error(PROGRAM, "--scale must be from %g to 1", SCALE_MIN);
    else if (o->think && o->rate > 0)
        cli_usage_error(PROGRAM, "--think and --rate cannot be used together: both set the pace");
    else
        return true;
    return false;
}

static status count_orders(PGconn *conn, int64_t *out)
{
    return query_numbers(conn, "select sum(d_next_o_id) from tpcc_district", out, 1);
}

static status tpcc_open(struct bench *b, PGconn *conn)
{
    struct tpcc *t;
    int64_t      found[4];

    /* Init loads the order lines last. */
    TRY_RETURN(
        query_numbers(conn,
                      "select (select max(w_id) from tpcc_warehouse), "
                      "(select max(c_id) from tpcc_customer where c_w_id = 1 and c_d_id = 1), "
                      "(select max(i_id) from tpcc_item), "
                      "(select max(ol_w_id) from tpcc_order_line)",
                      found, 4));
    if (found[0] < 1 || found[1] < 1 || found[2] < 1 || found[3] != found[0])
        return status_hint(status_new(ST_WRONG_STATE, "the tables of tpcc are incomplete"),
                           "fill them with \"linera-bench init tpcc --drop\"");
    t = heap_must_alloc(NULL, 1, sizeof *t);
    b->state = t;
    t->size.warehouses = (int64_t)MIN((uint64_t)found[0], b->options->warehouses);
    t->size.customers = found[1];
    t->size.items = found[2];
    if (b->options->procedures)
        TRY_RETURN(tpcc_create_procedures(conn));
    return count_orders(conn, &t->orders_before);
}

/* ---- the input of a transaction ---- */

static bool chance(struct prng *prng, unsigned percent)
{
    return prng_below(prng, 100) < percent;
}

/* A terminal keeps its home warehouse. If there are fewer terminals than warehouses, the warehouses
 * are divided among them. */
static int64_t home_warehouse(const struct tpcc_size *size, struct prng *prng, int64_t terminal,
                              int64_t terminals)
{
    int64_t first = terminal % size->warehouses;

    return 1 + first +
           terminals * tpcc_between(prng, 0, (size->warehouses - 1 - first) / terminals);
}

static int64_t other_warehouse(const struct tpcc_size *size, struct prng *prng, int64_t home)
{
    if (size->warehouses == 1)
        return home;
    return (home - 1 + tpcc_between(prng, 1, size->warehouses - 1)) % size->warehouses + 1;
}

/* Sorted by item, so that two orders never deadlock on each other's stock. */
static void choose_lines(struct terminal *t, const struct tpcc_size *size, struct prng *prng)
{
    t->line_count = tpcc_between(prng, TPCC_LINES_MIN, TPCC_LINES_MAX);
    for (int64_t i = 0; i < t->line_count; i++) {
        struct line l;
        int64_t     at = i;

        l.item = tpcc_nurand(prng, 8191, ITEM_C, 1, size->items);
        l.warehouse = chance(prng, 1) ? other_warehouse(size, prng, t->warehouse) : t->warehouse;
        l.quantity = tpcc_between(prng, 1, 10);
        for (; at > 0; at--) {
            const struct line *before = &t->lines[at - 1];

            if (before->item != l.item ? before->item < l.item : before->warehouse <= l.warehouse)
                break;
            t->lines[at] = *before;
        }
        t->lines[at] = l;
    }
    if (chance(prng, 1)) /* an invalid item, which rolls the order back */
        t->lines[t->line_count - 1].item = size->items + 1;
}

static void choose_customer(struct terminal *t, enum kind kind, const struct tpcc_size *size,
                            struct prng *prng)
{
    struct customer *c = &t->customer;

    *c = (struct customer){.warehouse = t->warehouse, .district = t->district};
    if (kind == PAYMENT && chance(prng, 15)) {
        c->warehouse = other_warehouse(size, prng, t->warehouse);
        c->district = tpcc_between(prng, 1, TPCC_DISTRICTS);
    }
    if (kind != NEW_ORDER && chance(prng, 60))
        tpcc_choose_name(prng, size, c->name);
    else
        c->id = tpcc_nurand(prng, 1023, CUSTOMER_C, 1, size->customers);
}

static enum kind choose_kind(struct prng *prng)
{
    enum kind kind = NEW_ORDER;

    for (uint64_t card = prng_below(prng, 100); card >= mix[kind].percent; kind++)
        card -= mix[kind].percent;
    return kind;
}

/* Clause 5.2.5.4: think times are exponential, and cut off at ten times their mean. */
static uint64_t choose_pause_us(struct terminal *t, enum kind kind, struct prng *prng)
{
    uint64_t pause_us = t->think_us + mix[kind].keying_s * UINT64_C(1000000);

    t->think_us = (uint64_t)(fmin(-log1p(-prng_double(prng)), 10) * mix[kind].think_mean_s * 1e6);
    return pause_us;
}

static void tpcc_choose(struct bench *b, struct prng *prng, struct operation *op)
{
    const struct tpcc      *tpcc = b->state;
    const struct tpcc_size *size = &tpcc->size;
    struct terminal        *t = op->memory;
    enum kind               kind = choose_kind(prng);

    op->kind = kind;
    if (b->options->think)
        op->pause_us = choose_pause_us(t, kind, prng);
    t->warehouse = home_warehouse(size, prng, op->client, (int64_t)b->options->clients);
    t->district = tpcc_between(prng, 1, TPCC_DISTRICTS);
    switch (kind) {
    case NEW_ORDER:
        choose_customer(t, kind, size, prng);
        choose_lines(t, size, prng);
        break;
    case PAYMENT:
        choose_customer(t, kind, size, prng);
        t->amount_cents = tpcc_between(prng, 100, 500000);
        break;
    case ORDER_STATUS:
        choose_customer(t, kind, size, prng);
        break;
    case DELIVERY:
        t->carrier = tpcc_between(prng, 1, 10);
        break;
    case STOCK_LEVEL:
        t->district = op->client / size->warehouses % TPCC_DISTRICTS + 1;
        t->threshold = tpcc_between(prng, 10, 20);
        break;
    }
}

/* ---- sending statements and reading their results ---- */

static struct call *send_numbers(struct txn_step *u, enum step step, const int64_t *numbers,
                                 size_t count)
{
    struct call *c = batch_add_call(u->out, &statements[step]);

    u->t->sent = step;
    for (size_t i = 0; i < count; i++)
        call_add_number(c, numbers[i]);
    return c;
}

#define SEND(u, step, ...)                                                                         \
    send_numbers(u, step, (const int64_t[]){__VA_ARGS__},                                          \
                 sizeof((const int64_t[]){__VA_ARGS__}) / sizeof(int64_t))

static void send_control(struct txn_step *u, enum step step)
{
    u->t->sent = step;
    batch_add_call(u->out, step == BEGIN    ? &statement_begin
                           : step == COMMIT ? &statement_commit
                                            : &statement_rollback);
}

static struct call *send_for_customer(struct txn_step *u, enum step step)
{
    const struct customer *c = &u->t->customer;

    return SEND(u, step, c->warehouse, c->district, c->id);
}

static struct call *send_for_order(struct txn_step *u, enum step step)
{
    return SEND(u, step, u->t->warehouse, u->t->district, u->t->order);
}

/* `then` is the statement to send once the customer's ID is known. */
static void send_to_find_customer(struct txn_step *u, enum step then)
{
    const struct customer *c = &u->t->customer;

    if (c->name[0] == '\0')
        send_for_customer(u, then);
    else
        call_add_literal(SEND(u, FIND_CUSTOMER, c->warehouse, c->district), c->name);
}

static const char *text_at(const struct txn_step *u, int column)
{
    return PQgetvalue(u->rows, 0, column);
}

static int64_t first_number(const struct txn_step *u)
{
    return strtoll(text_at(u, 0), NULL, 10);
}

static int64_t first_cents(const struct txn_step *u)
{
    return llround(strtod(text_at(u, 0), NULL) * 100);
}

/* Among the customers with a given name, the middle one is selected. */
static void take_middle_customer(struct txn_step *u)
{
    u->t->customer.id = strtoll(PQgetvalue(u->rows, (PQntuples(u->rows) - 1) / 2, 0), NULL, 10);
}

/* ---- the transactions ---- */

static bool is_all_local(const struct terminal *t)
{
    for (int64_t i = 0; i < t->line_count; i++) {
        if (t->lines[i].warehouse != t->warehouse)
            return false;
    }
    return true;
}

static void order_line(struct txn_step *u)
{
    struct terminal   *t = u->t;
    const struct line *l = &t->lines[t->line];
    struct call       *c;
    int64_t            left;

    switch (t->sent) {
    case READ_ITEM:
        if (PQntuples(u->rows) == 0) {
            send_control(u, ROLLBACK);
            break;
        }
        t->price_cents = first_cents(u);
        SEND(u, LOCK_STOCK, l->warehouse, l->item);
        break;
    case LOCK_STOCK:
        left = first_number(u) - l->quantity;
        snprintf(t->info, sizeof t->info, "%s", text_at(u, (int)t->district));
        SEND(u, TAKE_STOCK, l->warehouse, l->item, left >= 10 ? left : left + 91, l->quantity,
             l->warehouse != t->warehouse);
        break;
    case TAKE_STOCK:
        c = SEND(u, ADD_LINE, t->warehouse, t->district, t->order, t->line + 1, l->item,
                 l->warehouse, l->quantity);
        call_add_cents(c, l->quantity * t->price_cents);
        call_add_literal(c, t->info);
        break;
    default:
        if (++t->line < t->line_count)
            SEND(u, READ_ITEM, t->lines[t->line].item);
        else
            send_control(u, COMMIT);
        break;
    }
}

static void new_order(struct txn_step *u)
{
    struct terminal *t = u->t;

    switch (t->sent) {
    case BEGIN:
        send_for_customer(u, READ_TERMS);
        break;
    case READ_TERMS:
        SEND(u, LOCK_DISTRICT, t->warehouse, t->district);
        break;
    case LOCK_DISTRICT:
        t->order = first_number(u);
        SEND(u, COUNT_ORDER, t->warehouse, t->district);
        break;
    case COUNT_ORDER:
        SEND(u, ADD_ORDER, t->warehouse, t->district, t->order, t->customer.id, t->line_count,
             is_all_local(t));
        break;
    case ADD_ORDER:
        send_for_order(u, ADD_NEW_ORDER);
        break;
    case ADD_NEW_ORDER:
        t->line = 0;
        SEND(u, READ_ITEM, t->lines[0].item);
        break;
    default:
        order_line(u);
        break;
    }
}

/* For a customer with bad credit, a note of each payment is prepended to the older ones. */
static void pay_with_note(struct txn_step *u)
{
    struct terminal *t = u->t;
    struct call     *c = send_for_customer(u, PAY_WITH_NOTE);
    int              size;

    size = snprintf(t->notes, sizeof t->notes, "%d %d %d %d %d %.2f|", (int)t->customer.id,
                    (int)t->customer.district, (int)t->customer.warehouse, (int)t->district,
                    (int)t->warehouse, (double)t->amount_cents / 100);
    snprintf(t->notes + size, sizeof t->notes - (size_t)size, "%s", text_at(u, 0));
    call_add_cents(c, t->amount_cents);
    call_add_literal(c, t->notes);
}

static void payment(struct txn_step *u)
{
    struct terminal *t = u->t;
    struct call     *c;
    size_t           size;

    switch (t->sent) {
    case BEGIN:
        call_add_cents(SEND(u, PAY_WAREHOUSE, t->warehouse), t->amount_cents);
        break;
    case PAY_WAREHOUSE:
        SEND(u, READ_WAREHOUSE, t->warehouse);
        break;
    case READ_WAREHOUSE:
        snprintf(t->info, sizeof t->info, "%.10s    ", text_at(u, 0));
        call_add_cents(SEND(u, PAY_DISTRICT, t->warehouse, t->district), t->amount_cents);
        break;
    case PAY_DISTRICT:
        SEND(u, READ_DISTRICT, t->warehouse, t->district);
        break;
    case READ_DISTRICT:
        size = strlen(t->info);
        snprintf(t->info + size, sizeof t->info - size, "%s", text_at(u, 0));
        send_to_find_customer(u, LOCK_CUSTOMER);
        break;
    case FIND_CUSTOMER:
        take_middle_customer(u);
        send_for_customer(u, LOCK_CUSTOMER);
        break;
    case LOCK_CUSTOMER:
        if (strcmp(text_at(u, 0), "BC") == 0)
            send_for_customer(u, READ_NOTES);
        else
            call_add_cents(send_for_customer(u, PAY_CUSTOMER), t->amount_cents);
        break;
    case READ_NOTES:
        pay_with_note(u);
        break;
    case PAY_CUSTOMER:
    case PAY_WITH_NOTE:
        c = send_for_customer(u, ADD_HISTORY);
        call_add_number(c, t->warehouse);
        call_add_number(c, t->district);
        call_add_cents(c, t->amount_cents);
        call_add_literal(c, t->info);
        break;
    default:
        send_control(u, COMMIT);
        break;
    }
}

static void order_status(struct txn_step *u)
{
    switch (u->t->sent) {
    case BEGIN:
        send_to_find_customer(u, READ_BALANCE);
        break;
    case FIND_CUSTOMER:
        take_middle_customer(u);
        send_for_customer(u, READ_BALANCE);
        break;
    case READ_BALANCE:
        send_for_customer(u, LAST_ORDER);
        break;
    case LAST_ORDER:
        u->t->order = first_number(u);
        send_for_order(u, READ_LINES);
        break;
    default:
        send_control(u, COMMIT);
        break;
    }
}

static void deliver_in_next_district(struct txn_step *u)
{
    if (++u->t->district <= TPCC_DISTRICTS)
        SEND(u, LOCK_OLDEST, u->t->warehouse, u->t->district);
    else
        send_control(u, COMMIT);
}

/* All ten districts in one transaction, while the terminal waits. */
static void delivery(struct txn_step *u)
{
    struct terminal *t = u->t;

    switch (t->sent) {
    case BEGIN:
        t->district = 0;
        deliver_in_next_district(u);
        break;
    case LOCK_OLDEST:
        if (PQntuples(u->rows) == 0) {
            deliver_in_next_district(u);
            break;
        }
        t->order = first_number(u);
        send_for_order(u, DROP_NEW_ORDER);
        break;
    case DROP_NEW_ORDER:
        send_for_order(u, READ_ORDER);
        break;
    case READ_ORDER:
        t->customer = (struct customer){t->warehouse, t->district, first_number(u), ""};
        call_add_number(send_for_order(u, SET_CARRIER), t->carrier);
        break;
    case SET_CARRIER:
        send_for_order(u, DELIVER_LINES);
        break;
    case DELIVER_LINES:
        send_for_order(u, SUM_LINES);
        break;
    case SUM_LINES:
        call_add_cents(send_for_customer(u, CHARGE_CUSTOMER), first_cents(u));
        break;
    default:
        deliver_in_next_district(u);
        break;
    }
}

static void stock_level(struct txn_step *u)
{
    struct terminal *t = u->t;

    switch (t->sent) {
    case BEGIN:
        SEND(u, NEXT_ORDER, t->warehouse, t->district);
        break;
    case NEXT_ORDER:
        t->order = first_number(u);
        SEND(u, COUNT_LOW_STOCK, t->warehouse, t->district, t->order - 20, t->order, t->threshold);
        break;
    default:
        send_control(u, COMMIT);
        break;
    }
}

/* Only an invalid item and a district without new orders may return no row. */
static bool lacks_row(const struct txn_step *u)
{
    const struct terminal *t = u->t;

    if (u->rows == NULL || PQntuples(u->rows) > 0 || t->sent == LOCK_OLDEST)
        return false;
    return t->sent != READ_ITEM || t->lines[t->line].item <= u->tpcc->size.items;
}

static bool tpcc_next(struct bench *b, struct operation *op, const PGresult *rows,
                      struct batch *out)
{
    static void (*const transactions[])(struct txn_step *) = {new_order, payment, order_status,
                                                              delivery, stock_level};
    struct txn_step u = {.tpcc = b->state, .t = op->memory, .rows = rows, .out = out};

    if (op->step == 0) {
        send_control(&u, BEGIN);
    } else if (u.t->sent == COMMIT || u.t->sent == ROLLBACK) {
        u.tpcc->orders_acknowledged += op->kind == NEW_ORDER && u.t->sent == COMMIT;
        return false;
    } else if (lacks_row(&u)) {
        bench_violation(b, "in district %" PRId64 " of warehouse %" PRId64 ", no row for \"%s\"",
                        u.t->district, u.t->warehouse, statements[u.t->sent].sql);
        send_control(&u, ROLLBACK);
    } else {
        transactions[op->kind](&u);
    }
    return true;
}

/* ---- the same as procedures: one round trip per transaction ---- */

static const struct statement calls[] = {
    [NEW_ORDER] = {"tpcc_new_order", "call tpcc_new_order($1, $2, $3, $4, $5, $6, $7, null)"},
    [PAYMENT] = {"tpcc_payment", "call tpcc_payment($1, $2, $3, $4, $5, $6, $7, null)"},
    [ORDER_STATUS] = {"tpcc_order_status", "call tpcc_order_status($1, $2, $3, $4, null)"},
    [DELIVERY] = {"tpcc_delivery", "call tpcc_delivery($1, $2, null)"},
    [STOCK_LEVEL] = {"tpcc_stock_level", "call tpcc_stock_level($1, $2, $3, null)"},
};

static void put_lines(struct call *c, struct terminal *t)
{
    for (size_t k = 0; k < ARRAY_LEN(t->lists); k++) {
        char *list = t->lists[k];
        int   size = 0;

        for (const struct line *l = t->lines; l < t->lines + t->line_count; l++)
            size += snprintf(list + size, sizeof t->lists[k] - (size_t)size, "%c%d",
                             size == 0 ? '{' : ',',
                             (int)(k == 0   ? l->item
                                   : k == 1 ? l->warehouse
                                            : l->quantity));
        memcpy(list + size, "}", 2);
        call_add_literal(c, list);
    }
}

static void put_customer(struct call *c, const struct customer *customer)
{
    call_add_number(c, customer->warehouse);
    call_add_number(c, customer->district);
    call_add_number(c, customer->id);
    call_add_literal(c, customer->name);
}

static void put_arguments(struct call *c, enum kind kind, struct terminal *t)
{
    if (kind != ORDER_STATUS) {
        call_add_number(c, t->warehouse);
        call_add_number(c, kind == DELIVERY ? t->carrier : t->district);
    }
    if (kind == NEW_ORDER) {
        call_add_number(c, t->customer.id);
        call_add_number(c, is_all_local(t));
        put_lines(c, t);
    }
    if (kind == PAYMENT || kind == ORDER_STATUS)
        put_customer(c, &t->customer);
    if (kind == PAYMENT)
        call_add_cents(c, t->amount_cents);
    if (kind == STOCK_LEVEL)
        call_add_number(c, t->threshold);
}

static bool tpcc_call(struct bench *b, struct operation *op, const PGresult *rows,
                      struct batch *out)
{
    struct tpcc     *tpcc = b->state;
    struct terminal *t = op->memory;

    if (op->step == 0) {
        put_arguments(batch_add_call(out, &calls[op->kind]), op->kind, t);
        return true;
    }
    if (rows != NULL && PQntuples(rows) == 1 && strcmp(PQgetvalue(rows, 0, 0), "t") == 0)
        tpcc->orders_acknowledged += op->kind == NEW_ORDER;
    else if (op->kind != NEW_ORDER || t->lines[t->line_count - 1].item <= tpcc->size.items)
        bench_violation(b,
                        "in district %" PRId64 " of warehouse %" PRId64 ", %s did not find a row",
                        t->district, t->warehouse, calls[op->kind].name);
    return false;
}

static status tpcc_check(struct bench *b, PGconn *conn)
{
    const struct tpcc *t = b->state;
    int64_t            orders;

    TRY_RETURN(count_orders(conn, &orders));
    if (orders - t->orders_before < t->orders_acknowledged)
        bench_violation(b, "%" PRId64 " orders were acknowledged, but the districts count %" PRId64,
                        t->orders_acknowledged, orders - t->orders_before);
    return tpcc_check_conditions(b, conn, &t->size);
}

#define TPCC_WORKLOAD(all_statements, next_step)                                                   \
    {                                                                                              \
        .name = "tpcc",                                                                            \
        .kinds = {"new_order", "payment", "order_status", "delivery", "stock_level"},              \
        .per_minute = "tpmC", .tables = {"tpcc_item",  "tpcc_warehouse", "tpcc_district",          \
                                         "tpcc_stock", "tpcc_customer",  "tpcc_history",           \
                                         "tpcc_order", "tpcc_new_order", "tpcc_order_line"},       \
        .statements = (all_statements), .statement_count = ARRAY_LEN(all_statements),              \
        .client_memory_size = sizeof(struct terminal), .accept = tpcc_accept,                      \
        .create = tpcc_create, .open = tpcc_open, .close = workload_free_state,                    \
        .choose = tpcc_choose, .next = (next_step), .check = tpcc_check,                           \
    }

const struct workload tpcc_workload = TPCC_WORKLOAD(statements, tpcc_next);
const struct workload tpcc_procedures_workload = TPCC_WORKLOAD(calls, tpcc_call);

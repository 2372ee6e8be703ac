#include "dump/tabular/field.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/ascii.h"
#include "dump/tabular/text.h"

enum { COUNTED_VALUES = 1000, PHONE_DIGITS = 7, MICROSECOND_DIGITS = 6 };
/* A spreadsheet displays a number of 12 or more digits with only 6, and saves what it displays. */
enum { SHORTENED_FROM = 11, SHORTENED_TO = 6 };

#define MASK(fact)  (UINT64_C(1) << (fact))
#define KIND_FACTS  (MASK(FACT_BOOLEAN) | MASK(FACT_CLOCK) | MASK(FACT_NUMBER) | MASK(FACT_DATE))
#define EITHER_MARK (MASK(FACT_EITHER_POINT) | MASK(FACT_EITHER_COMMA))

_Static_assert(FACT_COUNT <= 64, "facts are the bits of a uint64_t");

#define GUESS(name, role_, digits_)                                                                \
    {                                                                                              \
        .type = (name), .type_class = (role_), .digits = (digits_)                                 \
    }
static const struct target as_text = GUESS("text", TYPE_CLASS_TEXT, DIGITS_ANY),
                           as_jsonb = GUESS("jsonb", TYPE_CLASS_JSON, DIGITS_ANY),
                           as_boolean = GUESS("boolean", TYPE_CLASS_OTHER, DIGITS_ANY),
                           as_time = GUESS("time", TYPE_CLASS_OTHER, DIGITS_ANY),
                           as_bigint = GUESS("bigint", TYPE_CLASS_INTEGER, DIGITS_ANY),
                           as_numeric = GUESS("numeric", TYPE_CLASS_NUMERIC, DIGITS_ANY),
                           as_date = GUESS("date", TYPE_CLASS_DATE, DIGITS_ANY),
                           as_timestamp =
                               GUESS("timestamp", TYPE_CLASS_TIMESTAMP, MICROSECOND_DIGITS),
                           as_timestamptz =
                               GUESS("timestamptz", TYPE_CLASS_TIMESTAMPTZ, MICROSECOND_DIGITS);

static bool has(const struct field *f, enum fact fact)
{
    return (f->facts & MASK(fact)) != 0;
}

static bool is_number_class(enum type_class type_class)
{
    return type_class >= TYPE_CLASS_INTEGER && type_class <= TYPE_CLASS_MONEY;
}

static bool is_date_class(enum type_class type_class)
{
    return type_class >= TYPE_CLASS_DATE && type_class <= TYPE_CLASS_TIMESTAMPTZ;
}

/* Returns whether any of the facts is new. */
static bool learn(struct field *f, uint64_t facts)
{
    uint64_t fresh = facts & ~f->facts;

    if (LIKELY(fresh == 0))
        return false;
    struct example example = {f->value.line, text_shown(f->arena, f->value.cell->text)};
    for (int i = 0; i < FACT_COUNT; i++)
        if (fresh & MASK(i))
            f->examples[i] = example;
    f->facts |= fresh;
    return true;
}

/* ---- observing ---- */

static bool is_null_word(slice text)
{
    static const char *const words[] = {"null", "na", "n/a", "#n/a", "none", "\\n"};

    if (text.size > 4 || strchr("nN#\\", text.data[0]) == NULL)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (ascii_eq_any_case(text, words[i]))
            return true;
    return false;
}

/* Unlike NULL and #N/A, these also occur as codes and categories. */
static bool is_ambiguous_null_word(slice text)
{
    return ascii_eq_any_case(text, "na") || ascii_eq_any_case(text, "n/a") ||
           ascii_eq_any_case(text, "none");
}

static bool is_boolean(slice text)
{
    return ascii_eq_any_case(text, "true") || ascii_eq_any_case(text, "false");
}

enum text_class classify_text(slice text)
{
    struct number n;
    struct date   d;

    text = text_trim(text);
    if (text.size == 0 || is_null_word(text))
        return LOOKS_EMPTY;
    if (number_read(text, '.', &n) || number_read(text, ',', &n))
        return text.size == 4 && n.whole_digits == 4 &&
                       (memcmp(text.data, "19", 2) == 0 || memcmp(text.data, "20", 2) == 0)
                   ? LOOKS_PERIOD
                   : LOOKS_TYPED;
    if (date_read(text, &d))
        return LOOKS_PERIOD;
    return is_boolean(text) || date_is_clock(text) ? LOOKS_TYPED : LOOKS_TEXT;
}

static bool has_leading_zero(const struct number *n)
{
    return n->whole_digits > 1 && n->whole.data[0] == '0';
}

static uint64_t number_facts(const struct number *n)
{
    bool has_plus = n->sign == '+' && !n->has_mark;
    bool is_phone = has_plus && n->whole_digits >= PHONE_DIGITS;

    return MASK(n->is_code || has_plus ? FACT_CODE : FACT_NUMBER) |
           (number_is_bigint(n) ? 0 : MASK(FACT_FRACTION)) |
           (has_leading_zero(n) || is_phone ? MASK(FACT_ZEROS) : 0);
}

/* `text` is a number. An element of a list has no leading zero. */
static uint64_t list_facts(slice text, const struct number *n)
{
    if (!n->has_mark && n->group == 0)
        return 0;
    for (size_t i = text.data[0] == '-'; i < text.size; i++) {
        bool starts_element = i > 0 && text.data[i - 1] == ',' && i + 1 < text.size;

        if ((!ascii_is_digit(text.data[i]) && text.data[i] != ',') ||
            (starts_element && text.data[i] == '0'))
            return MASK(FACT_NO_LIST);
    }
    return MASK(FACT_LIST);
}

/* These return the facts that the value establishes, or 0 if it is not of their kind. */

static uint64_t parse_number(struct value *v, char mark)
{
    struct number *n = &v->number, other;

    if (mark != 0)
        return number_read(v->text, mark, n) ? number_facts(n) : 0;
    if (!number_read(v->text, '.', n))
        return number_read(v->text, ',', n) ? number_facts(n) | MASK(FACT_COMMA) : 0;
    if (!n->has_mark && n->group != ',')
        return number_facts(n);
    v->has_two_marks = (n->has_mark ? n->fraction.size == 3 : n->whole_digits <= 6) &&
                       number_read(v->text, ',', &other);
    if (v->has_two_marks)
        return MASK(FACT_NUMBER) | MASK(n->has_mark ? FACT_EITHER_POINT : FACT_EITHER_COMMA);
    return number_facts(n) | MASK(FACT_POINT);
}

/* -$1,234.50, as the server writes money. */
static uint64_t parse_dollars(struct value *v)
{
    bool is_negative = slice_starts_with(v->text, SLICE_LIT("-$"));

    if ((!is_negative && v->text.data[0] != '$') ||
        !number_read(slice_from(v->text, is_negative ? 2 : 1), '.', &v->number) ||
        v->number.sign != 0)
        return 0;
    v->number.sign = is_negative ? '-' : 0;
    return MASK(FACT_NUMBER);
}

static uint64_t observe_number(struct field *f)
{
    struct value *v = &f->value;
    bool          is_json = v->cell->kind == CELL_NUMBER;
    uint64_t      facts = 0;

    v->has_two_marks = false;
    if (f->given != NULL || v->cell->kind != CELL_STRING)
        facts = parse_number(v, is_json ? '.' : f->options->decimal_mark);
    if (facts == 0 && f->given != NULL && f->given->type_class == TYPE_CLASS_MONEY)
        facts = parse_dollars(v);
    if (facts != 0) {
        v->kind = VALUE_NUMBER;
        facts |= f->given == NULL ? list_facts(v->text, &v->number) : 0;
    } else if (number_special(v->text) != NULL) {
        v->kind = VALUE_SPECIAL;
        facts = MASK(slice_eq_cstr(v->text, number_special(v->text)) ? FACT_SPECIAL : FACT_CODE) |
                MASK(FACT_FRACTION);
    }
    return is_json && facts != 0 ? (facts & ~MASK(FACT_CODE)) | MASK(FACT_NUMBER) : facts;
}

static uint64_t find_order(struct value *v, enum part_order given)
{
    const struct date *d = &v->date;

    v->order = given != ORDER_UNKNOWN ? given : d->fixed;
    if (d->has_short_year && given == ORDER_UNKNOWN)
        return date_fits(d, ORDER_DMY) || date_fits(d, ORDER_MDY) || date_fits(d, ORDER_YMD)
                   ? MASK(FACT_DATE) | MASK(FACT_SHORT_YEAR)
                   : 0;
    if (v->order != ORDER_UNKNOWN)
        return date_fits(d, v->order) &&
                       (v->order != ORDER_YMD || d->fixed != ORDER_UNKNOWN || d->has_short_year)
                   ? MASK(FACT_DATE)
                   : 0;
    bool is_dmy = date_fits(d, ORDER_DMY), is_mdy = date_fits(d, ORDER_MDY);
    if (is_dmy && is_mdy && d->parts[0] != d->parts[1])
        return MASK(FACT_DATE) | MASK(FACT_EITHER_ORDER);
    v->order = is_dmy ? ORDER_DMY : ORDER_MDY;
    if (is_dmy == is_mdy)
        return is_dmy ? MASK(FACT_DATE) : 0;
    return MASK(FACT_DATE) | MASK(is_dmy ? FACT_DMY : FACT_MDY);
}

static uint64_t observe_date(struct field *f)
{
    struct value *v = &f->value;

    if (!date_read(v->text, &v->date) &&
        (f->given == NULL || !date_read_compact(v->text, &v->date)))
        return 0;
    if (f->given == NULL && f->options->date_order == ORDER_UNKNOWN && v->date.fixed == ORDER_YMD &&
        !v->date.has_time && v->text.data[4] == '.')
        return 0; /* 2023.1.2 may be a version number */
    uint64_t facts = find_order(v, f->options->date_order);
    if (facts == 0)
        return 0;
    v->kind = VALUE_DATE;
    return facts | (v->date.has_time ? MASK(FACT_TIME) : 0) |
           MASK(v->date.zone.size > 0 ? FACT_ZONE : FACT_NO_ZONE);
}

static uint64_t observe_any(struct field *f)
{
    const struct value *v = &f->value;
    bool                is_date_first = has(f, FACT_DATE);
    uint64_t            facts = is_date_first ? observe_date(f) : 0;

    if (facts != 0 || (facts = observe_number(f)) != 0 ||
        (!is_date_first && (facts = observe_date(f)) != 0))
        return facts;
    if (v->cell->kind != CELL_STRING && is_boolean(v->text))
        return MASK(FACT_BOOLEAN);
    return MASK(date_is_clock(v->text) ? FACT_CLOCK : FACT_TEXT);
}

static bool is_chosen_null(const struct field *f, const struct cell *c)
{
    for (size_t i = 0; i < f->options->nulls.count; i++)
        if (slice_eq_cstr(c->text, f->options->nulls.items[i]))
            return true;
    return false;
}

static bool needs_parsing(const struct field *f)
{
    if (f->given != NULL)
        return f->given->type_class != TYPE_CLASS_TEXT;
    return !has(f, FACT_TEXT) || f->typed_count + f->text_count < COUNTED_VALUES;
}

/* $12.50, 12 kg, 5 %: the unit is part of the value, so the column is text. The user gets a
 * note. */
static bool is_quantity(slice text)
{
    enum { SIGN_SIZE_MAX = 4, UNIT_SIZE_MAX = 5 };
    struct number n;

    for (int i = 0; i < SIGN_SIZE_MAX && text.size > 0 && !ascii_is_digit(text.data[0]) &&
                    !ascii_is_letter(text.data[0]);
         i++)
        text = slice_from(text, 1);
    for (int i = 0; i < UNIT_SIZE_MAX && text.size > 0 && !ascii_is_digit(text.data[text.size - 1]);
         i++)
        text.size--;
    return number_read(text, '.', &n) || number_read(text, ',', &n);
}

static uint64_t observe(struct field *f, const struct cell *c)
{
    struct value *v = &f->value;

    if (c->kind == CELL_NESTED || c->kind == CELL_JSON_NULL)
        return MASK(FACT_NESTED);
    if (!needs_parsing(f))
        return 0;
    v->text = text_trim(c->text);
    if (v->text.size == 0 || is_null_word(v->text)) {
        v->kind = v->text.size == 0 ? VALUE_EMPTY : VALUE_NULL_WORD;
        return f->given == NULL && is_ambiguous_null_word(v->text) ? MASK(FACT_NULL_WORD) : 0;
    }
    if (f->given != NULL)
        return is_number_class(f->given->type_class) ? observe_number(f)
               : is_date_class(f->given->type_class) ? observe_date(f)
                                                     : 0;
    uint64_t facts = observe_any(f);
    if (f->typed_count + f->text_count < COUNTED_VALUES)
        ++*(facts == MASK(FACT_TEXT) && (c->kind == CELL_STRING || !is_quantity(v->text))
                ? &f->text_count
                : &f->typed_count);
    return facts;
}

bool field_observe(struct field *f, const struct cell *c, uint64_t line)
{
    f->value.cell = c;
    f->value.line = line;
    f->value.text = c->text;
    f->value.kind = c->kind == CELL_NULL || is_chosen_null(f, c) ? VALUE_NULL : VALUE_TEXT;
    if (f->value.kind == VALUE_NULL)
        return false;
    uint64_t facts = observe(f, c);
    return learn(
        f, facts | (has(f, FACT_FILLED) || text_trim(c->text).size > 0 ? MASK(FACT_FILLED) : 0));
}

/* ---- deciding ---- */

/* The value that forces an inferred field to be text although other values are typed, or NULL. */
static const struct example *find_mismatch(const struct field *f)
{
    uint64_t kinds = f->facts & (KIND_FACTS | (has(f, FACT_NUMBER) ? 0 : MASK(FACT_SPECIAL)));
    const struct example *latest = NULL;

    if (has(f, FACT_TEXT) || has(f, FACT_ZEROS))
        return &f->examples[has(f, FACT_TEXT) ? FACT_TEXT : FACT_ZEROS];
    if (has(f, FACT_CODE) &&
        (kinds != MASK(FACT_NUMBER) ||
         !(has(f, FACT_POINT) || has(f, FACT_COMMA) || f->options->decimal_mark != 0)))
        return &f->examples[FACT_CODE];
    if (kinds == MASK(FACT_SPECIAL))
        return &f->examples[FACT_SPECIAL];
    if (kinds == MASK(FACT_DATE) && has(f, FACT_ZONE))
        kinds = f->facts & (MASK(FACT_ZONE) | MASK(FACT_NO_ZONE));
    for (int i = 0; (kinds & (kinds - 1)) != 0 && i < FACT_COUNT; i++)
        if ((kinds & MASK(i)) != 0 && (latest == NULL || f->examples[i].line > latest->line))
            latest = &f->examples[i];
    return latest;
}

/* A number is a bigint until the decimal mark is known. */
static const struct target *choose_type(const struct field *f, char mark)
{
    if (f->given != NULL)
        return f->given;
    if (has(f, FACT_NESTED))
        return &as_jsonb;
    if ((f->facts & KIND_FACTS) == 0 || find_mismatch(f) != NULL)
        return &as_text;
    if (has(f, FACT_NUMBER))
        return has(f, FACT_FRACTION) || (mark == '.' && has(f, FACT_EITHER_POINT)) ||
                       (mark == ',' && has(f, FACT_EITHER_COMMA))
                   ? &as_numeric
                   : &as_bigint;
    if (has(f, FACT_DATE))
        return has(f, FACT_ZONE) ? &as_timestamptz : has(f, FACT_TIME) ? &as_timestamp : &as_date;
    return has(f, FACT_BOOLEAN) ? &as_boolean : &as_time;
}

/* A choice between two alternatives, each of which one fact can establish. */
struct question {
    enum fact   proofs[2];
    const char *what, *options;
    bool (*concerns)(enum type_class type_class);
};

static const struct question which_mark = {{FACT_POINT, FACT_COMMA},
                                           "decimal marks",
                                           "--decimal point or --decimal comma",
                                           is_number_class};
static const struct question which_order = {{FACT_DMY, FACT_MDY},
                                            "orders of day and month",
                                            "--date-order dmy or --date-order mdy",
                                            is_date_class};

/* The evidence from all fields of a file, for fields that have none of their own. */
struct evidence {
    const struct example *proofs[2];
    bool                  has_no_list; /* a field with a proof has FACT_NO_LIST */
};

static struct evidence gather(const struct question *q, struct field *const *fields, size_t count)
{
    struct evidence e = {0};

    for (size_t i = 0; i < count; i++)
        for (size_t side = 0; side < 2; side++)
            if (has(fields[i], q->proofs[side]) &&
                q->concerns(choose_type(fields[i], 0)->type_class)) {
                e.has_no_list |= has(fields[i], FACT_NO_LIST);
                if (e.proofs[side] == NULL)
                    e.proofs[side] = &fields[i]->examples[q->proofs[side]];
            }
    return e;
}

static status undecided(const struct field *f, const struct example *e, const char *why,
                        const char *options)
{
    return status_hint(status_new(ST_DATA_EXCEPTION, "line %" PRIu64 ", column %s: %s %s", e->line,
                                  f->name, e->shown, why),
                       "specify %s%s", options, f->given == NULL ? ", or --type COLUMN=text" : "");
}

static status check_agreement(const struct question *q, const struct field *f)
{
    const struct example *a = &f->examples[q->proofs[0]], *b = &f->examples[q->proofs[1]];
    char                  why[4 * SHOWN_SIZE_MAX];

    if (!has(f, q->proofs[0]) || !has(f, q->proofs[1]))
        return STATUS_OK;
    snprintf(why, sizeof why, "and %s on line %" PRIu64 " have different %s", b->shown, b->line,
             q->what);
    return undecided(f, a, why, q->options);
}

/* The alternative that the field establishes, or else the only one that other fields establish;
 * otherwise -1. */
static int answer(const struct question *q, const struct field *f, const struct evidence *others,
                  const struct example **borrowed)
{
    *borrowed = NULL;
    if (has(f, q->proofs[0]) || has(f, q->proofs[1]))
        return has(f, q->proofs[1]);
    if ((others->proofs[0] == NULL) == (others->proofs[1] == NULL))
        return -1;
    *borrowed = others->proofs[others->proofs[1] != NULL];
    return others->proofs[1] != NULL;
}

/* Commas between digits make a number only if a value of the column shows it. Where the syntax
 * suggests a decimal comma, another column may show it. */
static bool could_be_lists(const struct field *f, const struct evidence *others, char usual_mark)
{
    return has(f, FACT_LIST) && !has(f, FACT_NO_LIST) && f->options->decimal_mark == 0 &&
           (usual_mark != ',' || others->proofs[0] != NULL || !others->has_no_list);
}

static status choose_mark(struct field *f, const struct evidence *others, char usual_mark,
                          char *out)
{
    bool point_is_usual = usual_mark == '.';

    if (could_be_lists(f, others, usual_mark))
        return undecided(
            f, &f->examples[FACT_LIST],
            "is ambiguous: it could be a list, or contain a decimal mark or a thousands separator",
            which_mark.options);
    TRY_RETURN(check_agreement(&which_mark, f));
    if ((f->facts & EITHER_MARK) == 0)
        return STATUS_OK;
    int side = answer(&which_mark, f, others, &f->mark_evidence);
    if (point_is_usual && !has(f, FACT_POINT) && !has(f, FACT_COMMA) &&
        !has(f, FACT_EITHER_COMMA)) {
        /* Another column cannot turn 1.234 into 1234 where commas separate the cells. */
        side = others->proofs[1] == NULL ? 0 : -1;
        f->mark_evidence = NULL;
    }
    /* Columns can come from different sources, as coordinates and prices do. So another column is
     * no evidence for a thousands separator, except for the quoted "1,234" of a comma-separated
     * file. */
    if (f->mark_evidence != NULL &&
        (side == 1 ? has(f, FACT_EITHER_POINT) : has(f, FACT_EITHER_COMMA) && !point_is_usual))
        side = -1;
    if (side < 0)
        return undecided(
            f, &f->examples[has(f, FACT_EITHER_COMMA) ? FACT_EITHER_COMMA : FACT_EITHER_POINT],
            "is ambiguous: it could contain a decimal mark or a thousands separator",
            which_mark.options);
    *out = side == 0 ? '.' : ',';
    return STATUS_OK;
}

static status choose_order(struct field *f, const struct evidence *others, enum part_order *out)
{
    if (has(f, FACT_SHORT_YEAR))
        return undecided(f, &f->examples[FACT_SHORT_YEAR], "has a two-digit year",
                         "--date-order dmy, mdy or ymd");
    TRY_RETURN(check_agreement(&which_order, f));
    if (!has(f, FACT_EITHER_ORDER))
        return STATUS_OK;
    int side = answer(&which_order, f, others, &f->order_evidence);
    if (side < 0)
        return undecided(f, &f->examples[FACT_EITHER_ORDER],
                         "is ambiguous: either the day or the month could come first",
                         which_order.options);
    *out = side == 0 ? ORDER_DMY : ORDER_MDY;
    return STATUS_OK;
}

status fields_decide(struct field *const *fields, size_t count, char usual_mark, bool *changed)
{
    struct evidence marks = gather(&which_mark, fields, count),
                    orders = gather(&which_order, fields, count);

    for (size_t i = 0; i < count; i++) {
        struct field   *f = fields[i];
        enum type_class type_class = choose_type(f, 0)->type_class;
        char            mark = 0;
        enum part_order order = ORDER_UNKNOWN;

        if (has(f, FACT_NULL_WORD) && type_class != TYPE_CLASS_TEXT &&
            type_class != TYPE_CLASS_JSON)
            return undecided(
                f, &f->examples[FACT_NULL_WORD],
                "is ambiguous: it could be a missing value or text",
                arena_printf(f->arena, "--null %s", f->examples[FACT_NULL_WORD].shown));
        if (is_number_class(type_class))
            TRY_RETURN(choose_mark(f, &marks, usual_mark, &mark));
        if (is_date_class(type_class))
            TRY_RETURN(choose_order(f, &orders, &order));
        const struct target *type = choose_type(f, mark);
        *changed |= type != f->type || (f->mark != 0 && mark != f->mark) ||
                    (f->order != ORDER_UNKNOWN && order != f->order);
        f->type = type;
        f->mark = mark;
        f->order = order;
    }
    return STATUS_OK;
}

/* ---- writing ---- */

static void remark(struct field *f, enum fact fact, bool is_due)
{
    if (is_due)
        learn(f, MASK(fact));
}

static const char *check_rounding(const struct field *f, bool is_rounded)
{
    return is_rounded && !f->options->rounds
               ? "has more digits than the column's type keeps; use --round to round it"
               : NULL;
}

static bool loses_digits(const struct target *type, const struct number *n)
{
    if (type->type_class != TYPE_CLASS_FLOAT)
        return type->digits != DIGITS_ANY && number_scale(n) > type->digits;
    /* A fraction is expected to be approximate, and may have the extra digits that identify a
     * float. */
    return number_precision(n) > type->digits + (n->has_mark ? 3 : 0);
}

static const char *write_number(struct field *f, struct buf *out)
{
    struct value  *v = &f->value;
    struct number *n = &v->number;

    if (v->kind == VALUE_SPECIAL) {
        buf_append_cstr(out, number_special(v->text));
        return NULL;
    }
    if (v->kind != VALUE_NUMBER)
        return "is not a number";
    if (v->has_two_marks && f->mark == ',')
        number_read(v->text, ',', n);
    bool is_whole = f->type->type_class == TYPE_CLASS_INTEGER ||
                    (f->type->type_class == TYPE_CLASS_MONEY && n->has_exponent);
    if (is_whole && number_scale(n) > 0)
        return "is not an integer";
    remark(f, REMARK_GROUPS, n->group != 0 && f->type->type_class != TYPE_CLASS_MONEY);
    remark(f, REMARK_ACCOUNTING, n->is_accounting);
    remark(f, REMARK_ZEROS, has_leading_zero(n));
    remark(f, REMARK_SHORTENED,
           n->exponent >= SHORTENED_FROM && f->type->type_class != TYPE_CLASS_FLOAT &&
               v->cell->kind != CELL_NUMBER && number_precision(n) <= SHORTENED_TO);
    (is_whole ? number_put_whole : number_put)(n, out);
    return check_rounding(f, loses_digits(f->type, n));
}

static bool has_other_digit_than_zero(slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] >= '1' && text.data[i] <= '9')
            return true;
    return false;
}

/* Unambiguous values are passed to the server unchanged: infinity, and ISO dates with a time zone
 * name. */
static bool is_left_to_server(enum type_class type_class, slice text)
{
    struct date d;

    return ascii_eq_any_case(text, "infinity") || ascii_eq_any_case(text, "-infinity") ||
           (type_class == TYPE_CLASS_TIMESTAMPTZ && text.size > 10 &&
            date_read(slice_make(text.data, 10), &d) && d.is_iso);
}

static const char no_date[] = "is not in a recognized date format";

static const char *check_date(struct field *f, enum type_class type_class, const struct date *d)
{
    if (type_class == TYPE_CLASS_DATE &&
        (d->hour + d->minute + d->second > 0 || has_other_digit_than_zero(d->fraction)))
        return "has a time of day, which type date would discard";
    if (type_class == TYPE_CLASS_TIMESTAMP && has_other_digit_than_zero(d->zone))
        return "has a time zone, which type timestamp would discard";
    remark(f, REMARK_CENTURY, d->has_short_year && f->type->inner == TYPE_CLASS_TEXT);
    remark(f, REMARK_UTC, type_class == TYPE_CLASS_TIMESTAMP && d->zone.size > 0);
    remark(f, REMARK_NO_ZONE, type_class == TYPE_CLASS_TIMESTAMPTZ && d->zone.size == 0);
    return check_rounding(
        f, has_other_digit_than_zero(slice_from(d->fraction, (size_t)f->type->digits)));
}

static const char *write_date(struct field *f, struct buf *out)
{
    const struct value *v = &f->value;
    const struct date  *d = &v->date;
    enum type_class     type_class = f->type->type_class;

    if (v->kind != VALUE_DATE) {
        copy_text_put(out, v->text);
        return is_left_to_server(type_class, v->text) ? NULL : no_date;
    }
    const char *fault = check_date(f, type_class, d);
    if (fault != NULL)
        return fault;
    if (d->is_iso)
        buf_append_slice(out, v->text);
    else
        date_put(d, v->order != ORDER_UNKNOWN ? v->order : f->order, out);
    return NULL;
}

/* The server would silently drop a date, a time zone or fractional digits. */
static const char *check_time(struct field *f, enum type_class type_class, slice text)
{
    bool        keeps_zone = type_class == TYPE_CLASS_TIMETZ;
    struct date d;

    if (date_read(text, &d))
        return "has a date, which type time would discard";
    if (!date_read_time(text, &d)) {
        bool is_midnight = slice_eq_cstr(text, "24:00:00") || slice_eq_cstr(text, "24:00");

        /* The server validates time zone names. */
        return is_midnight || (keeps_zone && memchr(text.data, ':', MIN(text.size, 3)) != NULL)
                   ? NULL
                   : "is not in a recognized time format";
    }
    if (!keeps_zone && has_other_digit_than_zero(d.zone))
        return "has a time zone, which type time would discard";
    remark(f, REMARK_UTC, !keeps_zone && d.zone.size > 0);
    remark(f, REMARK_NO_ZONE, keeps_zone && d.zone.size == 0);
    return check_rounding(
        f, has_other_digit_than_zero(slice_from(d.fraction, (size_t)f->type->digits)));
}

static const char *write_time(struct field *f, struct buf *out)
{
    copy_text_put(out, f->value.text);
    return check_time(f, f->type->type_class, f->value.text);
}

static const char *check_element(struct field *f, slice text)
{
    enum type_class type_class = f->type->inner;
    struct date     d;

    if (text.size == 0 || ascii_eq_any_case(text, "null") || ascii_eq_any_case(text, "empty"))
        return NULL;
    if (!is_date_class(type_class))
        return check_time(f, type_class, text);
    if (date_read(text, &d) || date_read_compact(text, &d))
        return check_date(f, type_class, &d);
    return is_left_to_server(type_class, text) ? NULL : no_date;
}

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

/* Checks the dates or times in the text of an array, range or multirange. The syntax is left to the
 * server. Each level of quoting doubles the escapes, so the recursion stays shallow. */
static const char *check_elements(struct field *f, slice text)
{
    SCOPED(buf) struct buf element = {0};
    const char            *fault = NULL;
    bool                   is_quoted = false;

    text = ascii_trim(text);
    if (text.size == 0 || !is_one_of(text.data[0], "{[("))
        return check_element(f, text);

    const char *bounds_end = memchr(text.data, '=', text.size); /* [0:1]={a,b} */
    size_t i = text.data[0] == '[' && bounds_end != NULL ? (size_t)(bounds_end - text.data) + 1 : 0;
    for (; i < text.size && fault == NULL; i++) {
        char c = text.data[i];

        if (i + 1 < text.size &&
            (c == '\\' || (is_quoted && c == '"' && text.data[i + 1] == '"'))) {
            buf_put_u8(&element, (uint8_t)text.data[++i]);
        } else if (c == '"') {
            is_quoted = !is_quoted;
        } else if (is_quoted || !is_one_of(c, "{}[](),")) {
            buf_put_u8(&element, (uint8_t)c);
        } else if (element.size > 0) {
            fault = check_elements(f, buf_slice(&element));
            element.size = 0;
        }
    }
    return fault;
}

static const char *write_for_server(struct field *f, slice text, struct buf *out)
{
    copy_text_put(out, text);
    return f->type->inner != TYPE_CLASS_TEXT ? check_elements(f, text) : NULL;
}

static const char *write_array(struct field *f, struct arena *scratch, struct buf *out)
{
    SCOPED(buf) struct buf text = {0};

    if (json_to_sql_array(f->value.cell->raw, scratch, &text) != NULL)
        return "contains a string that cannot be stored as text";
    return write_for_server(f, buf_slice(&text), out);
}

static bool is_written_as_null(struct field *f)
{
    const struct value *v = &f->value;
    enum type_class     type_class = f->type->type_class;

    if (v->kind == VALUE_NULL || type_class == TYPE_CLASS_TEXT || type_class == TYPE_CLASS_JSON)
        return v->kind == VALUE_NULL ||
               (type_class == TYPE_CLASS_TEXT && v->cell->kind == CELL_JSON_NULL) ||
               (type_class == TYPE_CLASS_JSON && v->kind == VALUE_EMPTY &&
                v->cell->kind != CELL_STRING);
    remark(f, REMARK_NULL_WORD, v->kind == VALUE_NULL_WORD);
    return v->kind == VALUE_EMPTY || v->kind == VALUE_NULL_WORD || v->cell->kind == CELL_JSON_NULL;
}

const char *field_write(struct field *f, struct arena *scratch, struct buf *out)
{
    const struct cell *c = f->value.cell;
    enum type_class    type_class = f->type->type_class;
    const char        *fault = NULL;

    if (is_written_as_null(f))
        buf_append_cstr(out, "\\N");
    else if (is_number_class(type_class))
        fault = write_number(f, out);
    else if (is_date_class(type_class))
        fault = write_date(f, out);
    else if (type_class == TYPE_CLASS_TIME || type_class == TYPE_CLASS_TIMETZ)
        fault = write_time(f, out);
    else if (type_class == TYPE_CLASS_ARRAY && c->kind == CELL_NESTED && c->raw.data[0] == '[')
        fault = write_array(f, scratch, out);
    else if (type_class == TYPE_CLASS_JSON && c->kind == CELL_STRING)
        copy_text_put(out, c->raw);
    else
        fault = write_for_server(f, type_class == TYPE_CLASS_OTHER ? f->value.text : c->text, out);
    if (fault == NULL)
        return NULL;
    return arena_printf(scratch, "column %s: %s %s", f->name, text_shown(scratch, c->text), fault);
}

/* ---- notes for the user ---- */

void field_clear_remarks(struct field *f)
{
    f->facts &= MASK(REMARK_NULL_WORD) - 1;
}

static void add_note(const struct field *f, const char *what, const struct example *e,
                     struct buf *notes)
{
    buf_printf(notes, "column %s %s: line %" PRIu64 " has %s\n", f->name, what, e->line, e->shown);
}

static void report_reading(const struct field *f, struct buf *notes)
{
    enum type_class       type_class = f->type->type_class;
    const struct example *misfit = f->type == &as_text ? find_mismatch(f) : NULL;

    if (misfit != NULL && f->typed_count > 0 && 2 * f->typed_count >= f->text_count)
        add_note(f, "is text", misfit, notes);
    if (is_number_class(type_class) && f->mark != 0 && f->mark_evidence != NULL)
        add_note(f,
                 f->mark == ',' ? "has a decimal comma, like another column"
                                : "has a decimal point, like another column",
                 f->mark_evidence, notes);
    else if (is_number_class(type_class) && has(f, FACT_COMMA))
        add_note(f, "has a decimal comma", &f->examples[FACT_COMMA], notes);
    if (is_date_class(type_class) && f->order != ORDER_UNKNOWN && f->order_evidence != NULL)
        add_note(f,
                 f->order == ORDER_DMY ? "has the day first, like another column"
                                       : "has the month first, like another column",
                 f->order_evidence, notes);
    else if (is_date_class(type_class) && (has(f, FACT_DMY) || has(f, FACT_MDY)))
        add_note(f, has(f, FACT_DMY) ? "has the day first" : "has the month first",
                 &f->examples[has(f, FACT_DMY) ? FACT_DMY : FACT_MDY], notes);
}

void field_report(const struct field *f, struct buf *notes)
{
    const char *const remarks[FACT_COUNT] = {
        [REMARK_NULL_WORD] = "has words that are read as NULL",
        [REMARK_GROUPS] = "has thousands separators",
        [REMARK_ACCOUNTING] = "has negative numbers in accounting notation",
        [REMARK_ZEROS] = "loses leading zeros",
        [REMARK_SHORTENED] = "has numbers that a spreadsheet may have rounded",
        [REMARK_NO_ZONE] = arena_printf(
            f->arena, "has times without a time zone, which are interpreted in %s",
            f->options->time_zone != NULL ? f->options->time_zone : "the session time zone"),
        [REMARK_UTC] = "stores times in UTC, without their time zone",
        [REMARK_CENTURY] = "has two-digit years, which are interpreted as 1969 to 2068",
    };

    report_reading(f, notes);
    for (int i = REMARK_NULL_WORD; i < FACT_COUNT; i++)
        if (has(f, (enum fact)i))
            add_note(f, remarks[i], &f->examples[i], notes);
}

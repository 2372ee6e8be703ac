/* The type aclitem and its functions. */
#include "sql/system/aclitem.h"

#include <ctype.h>
#include <strings.h>

#include "sql/catalog/tenant.h"
#include "sql/func/implement.h"
#include "sql/types/container/array.h"
#include "sql/types/ops.h"
#include "sql/types/text/string.h"

enum { ROLE_NAME_SIZE_MAX = 63, NUMBERS_TAG = 1, NUMBERS_SIZE = 13 };

static bool has_numbers(slice v)
{
    return v.size >= NUMBERS_SIZE && v.data[0] == NUMBERS_TAG;
}

static struct acl_item numbers_of(slice v)
{
    return (struct acl_item){get_u32be(v.data + 1), get_u32be(v.data + 5), get_u32be(v.data + 9)};
}

static slice text_of(slice v)
{
    return has_numbers(v) ? slice_from(v, NUMBERS_SIZE) : v;
}

/* ---- writing ---- */

static bool is_plain(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

static void put_role(const struct catalog_view *v, uint32_t oid, struct buf *out)
{
    const struct role_desc *role = v != NULL ? catalog_peek_role(v, oid) : NULL;
    bool                    is_quoted = false;

    if (role == NULL || catalog_hides_role(v, role)) {
        buf_printf(out, "%u", oid);
        return;
    }
    for (const char *at = role->name; *at != '\0'; at++)
        is_quoted |= !is_plain(*at);
    buf_append_cstr(out, is_quoted ? "\"" : "");
    for (const char *at = role->name; *at != '\0'; at++) {
        if (*at == '"')
            buf_put_u8(out, '"');
        buf_put_u8(out, (uint8_t)*at);
    }
    buf_append_cstr(out, is_quoted ? "\"" : "");
}

static void put_text(const struct catalog_view *v, struct acl_item item, struct buf *out)
{
    if (item.grantee != OID_ROLE_PUBLIC)
        put_role(v, item.grantee, out);
    buf_put_u8(out, '=');
    for (size_t i = 0; ACL_LETTERS[i] != '\0'; i++) {
        if (item.privileges & 1u << i)
            buf_put_u8(out, (uint8_t)ACL_LETTERS[i]);
        if (item.privileges & acl_options_for(1u << i))
            buf_put_u8(out, '*');
    }
    buf_put_u8(out, '/');
    put_role(v, item.grantor, out);
}

static slice item_value(const struct catalog_view *v, struct arena *a, struct acl_item item)
{
    SCOPED(buf) struct buf out = {0};

    buf_init(&out, NULL);
    if (v != NULL) {
        buf_put_u8(&out, NUMBERS_TAG);
        buf_put_u32be(&out, item.grantee);
        buf_put_u32be(&out, item.grantor);
        buf_put_u32be(&out, item.privileges);
    }
    put_text(v, item, &out);
    return arena_copy(a, buf_slice(&out));
}

status aclitem_output(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    (void)t;
    if (has_numbers(v.s) && c != NULL && c->catalog != NULL)
        put_text(c->settings.is_for_storage ? NULL : c->catalog, numbers_of(v.s), out);
    else
        buf_append_slice(out, text_of(v.s));
    return STATUS_OK;
}

status aclitem_send(struct sql_context *c, const struct type *t, datum v, struct buf *out)
{
    return aclitem_output(c, t, v, out);
}

status acl_value(const struct catalog_view *v, struct arena *a, const struct acl *acl, slice *out)
{
    datum *items = ARENA_ARRAY(a, datum, acl->count + 1);

    for (size_t i = 0; i < acl->count; i++)
        items[i].s = item_value(v, a, acl->items[i]);
    return array_build(a, type_by_oid(OID_ACLITEM), items, NULL, acl->count, out);
}

status acl_of_value(struct arena *a, slice value, const struct acl **out)
{
    struct array_view view;
    datum            *values;
    bool             *nulls;

    TRY_RETURN(array_unpack(a, value, &view, &values, &nulls));
    struct acl_item *items = ARENA_ARRAY(a, struct acl_item, view.count + 1);
    struct acl      *acl = ARENA_NEW(a, struct acl);

    for (size_t i = 0; i < view.count; i++)
        if (!nulls[i] && has_numbers(values[i].s))
            items[acl->count++] = numbers_of(values[i].s);
    acl->items = items;
    *out = acl;
    return STATUS_OK;
}

status row_acl(struct rows *r, size_t at, const struct acl *acl)
{
    r->nulls[at] = acl == NULL;
    return acl == NULL ? STATUS_OK : acl_value(r->v, r->a, acl, &r->values[at].s);
}

const struct acl *acl_shown(const struct sql_context *c, struct arena *a, const struct acl *acl,
                            enum acl_kind kind, uint32_t owner)
{
    return dialect_has(c, SINCE_17_MAINTAIN) ? acl_with_maintain(a, acl, kind, owner) : acl;
}

status row_acl_of(struct rows *r, size_t at, enum acl_kind kind, uint32_t oid, int16_t column)
{
    struct acl_target target = {.kind = kind, .oid = oid, .column = column};
    struct securable  s;

    return rows_want_column(r, at) && securable_find(r->v, target, &s)
               ? row_acl(r, at, acl_shown(r->c, r->a, s.acl, s.target.kind, s.owner))
               : STATUS_OK;
}

/* ---- reading ---- */

static const char *skip_spaces(const char *at)
{
    while (isspace((unsigned char)*at))
        at++;
    return at;
}

static status take_name(const char **text, char name[ROLE_NAME_SIZE_MAX + 1])
{
    const char *at = skip_spaces(*text);
    bool        is_quoted = false;
    size_t      size = 0;

    for (; *at != '\0' && (is_quoted || is_plain(*at) || *at == '"'); at++) {
        if (*at == '"' && !(is_quoted && at[1] == '"')) {
            is_quoted = !is_quoted;
            continue;
        }
        at += *at == '"';
        if (size == ROLE_NAME_SIZE_MAX)
            return status_new(ST_NAME_TOO_LONG, "identifier too long");
        name[size++] = *at;
    }
    name[size] = '\0';
    *text = skip_spaces(at);
    return STATUS_OK;
}

/* A role that does not exist is written as its number. */
static status find_role(struct sql_context *c, const char *name, uint32_t *oid)
{
    const struct role_desc *role = NULL;
    const char             *at = name;
    uint64_t                number = 0;

    if (c != NULL && c->catalog != NULL)
        TRY_RETURN(catalog_role_by_name(c->catalog, name, &role));
    for (; isdigit((unsigned char)*at) && number <= UINT32_MAX; at++)
        number = number * 10 + (uint64_t)(*at - '0');
    if (role == NULL && (*at != '\0' || number > UINT32_MAX))
        return status_new(ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", name);
    *oid = role != NULL ? role->oid : (uint32_t)number;
    return STATUS_OK;
}

static status take_grantee(const char **text, char name[ROLE_NAME_SIZE_MAX + 1])
{
    TRY_RETURN(take_name(text, name));
    if (**text != '=') {
        if (strcmp(name, "group") != 0 && strcmp(name, "user") != 0)
            return status_hint(status_new(ST_INVALID_TEXT, "unrecognized key word: \"%s\"", name),
                               "ACL key word must be \"group\" or \"user\".");
        TRY_RETURN(take_name(text, name));
        if (name[0] == '\0')
            return status_new(ST_INVALID_TEXT, "missing name");
    }
    return *(*text)++ == '=' ? STATUS_OK : status_new(ST_INVALID_TEXT, "missing \"=\" sign");
}

static status take_letters(const struct sql_context *c, const char **text, uint32_t *set)
{
    char     letters[] = ACL_LETTERS;
    uint32_t last = 0;

    if (!dialect_has(c, SINCE_17_MAINTAIN))
        *strchr(letters, 'm') = '\0';
    for (*set = 0; isalpha((unsigned char)**text) || **text == '*'; ++*text) {
        const char *letter = strchr(letters, **text);

        if (**text == '*')
            *set |= acl_options_for(last);
        else if (letter == NULL && **text != 'R') /* RULE, from old dumps */
            return status_new(ST_INVALID_TEXT, "invalid mode character: must be one of \"%s\"",
                              letters);
        else
            last = letter != NULL ? 1u << (letter - letters) : 0;
        *set |= last;
    }
    return STATUS_OK;
}

static status item_parse(struct sql_context *c, struct arena *a, slice text, struct acl_item *out)
{
    const char *at = arena_cstr(a, text);
    char        name[ROLE_NAME_SIZE_MAX + 1];

    *out = (struct acl_item){.grantor = OID_ROLE_BOOTSTRAP};
    TRY_RETURN(take_grantee(&at, name));
    TRY_RETURN(take_letters(c, &at, &out->privileges));
    if (name[0] != '\0')
        TRY_RETURN(find_role(c, name, &out->grantee));
    if (*at == '/') {
        at++;
        TRY_RETURN(take_name(&at, name));
        if (name[0] == '\0')
            return status_new(ST_INVALID_TEXT, "a name must follow the \"/\" sign");
        TRY_RETURN(find_role(c, name, &out->grantor));
    } else if (c != NULL && c->notice != NULL) {
        c->notice(c, "WARNING",
                  status_new(ST_SUCCESS, "defaulting grantor to user ID %u", out->grantor));
    }
    return *skip_spaces(at) == '\0'
               ? STATUS_OK
               : status_new(ST_INVALID_TEXT, "extra garbage at the end of the ACL specification");
}

status aclitem_input(struct sql_context *c, struct arena *a, const struct type *t, slice text,
                     int32_t typmod, datum *out)
{
    struct acl_item item;

    (void)t, (void)typmod;
    TRY_RETURN(item_parse(c, a, text, &item));
    out->s = item_value(c != NULL ? c->catalog : NULL, a, item);
    return STATUS_OK;
}

status aclitem_receive(struct sql_context *c, struct arena *a, const struct type *t, slice bytes,
                       int32_t typmod, datum *out)
{
    TRY_RETURN(string_check(bytes));
    return aclitem_input(c, a, t, bytes, typmod, out);
}

static status item_of_value(struct sql_context *c, struct arena *a, slice v, struct acl_item *out)
{
    if (!has_numbers(v))
        return item_parse(c, a, v, out);
    *out = numbers_of(v);
    return STATUS_OK;
}

static status acl_parse(struct sql_context *c, struct arena *a, slice packed, struct acl *out)
{
    struct array_view view;
    datum            *values;
    bool             *nulls;

    TRY_RETURN(array_unpack(a, packed, &view, &values, &nulls));
    struct acl_item *items = ARENA_ARRAY(a, struct acl_item, view.count + 1);

    if (view.dimensions > 1)
        return status_new(ST_INVALID_PARAMETER_VALUE, "ACL arrays must be one-dimensional");
    for (size_t i = 0; i < view.count; i++) {
        if (nulls[i])
            return status_new(ST_NULL_NOT_ALLOWED, "ACL arrays must not contain null values");
        TRY_RETURN(item_of_value(c, a, values[i].s, &items[i]));
        TRY_RETURN(sql_maybe_yield(c));
    }
    *out = (struct acl){.count = view.count, .items = items};
    return STATUS_OK;
}

/* ---- comparing ---- */

/* The text from "=" to "/", which is the only part that renaming a role does not change. */
static slice letters_of(slice v)
{
    slice  text = text_of(v);
    size_t start = 0, end;

    for (bool is_quoted = false; start < text.size && (is_quoted || text.data[start] != '=');
         start++)
        is_quoted ^= text.data[start] == '"';
    for (end = start; end < text.size && text.data[end] != '/';)
        end++;
    return slice_make(text.data + start, end - start);
}

int aclitem_compare(datum a, datum b)
{
    return has_numbers(a.s) && has_numbers(b.s) ? memcmp(a.s.data, b.s.data, NUMBERS_SIZE)
                                                : slice_cmp(text_of(a.s), text_of(b.s));
}

uint64_t aclitem_hash(datum v)
{
    return text_hash((datum){.s = letters_of(v.s)});
}

void aclitem_key_encode(datum v, struct buf *out, bool *exact)
{
    if (has_numbers(v.s))
        v.s.size = NUMBERS_SIZE;
    text_key_encode(v, out, exact);
    if (has_numbers(v.s))
        *exact = false;
}

status aclitem_key_decode(struct arena *a, slice *key, datum *out)
{
    return text_key_decode(a, key, out);
}

/* ---- privileges by name ---- */

bool privileges_next_word(slice *list, slice *word)
{
    if (list->data == NULL)
        return false;
    const char *comma = memchr(list->data, ',', list->size);

    *word = slice_make(list->data, comma != NULL ? (size_t)(comma - list->data) : list->size);
    *list = comma != NULL ? slice_from(*list, word->size + 1) : (slice){0};
    while (word->size > 0 && isspace((unsigned char)word->data[0]))
        *word = slice_from(*word, 1);
    while (word->size > 0 && isspace((unsigned char)word->data[word->size - 1]))
        word->size--;
    return true;
}

bool privileges_take_suffix(slice *word, const char *suffix)
{
    size_t size = strlen(suffix);

    if (word->size < size || strncasecmp(word->data + word->size - size, suffix, size) != 0)
        return false;
    word->size -= size;
    return true;
}

status privileges_unknown(slice word)
{
    return status_new(ST_INVALID_PARAMETER_VALUE, "unrecognized privilege type: \"%.*s\"",
                      SLICE_FMT(word));
}

status privileges_parse(slice list, uint32_t allowed, uint32_t *out)
{
    slice word;

    if (list.size == 0)
        return privileges_unknown(list);
    for (*out = 0; privileges_next_word(&list, &word);) {
        slice    name = word;
        bool     is_option = privileges_take_suffix(&name, " WITH GRANT OPTION");
        uint32_t bit =
            is_option ? acl_options_for(privilege_by_name(name)) : privilege_by_name(name);
        bool is_rule = privileges_take_suffix(&name, "RULE") && name.size == 0;

        if ((bit & allowed) == 0 && !(is_rule && (allowed & ACL_TRIGGER) != 0))
            return privileges_unknown(word);
        *out |= bit;
    }
    return STATUS_OK;
}

/* ---- functions ---- */

FN(acldefault)
{
    enum acl_kind kind = (enum acl_kind)(uint8_t)args[0].i;
    uint32_t      owner = (uint32_t)args[1].i;

    if (acl_kind_name(kind) == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "unrecognized objtype abbreviation: %c",
                          isprint(kind) ? (char)kind : '?');
    return acl_value(
        call->context->catalog, call->arena,
        acl_shown(call->context, call->arena, acl_default(call->arena, kind, owner), kind, owner),
        &out->s);
}

FN(makeaclitem)
{
    struct acl_item item = {(uint32_t)args[0].i, (uint32_t)args[1].i, 0};

    TRY_RETURN(privileges_parse(args[2].s, ACL_ALL, &item.privileges));
    if (args[3].b)
        item.privileges |= acl_options_for(item.privileges);
    out->s = item_value(call->context->catalog, call->arena, item);
    return STATUS_OK;
}

FN(aclitem_eq)
{
    out->b = aclitem_compare(args[0], args[1]) == 0;
    return STATUS_OK;
}

FN(aclcontains)
{
    struct acl      acl;
    struct acl_item item;

    TRY_RETURN(acl_parse(call->context, call->arena, args[0].s, &acl));
    TRY_RETURN(item_of_value(call->context, call->arena, args[1].s, &item));
    out->b = false;
    for (size_t i = 0; i < acl.count; i++)
        out->b |= acl.items[i].grantee == item.grantee && acl.items[i].grantor == item.grantor &&
                  (item.privileges & ~acl.items[i].privileges) == 0;
    return STATUS_OK;
}

struct explosion {
    struct acl acl;
    size_t     position;
    uint32_t   done; /* privileges of the item at that position */
};

FN_SET(aclexplode)
{
    struct explosion *x = *cursor;

    if (x == NULL) {
        x = *cursor = ARENA_NEW(call->call_arena, struct explosion);
        TRY_RETURN(acl_parse(call->context, call->call_arena, args[0].s, &x->acl));
    }
    for (; x->position < x->acl.count; x->position++, x->done = 0) {
        const struct acl_item *item = &x->acl.items[x->position];
        uint32_t               left = item->privileges & ACL_ALL & ~x->done, next = left & -left;

        if (left == 0)
            continue;
        x->done |= next;
        out[0].i = item->grantor;
        out[1].i = item->grantee;
        out[2].s = slice_cstr(privilege_name(next));
        out[3].b = (acl_grantable(item->privileges) & next) != 0;
        return STATUS_OK;
    }
    return STATUS_NO_DATA;
}

#include "sql/catalog/stored/encode_named.h"

#include "base/sort.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/stored/encode_access.h"
#include "sql/catalog/stored/encode_operator.h"
#include "sql/catalog/stored/encode_routine.h"
#include "sql/catalog/named/types.h"

/* protobuf-c has nothing const; it only reads what it packs. */
static void *borrowed(const void *p)
{
    return (void *)(uintptr_t)p;
}

static void carry_unknown(ProtobufCMessage *to, const ProtobufCMessage *from)
{
    to->n_unknown_fields = from->n_unknown_fields;
    to->unknown_fields = from->unknown_fields;
}

/* ---- to the message ---- */

static Linera__Catalog__EnumLabel *encode_label(struct arena *a, const struct enum_label *d)
{
    Linera__Catalog__EnumLabel *m = arena_alloc(a, sizeof *m);

    linera__catalog__enum_label__init(m);
    m->oid = d->oid;
    m->name = borrowed(d->name);
    m->key = (ProtobufCBinaryData){d->key.size, borrowed(d->key.data)};
    m->order = d->order;
    return m;
}

static Linera__Catalog__DomainCheck *encode_check(struct arena *a, const struct domain_check *d)
{
    Linera__Catalog__DomainCheck *m = arena_alloc(a, sizeof *m);

    linera__catalog__domain_check__init(m);
    m->oid = d->oid;
    m->name = borrowed(d->name);
    m->text = borrowed(d->text);
    m->validated = d->validated;
    m->comment = borrowed(d->comment);
    return m;
}

static Linera__Catalog__Type *encode_type(struct arena *a, const struct type_desc *d)
{
    Linera__Catalog__Type *m = arena_alloc(a, sizeof *m);

    linera__catalog__type__init(m);
    m->kind = (uint32_t)d->kind;
    m->over = d->over;
    m->typmod = d->typmod;
    m->collation = d->collation;
    m->partner = d->partner;
    m->difference = d->difference;
    m->not_null = d->not_null;
    m->default_text = borrowed(d->default_text);
    m->labels = ARENA_ARRAY(a, Linera__Catalog__EnumLabel *, d->label_count + 1);
    for (; m->n_labels < d->label_count; m->n_labels++)
        m->labels[m->n_labels] = encode_label(a, &d->labels[m->n_labels]);
    m->checks = ARENA_ARRAY(a, Linera__Catalog__DomainCheck *, d->check_count + 1);
    for (; m->n_checks < d->check_count; m->n_checks++)
        m->checks[m->n_checks] = encode_check(a, &d->checks[m->n_checks]);
    return m;
}

static Linera__Catalog__Need *encode_need(struct arena *a, const struct named_need *d)
{
    Linera__Catalog__Need *m = arena_alloc(a, sizeof *m);

    linera__catalog__need__init(m);
    m->kind = d->kind;
    m->oid = d->oid;
    m->column = d->column;
    m->is_part = d->is_part;
    return m;
}

static Linera__Catalog__PublicationMember *encode_member(struct arena                    *a,
                                                         const struct publication_member *d)
{
    Linera__Catalog__PublicationMember *m = arena_alloc(a, sizeof *m);

    linera__catalog__publication_member__init(m);
    m->listed_count = (uint32_t)d->listed_count;
    m->filter = borrowed(d->filter);
    return m;
}

Linera__Catalog__Named *encode_named(struct arena *a, const struct named_desc *d)
{
    const Linera__Catalog__Named *before = d->stored;
    Linera__Catalog__Named       *m = arena_alloc(a, sizeof *m);

    linera__catalog__named__init(m);
    m->kind = d->kind;
    m->name = borrowed(d->name);
    m->database_oid = d->database_oid;
    m->schema_oid = d->schema_oid;
    m->owner_oid = d->owner_oid;
    m->comment = borrowed(d->comment);
    m->acl = encode_acl(a, d->acl);
    m->number = d->number;
    m->data = (ProtobufCBinaryData){d->data.size, borrowed(d->data.data)};
    m->needs = ARENA_ARRAY(a, Linera__Catalog__Need *, d->need_count + 1);
    for (; m->n_needs < d->need_count; m->n_needs++)
        m->needs[m->n_needs] = encode_need(a, &d->needs[m->n_needs]);
    if (d->kind == OBJECT_TYPE)
        m->type = encode_type(a, &d->type);
    if (d->kind == OBJECT_ROUTINE)
        m->routine = encode_routine(a, d->routine);
    if (d->kind == OBJECT_OPERATOR)
        m->op = encode_operator(a, d->op);
    if (d->kind == OBJECT_CAST)
        m->cast = encode_cast(a, d->cast);
    if (object_kind_is_published(d->kind))
        m->member = encode_member(a, d->member);
    if (before != NULL)
        carry_unknown(&m->base, &before->base);
    if (before != NULL && m->type != NULL && before->type != NULL)
        carry_unknown(&m->type->base, &before->type->base);
    if (before != NULL && m->routine != NULL && before->routine != NULL)
        carry_unknown(&m->routine->base, &before->routine->base);
    if (before != NULL && m->op != NULL && before->op != NULL)
        carry_unknown(&m->op->base, &before->op->base);
    if (before != NULL && m->cast != NULL && before->cast != NULL)
        carry_unknown(&m->cast->base, &before->cast->base);
    if (before != NULL && m->member != NULL && before->member != NULL)
        carry_unknown(&m->member->base, &before->member->base);
    return m;
}

/* ---- from the message ---- */

static bool has_field_zero(const ProtobufCMessage *m)
{
    for (unsigned i = 0; i < m->n_unknown_fields; i++)
        if (m->unknown_fields[i].tag == 0) /* protobuf-c accepts it, but could not read it back */
            return true;
    return false;
}

static int compare_labels(const void *a, const void *b, void *ctx)
{
    const struct enum_label *labels = ctx;

    return strcmp(labels[*(const uint32_t *)a].name, labels[*(const uint32_t *)b].name);
}

static const uint32_t *order_by_name(struct arena *a, const struct type_desc *d)
{
    uint32_t *positions = ARENA_ARRAY(a, uint32_t, d->label_count + 1);

    for (uint32_t i = 0; i < d->label_count; i++)
        positions[i] = i;
    sort_stable(arena_heap(a), positions, d->label_count, sizeof *positions, compare_labels,
                d->labels);
    return positions;
}

static bool decode_type(struct arena *a, const Linera__Catalog__Type *m, struct type_desc *d)
{
    *d = (struct type_desc){.kind = (char)m->kind,
                            .over = m->over,
                            .typmod = m->typmod,
                            .collation = m->collation,
                            .partner = m->partner,
                            .difference = m->difference,
                            .label_count = m->n_labels,
                            .labels = ARENA_ARRAY(a, struct enum_label, m->n_labels + 1),
                            .not_null = m->not_null,
                            .default_text = cstr_or_null(m->default_text),
                            .check_count = m->n_checks,
                            .checks = ARENA_ARRAY(a, struct domain_check, m->n_checks + 1)};
    for (size_t i = 0; i < m->n_labels; i++) {
        const Linera__Catalog__EnumLabel *l = m->labels[i];

        d->labels[i] =
            (struct enum_label){l->oid, l->name, slice_make(l->key.data, l->key.len), l->order};
        if (l->key.len == 0 || l->key.data[l->key.len - 1] == 0 ||
            (i > 0 && slice_cmp(d->labels[i - 1].key, d->labels[i].key) >= 0))
            return false;
    }
    d->by_name = order_by_name(a, d);
    for (size_t i = 0; i < m->n_checks; i++) {
        const Linera__Catalog__DomainCheck *k = m->checks[i];

        d->checks[i] =
            (struct domain_check){k->oid, k->name, k->text, k->validated, cstr_or_null(k->comment)};
    }
    if (has_field_zero(&m->base))
        return false;
    if (d->kind == TYPE_ENUM)
        return d->over == 0;
    return d->over != 0 &&
           (d->kind == TYPE_DOMAIN || d->kind == TYPE_RANGE || d->kind == TYPE_MULTIRANGE);
}

static bool decode_member(struct arena *a, const Linera__Catalog__PublicationMember *m,
                          struct named_desc *n)
{
    struct publication_member *d = ARENA_NEW(a, struct publication_member);
    bool                       is_table = n->kind == OBJECT_PUBLISHED_TABLE;
    size_t                     fixed = is_table ? 2 : 1;

    if (m == NULL || has_field_zero(&m->base) || n->need_count < fixed + m->listed_count)
        return false;
    *d = (struct publication_member){.filter = cstr_or_null(m->filter),
                                     .listed_count = m->listed_count,
                                     .publication = n->needs[0].oid,
                                     .target = is_table ? n->needs[1].oid : n->schema_oid,
                                     .listed = n->needs + n->need_count - m->listed_count,
                                     .filtered = n->needs + fixed,
                                     .filtered_count = n->need_count - fixed - m->listed_count};
    publication_member_key(d->publication, d->target, d->key);
    n->member = d;
    return true;
}

status decode_named(struct arena *a, const Linera__Catalog__Named *m, struct object *o)
{
    struct named_desc *d = ARENA_NEW(a, struct named_desc);

    if (!object_kind_is_named((enum object_kind)m->kind))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "descriptor %u is of a kind this version does not know", o->oid);
    *d = (struct named_desc){.kind = (enum object_kind)m->kind,
                             .oid = o->oid,
                             .name = m->name,
                             .database_oid = m->database_oid,
                             .schema_oid = m->schema_oid,
                             .owner_oid = m->owner_oid,
                             .comment = cstr_or_null(m->comment),
                             .acl = decode_acl(a, m->acl),
                             .need_count = m->n_needs,
                             .needs = ARENA_ARRAY(a, struct named_need, m->n_needs + 1),
                             .number = m->number,
                             .data = slice_make(m->data.data, m->data.len),
                             .stored = m};
    for (size_t i = 0; i < m->n_needs; i++)
        d->needs[i] = (struct named_need){(enum object_kind)m->needs[i]->kind, m->needs[i]->oid,
                                          (int16_t)m->needs[i]->column, m->needs[i]->is_part};
    if (d->kind == OBJECT_ROUTINE)
        d->routine = decode_routine(a, m->routine, m->name);
    if (d->kind == OBJECT_OPERATOR)
        d->op = decode_operator(a, m->op, m->name);
    if (d->kind == OBJECT_CAST)
        d->cast = decode_cast(a, m->cast);
    if (has_field_zero(&m->base) || o->oid < OID_FIRST_USER || o->oid >= OID_ARRAY_OFFSET ||
        (d->kind == OBJECT_ROUTINE && (d->routine == NULL || has_field_zero(&m->routine->base))) ||
        (d->kind == OBJECT_OPERATOR && (d->op == NULL || has_field_zero(&m->op->base))) ||
        (d->kind == OBJECT_CAST && (d->cast == NULL || has_field_zero(&m->cast->base))) ||
        (named_kinds[d->kind].is_sound != NULL && !named_kinds[d->kind].is_sound(d)) ||
        (object_kind_is_published(d->kind) && !decode_member(a, m->member, d)) ||
        (d->kind == OBJECT_TYPE && (m->type == NULL || !decode_type(a, m->type, &d->type))))
        return status_new(ST_CORRUPT, "descriptor %u (\"%s\") is damaged", o->oid, d->name);
    o->kind = d->kind;
    o->named = d;
    return STATUS_OK;
}

/* ---- the types that objects define ---- */

/* The OID is 0 when the object defines none. */
static struct type_origin origin_of(const struct object *o)
{
    if (o->kind == OBJECT_TABLE)
        return (struct type_origin){
            .oid = relation_row_type(o->table), .name = o->table->name, .kind = TYPE_COMPOSITE};
    if (o->kind != OBJECT_TYPE)
        return (struct type_origin){0};
    const struct type_desc *t = &o->named->type;

    return (struct type_origin){o->oid,    o->named->name, t->kind,    t->over,
                                t->typmod, t->collation,   t->partner, &enum_model};
}

void object_announce_type(const struct object *o)
{
    struct type_origin origin = origin_of(o);

    if (origin.oid != 0)
        user_type_register(arena_heap(o->arena), &origin);
}

void object_retract_type(const struct object *o)
{
    user_type_unregister(arena_heap(o->arena), origin_of(o).oid);
}

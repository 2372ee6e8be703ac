/* The variables of a call: their values, their fields, and how SQL finds and reads them. */
#include <string.h>

#include "sql/plpgsql/run.h"
#include "sql/write/trigger_columns.h"

/* As pl_place.position: a system column of OLD or NEW. */
#define SYSTEM_FIELD SIZE_MAX

/* ---- cells ---- */

void pl_cells_new(struct pl_run *r)
{
    r->cells = ARENA_ARRAY(r->f->arena, struct pl_cell, r->program->variable_count);
    for (size_t i = 0; i < r->program->variable_count; i++) {
        const struct pl_variable *v = &r->program->variables[i];

        r->cells[i].value = (struct value){.null = true, .type = v->type, .typmod = v->typmod};
    }
    r->layouts = r->program->layouts;
    if (r->layouts != NULL)
        r->layout_version = r->program->catalog_version + 1;
}

void pl_cells_free(struct pl_run *r)
{
    for (size_t i = 0; i < r->program->variable_count; i++) {
        if (r->cells[i].bytes.heap != NULL)
            buf_deinit(&r->cells[i].bytes);
        arena_free(r->cells[i].fields.arena);
        pl_array_forget(&r->cells[i]);
    }
    arena_free(r->layouts_arena);
    arena_free(r->history_arena);
}

void pl_set_ref(struct pl_run *r, int variable, datum value, bool null)
{
    r->cells[variable].value.datum = value;
    r->cells[variable].value.null = null;
}

void pl_set_row_ref(struct pl_run *r, int variable, const struct record_shape *shape, slice row)
{
    struct row_layouts *entry = ARENA_NEW(r->f->arena, struct row_layouts);

    pl_set_ref(r, variable, (datum){.s = row}, row.size == 0);
    r->cells[variable].value.type = shape->type;
    r->cells[variable].fields.shape = shape;
    *entry = (struct row_layouts){shape, r->layouts};
    r->layouts = entry;
}

void pl_set_found(struct pl_run *r, bool found)
{
    pl_set_ref(r, r->program->found, (datum){.b = found}, false);
}

/* The cell is null after an error. */
static status copy_bytes(struct pl_run *r, struct pl_cell *cell, slice s)
{
    struct buf *b = &cell->bytes;

    if (b->heap == NULL)
        buf_init_in(b, r->f->arena);
    if (s.size > 0 && (uintptr_t)s.data - (uintptr_t)b->data < b->size) {
        memmove(b->data, s.data, s.size);
        buf_cut(b, s.size);
    } else {
        buf_set(b, s);
    }
    cell->value.null = b->is_lossy;
    cell->value.datum.s = s.size > 0 ? buf_slice(b) : slice_cstr("");
    if (!b->is_lossy)
        return STATUS_OK;
    TRY_RETURN(mem_account_check(b->account));
    return STATUS_OOM;
}

/* The layouts of a declared type are known from the start. */
static status note_layouts(struct pl_run *r, int variable)
{
    struct pl_cell           *cell = &r->cells[variable];
    const struct row_layouts *known = r->layouts;

    cell->version = catalog_version(r->f->c->catalog);
    if (type_oid_is_user(r->program->variables[variable].type))
        return STATUS_OK;
    TRY_RETURN(row_layouts_add(r->f->c, r->layouts_arena != NULL ? r->layouts_arena : r->f->arena,
                               cell->value, &r->layouts));
    if (r->layouts != known && r->layout_version == 0)
        r->layout_version = cell->version + 1;
    return STATUS_OK;
}

static status follow_value(struct pl_run *r, struct row_history *history, struct value *v)
{
    if (r->history_arena == NULL)
        r->history_arena = arena_new(arena_heap(r->f->arena), arena_account(r->f->arena));
    return row_layouts_follow(r->f, r->scratch, r->history_arena, r->layouts, history, v);
}

/* A variable of that type that the running statement has read, preferably `cell`; or NULL. */
static const struct pl_cell *source_of(const struct pl_run *r, const struct pl_cell *cell,
                                       uint32_t type)
{
    const struct pl_cell *found = NULL;

    for (const struct pl_cell *c = r->cells;
         found != cell && c < r->cells + r->program->variable_count; c++)
        if (c->read_at == r->steps && type_base_oid(c->value.type) == type_base_oid(type) &&
            !c->value.null && !c->is_stale)
            found = c;
    return found;
}

/* A value that is computed from a variable shares its history, including an ALTER by this very
 * statement. */
static status inherit_history(struct pl_run *r, struct pl_cell *cell, struct value v)
{
    uint64_t              version = catalog_version(r->f->c->catalog);
    bool                  is_behind = r->layout_version != version + 1;
    const struct pl_cell *source =
        !v.null && (is_behind || r->history_arena != NULL) ? source_of(r, cell, v.type) : NULL;
    struct row_history history = source != NULL ? source->history : (struct row_history){0};

    if (source != NULL && is_behind && source->version != version) {
        struct value old = source->value;

        TRY_RETURN(follow_value(r, &history, &old));
    }
    history.has_new_elements |= r->statement == NULL || !r->statement->edits_field;
    cell->history = history;
    return STATUS_OK;
}

/* `v` is of the variable's type. */
static status store(struct pl_run *r, int variable, struct value v)
{
    const struct pl_variable *declared = &r->program->variables[variable];
    struct pl_cell           *cell = &r->cells[variable];
    bool                      is_slice = declared->is_slice;
    status                    st;

    if (v.null && declared->is_not_null)
        return status_new(ST_NULL_NOT_ALLOWED,
                          "null value cannot be assigned to variable \"%s\" declared NOT NULL",
                          declared->name);
    if (r->layout_version != 0 && (type_may_hold_rows(v.type) || cell->history.newest != NULL))
        TRY_RETURN(inherit_history(r, cell, v));
    if (declared->type == OID_RECORD)
        cell->value.type = v.type;
    if (declared->type == 0) {
        cell->value.type = v.type;
        cell->value.typmod = v.typmod;
        is_slice = type_by_oid(v.type)->datum_kind == DATUM_SLICE;
    }
    cell->fields.is_current = cell->is_stale = false;
    cell->source_loop = NULL;
    pl_set_ref(r, variable, v.datum, v.null);
    st = is_slice && !v.null ? copy_bytes(r, cell, v.datum.s) : STATUS_OK;
    pl_array_forget(cell);
    return st_ok(st) && type_may_hold_rows(cell->value.type) ? note_layouts(r, variable) : st;
}

bool pl_has_slice(const struct pl_run *r, int variable)
{
    const struct pl_variable *declared = &r->program->variables[variable];
    const struct value       *v = &r->cells[variable].value;

    return !v->null && (declared->type != 0 ? declared->is_slice
                                            : type_by_oid(v->type)->datum_kind == DATUM_SLICE);
}

status pl_restore(struct pl_run *r, int variable, struct value v)
{
    struct pl_cell *cell = &r->cells[variable];

    cell->value = v;
    cell->fields.is_current = cell->is_stale = false;
    cell->source_loop = NULL;
    pl_array_forget(cell);
    return pl_has_slice(r, variable) ? copy_bytes(r, cell, v.datum.s) : STATUS_OK;
}

/* If memory runs out, the value is lost. */
status pl_pack(struct pl_run *r, int variable)
{
    struct pl_cell   *cell = &r->cells[variable];
    struct pl_fields *fields = &cell->fields;
    slice             packed;
    status            st;

    if (!cell->is_stale)
        return STATUS_OK;
    st = cell->array != NULL ? pl_array_pack(r, cell->array, &packed)
                             : record_build_shaped(r->scratch, fields->shape, fields->values,
                                                   fields->nulls, &packed);
    fields->is_current = cell->is_stale = false;
    cell->value.null = !st_ok(st);
    if (st_ok(st))
        st = copy_bytes(r, cell, packed);
    if (!st_ok(st)) {
        cell->source_loop = NULL;
        pl_array_forget(cell);
    }
    return st;
}

static status convert(struct pl_run *r, uint32_t type, int32_t typmod, struct value *v)
{
    if (v->type == type && (typmod < 0 || v->typmod == typmod))
        return STATUS_OK;
    return nested_convert(r->f, r->scratch, type, typmod, v);
}

/* ---- the fields of a row variable ---- */

static struct arena *fresh_arena(struct pl_run *r, struct pl_fields *fields)
{
    fields->shape = NULL;
    fields->names = SLICE_EMPTY;
    if (fields->arena == NULL)
        fields->arena = arena_new(arena_heap(r->f->arena), arena_account(r->f->arena));
    arena_reset(fields->arena);
    return fields->arena;
}

/* The routine itself may have altered the type. */
static bool has_current_shapes(const struct pl_run *r)
{
    return catalog_version(r->f->c->catalog) == r->program->catalog_version;
}

static status shape_of(struct pl_run *r, struct arena *a, uint32_t type,
                       const struct record_shape **out)
{
    TRY_RETURN(record_shape_of(r->f->c, a, type, out));
    return *out != NULL ? STATUS_OK
                        : status_new(ST_UNDEFINED_OBJECT, "type with OID %u does not exist", type);
}

/* The names of a record point into its value. */
static void keep_shape(struct pl_fields *fields, const struct record_shape *from)
{
    struct record_shape *shape = ARENA_NEW(fields->arena, struct record_shape);

    *shape = *from;
    shape->names = ARENA_ARRAY(fields->arena, const char *, from->count);
    for (size_t i = 0; i < from->count; i++)
        shape->names[i] = arena_strdup(fields->arena, from->names[i]);
    fields->shape = shape;
}

static status load_shape(struct pl_run *r, struct pl_fields *fields, uint32_t type)
{
    return shape_of(r, fresh_arena(r, fields), type, &fields->shape);
}

static status derive_shape(struct pl_run *r, struct pl_fields *fields, struct record_view view)
{
    struct arena       *a = fresh_arena(r, fields);
    struct record_shape shape = {.type = OID_RECORD, .count = view.count};

    TRY_RETURN(record_names(r->f->c, a, &view, &shape.names));
    shape.collations = record_collations(a, &view);
    shape.types = ARENA_ARRAY(a, uint32_t, shape.count);
    shape.typmods = ARENA_ARRAY(a, int32_t, shape.count);
    for (size_t i = 0; i < shape.count; i++) {
        const struct type *t;
        datum              value;
        bool               null;

        if (!record_next(&view, &t, &value, &null))
            return status_new(ST_CORRUPT, "a stored record is damaged");
        shape.types[i] = t->oid;
        shape.typmods[i] = -1;
    }
    keep_shape(fields, &shape);
    fields->names = arena_copy(a, view.names);
    return STATUS_OK;
}

static void reserve(struct pl_run *r, struct pl_fields *fields)
{
    if (fields->values != NULL && fields->capacity >= fields->shape->count)
        return;
    fields->capacity = MAX(fields->shape->count, 2 * fields->capacity);
    fields->values = ARENA_ARRAY(r->f->arena, datum, fields->capacity);
    fields->nulls = ARENA_ARRAY(r->f->arena, bool, fields->capacity);
}

/* False: the record does not have the shape. */
static bool fill_fields(struct pl_run *r, struct pl_fields *fields, struct record_view view)
{
    const struct record_shape *shape = fields->shape;

    if (shape == NULL || shape->type != view.type || shape->count != view.count ||
        !slice_eq(fields->names, view.names))
        return false;
    reserve(r, fields);
    for (size_t i = 0; i < shape->count; i++) {
        const struct type *t;

        if (!record_next(&view, &t, &fields->values[i], &fields->nulls[i]) ||
            (t->oid != shape->types[i] && type_base_oid(t->oid) != type_base_oid(shape->types[i])))
            return false;
    }
    return true;
}

static status unpack_value(struct pl_run *r, const struct pl_variable *v, struct pl_cell *cell)
{
    struct record_view view;

    TRY_RETURN(record_open(cell->value.datum.s, &view));
    if (fill_fields(r, &cell->fields, view))
        return STATUS_OK;
    TRY_RETURN(view.type == OID_RECORD ? derive_shape(r, &cell->fields, view)
                                       : load_shape(r, &cell->fields, view.type));
    if (fill_fields(r, &cell->fields, view))
        return STATUS_OK;
    return status_hint(status_new(ST_DATATYPE_MISMATCH,
                                  "the type of record \"%s\" has changed since it was assigned",
                                  v->name),
                       "Assign the variable again after ALTER.");
}

static status fields_of(struct pl_run *r, int variable, struct pl_fields **out)
{
    const struct pl_variable *v = &r->program->variables[variable];
    struct pl_cell           *cell = &r->cells[variable];
    struct pl_fields         *fields = *out = &cell->fields;

    if (fields->is_current)
        return STATUS_OK;
    if (v->shape != NULL && has_current_shapes(r))
        fields->shape = v->shape;
    else if (v->shape != NULL && cell->value.null)
        TRY_RETURN(load_shape(r, fields, v->type));
    if (!cell->value.null) {
        TRY_RETURN(unpack_value(r, v, cell));
    } else if (fields->shape != NULL) {
        reserve(r, fields);
        memset(fields->nulls, true, fields->shape->count);
    } else {
        return status_detail(
            status_new(ST_WRONG_STATE, "record \"%s\" is not assigned yet", v->name),
            "The tuple structure of a not-yet-assigned record is indeterminate.");
    }
    fields->is_current = true;
    return STATUS_OK;
}

/* Move place->position to the field. */
static status find_field(struct pl_run *r, struct pl_place *place, struct pl_fields **out)
{
    const struct record_shape *shape;

    TRY_RETURN(fields_of(r, place->variable, out));
    shape = (*out)->shape;
    if (place->position < shape->count && strcmp(shape->names[place->position], place->field) == 0)
        return STATUS_OK;
    for (place->position = 0; place->position < shape->count; place->position++)
        if (strcmp(shape->names[place->position], place->field) == 0)
            return STATUS_OK;
    return status_new(ST_UNDEFINED_COLUMN, "record \"%s\" has no field \"%s\"",
                      r->program->variables[place->variable].name, place->field);
}

/* ---- assigning ---- */

/* `record` has the fields of the variable's type, if that is not record. */
static status store_record(struct pl_run *r, int variable, slice record, bool null)
{
    const struct pl_variable *v = &r->program->variables[variable];
    struct pl_cell           *cell = &r->cells[variable];
    struct record_view        view = {.type = OID_RECORD};

    if (v->type != OID_RECORD && v->type != v->shape->type)
        TRY_RETURN(domain_check(r->f->c, type_by_oid(v->type), (datum){.s = record}, null));
    if (!null)
        TRY_RETURN(record_open(record, &view));
    TRY_RETURN(
        store(r, variable, (struct value){.datum.s = record, .null = null, .type = view.type}));
    if (null)
        cell->fields.shape = NULL;
    return STATUS_OK;
}

static status assign_field(struct pl_run *r, struct pl_place place, struct value v)
{
    struct pl_fields *fields;
    slice             record;

    TRY_RETURN(find_field(r, &place, &fields));
    TRY_RETURN(convert(r, fields->shape->types[place.position],
                       fields->typmod_count == fields->shape->count
                           ? fields->typmods[place.position]
                           : fields->shape->typmods[place.position],
                       &v));
    fields->is_current = false;
    fields->values[place.position] = v.datum;
    fields->nulls[place.position] = v.null;
    TRY_RETURN(
        record_build_shaped(r->scratch, fields->shape, fields->values, fields->nulls, &record));
    r->cells[place.variable].read_at = r->steps;
    return store_record(r, place.variable, record, false);
}

status pl_unpack(struct pl_run *r, slice record, struct value **out, size_t *count)
{
    struct record_view view;

    TRY_RETURN(record_open(record, &view));
    *count = view.count;
    *out = ARENA_ARRAY(r->scratch, struct value, *count);
    for (struct value *v = *out; v < *out + *count; v++) {
        const struct type *t;

        if (!record_next(&view, &t, &v->datum, &v->null))
            return status_new(ST_CORRUPT, "a stored record is damaged");
        v->type = t->oid;
        v->typmod = -1;
    }
    return STATUS_OK;
}

void pl_read_checks(struct pl_run *r)
{
    if (r->knows_checks)
        return;
    r->knows_checks = true;
    r->too_many_rows = pl_extra_check(r->f->c, r->scratch, "too_many_rows");
    r->uneven_rows = pl_extra_check(r->f->c, r->scratch, "strict_multi_assignment");
}

status pl_complain(struct pl_run *r, enum pl_check check, status st)
{
    if (check == CHECK_FAILS)
        return st;
    if (check == CHECK_WARNS)
        frame_notice(r->f, "WARNING", st);
    else
        st_clear(st);
    return STATUS_OK;
}

static status check_width(struct pl_run *r, size_t given, size_t wanted)
{
    if (given == wanted)
        return STATUS_OK;
    pl_read_checks(r);
    return pl_complain(
        r, r->uneven_rows,
        status_hint(status_new(ST_DATATYPE_MISMATCH,
                               "number of source and target fields in assignment does not match"),
                    "Make sure the query returns the exact list of columns."));
}

static struct value value_at(const struct value *values, size_t count, size_t position)
{
    return values != NULL && position < count
               ? values[position]
               : (struct value){.null = true, .type = OID_TEXT, .typmod = -1};
}

static status assign_composite(struct pl_run *r, int variable, const struct value *values,
                               size_t count)
{
    const struct pl_variable  *v = &r->program->variables[variable];
    const struct record_shape *shape = v->shape;
    slice                      record;

    if (!has_current_shapes(r))
        TRY_RETURN(shape_of(r, r->scratch, v->type, &shape));
    datum *datums = ARENA_ARRAY(r->scratch, datum, shape->count);
    bool  *nulls = ARENA_ARRAY(r->scratch, bool, shape->count);

    if (values != NULL)
        TRY_RETURN(check_width(r, count, shape->count));
    for (size_t i = 0; i < shape->count; i++) {
        struct value field = value_at(values, count, i);

        if (values != NULL) /* without a row, even a field of a NOT NULL domain is null */
            TRY_RETURN(convert(r, shape->types[i], shape->typmods[i], &field));
        datums[i] = field.datum;
        nulls[i] = field.null;
    }
    TRY_RETURN(record_build_shaped(r->scratch, shape, datums, nulls, &record));
    return store_record(r, variable, record, false);
}

static void keep_typmods(struct pl_run *r, struct pl_fields *fields,
                         const struct result_column *columns, size_t count)
{
    if (count > fields->typmod_capacity) {
        fields->typmod_capacity = MAX(count, 2 * fields->typmod_capacity);
        fields->typmods = ARENA_ARRAY(r->f->arena, int32_t, fields->typmod_capacity);
    }
    for (fields->typmod_count = 0; fields->typmod_count < count; fields->typmod_count++)
        fields->typmods[fields->typmod_count] = columns[fields->typmod_count].typmod;
}

static status assign_record(struct pl_run *r, int variable, const struct result_column *columns,
                            const struct value *values, size_t count)
{
    struct record_shape shape = {.type = OID_RECORD, .count = count};
    datum              *datums = ARENA_ARRAY(r->scratch, datum, count);
    bool               *nulls = ARENA_ARRAY(r->scratch, bool, count);
    slice               record;

    shape.names = ARENA_ARRAY(r->scratch, const char *, count);
    shape.types = ARENA_ARRAY(r->scratch, uint32_t, count);
    shape.collations = ARENA_ARRAY(r->scratch, uint32_t, count);
    for (size_t i = 0; i < count; i++) {
        shape.names[i] = columns[i].name;
        shape.types[i] = columns[i].type;
        shape.collations[i] = columns[i].collation;
        datums[i] = value_at(values, count, i).datum;
        nulls[i] = value_at(values, count, i).null;
    }
    TRY_RETURN(record_build_shaped(r->scratch, &shape, datums, nulls, &record));
    keep_typmods(r, &r->cells[variable].fields, columns, count);
    return store_record(r, variable, record, false);
}

static status assign_whole_row(struct pl_run *r, int variable, struct value v)
{
    const struct pl_variable *declared = &r->program->variables[variable];
    struct value             *fields;
    size_t                    count;

    r->cells[variable].fields.typmod_count = 0;
    if (v.null)
        return store_record(r, variable, SLICE_EMPTY, true);
    if (!type_is_record(v.type) && declared->type == OID_RECORD)
        return status_new(ST_DATATYPE_MISMATCH,
                          "cannot assign non-composite value to a record variable");
    if (!type_is_record(v.type))
        TRY_RETURN(convert(r, declared->type, -1, &v));
    if (declared->type == OID_RECORD || v.type == declared->type)
        return store_record(r, variable, v.datum.s, v.null);
    TRY_RETURN(pl_unpack(r, v.datum.s, &fields, &count));
    return assign_composite(r, variable, fields, count);
}

status pl_assign(struct pl_run *r, const struct pl_place *place, struct value v)
{
    const struct pl_variable *declared = &r->program->variables[place->variable];

    if (place->field != NULL)
        return assign_field(r, *place, v);
    if (declared->is_row)
        return assign_whole_row(r, place->variable, v);
    if (declared->type != 0)
        TRY_RETURN(convert(r, declared->type, declared->typmod, &v));
    return store(r, place->variable, v);
}

status pl_assign_text(struct pl_run *r, const struct pl_place *place, const char *text)
{
    struct value v = {.null = text == NULL, .type = OID_TEXT, .typmod = -1};

    v.datum.s = slice_cstr(text != NULL ? text : "");
    return pl_assign(r, place, v);
}

status pl_assign_row(struct pl_run *r, const struct pl_targets *to,
                     const struct result_column *columns, const struct value *values, size_t count)
{
    if (to->is_row && r->program->variables[to->places->variable].type == OID_RECORD)
        return assign_record(r, to->places->variable, columns, values, count);
    if (to->is_row)
        return assign_composite(r, to->places->variable, values, count);
    if (values != NULL)
        TRY_RETURN(check_width(r, count, to->count));
    for (size_t i = 0; i < to->count; i++)
        TRY_RETURN(pl_assign(r, &to->places[i], value_at(values, count, i)));
    return STATUS_OK;
}

/* ---- the rows of a loop ---- */

static bool takes_as_they_are(const struct pl_variable *v, const struct record_shape *shape,
                              const struct result_column *columns, size_t count)
{
    if (shape->count != count || (v->type != OID_RECORD && v->type != shape->type))
        return false;
    for (size_t i = 0; i < count; i++)
        if (shape->types[i] != columns[i].type ||
            (shape->typmods[i] >= 0 && shape->typmods[i] != columns[i].typmod))
            return false;
    return true;
}

/* The first row is assigned, which gives the variable its shape. */
status pl_set_field_refs(struct pl_run *r, const struct pl_targets *to, const void *source_loop,
                         const struct result_column *columns, const struct batch *b, size_t at,
                         size_t count)
{
    int               variable = to->places->variable;
    struct pl_cell   *cell = &r->cells[variable];
    struct pl_fields *fields = &cell->fields;
    struct value     *values;

    if (to->is_row && cell->source_loop == source_loop) {
        for (size_t i = 0; i < count; i++) {
            fields->values[i] = b->columns[i].values[at];
            fields->nulls[i] = b->columns[i].nulls[at];
        }
        fields->is_current = cell->is_stale = true;
        return STATUS_OK;
    }
    values = ARENA_ARRAY(r->scratch, struct value, count);
    for (size_t i = 0; i < count; i++)
        values[i] = (struct value){b->columns[i].values[at], b->columns[i].nulls[at],
                                   columns[i].type, columns[i].typmod};
    TRY_RETURN(pl_assign_row(r, to, columns, values, count));
    if (!to->is_row)
        return STATUS_OK;
    TRY_RETURN(fields_of(r, variable, &fields));
    if (takes_as_they_are(&r->program->variables[variable], fields->shape, columns, count))
        cell->source_loop = source_loop;
    return STATUS_OK;
}

/* ---- types that change ---- */

/* What a variable becomes. */
struct followed {
    struct value       value;
    struct row_history history;
};

static status follow_types(struct pl_run *r, int variable, uint64_t version, struct followed *out)
{
    struct pl_cell *cell = &r->cells[variable];

    TRY_RETURN(pl_pack(r, variable));
    cell->source_loop = NULL;
    *out = (struct followed){cell->value, cell->history};
    return cell->version == version
               ? row_layouts_convert(r->f, r->scratch, r->layouts, true, &out->value)
               : follow_value(r, &out->history, &out->value);
}

static status take_followed(struct pl_run *r, struct pl_cell *cell, const struct followed *next,
                            uint64_t version)
{
    cell->history = next->history;
    if (cell->value.null || next->value.datum.s.data == cell->value.datum.s.data)
        return STATUS_OK;
    cell->fields.is_current = false;
    cell->version = version;
    pl_array_forget(cell);
    return copy_bytes(r, cell, next->value.datum.s);
}

/* The names of the fields may have changed. A row of a dropped type keeps those that it has. */
static void forget_fields(struct pl_cell *cell, const struct row_layouts *now)
{
    while (now != NULL && now->shape->type != type_base_oid(cell->value.type))
        now = now->next;
    if (now == NULL)
        return;
    cell->fields.is_current = false;
    if (!cell->value.null)
        cell->fields.shape = NULL;
}

/* No variable changes until all are converted: an error rolls the ALTER back. */
static status follow_all_types(struct pl_run *r, uint64_t version)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->f->arena), arena_account(r->f->arena));
    const struct row_layouts   *now = NULL;
    struct followed *next = ARENA_ARRAY(r->scratch, struct followed, r->program->variable_count);
    bool             has_history = false;

    for (int i = 0; (size_t)i < r->program->variable_count; i++)
        if (type_may_hold_rows(r->cells[i].value.type))
            TRY_RETURN(follow_types(r, i, version, &next[i]));
    for (int i = 0; (size_t)i < r->program->variable_count; i++) {
        if (!type_may_hold_rows(r->cells[i].value.type))
            continue;
        TRY_RETURN(take_followed(r, &r->cells[i], &next[i], version));
        has_history |= next[i].history.newest != NULL;
        TRY_RETURN(row_layouts_add(r->f->c, a, r->cells[i].value, &now));
        forget_fields(&r->cells[i], now);
    }
    if (has_history) {
        TRY_RETURN(row_layouts_carry_over(r->f->c, a, r->layouts, &now));
    } else {
        arena_free(r->history_arena);
        r->history_arena = NULL;
    }
    arena_free(r->layouts_arena);
    r->layouts_arena = a;
    a = NULL;
    r->layouts = now;
    r->layout_version = version + 1;
    return STATUS_OK;
}

status pl_follow_types(struct pl_run *r)
{
    uint64_t version = catalog_version(r->f->c->catalog);

    return r->layout_version == version + 1 ? STATUS_OK : follow_all_types(r, version);
}

/* ---- for SQL ---- */

struct pl_place pl_place_of_slot(const struct pl_program *p, int slot)
{
    return (size_t)slot < p->variable_count ? (struct pl_place){.variable = slot}
                                            : *p->fields[(size_t)slot - p->variable_count];
}

static int slot_of_field(struct pl_run *r, const struct pl_place *place)
{
    struct pl_program *p = r->program;
    struct arena      *a = r->f->routine->arena;
    size_t             at = 0;

    while (at < p->field_count && (p->fields[at]->variable != place->variable ||
                                   p->fields[at]->subscript != place->subscript ||
                                   strcmp(p->fields[at]->field, place->field) != 0))
        at++;
    if (at == p->field_count) {
        ARENA_GROW(a, p->fields, p->field_count, p->field_capacity);
        p->fields[p->field_count++] = ARENA_NEW(a, struct pl_place);
        *p->fields[at] = (struct pl_place){.variable = place->variable,
                                           .field = arena_strdup(a, place->field),
                                           .subscript = place->subscript};
    }
    return (int)(p->variable_count + at);
}

/* The type of OLD.ctid and similar; 0: not a system column. No table column can have such a
 * name. */
static uint32_t system_field_type(const struct pl_run *r, const struct pl_place *place)
{
    return r->f->trigger != NULL && (place->variable == TG_OLD || place->variable == TG_NEW)
               ? trigger_column_type(r->f->trigger, place->field)
               : 0;
}

static status describe_field(struct pl_run *r, struct pl_place place, struct variable *out)
{
    struct pl_fields *fields;

    if ((out->type = system_field_type(r, &place)) != 0) {
        out->slot = slot_of_field(r, &place);
        out->typmod = -1;
        r->program->fields[(size_t)out->slot - r->program->variable_count]->position = SYSTEM_FIELD;
        return STATUS_OK;
    }
    TRY_RETURN(find_field(r, &place, &fields));
    out->slot = slot_of_field(r, &place);
    out->type = fields->shape->types[place.position];
    out->typmod = fields->shape->typmods[place.position];
    if (fields->shape->collations != NULL)
        out->collation = fields->shape->collations[place.position];
    return STATUS_OK;
}

static status describe_variable(struct pl_run *r, int variable, struct variable *out)
{
    const struct pl_cell *cell = &r->cells[variable];
    struct pl_fields     *fields;

    out->slot = variable;
    out->type = cell->value.type;
    out->typmod = cell->value.typmod;
    out->collation = r->program->variables[variable].collation;
    if (out->type != OID_RECORD || cell->value.null)
        return STATUS_OK;
    TRY_RETURN(fields_of(r, variable, &fields));
    out->shape = fields->shape;
    return STATUS_OK;
}

static status find_by_name(void *frame, const void *scope, const char *const *names, size_t count,
                           struct variable *out)
{
    struct pl_run *r = frame;
    size_t         taken;
    int            variable = pl_look_up(r->program, scope, names, count, &taken);

    if (variable == PL_NONE)
        return STATUS_OK;
    if (taken < count)
        TRY_RETURN(describe_field(
            r, (struct pl_place){.variable = variable, .field = names[taken++]}, out));
    else
        TRY_RETURN(describe_variable(r, variable, out));
    out->name_count = taken;
    return STATUS_OK;
}

static status find_by_number(void *frame, const void *scope, int number, struct variable *out)
{
    struct pl_run *r = frame;
    const char    *name = arena_printf(r->scratch, "$%d", number);

    return find_by_name(frame, scope, &name, 1, out);
}

static int element_slot(void *frame, int array, int subscript)
{
    struct pl_run           *r = frame;
    const struct pl_program *p = r->program;

    if ((size_t)MAX(array, subscript) >= p->variable_count ||
        p->variables[array].type != r->cells[array].value.type ||
        p->variables[subscript].type != OID_INT4)
        return -1;
    return slot_of_field(
        r, &(struct pl_place){.variable = array, .field = "", .subscript = subscript + 1});
}

static status read_element(struct pl_run *r, const struct pl_place *place, struct value *out)
{
    const struct value *array = &r->cells[place->variable].value;
    const struct value *subscript = &r->cells[place->subscript - 1].value;

    *out = (struct value){
        .null = true, .type = type_element_oid(array->type), .typmod = array->typmod};
    return subscript->null
               ? STATUS_OK
               : pl_array_element(r, place->variable, &(int32_t){(int32_t)subscript->datum.i}, 1,
                                  &out->datum, &out->null);
}

static status read_slot(void *frame, int slot, struct value *out)
{
    struct pl_run    *r = frame;
    struct pl_place  *place;
    struct pl_fields *fields;

    if ((size_t)slot < r->program->variable_count) {
        if (UNLIKELY(r->cells[slot].is_stale))
            TRY_RETURN(pl_pack(r, slot));
        r->cells[slot].read_at = r->steps;
        *out = r->cells[slot].value;
        return STATUS_OK;
    }
    place = r->program->fields[(size_t)slot - r->program->variable_count];
    if (place->subscript != 0)
        return read_element(r, place, out);
    if (UNLIKELY(place->position == SYSTEM_FIELD)) {
        *out = (struct value){.type = system_field_type(r, place), .typmod = -1};
        return trigger_column_read(r->f->c, r->scratch, r->f->trigger, place->variable == TG_OLD,
                                   place->field, &out->datum, &out->null);
    }
    TRY_RETURN(find_field(r, place, &fields));
    *out = (struct value){fields->values[place->position], fields->nulls[place->position],
                          fields->shape->types[place->position],
                          fields->shape->typmods[place->position]};
    return STATUS_OK;
}

const struct nested_variables pl_variables = {
    {find_by_name, find_by_number, element_slot}, read_slot, pl_specialize};

#include "dump/tabular/import.h"

#include <inttypes.h>

#include "dump/tabular/mapping.h"

enum { SAMPLE_ROWS = 20000, SAMPLE_SIZE = 2 << 20 };

struct import {
    struct byte_source          *source;
    const struct import_options *options;
    struct import_sink          *sink;
    struct reader               *reader;
    struct mapping              *mapping;
    size_t                       width;
    bool                         is_loading; /* the sink has all rows so far */
    bool                         at_end;
    struct buf                   data;
};

status import_bad_row(uint64_t line, const char *reason)
{
    return status_hint(status_new(ST_BAD_COPY_FILE, "line %" PRIu64 ": %s", line, reason),
                       "use --rejects FILE to skip bad rows and save them");
}

static status file_has_changed(void)
{
    return status_new(ST_BAD_COPY_FILE, "the file changed while it was being read");
}

/* *is_stable: the rows written so far remain valid, and more can be written. */
static status review(struct import *im, bool *is_stable)
{
    bool   changed;
    status st = mapping_decide(im->mapping, &changed);

    *is_stable = st_ok(st) && !changed;
    if (status_code(st) != ST_DATA_EXCEPTION)
        return st;
    st_clear(st);
    return STATUS_OK;
}

static status take_record(struct import *im, const struct record *r)
{
    const char *fault = r->fault != NULL ? r->fault : mapping_observe(im->mapping, r);

    if (im->is_loading) {
        TRY_RETURN(review(im, &im->is_loading));
        if (!im->is_loading)
            TRY_RETURN(im->sink->abandon(im->sink));
    }
    buf_reset(&im->data);
    if (im->is_loading && fault == NULL)
        fault = mapping_write(im->mapping, &im->data);
    if (fault != NULL && im->sink->reject == NULL)
        return import_bad_row(r->line, fault);
    if (!im->is_loading)
        return STATUS_OK;
    return fault != NULL ? im->sink->reject(im->sink, r->line, fault, r->raw)
                         : im->sink->row(im->sink, r->line, buf_slice(&im->data), r->raw);
}

/* NO_DATA: the file has turned out to have no guards. */
static status read_rows(struct import *im, uint64_t rows_max, uint64_t size_max)
{
    const struct record *r;

    for (uint64_t rows = 0, size = 0; rows < rows_max && size < size_max; rows++, size += r->size) {
        status st = reader_next(im->reader, &r);

        im->at_end = status_code(st) == ST_NO_DATA;
        if (!st_ok(st))
            return im->at_end ? STATUS_OK : st;
        if (reader_has_mistaken_guards(im->reader))
            return STATUS_NO_DATA;
        TRY_RETURN(take_record(im, r));
    }
    return STATUS_OK;
}

static status read_sample(struct import *im)
{
    TRY_RETURN(reader_open(im->source, im->options, &im->reader));
    const struct heading *h = reader_heading(im->reader);
    im->mapping = mapping_new(im->options, h);
    im->width = h->width;
    if (!h->is_json)
        TRY_RETURN(mapping_check_options(im->mapping));
    return read_rows(im, SAMPLE_ROWS, SAMPLE_SIZE);
}

static status load(struct import *im)
{
    size_t               count;
    const struct target *columns = mapping_columns(im->mapping, &count);

    reader_close(im->reader);
    im->reader = NULL;
    TRY_RETURN(im->source->rewind(im->source));
    TRY_RETURN(reader_open(im->source, im->options, &im->reader));
    if (reader_heading(im->reader)->width != im->width)
        return file_has_changed();
    mapping_begin_load(im->mapping);
    TRY_RETURN(im->sink->begin(im->sink, columns, count));
    im->is_loading = true;
    return read_rows(im, UINT64_MAX, UINT64_MAX);
}

static status run(struct import *im)
{
    bool changed;

    TRY_RETURN(read_sample(im));
    if (!im->at_end) {
        status st = mapping_decide(im->mapping, &changed);

        if (!st_ok(st) && status_code(st) != ST_DATA_EXCEPTION)
            return st;
        bool is_decided = st_ok(st);
        st_clear(st);
        TRY_RETURN(is_decided ? load(im) : read_rows(im, UINT64_MAX, UINT64_MAX));
    }
    if (!im->is_loading) {
        TRY_RETURN(mapping_decide(im->mapping, &changed));
        TRY_RETURN(load(im));
    }
    return im->is_loading ? mapping_check_options(im->mapping) : file_has_changed();
}

/* The apostrophes that were removed so far belong to the text, so all facts are void. */
static status run_without_guards(struct import *im, struct buf *notes)
{
    struct import_options o = *im->options;

    o.guard = GUARD_NONE;
    if (im->is_loading)
        TRY_RETURN(im->sink->abandon(im->sink));
    TRY_RETURN(im->source->rewind(im->source));
    return import_run(im->source, &o, im->sink, notes);
}

status import_run(struct byte_source *source, const struct import_options *o,
                  struct import_sink *sink, struct buf *notes)
{
    struct import im = {.source = source, .options = o, .sink = sink};
    status        st = run(&im);

    if (st == STATUS_NO_DATA) /* from read_rows() */
        st = run_without_guards(&im, notes);
    else if (st_ok(st)) {
        reader_report(im.reader, notes);
        mapping_report(im.mapping, notes);
    }
    reader_close(im.reader);
    mapping_free(im.mapping);
    buf_deinit(&im.data);
    return st;
}

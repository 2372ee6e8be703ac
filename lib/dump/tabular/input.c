/* The encoding stays undecided while the text is ASCII. The first non-ASCII byte and the window
 * after it decide the encoding, so that an uninformative start of the file does not. */
#include "dump/tabular/input.h"

#include <iconv.h>

#include "base/ascii.h"
#include "base/utf8.h"
#include "dump/tabular/charset.h"
#include "dump/tabular/unpack.h"

enum { WINDOW_SIZE = 256 << 10, CONTEXT_SIZE = 64, EXAMPLE_SIZE = 24, GROWTH_MAX = 4 };
enum { TAR_MAGIC_AT = 257 };

struct input {
    struct unpacker *unpacker;
    const char      *encoding; /* NULL: ASCII so far */
    bool             converts, is_guess;
    iconv_t          converter;
    struct buf       example;
    struct rivals    rivals;
    bool             at_end; /* the window has the rest of the file */
    size_t           size;
    char             window[WINDOW_SIZE];
};

static bool open_converter(const char *name, iconv_t *out)
{
    /* Suffixes such as //IGNORE would drop characters, and "" is the locale's encoding. */
    if (*name == '\0' || strchr(name, '/') != NULL)
        return false;
    *out = iconv_open(CHARSET_UTF8, name);
    return (intptr_t)*out != -1;
}

bool input_knows_encoding(const char *name)
{
    iconv_t converter;

    return open_converter(name, &converter) && iconv_close(converter) == 0;
}

static status use_encoding(struct input *in, const char *name)
{
    in->encoding = name;
    if (strcasecmp(name, CHARSET_UTF8) == 0 || strcasecmp(name, "utf8") == 0)
        return STATUS_OK;
    in->converts = open_converter(name, &in->converter);
    return in->converts
               ? STATUS_OK
               : status_new(ST_FEATURE_NOT_SUPPORTED, "iconv does not support encoding %s", name);
}

static slice window_of(const struct input *in)
{
    return slice_make(in->window, in->size);
}

static status fill(struct input *in)
{
    size_t got;

    if (in->at_end)
        return STATUS_OK;
    TRY_RETURN(unpacker_read(in->unpacker, in->window + in->size, WINDOW_SIZE - in->size, &got));
    in->size += got;
    in->at_end = in->size < WINDOW_SIZE;
    return STATUS_OK;
}

static void consume(struct input *in, size_t size)
{
    in->size -= size;
    memmove(in->window, in->window + size, in->size);
}

static status refuse_other_formats(slice start)
{
    static const char *const formats[][3] = {
        {"PK\x03\x04", "a zip archive or a workbook", "unpack it, or save the sheet as CSV"},
        {"\xd0\xcf\x11\xe0", "an Excel workbook", "save the sheet as CSV"},
        {"\xfd\x37zXZ", "compressed with xz", "pipe it through \"xz -dc\""},
        {"BZh91AY&SY", "compressed with bzip2", "pipe it through \"bzip2 -dc\""},
        {"\x1f\x8b", "compressed twice", "pipe it through \"gzip -dc\""},
        {"PAR1\x15", "a Parquet file", "convert it to CSV"},
        {"PGDMP\x01", "a pg_dump archive", "load it with pg_restore"},
        {"%PDF-", "a PDF document", "export its table as CSV"},
    };

    for (size_t i = 0; i < ARRAY_LEN(formats); i++)
        if (slice_starts_with(start, slice_cstr(formats[i][0])))
            return status_hint(status_new(ST_BAD_COPY_FILE, "the file is %s", formats[i][1]), "%s",
                               formats[i][2]);
    if (slice_starts_with(slice_from(start, TAR_MAGIC_AT), SLICE_LIT("ustar")) &&
        start.data[TAR_MAGIC_AT - 1] == '\0')
        return status_hint(status_new(ST_BAD_COPY_FILE, "the file is a tar archive"), "unpack it");
    return STATUS_OK;
}

static status read_start(struct input *in, struct byte_source *source, const char *encoding)
{
    size_t mark_size;

    TRY_RETURN(unpacker_open(source, &in->unpacker));
    TRY_RETURN(fill(in));
    TRY_RETURN(refuse_other_formats(window_of(in)));
    const char *found = charset_of_start(window_of(in), &mark_size);
    consume(in, mark_size);
    if (mark_size > 0 || encoding == NULL)
        encoding = found;
    return encoding != NULL ? use_encoding(in, encoding) : STATUS_OK;
}

status input_open(struct byte_source *source, const char *encoding, struct input **out)
{
    struct input *in = heap_must_alloc(NULL, 1, sizeof *in);
    status        st = read_start(in, source, encoding);

    if (st_ok(st))
        *out = in;
    else
        input_close(in);
    return st;
}

void input_close(struct input *in)
{
    if (in == NULL)
        return;
    if (in->converts)
        iconv_close(in->converter);
    unpacker_close(in->unpacker);
    buf_deinit(&in->example);
    rivals_deinit(&in->rivals);
    heap_free(in);
}

struct input_form input_form(const struct input *in)
{
    const char *telling = rivals_example(&in->rivals);

    return (struct input_form){
        .compression = unpacker_format(in->unpacker),
        .encoding = in->encoding != NULL ? in->encoding : CHARSET_UTF8,
        .guessed_from = telling != NULL        ? telling
                        : in->example.size > 0 ? in->example.data
                                               : NULL,
        .rivals = &in->rivals,
    };
}

/* The window without its last word, which may be incomplete. */
static slice whole_words(const struct input *in)
{
    for (size_t size = in->size; !in->at_end && size > in->size / 2; size--)
        if (ascii_is_space(in->window[size - 1]) || in->window[size - 1] == ',')
            return slice_make(in->window, size);
    return window_of(in);
}

static status choose_encoding(struct input *in)
{
    bool is_sure;

    if (charset_is_mostly_utf8(whole_words(in)))
        return use_encoding(in, CHARSET_UTF8);
    const char *guess = charset_guess(whole_words(in), &is_sure);
    in->is_guess = is_sure;
    if (is_sure) {
        rivals_init(&in->rivals, guess);
        return use_encoding(in, guess);
    }
    /* The detector reports windows-1252 even for words that make no sense in that encoding. */
    return status_hint(status_new(ST_CHARACTER_NOT_IN_REPERTOIRE,
                                  "the text is not UTF-8, and its encoding could not be detected"),
                       "specify it with --encoding, such as %s",
                       guess == NULL || strcmp(guess, CHARSET_WESTERN) == 0
                           ? "windows-1252, windows-1250, windows-1251, CP850, MACINTOSH, GB18030, "
                             "CP932 or CP949"
                           : guess);
}

static void pass_on(struct input *in, size_t size, struct buf *text)
{
    buf_append(text, in->window, size);
    consume(in, size);
}

/* The first word that is not ASCII. */
static void keep_example(struct input *in, slice text)
{
    size_t from = charset_ascii_size(text), to = from;

    if (from == text.size)
        return;
    while (from > 0 && to - from < EXAMPLE_SIZE && ascii_is_letter(text.data[from - 1]))
        from--;
    while (to < text.size && (ascii_is_letter(text.data[to]) || (uint8_t)text.data[to] >= 0x80))
        to++;
    slice word = slice_make(text.data + from, to - from);
    buf_append(&in->example, word.data, utf8_offset(word, 2 * EXAMPLE_SIZE));
    buf_cstr(&in->example);
}

static status convert(struct input *in, struct buf *text)
{
    bool   is_watched = in->is_guess && strcmp(in->encoding, CHARSET_WESTERN) == 0;
    size_t size = is_watched ? charset_western_size(whole_words(in)) : in->size;
    size_t left = size, capacity = GROWTH_MAX * size + CONTEXT_SIZE;
    char  *from = in->window, *start = buf_reserve(text, capacity), *to = start;

    iconv(in->converter, &from, &left, &to, &capacity);
    if (in->at_end && left == 0 && size == in->size)
        iconv(in->converter, NULL, NULL, &to, &capacity); /* flush a letter awaiting its accent */
    if (left == size)
        return status_hint(status_new(ST_CHARACTER_NOT_IN_REPERTOIRE, "the text is not %s%s",
                                      in->encoding,
                                      in->is_guess ? ", the encoding detected at its start" : ""),
                           "specify the encoding with --encoding");
    buf_advance(text, (size_t)(to - start));
    rivals_scan(&in->rivals, slice_make(in->window, size - left));
    consume(in, size - left);
    if (in->is_guess && in->example.size == 0)
        keep_example(in, slice_make(start, (size_t)(to - start)));
    return STATUS_OK;
}

/* How much of the leading ASCII text can be delivered before the encoding is chosen. The line of
 * the first non-ASCII byte is held back, as far as it provides context for that byte. */
static size_t size_before_choice(const struct input *in)
{
    size_t ascii = charset_ascii_size(window_of(in)), size = ascii;

    if (ascii == in->size && in->at_end)
        return size;
    while (size > 0 && ascii - size < CONTEXT_SIZE && in->window[size - 1] != '\n' &&
           in->window[size - 1] != '\r')
        size--;
    return size;
}

status input_read(struct input *in, struct buf *text)
{
    TRY_RETURN(fill(in));
    if (in->size == 0)
        return STATUS_NO_DATA;
    if (in->encoding == NULL) {
        size_t size = size_before_choice(in);

        if (size > 0) {
            pass_on(in, size, text);
            return STATUS_OK;
        }
        TRY_RETURN(choose_encoding(in));
    }
    if (in->converts)
        return convert(in, text);
    pass_on(in, in->size, text);
    return STATUS_OK;
}

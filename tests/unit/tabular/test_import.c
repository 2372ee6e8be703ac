/* Files as people save them: each is read as the clean one is, or refused with its cause. */
#include "tests/common/test.h"

#include <glob.h>
#include <iconv.h>
#include <zlib.h>
#include <zstd.h>

#include "base/prng.h"
#include "dump/tabular/writer.h"
#include "tests/fuzz/fuzz_tabular.c"

/* The outcome as text: "a bigint,b text/1|x/!3 reason/", or the error with its hint. */
struct outcome {
    struct fuzzed file;
    struct buf    text, notes;
    unsigned      loads;
};

static struct outcome last;

static status note_begin(struct import_sink *sink, const struct target *columns, size_t count)
{
    (void)sink;
    last.loads++;
    buf_reset(&last.text);
    for (size_t i = 0; i < count; i++)
        buf_printf(&last.text, "%s %s%c", columns[i].name, columns[i].type,
                   i + 1 < count ? ',' : '/');
    return STATUS_OK;
}

static status note_row(struct import_sink *sink, uint64_t line, slice data, slice raw)
{
    (void)sink, (void)line, (void)raw;
    for (size_t i = 0; i < data.size; i++)
        buf_put_u8(&last.text, data.data[i] == '\t'   ? '|'
                               : data.data[i] == '\n' ? '/'
                                                      : (uint8_t)data.data[i]);
    return STATUS_OK;
}

static status note_reject(struct import_sink *sink, uint64_t line, const char *reason, slice raw)
{
    (void)sink, (void)reason;
    buf_printf(&last.text, "!%llu %.*s/", (unsigned long long)line, SLICE_FMT(raw));
    return STATUS_OK;
}

static const char *import(slice file, const struct import_options *o, bool has_rejects)
{
    last.file =
        (struct fuzzed){{fuzzed_read, fuzzed_rewind},
                        {note_begin, note_row, has_rejects ? note_reject : NULL, fuzzed_abandon},
                        .file = file,
                        .rest = file};
    last.loads = 0;
    buf_reset(&last.notes);
    status st = import_run(&last.file.source, o, &last.file.sink, &last.notes);
    if (!st_ok(st)) {
        buf_reset(&last.text);
        buf_printf(&last.text, "error: %s; %s", status_message(st),
                   status_fields(st)->hint != NULL ? status_fields(st)->hint : "");
    }
    st_clear(st);
    return buf_cstr(&last.text);
}

struct example {
    const char           *file;
    const char           *result; /* NULL: it is refused */
    const char           *says;   /* a part of the notes, or of the error; may be NULL */
    struct import_options options;
};

#define READ(file_, result_, ...)                                                                  \
    {                                                                                              \
        .file = (file_), .result = (result_), __VA_ARGS__                                          \
    }
#define REFUSED(file_, says_, ...)                                                                 \
    {                                                                                              \
        .file = (file_), .says = (says_), __VA_ARGS__                                              \
    }
#define WITH(...)       .options = {__VA_ARGS__}
#define HEADED          WITH(.header = HEADER_PRESENT)
#define AS_IS           WITH(0)
#define INTO(table)     .table_exists = true, .targets = (table), .target_count = ARRAY_LEN(table)
#define CHECK(examples) check((examples), ARRAY_LEN(examples))

static void check_bytes(slice file, const struct example *e)
{
    const char *got =
        import(file, &e->options, e->result != NULL && strchr(e->result, '!') != NULL);
    const char *said = e->result != NULL ? buf_cstr(&last.notes) : got;

    if ((e->result != NULL ? strcmp(got, e->result) : strncmp(got, "error: ", 7)) != 0 ||
        (e->says != NULL && strstr(said, e->says) == NULL))
        fail_msg("%.300s\ngives %.300s\n%sexpected %s, %s", e->file, got, buf_cstr(&last.notes),
                 e->result != NULL ? e->result : "an error", e->says != NULL ? e->says : "");
}

static void check(const struct example *examples, size_t count)
{
    for (size_t i = 0; i < count; i++)
        check_bytes(slice_cstr(examples[i].file), &examples[i]);
}

#define CLEAN "id bigint,name text,price numeric/1|Ann|1.5/2|Bo|22.05/"

static void layouts(void **state)
{
    static const struct example examples[] = {
        READ("id,name,price\n1,Ann,1.5\n2,Bo,22.05\n", CLEAN, AS_IS),
        READ("\xef\xbb\xbfid;name;price\r\n1;Ann;1,5\r\n2;Bo;22,05", CLEAN,
             .says = "decimal comma"),
        READ("id\tname\tprice\r1\tAnn\t1.5\r2\tBo\t22.05\r\x1a", CLEAN, AS_IS),
        READ("id|name|price|\n1|Ann|1.5|\n2|Bo|22.05|\n", CLEAN, AS_IS),
        READ("id,name,price\n1,Ann,1.5,\n2,Bo,22.05,\n", CLEAN, AS_IS),
        READ("id,name,price,\n1,Ann,1.5\n2,Bo,22.05\n", CLEAN, AS_IS),
        READ("id, name, price\n1, Ann, 1.5\n2, \"Bo\" , 22.05\n", CLEAN, AS_IS),
        READ("'id','name','price'\n1,'Ann',1.5\n2,'Bo',22.05\n", CLEAN, AS_IS),
        READ("sep=:\nid:name:price\n1:Ann:1.5\n2:Bo:22.05\n", CLEAN, AS_IS),
        READ("Sales, March\nBy Ann, 2024\n\nid;name;price\n1;Ann;1,5\n2;Bo;22,05\n", CLEAN,
             .says = "line 2 is skipped as a title"),
        READ("Sales,,\nFrom,2024-01-01,\n,,\nid,name,price\n1,Ann,1.5\n,,\n  \n2,Bo,22.05\n\n",
             CLEAN, .says = "empty rows skipped: 3"),
        READ("id,name,price\n1,Ann,1.5\nid,name,price\n2,Bo,22.05\n", CLEAN,
             .says = "repeated headers"),
        READ("a,b,c\nid,name,price\n1,Ann,1.5\n2,Bo,22.05\nTotal,,23.75\n", CLEAN,
             WITH(.has_skip = true, .skip = 1, .last_line = 4)),
        REFUSED("id,name,price\n1,Ann,1.5\n2,Bo,22.05\nTotal,,23.75\n",
                "line 4: the row looks like a total; use --last-line 3", AS_IS),
        REFUSED("\"a\",\"b\"\n\"x\",1\n\"y\",2\n\"Total\",3\n", "looks like a total", AS_IS),
        REFUSED("t,w\ns,kg\n1,2\n3,4\n", "line 2: the row looks like units", AS_IS),
        REFUSED("a,b;c\nd,e;f\n", "specify --separator", AS_IS),
        READ("1,Ann\n2,Bo\n", "column1 bigint,column2 text/1|Ann/2|Bo/",
             .says = "without a header"),
        READ("id,2023\n7,1\n", "id bigint,2023 bigint/7|1/", .says = "with a header"),
        READ("Ann,2023\nBo,2024\n", "column1 text,column2 bigint/Ann|2023/Bo|2024/", AS_IS),
        REFUSED("land,2023,2024\nPeru,1,2\n", "--header or --no-header", AS_IS),
        REFUSED("x,1\n2,3\n4,5\n", "--header or --no-header", AS_IS),
        REFUSED("name\nLee, Ann\nDoe, Bo\n", "--skip 1 or --separator none", AS_IS),
        REFUSED("name\nCher\nLee, Ann\nDoe, Bo\n", "--skip 2 or --separator none", AS_IS),
        READ("name\nLee, Ann\n", "name text/Lee, Ann/", WITH(.separator = CSV_NO_SEPARATOR)),
        READ("People\n\nname,b\nx,y\nz,w\n", "name text,b text/x|y/z|w/", .says = "as a title"),
        READ("Sales\nid,name,price\n1,Ann,1.5\n2,Bo,22.05\n", CLEAN, .says = "as a title"),
        REFUSED("a@example.org\nb@example.org\n", "--header or --no-header", AS_IS),
        REFUSED("x,https://example.org/a\ny,https://example.org/b\n", "--no-header", AS_IS),
        REFUSED("a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11\nB0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11\n",
                "--header or --no-header", AS_IS),
        READ("to\na@example.org\nb@example.org\n", "to text/a@example.org/b@example.org/", AS_IS),
        REFUSED("Ann,NA\nBo,2\n", "--header or --no-header", AS_IS),
        REFUSED("Ann,x,\nBo,y,2\n", "--header or --no-header", AS_IS),
        READ(",name\n0,x\n", "column1 bigint,name text/0|x/", AS_IS),
        REFUSED("| a | b |\n|---|--:|\n| 1 | 2 |\n| 3 | 4 |\n",
                "line 2: the row is the header rule", AS_IS),
        REFUSED(" a | b\n---+---\n 1 | x\n 2 | y\n", "line 2: the row is the header rule", AS_IS),
        READ("a,b\n---,---\n", "a text,b text/---|---/", WITH(.header = HEADER_PRESENT)),
        REFUSED("Sales\n1,2\n3,4\n", "--skip", AS_IS),
        READ(",a\n0,5\n1,6\n", "column1 bigint,a bigint/0|5/1|6/", AS_IS),
        READ("name\nAnn\nBo;Cy\nDi\n", "name text/Ann/Bo;Cy/Di/", .says = "one column"),
        READ("p\n1,5\n", "p numeric/1.5/",
             WITH(.separator = CSV_NO_SEPARATOR, .decimal_mark = ',')),
        READ("Name:,Town:\nAnn,Rome\n", "Name: text,Town: text/Ann|Rome/", HEADED),
        READ("[id],[n]\n1,2\n", "[id] bigint,[n] bigint/1|2/", AS_IS),
        REFUSED("<!DOCTYPE html>\n<p>404</p>\n", "HTML", AS_IS),
        REFUSED("PK\x03\x04", "workbook", AS_IS),
        REFUSED("", "empty", WITH(.format = FILE_CSV)),
    };

    (void)state;
    CHECK(examples);
}

static void cells(void **state)
{
    static const struct example examples[] = {
        READ("a,b\n\"x\r\n\"\"y\"\",\",5\" disk\n\"\",\n", "a text,b text/x\\r\\n\"y\",|5\" disk/",
             HEADED),
        READ("a,b,c\n\"\",, x \\N\n", "a text,b text,c text/|\\N| x \\\\N/", HEADED),
        READ("\"a\",\"b\"\n\"x\",\"\"\n", "a text,b text/x|/", HEADED),
        READ("a,b\n\"x \\\"y\\\" C:\\d\",1\n", "a text,b bigint/x \"y\" C:\\\\d|1/",
             .says = "backslashes"),
        READ("a\tb\n\"big\" one\t1\n", "a text,b bigint/\"big\" one|1/", .says = "no quoting"),
        READ("a\tb\nx\\ty\t\\N\n\t1\n", "a text,b bigint/x\\ty|\\N/|1/", .says = "as in COPY"),
        REFUSED("a,b\n\"x\ny\",1\n\"p\"q,2\n", "line 4: unexpected text after a closing quote",
                AS_IS),
        REFUSED("a,b\n1,2\n3,\"x\n4,5\n", "line 3: unterminated quoted field", AS_IS),
        REFUSED("a,b,c\n1,x,\n2,Lee, Ann,\n3,y,\n", "line 3: the row has 4 cells, expected 3",
                AS_IS),
        REFUSED("a,b,c\n1,2,3\n4,5\n", "--pad-rows", AS_IS),
        READ("a,b,c\n1,2,3\n4,5\n", "a bigint,b bigint,c bigint/1|2|3/4|5|\\N/",
             WITH(.pads_rows = true)),
        READ("a,b\n1,2\n3\n4,5\n6,7,8\n9,0\n", "a bigint,b bigint/1|2/!3 3/4|5/!5 6,7,8/9|0/",
             AS_IS),
        READ("a,b\n1,2\n,\n", "a bigint,b bigint/1|2/\\N|\\N/", WITH(.keeps_empty_rows = true)),
        READ("a,a,,a_2,xmin\n1,2,3,4,5\n",
             "a bigint,a_3 bigint,column3 bigint,a_2 bigint,xmin_2 bigint/1|2|3|4|5/",
             .says = "\"a\" in the file is mapped to column \"a_3\""),
        REFUSED("a,b\n1,xxxxxxxxxxxxxxxxxxxx\n", "--max-row", WITH(.row_size_max = 16)),
    };

    (void)state;
    CHECK(examples);
    char tar[512] = "a.csv";
    strcpy(tar + 257, "ustar");
    check_bytes(slice_make(tar, sizeof tar), &(struct example)REFUSED("tar", "tar archive", AS_IS));
    check_bytes(SLICE_LIT("a,b\n1,x\0\n"),
                &(struct example)REFUSED("zero", "line 2: the row contains a zero byte", AS_IS));
}

static void numbers(void **state)
{
    static const struct example examples[] = {
        READ("n;x\n9223372036854775807;a\n-9223372036854775808;b\n",
             "n bigint,x text/9223372036854775807|a/-9223372036854775808|b/", AS_IS),
        READ("n\n9223372036854775808\n", "n numeric/9223372036854775808/", AS_IS),
        READ("n\n0.12345678901234567890123\n1.5E+3\nNaN\n",
             "n numeric/0.12345678901234567890123/1.5e3/NaN/", AS_IS),
        READ("n\n12\n007\n", "n text/12/007/", .says = "line 3 has \"007\""),
        READ("n\n+4930123456\n", "n text/+4930123456/", AS_IS),
        READ("a,b,c,d\n1e5,10.100.200.123,123 456 789,(12)\n",
             "a text,b text,c text,d text/1e5|10.100.200.123|123 456 789|(12)/", AS_IS),
        READ("n;x\n1.234,5;a\n1.234;b\n1\xc2\xa0"
             "234\xc2\xa0"
             "567;c\n\xe2\x88\x92,5;d\n",
             "n numeric,x text/1234.5|a/1234|b/1234567|c/-0.5|d/", .says = "thousands"),
        READ("n\n1'234.50\n(2.5)\n3.5-\n", "n numeric/1234.50/-2.5/-3.5/",
             .says = "accounting notation"),
        READ("n,x\n1.234,a\n", "n numeric,x text/1.234|a/", AS_IS),
        REFUSED("n;x\n1.234;a\n",
                "line 2, column \"n\": \"1.234\" is ambiguous: it could contain a decimal mark or "
                "a thousands separator; specify "
                "--decimal",
                AS_IS),
        REFUSED("n,x\n\"1,234\",a\n", "--decimal", AS_IS),
        REFUSED("n,m\n1.234,\"1,5\"\n", "--decimal", AS_IS),
        REFUSED("n;x\n1.5;a\n2,5;b\n", "different decimal marks", AS_IS),
        READ("n;x\n1.234;a\n", "n bigint,x text/1234|a/", WITH(.decimal_mark = ',')),
        READ("n;x\n1.234;a\n", "n numeric,x text/1.234|a/", WITH(.decimal_mark = '.')),
        READ("n;m\n1,234;1,05\n", "n numeric,m numeric/1.234|1.05/", .says = "like another column"),
        READ("n;x\n1,234;a\n12,34,5;b\n", "n text,x text/1,234|a/12,34,5|b/", HEADED,
             .says = "is text"),
        READ("n,x\n1,NA\nNULL,b\n", "n bigint,x text/1|NA/\\N|b/", .says = "read as NULL"),
        READ("n\n$1.50\n", "n text/$1.50/", HEADED, .says = "is text"),
        READ("n\n1.23457E+15\n", "n numeric/1.23457e15/", .says = "may have rounded"),
        READ("b,t\nTRUE,10:00:00\nfalse,23:59:59.5\n",
             "b boolean,t time/TRUE|10:00:00/false|23:59:59.5/", AS_IS),
    };

    (void)state;
    CHECK(examples);
}

static void dates(void **state)
{
    static const struct example examples[] = {
        READ("d;x\n2024/3/5;a\n5 Mar 2024;b\nMarch 5, 2024;c\n05-MAR-2024;d\n",
             "d date,x text/2024-03-05|a/2024-03-05|b/2024-03-05|c/2024-03-05|d/", AS_IS),
        READ("d\n01.02.2024\n13.02.2024\n", "d date/2024-02-01/2024-02-13/", .says = "day first"),
        READ("d\n1/2/2024 12:05 AM\n2/13/2024 1:00:30 pm\n",
             "d timestamp/2024-01-02 00:05:00/2024-02-13 13:00:30/", .says = "month first"),
        READ("d\n01/01/2024\n", "d date/2024-01-01/", AS_IS),
        REFUSED("d\n01/02/2024\n",
                "\"01/02/2024\" is ambiguous: either the day or the month could come first; "
                "specify --date-order",
                AS_IS),
        REFUSED("d\n13/02/2024\n02/13/2024\n", "different orders", AS_IS),
        REFUSED("d\n31/12/24\n", "two-digit year", AS_IS),
        READ("d\n31/12/24\n5-Mar-69\n", "d date/2024-12-31/1969-03-05/",
             WITH(.date_order = ORDER_DMY)),
        READ("d\n01/02/2024\n2024-05-06\n", "d date/2024-01-02/2024-05-06/",
             WITH(.date_order = ORDER_MDY)),
        READ("d,e\n01/02/2024,31/01/2024\n", "d date,e date/2024-02-01|2024-01-31/",
             .says = "like another column"),
        READ("d\n2024-02-29\n2023-02-29\n", "d text/2024-02-29/2023-02-29/", .says = "line 3"),
        READ("d\n2024-01-01T10:00Z\n2024-01-01 10:00:00.1234567 +0530\n",
             "d timestamptz/2024-01-01T10:00Z/2024-01-01 10:00:00.1234567 +0530/",
             WITH(.rounds = true)),
        READ("d\n2024-01-01T10:00Z\n2024-01-01 10:00\n",
             "d text/2024-01-01T10:00Z/2024-01-01 10:00/", .says = "is text"),
        READ("v\n1.2.10\n", "v text/1.2.10/", HEADED),
    };

    (void)state;
    CHECK(examples);
}

static void guesses(void **state)
{
    static const struct example examples[] = {
        REFUSED("team,2031\nRed,won\nBlue,lost\n", "--header or --no-header", AS_IS),
        REFUSED("probe,10,50\nA,0.5,1.5\nB,2.5,3.5\n", "--header or --no-header", AS_IS),
        REFUSED("pupil,2024-03-04\nAnn,true\nBo,false\n", "--header or --no-header", AS_IS),
        REFUSED("week,1,2,3\nAnn,8,2,6\n", "--header or --no-header", AS_IS),
        REFUSED("0,1,2\n8,2,6\n", "--header or --no-header", AS_IS),
        READ("1,2,3\n4,5,6.5\n", "column1 bigint,column2 bigint,column3 numeric/1|2|3/4|5|6.5/",
             .says = "line 1 is read as data"),
        REFUSED("Ann\nBo\n", "--header or --no-header", AS_IS),
        REFUSED("Ann,Rome\nBo,Oslo\n", "--header or --no-header", AS_IS),
        REFUSED("Ann,,\nBo,Oslo,x\nCy,Rome,y\n", "--skip 1 or --skip 0", HEADED),
        REFUSED("#7\n1,2\n3,4\n", "--header or --no-header", AS_IS),
        REFUSED("#7\n1,2\n3,4\n", "line 2", WITH(.header = HEADER_ABSENT)),
        READ("\"a\"\n\"x,y\"\n", "a text/x,y/", AS_IS),
        REFUSED("Acme,Title\nBo,Oslo\n", "--header or --no-header", AS_IS),
        REFUSED("Who,,Counts\nname,town,n\nAnn,Rome,1\nBo,Oslo,2\n", "a second header", AS_IS),
        REFUSED("a;b\n2,2;1\n", "it could be a list", AS_IS),
        READ("a;b\n2,2;1,05\n", "a numeric,b numeric/2.2|1.05/", AS_IS),
        READ("Name,town\nAnn,Rome\n", "Name text,town text/Ann|Rome/", AS_IS),
        REFUSED("tag,n\nred,1\n#blue\ngreen,3\n",
                "line 3: the row has 1 cell, expected 2; it may be a comment", AS_IS),
        READ("tag,n\nred,1\n#blue\nx,2\n", "tag text,n bigint/red|1/#blue|\\N/x|2/",
             WITH(.pads_rows = true)),
        REFUSED("id,name\nx,y\nid,name\n", "line 3: the row repeats the header", AS_IS),
        READ("a,b\nx,y\na,b\n", "a text,b text/x|y/a|b/", HEADED),
        REFUSED("n\n1\n\n2\n", "line 3: the line is empty; use --keep-empty-rows", AS_IS),
        READ("name\n\"\"\n \nx\n\n\n", "name text// /x/", AS_IS),
        READ("a\tb\n1\t2\n\\N\t\\N\n", "a bigint,b bigint/1|2/\\N|\\N/", AS_IS),
        REFUSED("a,b\n1,\"x\n2,y\"", "line 2: the quotes span lines", AS_IS),
        READ("a,b\n1,\"x\n2,y\"", "a bigint,b text/1|x\\n2,y/", WITH(.has_quoting = true)),
        READ("a,b\n1,\"x\ny\"", "a bigint,b text/1|x\\ny/", AS_IS),
        REFUSED("a\tb\n1\t\"x\"\n", "the quotes could be part of the text", AS_IS),
        READ("a\tb\n1\t\"x\"\n2\t\"5\"\"\"\n", "a bigint,b text/1|x/2|5\"/", AS_IS),
        READ("n\n77\n4E2\n", "n text/77/4E2/", .says = "is text: line 3"),
        READ("n\n7.5\n4E2\n+3\n", "n numeric/7.5/4e2/3/", AS_IS),
        READ("n\n+49\n1\n", "n text/+49/1/", AS_IS),
        READ("n\n1\nNan\n", "n text/1/Nan/", HEADED),
        REFUSED("n\n1\nNA\n", "specify --null \"NA\", or --type", AS_IS),
        READ("v\n2021.3.4\n", "v text/2021.3.4/", AS_IS),
        READ("v\n2021.3.4\n", "v date/2021-03-04/", WITH(.date_order = ORDER_YMD)),
        REFUSED("a,b\n\"2,2\",1\n7,2\n", "\"2,2\" is ambiguous: it could be a list", AS_IS),
        REFUSED("a\tb\n100,200,300\t1.5\n", "it could be a list", AS_IS),
        REFUSED("a;b\n2,2;1.5\n", "it could be a list", AS_IS),
        READ("a\tb\n2,2\t1\n2,05\t2\n", "a numeric,b bigint/2.2|1/2.05|2/", AS_IS),
        READ("d\n24/12/48\n", "d date/2048-12-24/", WITH(.date_order = ORDER_DMY),
             .says = "1969 to 2068"),
        REFUSED("lat;fee\n52.520;3,05\n",
                "\"52.520\" is ambiguous: it could contain a decimal mark", AS_IS),
        REFUSED("lat\tfee\n52,020\t3.75\n",
                "\"52,020\" is ambiguous: it could contain a decimal mark", AS_IS),
        READ("n,fee\n\"52,020\",3.75\n", "n bigint,fee numeric/52020|3.75/",
             .says = "like another column"),
    };

    (void)state;
    CHECK(examples);
}

#define GUARDED WITH(.guard = GUARD_FORMULAS, .header = HEADER_PRESENT)

static void guards(void **state)
{
    static const struct example examples[] = {
        READ("'@a,b\n'=1,''-x\n'tis,'+49 30\n", "@a text,b text/=1|'-x/'tis|'+49 30/", GUARDED,
             .says = "--raw keeps them"),
        READ("a,b\n'=1,-2.5\n'@x,+1 (555) 010-99\n", "a text,b text/=1|-2.5/@x|+1 (555) 010-99/",
             GUARDED),
        READ("a,b\n'=1,=2\n", "a text,b text/'=1|=2/", GUARDED),
        READ("'=a\n'=1\n-x\n", "'=a text/'=1/-x/", GUARDED),
        READ("a\tb\n'\"x\"\t1\n", "a text,b bigint/\"x\"|1/", GUARDED),
        READ("a\n'=1\n", "a text/'=1/", HEADED),
    };

    (void)state;
    CHECK(examples);
}

static const struct target people[] = {
    {.name = "id", .type = "int", .type_class = TYPE_CLASS_INTEGER, .digits = DIGITS_ANY},
    {.name = "größe_cm", .type = "num", .type_class = TYPE_CLASS_NUMERIC, .digits = 1},
    {.name = "twice",
     .type = "int",
     .type_class = TYPE_CLASS_INTEGER,
     .digits = DIGITS_ANY,
     .is_generated = true},
    {.name = "born", .type = "date", .type_class = TYPE_CLASS_DATE, .digits = DIGITS_ANY},
    {.name = "seen", .type = "ts", .type_class = TYPE_CLASS_TIMESTAMP, .digits = 6},
};

static const struct target clocks[] = {
    {.name = "t", .type = "time(0)", .type_class = TYPE_CLASS_TIME},
    {.name = "z", .type = "timetz", .type_class = TYPE_CLASS_TIMETZ, .digits = 6},
};

static void existing_table(void **state)
{
    static const char *const    extra[] = {"EXTRA"};
    static const struct example examples[] = {
        READ("GRÖSSE CM,ID\n1.25,12.0\n\"\",1.2E+3\n", "größe_cm num,id int/1.25|12/\\N|1200/",
             WITH(INTO(people), .rounds = true)),
        READ("id,twice,extra\n007,2,x\n", "id int/007/", WITH(INTO(people), .ignored = {extra, 1}),
             .says = "leading zeros"),
        READ("1,2.5,20240131,\n", "id int,größe_cm num,born date,seen ts/1|2.5|2024-01-31|\\N/",
             WITH(INTO(people))),
        READ("{\"id\":1}\n{\"ID\":\"2\"}\n{\"id\":3,\"ID\":4}\n",
             "id int/1/2/!3 {\"id\":3,\"ID\":4}/", WITH(INTO(people))),
        READ("", "", WITH(INTO(people)), .says = "empty"),
        REFUSED("id,extra\n1,x\n", "no column \"extra\"; use --ignore", WITH(INTO(people))),
        REFUSED("id\n1\n", "which --ignore refers to", WITH(INTO(people), .ignored = {extra, 1})),
        REFUSED("id,ID\n1,2\n", "refer to the same column", WITH(INTO(people))),
        REFUSED("id,id\n1,2\n", "twice", WITH(INTO(people))),
        REFUSED("id,born,\n1,,x\n", "has values, but no name", WITH(INTO(people))),
        REFUSED("1,2\n", "2 columns and no header", WITH(INTO(people))),
        REFUSED("größe_cm\n1.25\n", "use --round", WITH(INTO(people))),
        REFUSED("t\n10:00:00.7\n", "use --round", WITH(INTO(clocks))),
        READ("größe_cm\n\"2,2\"\nNA\n", "größe_cm num/2.2/\\N/", WITH(INTO(people))),
        REFUSED("id,\"$(x)\"\n1,x\n", "--ignore '$(x)'", WITH(INTO(people))),
        REFUSED("id\n1.5\n", "is not an integer", WITH(INTO(people))),
        READ("t\n2:30 PM\n24:00:00\n10:00:00.7\n", "t time(0)/2:30 PM/24:00:00/10:00:00.7/",
             WITH(INTO(clocks), .rounds = true)),
        READ("z\n10:00+02\n10:00 EST\n", "z timetz/10:00+02/10:00 EST/", WITH(INTO(clocks))),
        REFUSED("t\n10:00+02\n", "zone, which type time would discard", WITH(INTO(clocks))),
        REFUSED("t\n10:00 EST\n", "is not in a recognized time format", WITH(INTO(clocks))),
        REFUSED("z\n2024-01-01 10:00Z\n", "date, which type time would discard",
                WITH(INTO(clocks))),
        REFUSED("born\n45322\n", "is not in a recognized date format", WITH(INTO(people))),
        REFUSED("born\n2024-01-01 10:00\n", "which type date would discard", WITH(INTO(people))),
        REFUSED("seen\n2024-01-01 10:00+02\n", "which type timestamp would discard",
                WITH(INTO(people))),
    };

    (void)state;
    CHECK(examples);
}

static void json(void **state)
{
    static const struct example examples[] = {
        READ("[\n {\"id\": 1, \"name\": \"Ann\", \"price\": 1.5},\n {\"price\": 22.05, \"name\": "
             "\"B\\u006f\", \"id\": 2}\n]\n",
             CLEAN, AS_IS),
        READ("{\"id\":1,\"name\":\"Ann\",\"price\":1.5}\r\n\r\n{\n\"id\":2,\"name\":\"Bo\","
             "\"price\":22.05}",
             CLEAN, AS_IS),
        READ("{\"n\":[2],\"data\":[{\"id\":1,\"name\":\"Ann\",\"price\":1.5},{\"id\":2,\"name\":"
             "\"Bo\",\"price\":22.05}],\"z\":1}",
             CLEAN, WITH(.rows_in = "data")),
        REFUSED("{\"data\":[{\"id\":1}]}", "--rows-in data", AS_IS),
        REFUSED("{\"rows\":[{\"id\":1}]}", "does not have the member", WITH(.rows_in = "data")),
        READ("{\"n\":12345678901234567890.10,\"s\":\"12\",\"d\":\"2024-01-31\"}",
             "n numeric,s text,d date/12345678901234567890.10|12|2024-01-31/", AS_IS),
        READ("{\"a\":\"x\"}\n{\"a\":[1, 2],\"b\":true}\n{\"a\":null}",
             "a jsonb,b boolean/\"x\"|\\N/[1, 2]|true/\\N|\\N/", AS_IS),
        READ("{\"a\":1}\n{\"a\":\"007\"}", "a text/1/007/", .says = "is text"),
        READ("{\"a\":\"\\ud83d\\ude00\\n\"}", "a text/\xf0\x9f\x98\x80\\n/", AS_IS),
        READ("{\"a\":1}\n{\"a\":\n{\"a\":3}\n7\n{\"a\":5",
             "a bigint/1/!2 {\"a\":/3/!4 7/!5 {\"a\":5/", AS_IS),
        REFUSED("[{\"a\":1},\n{\"a\":2}", "line 2: unexpected end of JSON input", AS_IS),
        REFUSED("[{\"a\":1},]", "trailing comma before", AS_IS),
        REFUSED("[{\"a\":01}]", "a comma or a closing bracket", AS_IS),
        REFUSED("[[1,2]]", "not a JSON object", AS_IS),
        REFUSED("{\"a\":1,\"a\":2}", "twice", AS_IS),
        REFUSED("{\"a\":\"\\u0000\"}", "\\u0000", AS_IS),
        REFUSED("{\"a\":\"\\ud83d\"}", "surrogate", AS_IS),
    };

    (void)state;
    CHECK(examples);
}

static slice recode(const char *text, const char *encoding, char *out, size_t capacity)
{
    char    copy[2000], *from = strcpy(copy, text), *to = out;
    size_t  left = strlen(text);
    iconv_t converter = iconv_open(encoding, "UTF-8");

    iconv(converter, &from, &left, &to, &capacity);
    iconv_close(converter);
    assert_int_equal(left, 0);
    return slice_make(out, (size_t)(to - out));
}

static void encodings(void **state)
{
    static const struct {
        const char *encoding, *word;
        bool        is_found;
    } cases[] = {
        {"UTF-16", "Иван", true},
        {"UTF-16LE", "Müller", false},
        {"UTF-16BE", "Müller", false},
        {"UTF-32", "Müller", true},
        {"windows-1252", "Müller’s Straße à São João: 5 € «été»", false},
        {"windows-1251", "Иван", false},
        {"windows-1250", "Wałęsa", false},
        {"CP850", "Müller", false},
        {"MACINTOSH", "café", false},
        {"GB18030", "北京", false},
        {"CP932", "表ソ", false},
        {"CP949", "서울", false},
    };
    char text[200], expected[200], bytes[800];

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        snprintf(text, sizeof text, "id,name\n1,%s\n", cases[i].word);
        snprintf(expected, sizeof expected, "id bigint,name text/1|%s/", cases[i].word);
        slice file = recode(text, cases[i].encoding, bytes, sizeof bytes);
        check_bytes(file,
                    &(struct example)READ(text, expected, WITH(.encoding = cases[i].encoding)));
        check_bytes(file, cases[i].is_found
                              ? &(struct example)READ(text, expected, AS_IS)
                              : &(struct example)REFUSED(text, "use --encoding", AS_IS));
    }
    check_bytes(SLICE_LIT("a\näöü\ncaf\xe9\n"),
                &(struct example)REFUSED("mixed", "line 3: byte 0xe9", AS_IS));
    check_bytes(SLICE_LIT("\xff\xfe"
                          "a\0\n\0b"),
                &(struct example)REFUSED("cut", "not UTF-16LE", AS_IS));
}

/* More rows than the sample has, and more bytes than a window; then `end`. */
static const char *import_long(const char *header, const char *row, const char *end)
{
    SCOPED(buf) struct buf file = {0};

    buf_append_cstr(&file, header);
    for (int i = 0; i < 30000; i++)
        buf_append_cstr(&file, row);
    buf_append_cstr(&file, end);
    return import(buf_slice(&file), &(struct import_options){.guard = GUARD_FORMULAS}, false);
}

#define assert_begins(text, start) assert_memory_equal((text), (start), strlen(start))

static void late_rows(void **state)
{
    (void)state;
    assert_begins(import_long("a,b\n", "1.50,x\n", "2,y\n"), "a numeric,b text/1.50|x/");
    assert_int_equal(last.loads, 1);
    assert_begins(import_long("a,b\n", "1,\n", "007,1.5\n2,x\n"), "a text,b text/1|\\N/");
    assert_int_equal(last.loads, 2);
    assert_begins(import_long("a,b\n", "1.234,x\n", "\"2,5\",y\n"), "a numeric,b text/1234|x/");
    assert_begins(import_long("d\n", "01/02/2024\n", "02/13/2024\n"), "d date/2024-01-02/");
    assert_int_equal(last.loads, 1);
    assert_begins(import_long("d\n13/01/2024\n", "01/02/2024\n", "02/13/2024\n"), "error: line 2");
    assert_begins(import_long("", "{\"a\":1}\n", "{\"b\":2}\n"), "a bigint,b bigint/1|\\N/");
    assert_begins(
        import_long("a,b\r\n", "\"p\r\nq\",0123456789012345678901234567890123456789\r\n", "x\r\n"),
        "error: line 60002: ");
    assert_begins(import_long("name\n", "plain ASCII text\n", "caf\xe9\n"),
                  "error: line 30002: byte 0xe9");
    assert_begins(import_long("name\n", "'=1\n", "x\n"), "name text/=1/");
    assert_begins(import_long("name\n", "'=1\n", "=2\n"), "name text/'=1/");
}

static size_t gzip(slice text, char *out, size_t capacity)
{
    char     copy[100];
    z_stream z = {.next_in = memcpy(copy, text.data, text.size),
                  .avail_in = (uInt)text.size,
                  .next_out = (Bytef *)out,
                  .avail_out = (uInt)capacity};

    assert_int_equal(deflateInit2(&z, 6, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY), Z_OK);
    assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
    deflateEnd(&z);
    return capacity - z.avail_out;
}

static void compression(void **state)
{
    const slice parts[] = {SLICE_LIT("id,name,price\n1,Ann,1.5\n"), SLICE_LIT("2,Bo,22.05\n")};
    char        file[400];

    (void)state;
    for (int is_gzip = 0; is_gzip < 2; is_gzip++) {
        size_t ends[3] = {0};

        for (size_t i = 0; i < 2; i++)
            ends[i + 1] = ends[i] + (is_gzip ? gzip(parts[i], file + ends[i], 190)
                                             : ZSTD_compress(file + ends[i], 190, parts[i].data,
                                                             parts[i].size, 1));
        check_bytes(slice_make(file, ends[2]), &(struct example)READ("two frames", CLEAN, AS_IS));
        for (size_t size = 4; size < ends[2]; size++)
            if (size != ends[1])
                check_bytes(slice_make(file, size),
                            &(struct example)REFUSED("cut", "truncated", AS_IS));
        memcpy(file + ends[2], "3,Cy,1\n", 7);
        check_bytes(slice_make(file, ends[2] + 7),
                    &(struct example)REFUSED("tail", "damaged", AS_IS));
    }
}

/* ---- random files ---- */

static const char *const fragments[] = {",",     ";",
                                        "\t",    "|",
                                        "\"",    "'",
                                        "\\",    "\n",
                                        "\r",    "\r\n",
                                        " ",     "#",
                                        "=",     "-",
                                        "a",     "b",
                                        "ä",     "NA",
                                        "\\N",   "\\.",
                                        "Total", "1",
                                        "007",   "1,234",
                                        "2024",  "01/02/2024",
                                        "{",     "}",
                                        "[",     "]",
                                        ":",     "null",
                                        "\x1a",  "\xef\xbb\xbf",
                                        ".",     "e"};

static const char *random_text(struct prng *p, struct arena *a)
{
    const char *text = "";

    for (uint64_t n = prng_below(p, 4); n > 0; n--)
        text = arena_printf(a, "%s%s", text, fragments[prng_below(p, ARRAY_LEN(fragments))]);
    return text;
}

static void export_random_table(struct prng *p, struct arena *a, bool is_csv,
                                struct import_options *o, struct buf *file, struct buf *expected)
{
    size_t                 count = 1 + prng_below(p, 3);
    struct target         *targets = ARENA_ARRAY(a, struct target, count);
    struct written_column *columns = ARENA_ARRAY(a, struct written_column, count);
    struct writer          w = {columns, count, is_csv ? prng_below(p, 3) : GUARD_NONE};
    struct cell            row[3];

    *o = (struct import_options){
        .table_exists = true, .targets = targets, .target_count = count, .guard = w.guard};
    for (size_t i = 0; i < count; i++) {
        columns[i].name = arena_printf(a, "%s%c%s", random_text(p, a), "xyz"[i], random_text(p, a));
        if (prng_below(p, 8) == 0)
            columns[i].name = arena_printf(a, "%zu", 2020 + i);
        columns[i].is_text = true;
        targets[i] = (struct target){.name = columns[i].name, .type = "text"};
        buf_printf(expected, "%s text%c", columns[i].name, i + 1 < count ? ',' : '/');
    }
    if (is_csv)
        writer_csv_header(&w, file);
    for (uint64_t n = !is_csv + prng_below(p, 5); n > 0; n--) {
        for (size_t i = 0; i < count; i++) {
            row[i] = (struct cell){prng_below(p, 4) == 0 ? CELL_NULL : CELL_BARE,
                                   .text = slice_cstr(random_text(p, a))};
            if (row[i].kind == CELL_NULL)
                buf_append_cstr(expected, "\\N");
            else
                copy_text_put(expected, row[i].text);
            buf_put_u8(expected, i + 1 < count ? '|' : '/');
        }
        (is_csv ? writer_csv_row : writer_json_row)(&w, row, file);
    }
}

static void round_trips(void **state)
{
    unsigned long long seed, to;

    (void)state;
    for (test_seed_range(&seed, &to, 1000); test_at_seed(seed, to); seed++) {
        SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
        SCOPED(buf) struct buf      file = {0}, expected = {0};
        struct import_options       o;
        struct prng                 p;

        prng_init(&p, seed);
        export_random_table(&p, a, seed % 4 != 0, &o, &file, &expected);
        buf_cstr(&file);
        check_bytes(buf_slice(&file), &(struct example){file.data, buf_cstr(&expected), NULL, o});
    }
}

static void mutate(struct prng *p, struct buf *file)
{
    SCOPED(buf) struct buf old = {0};
    size_t                 at = prng_below(p, file->size + 1);

    buf_set(&old, buf_slice(file));
    buf_cut(file, at);
    if (prng_below(p, 4) == 0)
        buf_put_u8(file, (uint8_t)prng_next(p));
    else if (prng_below(p, 4) != 0)
        buf_append_cstr(file, fragments[prng_below(p, ARRAY_LEN(fragments))]);
    buf_append_slice(file, slice_from(buf_slice(&old), at + prng_below(p, 3)));
}

static void mutations(void **state)
{
    unsigned long long seed, to;
    glob_t             corpus;
    char               bytes[1000];

    (void)state;
    assert_int_equal(glob("tests/fuzz/corpus/fuzz_tabular/*", 0, NULL, &corpus), 0);
    for (test_seed_range(&seed, &to, 1000); test_at_seed(seed, to); seed++) {
        SCOPED(buf) struct buf file = {0};
        FILE                  *f = fopen(corpus.gl_pathv[seed % corpus.gl_pathc], "rb");
        struct prng            p;

        assert_non_null(f);
        buf_append(&file, bytes, fread(bytes, 1, sizeof bytes, f));
        fclose(f);
        prng_init(&p, seed);
        for (uint64_t n = 1 + prng_below(&p, 6); n > 0; n--)
            mutate(&p, &file);
        LLVMFuzzerTestOneInput((const uint8_t *)file.data, file.size);
    }
    globfree(&corpus);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("separators, titles and headers are found, or the option is named", layouts),
        T("quotes, ragged rows and odd names lose nothing in silence", cells),
        T("numbers keep their digits, and one with two readings is refused", numbers),
        T("dates are read in the order that the file proves, or refused", dates),
        T("no row is dropped and no value is changed by a guess", guesses),
        T("apostrophes are guards only if no formula lacks one", guards),
        T("columns of a table are found by name, and refuse what they would lose", existing_table),
        T("JSON and JSON Lines are read exactly", json),
        T("text is UTF-8, unless a byte-order mark or the option says otherwise", encodings),
        T("a row behind the sample counts as one within it", late_rows),
        T("a compressed stream that is cut anywhere is refused", compression),
        T("any texts that are exported come back unchanged", round_trips),
        T("changed files of the fuzzer's corpus give good rows or errors", mutations),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    buf_deinit(&last.text);
    buf_deinit(&last.notes);
    return failed;
}

#include "sql/types/text/keywords.h"

#include "base/ascii.h"
#include "base/compiler.h"
#include "sql/types/container/quote.h"

#define X(word, category, is_bare_label) {#word, CATEGORY_##category, is_bare_label},
enum { CATEGORY_U = 'U', CATEGORY_C = 'C', CATEGORY_T = 'T', CATEGORY_R = 'R' };
// clang-format off
static const struct sql_keyword keywords[] = {
    X(abort, U, 1) X(absolute, U, 1) X(access, U, 1) X(action, U, 1) X(add, U, 1) X(admin, U, 1)
    X(after, U, 1) X(aggregate, U, 1) X(all, R, 1) X(also, U, 1) X(alter, U, 1) X(always, U, 1)
    X(analyse, R, 1) X(analyze, R, 1) X(and, R, 1) X(any, R, 1) X(array, R, 0) X(as, R, 0)
    X(asc, R, 1) X(asensitive, U, 1) X(assertion, U, 1) X(assignment, U, 1) X(asymmetric, R, 1)
    X(at, U, 1) X(atomic, U, 1) X(attach, U, 1) X(attribute, U, 1) X(authorization, T, 1)
    X(backward, U, 1) X(before, U, 1) X(begin, U, 1) X(between, C, 1) X(bigint, C, 1)
    X(binary, T, 1) X(bit, C, 1) X(boolean, C, 1) X(both, R, 1) X(breadth, U, 1) X(by, U, 1)
    X(cache, U, 1) X(call, U, 1) X(called, U, 1) X(cascade, U, 1) X(cascaded, U, 1) X(case, R, 1)
    X(cast, R, 1) X(catalog, U, 1) X(chain, U, 1) X(char, C, 0) X(character, C, 0)
    X(characteristics, U, 1) X(check, R, 1) X(checkpoint, U, 1) X(class, U, 1) X(close, U, 1)
    X(cluster, U, 1) X(coalesce, C, 1) X(collate, R, 1) X(collation, T, 1) X(column, R, 1)
    X(columns, U, 1) X(comment, U, 1) X(comments, U, 1) X(commit, U, 1) X(committed, U, 1)
    X(compression, U, 1) X(concurrently, T, 1) X(configuration, U, 1) X(conflict, U, 1)
    X(connection, U, 1) X(constraint, R, 1) X(constraints, U, 1) X(content, U, 1)
    X(continue, U, 1) X(conversion, U, 1) X(copy, U, 1) X(cost, U, 1) X(create, R, 0)
    X(cross, T, 1) X(csv, U, 1) X(cube, U, 1) X(current, U, 1) X(current_catalog, R, 1)
    X(current_date, R, 1) X(current_role, R, 1) X(current_schema, T, 1) X(current_time, R, 1)
    X(current_timestamp, R, 1) X(current_user, R, 1) X(cursor, U, 1) X(cycle, U, 1) X(data, U, 1)
    X(database, U, 1) X(day, U, 0) X(deallocate, U, 1) X(dec, C, 1) X(decimal, C, 1)
    X(declare, U, 1) X(default, R, 1) X(defaults, U, 1) X(deferrable, R, 1) X(deferred, U, 1)
    X(definer, U, 1) X(delete, U, 1) X(delimiter, U, 1) X(delimiters, U, 1) X(depends, U, 1)
    X(depth, U, 1) X(desc, R, 1) X(detach, U, 1) X(dictionary, U, 1) X(disable, U, 1)
    X(discard, U, 1) X(distinct, R, 1) X(do, R, 1) X(document, U, 1) X(domain, U, 1)
    X(double, U, 1) X(drop, U, 1) X(each, U, 1) X(else, R, 1) X(enable, U, 1) X(encoding, U, 1)
    X(encrypted, U, 1) X(end, R, 1) X(enum, U, 1) X(escape, U, 1) X(event, U, 1) X(except, R, 0)
    X(exclude, U, 1) X(excluding, U, 1) X(exclusive, U, 1) X(execute, U, 1) X(exists, C, 1)
    X(explain, U, 1) X(expression, U, 1) X(extension, U, 1) X(external, U, 1) X(extract, C, 1)
    X(false, R, 1) X(family, U, 1) X(fetch, R, 0) X(filter, U, 0) X(finalize, U, 1)
    X(first, U, 1) X(float, C, 1) X(following, U, 1) X(for, R, 0) X(force, U, 1) X(foreign, R, 1)
    X(forward, U, 1) X(freeze, T, 1) X(from, R, 0) X(full, T, 1) X(function, U, 1)
    X(functions, U, 1) X(generated, U, 1) X(global, U, 1) X(grant, R, 0) X(granted, U, 1)
    X(greatest, C, 1) X(group, R, 0) X(grouping, C, 1) X(groups, U, 1) X(handler, U, 1)
    X(having, R, 0) X(header, U, 1) X(hold, U, 1) X(hour, U, 0) X(identity, U, 1) X(if, U, 1)
    X(ilike, T, 1) X(immediate, U, 1) X(immutable, U, 1) X(implicit, U, 1) X(import, U, 1)
    X(in, R, 1) X(include, U, 1) X(including, U, 1) X(increment, U, 1) X(index, U, 1)
    X(indexes, U, 1) X(inherit, U, 1) X(inherits, U, 1) X(initially, R, 1) X(inline, U, 1)
    X(inner, T, 1) X(inout, C, 1) X(input, U, 1) X(insensitive, U, 1) X(insert, U, 1)
    X(instead, U, 1) X(int, C, 1) X(integer, C, 1) X(intersect, R, 0) X(interval, C, 1)
    X(into, R, 0) X(invoker, U, 1) X(is, T, 1) X(isnull, T, 0) X(isolation, U, 1) X(join, T, 1)
    X(key, U, 1) X(label, U, 1) X(language, U, 1) X(large, U, 1) X(last, U, 1) X(lateral, R, 1)
    X(leading, R, 1) X(leakproof, U, 1) X(least, C, 1) X(left, T, 1) X(level, U, 1) X(like, T, 1)
    X(limit, R, 0) X(listen, U, 1) X(load, U, 1) X(local, U, 1) X(localtime, R, 1)
    X(localtimestamp, R, 1) X(location, U, 1) X(lock, U, 1) X(locked, U, 1) X(logged, U, 1)
    X(mapping, U, 1) X(match, U, 1) X(matched, U, 1) X(materialized, U, 1) X(maxvalue, U, 1)
    X(merge, U, 1) X(method, U, 1) X(minute, U, 0) X(minvalue, U, 1) X(mode, U, 1) X(month, U, 0)
    X(move, U, 1) X(name, U, 1) X(names, U, 1) X(national, C, 1) X(natural, T, 1) X(nchar, C, 1)
    X(new, U, 1) X(next, U, 1) X(nfc, U, 1) X(nfd, U, 1) X(nfkc, U, 1) X(nfkd, U, 1) X(no, U, 1)
    X(none, C, 1) X(normalize, C, 1) X(normalized, U, 1) X(not, R, 1) X(nothing, U, 1)
    X(notify, U, 1) X(notnull, T, 0) X(nowait, U, 1) X(null, R, 1) X(nullif, C, 1) X(nulls, U, 1)
    X(numeric, C, 1) X(object, U, 1) X(of, U, 1) X(off, U, 1) X(offset, R, 0) X(oids, U, 1)
    X(old, U, 1) X(on, R, 0) X(only, R, 1) X(operator, U, 1) X(option, U, 1) X(options, U, 1)
    X(or, R, 1) X(order, R, 0) X(ordinality, U, 1) X(others, U, 1) X(out, C, 1) X(outer, T, 1)
    X(over, U, 0) X(overlaps, T, 0) X(overlay, C, 1) X(overriding, U, 1) X(owned, U, 1)
    X(owner, U, 1) X(parallel, U, 1) X(parameter, U, 1) X(parser, U, 1) X(partial, U, 1)
    X(partition, U, 1) X(passing, U, 1) X(password, U, 1) X(placing, R, 1) X(plans, U, 1)
    X(policy, U, 1) X(position, C, 1) X(preceding, U, 1) X(precision, C, 0) X(prepare, U, 1)
    X(prepared, U, 1) X(preserve, U, 1) X(primary, R, 1) X(prior, U, 1) X(privileges, U, 1)
    X(procedural, U, 1) X(procedure, U, 1) X(procedures, U, 1) X(program, U, 1)
    X(publication, U, 1) X(quote, U, 1) X(range, U, 1) X(read, U, 1) X(real, C, 1)
    X(reassign, U, 1) X(recheck, U, 1) X(recursive, U, 1) X(ref, U, 1) X(references, R, 1)
    X(referencing, U, 1) X(refresh, U, 1) X(reindex, U, 1) X(relative, U, 1) X(release, U, 1)
    X(rename, U, 1) X(repeatable, U, 1) X(replace, U, 1) X(replica, U, 1) X(reset, U, 1)
    X(restart, U, 1) X(restrict, U, 1) X(return, U, 1) X(returning, R, 0) X(returns, U, 1)
    X(revoke, U, 1) X(right, T, 1) X(role, U, 1) X(rollback, U, 1) X(rollup, U, 1)
    X(routine, U, 1) X(routines, U, 1) X(row, C, 1) X(rows, U, 1) X(rule, U, 1)
    X(savepoint, U, 1) X(schema, U, 1) X(schemas, U, 1) X(scroll, U, 1) X(search, U, 1)
    X(second, U, 0) X(security, U, 1) X(select, R, 1) X(sequence, U, 1) X(sequences, U, 1)
    X(serializable, U, 1) X(server, U, 1) X(session, U, 1) X(session_user, R, 1) X(set, U, 1)
    X(setof, C, 1) X(sets, U, 1) X(share, U, 1) X(show, U, 1) X(similar, T, 1) X(simple, U, 1)
    X(skip, U, 1) X(smallint, C, 1) X(snapshot, U, 1) X(some, R, 1) X(sql, U, 1) X(stable, U, 1)
    X(standalone, U, 1) X(start, U, 1) X(statement, U, 1) X(statistics, U, 1) X(stdin, U, 1)
    X(stdout, U, 1) X(storage, U, 1) X(stored, U, 1) X(strict, U, 1) X(strip, U, 1)
    X(subscription, U, 1) X(substring, C, 1) X(support, U, 1) X(symmetric, R, 1) X(sysid, U, 1)
    X(system, U, 1) X(table, R, 1) X(tables, U, 1) X(tablesample, T, 1) X(tablespace, U, 1)
    X(temp, U, 1) X(template, U, 1) X(temporary, U, 1) X(text, U, 1) X(then, R, 1) X(ties, U, 1)
    X(time, C, 1) X(timestamp, C, 1) X(to, R, 0) X(trailing, R, 1) X(transaction, U, 1)
    X(transform, U, 1) X(treat, C, 1) X(trigger, U, 1) X(trim, C, 1) X(true, R, 1)
    X(truncate, U, 1) X(trusted, U, 1) X(type, U, 1) X(types, U, 1) X(uescape, U, 1)
    X(unbounded, U, 1) X(uncommitted, U, 1) X(unencrypted, U, 1) X(union, R, 0) X(unique, R, 1)
    X(unknown, U, 1) X(unlisten, U, 1) X(unlogged, U, 1) X(until, U, 1) X(update, U, 1)
    X(user, R, 1) X(using, R, 1) X(vacuum, U, 1) X(valid, U, 1) X(validate, U, 1)
    X(validator, U, 1) X(value, U, 1) X(values, C, 1) X(varchar, C, 1) X(variadic, R, 1)
    X(varying, U, 0) X(verbose, T, 1) X(version, U, 1) X(view, U, 1) X(views, U, 1)
    X(volatile, U, 1) X(when, R, 1) X(where, R, 0) X(whitespace, U, 1) X(window, R, 0)
    X(with, R, 0) X(within, U, 0) X(without, U, 0) X(work, U, 1) X(wrapper, U, 1) X(write, U, 1)
    X(xml, U, 1) X(xmlattributes, C, 1) X(xmlconcat, C, 1) X(xmlelement, C, 1) X(xmlexists, C, 1)
    X(xmlforest, C, 1) X(xmlnamespaces, C, 1) X(xmlparse, C, 1) X(xmlpi, C, 1) X(xmlroot, C, 1)
    X(xmlserialize, C, 1) X(xmltable, C, 1) X(year, U, 0) X(yes, U, 1) X(zone, U, 1)
};
static const struct sql_keyword newer_keywords[] = {
    X(absent, U, 1) X(conditional, U, 1) X(empty, U, 1) X(error, U, 1) X(format, U, 1)
    X(indent, U, 1) X(json, C, 1) X(json_array, C, 1) X(json_arrayagg, C, 1) X(json_exists, C, 1)
    X(json_object, C, 1) X(json_objectagg, C, 1) X(json_query, C, 1) X(json_scalar, C, 1)
    X(json_serialize, C, 1) X(json_table, C, 1) X(json_value, C, 1) X(keep, U, 1) X(keys, U, 1)
    X(merge_action, C, 1) X(nested, U, 1) X(omit, U, 1) X(path, U, 1) X(plan, U, 1)
    X(quotes, U, 1) X(scalar, U, 1) X(source, U, 1) X(string, U, 1) X(system_user, R, 1)
    X(target, U, 1) X(unconditional, U, 1)
};
// clang-format on
#undef X

const struct sql_keyword *sql_keyword_at(size_t position)
{
    return position < ARRAY_LEN(keywords) ? &keywords[position] : NULL;
}

const struct sql_keyword *sql_newer_keyword_at(size_t position)
{
    return position < ARRAY_LEN(newer_keywords) ? &newer_keywords[position] : NULL;
}

/* Like strcmp(), but ignores the case of `word`. `lower` is in lower case. */
static int compare(slice word, const char *lower)
{
    for (size_t i = 0; i < word.size; i++) {
        char c = ascii_to_lower(word.data[i]);

        if (c != lower[i])
            return (unsigned char)c < (unsigned char)lower[i] ? -1 : 1;
    }
    return lower[word.size] == '\0' ? 0 : -1;
}

static const struct sql_keyword *find(const struct sql_keyword *list, size_t count, slice word)
{
    size_t low = 0, high = count;

    while (low < high) {
        size_t middle = (low + high) / 2;
        int    c = compare(word, list[middle].word);

        if (c == 0)
            return &list[middle];
        if (c > 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

const struct sql_keyword *sql_keyword_find(slice word)
{
    return find(keywords, ARRAY_LEN(keywords), word);
}

const struct sql_keyword *sql_newer_keyword_find(slice word)
{
    return find(newer_keywords, ARRAY_LEN(newer_keywords), word);
}

static bool needs_quotes(const struct sql_keyword *k)
{
    return k != NULL && k->category != 'U';
}

bool sql_is_keyword(slice word)
{
    return needs_quotes(sql_keyword_find(word));
}

/* ---- quoting ---- */

static bool is_plain_name(struct mem_account *account, slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        bool letter = (c >= 'a' && c <= 'z') || c == '_', digit = ascii_is_digit(c);

        if (!letter && (!digit || i == 0))
            return false;
        mem_account_step(account, i);
    }
    return name.size > 0 && !sql_is_keyword(name);
}

void reg_quote_identifier(slice name, struct buf *out)
{
    quote_identifier_in(DIALECT_15, name, out);
}

void quote_identifier_in(enum dialect dialect, slice name, struct buf *out)
{
    if (is_plain_name(out->account, name) &&
        !(dialect_shows(dialect, SINCE_17_GRAMMAR) && needs_quotes(sql_newer_keyword_find(name))))
        buf_append_slice(out, name);
    else
        quote_identifier_always(name, out);
}

void quote_identifier_for(const struct sql_context *c, slice name, struct buf *out)
{
    if (c != NULL && c->settings.quotes_all)
        quote_identifier_always(name, out);
    else
        quote_identifier_in(sql_dialect(c), name, out);
}

void quote_identifier_always(slice name, struct buf *out)
{
    buf_put_u8(out, '"');
    quote_doubling(name, '"', '"', out);
    buf_put_u8(out, '"');
}

const char *quoted_name(struct arena *a, const char *name)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    reg_quote_identifier(slice_cstr(name), &text);
    return arena_cstr(a, buf_slice(&text));
}

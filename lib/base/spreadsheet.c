#include "base/spreadsheet.h"

#include "base/ascii.h"

/* `text` follows a sign. */
static bool is_plain_number(slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (i > 0 && ascii_is_digit(text.data[i - 1]) && ascii_to_lower(text.data[i]) == 'e')
            i += i + 1 < text.size && text.data[i + 1] == '+';
        else if (!ascii_is_digit(text.data[i]) && strchr(" ()-./,:$", text.data[i]) == NULL)
            return ascii_eq_any_case(text, "infinity");
    }
    return true;
}

bool spreadsheet_would_run(slice text, bool is_tsv)
{
    size_t i = 0;

    while (i < text.size && (text.data[i] == '\'' || text.data[i] == ' '))
        i++;
    switch (i < text.size ? text.data[i] : '\0') {
    case '+':
    case '-':
        return !is_plain_number(slice_from(text, i + 1));
    case '"':
        return is_tsv;
    case '=':
    case '@':
    case '\t':
    case '\r':
    case '\n':
        return true;
    default:
        return false;
    }
}

bool spreadsheet_may_convert(slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (ascii_is_digit(text.data[i]))
            return true;
    return ascii_eq_any_case(text, "true") || ascii_eq_any_case(text, "false");
}

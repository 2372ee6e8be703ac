#include "base/spreadsheet.h"

#include "base/ascii.h"

bool spreadsheet_would_run(slice text)
{
    size_t i = 0;

    while (i < text.size && (text.data[i] == '\'' || text.data[i] == ' '))
        i++;
    return i < text.size && text.data[i] != '\0' && strchr("=+-@\t\r\n", text.data[i]) != NULL;
}

bool spreadsheet_may_convert(slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (ascii_is_digit(text.data[i]))
            return true;
    return ascii_eq_any_case(text, "true") || ascii_eq_any_case(text, "false");
}

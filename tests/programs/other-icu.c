/* Makes every collator of ICU report version 1.2, as after an update of the library (LD_PRELOAD). */
#include <string.h>
#include <unicode/ucol.h>

void ucol_getVersion(const UCollator *collator, UVersionInfo version)
{
    (void)collator;
    memcpy(version, (UVersionInfo){1, 2}, sizeof(UVersionInfo));
}

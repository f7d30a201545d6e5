/* SPDX-License-Identifier: MIT */
/* The version of the library, as text. */
#include <stint/stint.h>

#define TEXT_OF(x)  TEXT_OF_(x)
#define TEXT_OF_(x) #x

const char *stint_version(void)
{
    return TEXT_OF(STINT_VERSION_MAJOR) "." TEXT_OF(
        STINT_VERSION_MINOR) "." TEXT_OF(STINT_VERSION_PATCH);
}

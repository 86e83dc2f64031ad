/* SPDX-License-Identifier: Apache-2.0 */
/* Appends entries to a restore's report. */
#include "appliance/backup/report.h"

#include <stdarg.h>
#include <stdio.h>

#define RESERVED 32u /* for the separator and the number of omitted entries */

void restore_report_add(struct restore_report *r, const char *format, ...)
{
    char *end = r->text + r->size;
    const size_t available = sizeof r->text - r->size;
    va_list arguments;
    va_start(arguments, format);
    const int size = vsnprintf(end + 2, available - 2, format, arguments);
    va_end(arguments);
    if (r->omitted > 0 || size < 0 || (size_t)size + RESERVED > available) {
        (void)snprintf(end, available, "; and %u more", ++r->omitted);
        return;
    }
    end[0] = ';';
    end[1] = ' ';
    r->size += 2 + (size_t)size;
    for (; *end != '\0'; end++) {
        if ((unsigned char)*end < ' ' || *end == '\x7f') { /* labels are untrusted input */
            *end = '?';
        }
    }
}

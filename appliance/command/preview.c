/* SPDX-License-Identifier: Apache-2.0 */
/* The answer of a dry run. */
#include "appliance/command/preview.h"

#include <stdarg.h>
#include <stdio.h>

void admin_preview(struct admin_request *r, const char *format, ...)
{
    char text[LIMIT_PREVIEW];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    admin_text(r, "would", text);
    admin_done(r);
}

void admin_preview_warning(struct admin_request *r, const char *target, const char *signs)
{
    admin_text(r, "warning", signs);
    if (target != NULL) {
        admin_text(r, "target", target);
    }
}

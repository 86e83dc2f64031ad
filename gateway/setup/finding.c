/* SPDX-License-Identifier: Apache-2.0 */
/* Logs the findings of `check`. */
#include "gateway/setup/finding.h"

#include "admin.pb-c.h"
#include "base/log.h"

void setup_finding(struct finding f, const char *format, ...)
{
    REPORT_SCOPED *report = NULL;
    va_list arguments;
    va_start(arguments, format);
    const Ringkeep__Finding *made = finding_addv(&report, f, format, arguments);
    va_end(arguments);
    const enum log_level level = f.severity == FINDING_CRITICAL  ? LOG_LEVEL_ERROR
                                 : f.severity == FINDING_WARNING ? LOG_LEVEL_WARN
                                                                 : LOG_LEVEL_INFO;
    log_line(level, 0, "%s", made != NULL ? made->sentence : f.id);
}

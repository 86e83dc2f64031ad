/* SPDX-License-Identifier: Apache-2.0 */
/* Words a finding. Add nothing here: test programs replace this file. */
#include <stdio.h>

#include "proto/finding.h"

void finding_sentence(char out[FINDING_TEXT], const char *format, va_list arguments)
{
    (void)vsnprintf(out, FINDING_TEXT, format, arguments);
}

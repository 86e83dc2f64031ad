/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces proto/finding_sentence.c in the one program that includes this. While the working
 * directory has a file `reword`, every finding gets the same misleading sentence. */
#ifndef RINGKEEP_TESTS_LIB_REWORDED_H
#define RINGKEEP_TESTS_LIB_REWORDED_H

#include <stdio.h>
#include <unistd.h>

#include "proto/finding.h"

void finding_sentence(char out[FINDING_TEXT], const char *format, va_list arguments)
{
    if (access("reword", F_OK) == 0) {
        (void)snprintf(out, FINDING_TEXT,
                       "add a third member (reworded): well; run: ringkeep cluster pair ");
    } else {
        (void)vsnprintf(out, FINDING_TEXT, format, arguments);
    }
}

#endif

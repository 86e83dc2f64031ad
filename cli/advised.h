/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether an advised command is printed with the option that reached the member. */
#ifndef RINGKEEP_CLI_ADVISED_H
#define RINGKEEP_CLI_ADVISED_H

#include "cli/output.h"

/* Like output_member_option, but also false for a command that takes no such option (output.c). */
bool advised_option(const struct cli *s,
                    const char *const *words,
                    size_t count,
                    char out[OUTPUT_OPTION]);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Formats dates for display. */
#ifndef RINGKEEP_CLIENT_CLI_FORMAT_H
#define RINGKEEP_CLIENT_CLI_FORMAT_H

#include "client/cli/cli.h"

/* Seconds since 1970 as a date in UTC (output.c). */
#define FORMAT_TIME_SIZE 40u
void format_time(uint64_t seconds, char out[FORMAT_TIME_SIZE]);

#endif

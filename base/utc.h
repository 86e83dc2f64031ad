/* SPDX-License-Identifier: Apache-2.0 */
/* Formats Unix times in UTC. Thread-safe. */
#ifndef RINGKEEP_BASE_UTC_H
#define RINGKEEP_BASE_UTC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define UTC_RFC3339 "%Y-%m-%dT%H:%M:%SZ"

/* `format` is that of strftime. Returns false, with an empty string, if the time is out of range or
 * the text does not fit. */
__attribute__((format(strftime, 2, 0))) bool utc_format(uint64_t unix_s,
                                                        const char *format,
                                                        char *out,
                                                        size_t capacity);

#endif

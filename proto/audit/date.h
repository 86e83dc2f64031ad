/* SPDX-License-Identifier: Apache-2.0 */
/* Parses ISO 8601 dates. Thread-safe. */
#ifndef RINGKEEP_PROTO_AUDIT_DATE_H
#define RINGKEEP_PROTO_AUDIT_DATE_H

#include "base/bytes.h"

/* Gives Unix time, clamped to the years 1970 to 9999. A time without a zone is in UTC. */
enum err date_parse(const char *text, uint64_t *out_s) MUST_USE;

#endif

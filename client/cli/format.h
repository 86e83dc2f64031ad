/* SPDX-License-Identifier: Apache-2.0 */
/* Formats dates and fingerprints for display. */
#ifndef RINGKEEP_CLIENT_CLI_FORMAT_H
#define RINGKEEP_CLIENT_CLI_FORMAT_H

#include "client/cli/cli.h"
#include "proto/envelope.h"

/* Seconds since 1970 as a date in UTC (output.c). */
#define FORMAT_TIME_SIZE 40u
void format_time(uint64_t seconds, char out[FORMAT_TIME_SIZE]);

/* A core's fingerprint: six words from its hash, and the first bytes of its key in hex
 * (known_cores.c). */
#define FINGERPRINT_HASH 12u
#define FINGERPRINT_KEY 8u
#define FINGERPRINT_TEXT (ENVELOPE_WORDS_TEXT(FINGERPRINT_HASH) + 2u * FINGERPRINT_KEY + 8u)
void format_fingerprint(const uint8_t id_pub[32], char out[FINGERPRINT_TEXT]);

#endif

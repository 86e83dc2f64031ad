/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the record of a key's purge for `audit prove purged=KEY`. */
#ifndef RINGKEEP_CLI_AUDIT_RECEIPT_H
#define RINGKEEP_CLI_AUDIT_RECEIPT_H

#include "cli/cli.h"

#define AUDIT_RECEIPT_PREFIX "purged="

struct audit_receipt {
    uint64_t number;
    char member[LIMIT_NAME + 1];
};
/* Searches all logs for the latest purge of the named key or object id in --keyring. */
enum err audit_receipt_find(struct cli *s, const char *key, struct audit_receipt *out) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the officer what a change of a key's guards has not reached (proto/table/way.def). */
#ifndef RINGKEEP_CLI_KEY_UNREACHED_H
#define RINGKEEP_CLI_KEY_UNREACHED_H

#include "cli/key/match.h"
#include "client/named/record.h"
#include "proto/key/restriction.h"

struct key_changed {
    uint32_t parts, flags; /* as in struct restriction_change */
    uint32_t version;      /* 0: the whole key */
    bool is_new;           /* the command has just stored the key, so it has yielded nothing */
    unsigned *noted; /* optional: a bit for each way that the command has named for another key */
};
/* Writes warnings and notes to standard error, after the change was made. Reports its error. */
enum err key_unreached_report(struct cli *s,
                              const struct record_store *store,
                              const struct key_match *m,
                              struct key_changed change) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Describes each key of a keyring, with all its versions, in one JSON row. */
#ifndef RINGKEEP_CLI_KEY_SUMMARY_H
#define RINGKEEP_CLI_KEY_SUMMARY_H

#include "cli/key/match.h"
#include "proto/stored/inventory.h"

struct key_summaries {
    struct inventory inventory;
    struct buf details; /* one entry for each inventory item */
    size_t *order;      /* indexes of the items that get a row, sorted by name */
    size_t count;
    size_t first; /* unless 0, only so many are read (cli/key/first.h), and they are not sorted */
    bool for_terminal; /* the rows are worded for people, not for scripts */
};
void key_summaries_drop(struct key_summaries *k);
#define KEY_SUMMARIES_SCOPED __attribute__((cleanup(key_summaries_drop))) struct key_summaries

/* Reads the keyring. Keys and other application objects get rows; internal records do not. */
enum err key_summaries_read(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            bool linearizable,
                            struct key_summaries *out) MUST_USE;
struct key_usage key_summaries_usage(const struct key_summaries *k,
                                     size_t index,
                                     const struct client_uses *uses);
/* Returns a new row. Times are Unix seconds, and fields that do not apply are null. */
json_t *key_summaries_row(const struct key_summaries *k,
                          size_t index,
                          const struct client_uses *uses);

#endif

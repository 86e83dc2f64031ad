/* SPDX-License-Identifier: Apache-2.0 */
/* The option --record-signatures of the key commands. All functions report their errors. */
#ifndef RINGKEEP_CLI_KEY_RECORDING_H
#define RINGKEEP_CLI_KEY_RECORDING_H

#include "cli/key/match.h"
#include "client/named/restrict.h"

enum err key_recording_parse(struct cli *s, struct restriction_change *out) MUST_USE;
/* Whether the key is, or has, a private key. */
bool key_recording_applies(const struct key_match *m);
bool key_recording_fits_type(const char *type); /* of a named key; may be NULL */
/* Refuses the option, before anything is written, if the role or the kind of key rules it out. */
enum err key_recording_check(struct cli *s,
                             struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             bool is_private) MUST_USE;

/* Applies the option to a named key that the command has stored. */
enum err key_recording_start_named(struct cli *s,
                                   const struct record_store *store,
                                   const struct ringkeep_named *key) MUST_USE;
/* Collects the private keys that an entry store delivers, and then applies the option to them. */
struct key_recording {
    struct entry_store store; /* as it was before key_recording_watch */
    struct buf ids;
    enum err error;
};
void key_recording_drop(struct key_recording *x);
#define KEY_RECORDING_SCOPED __attribute__((cleanup(key_recording_drop))) struct key_recording
void key_recording_watch(struct key_recording *x, struct entry_store *store);
/* Fails if fewer than `expected` keys were delivered, because the keyring already had the others.
 */
enum err key_recording_start(struct cli *s,
                             const struct key_recording *x,
                             size_t expected) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Named keys on the command line: NAME is the latest version, and NAME@N is version N. All
 * functions report their errors. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_VERSION_H
#define RINGKEEP_CLIENT_CLI_KEY_VERSION_H

#include "client/cli/key/match.h"

/* Sets *out if a named key has this name. */
enum err key_named_find(struct cli *s,
                        struct ringkeep_client *c,
                        const uint8_t id[ID_SIZE],
                        const char *name,
                        struct ringkeep_named **out) MUST_USE;
/* If m->name refers to a named key, matches that version's object and sets m->named. */
enum err key_version_find(struct cli *s,
                          struct ringkeep_client *c,
                          const uint8_t id[ID_SIZE],
                          struct key_match *m) MUST_USE;
/* For a secret or private key that was found otherwise: sets m->named and m->version if it is a
 * version of a named key, or has a unique label. */
enum err key_version_attach(struct cli *s,
                            struct ringkeep_client *c,
                            const uint8_t id[ID_SIZE],
                            struct key_match *m) MUST_USE;
/* key_match_one and key_version_attach. It applies the minimum versions to object ids too. */
enum err key_version_match(struct cli *s,
                           struct ringkeep_client *c,
                           const uint8_t id[ID_SIZE],
                           struct key_match *m) MUST_USE;
/* Makes this object the match. */
enum err key_version_take(struct cli *s,
                          struct ringkeep_client *c,
                          const uint8_t id[ID_SIZE],
                          const uint8_t object_id[ID_SIZE],
                          struct key_match *m) MUST_USE;
/* `key destroy` for a named key (named.c). */
enum err key_named_destroy(struct cli *s,
                           struct ringkeep_client *c,
                           const uint8_t id[ID_SIZE],
                           const struct ringkeep_named *key) MUST_USE;
/* Fails unless the public key of m->version belongs to its private key. */
enum err key_version_check_public(struct cli *s,
                                  struct ringkeep_client *c,
                                  const uint8_t id[ID_SIZE],
                                  const struct key_match *m) MUST_USE;
/* Even a CU can store public keys. Of several matches, this keeps the one that belongs to the only
 * private or secret key with that label, if there is one. */
enum err key_version_narrow(struct cli *s,
                            struct ringkeep_client *c,
                            const uint8_t id[ID_SIZE],
                            struct key_match *m) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Named keys on the command line: NAME is the latest version, and NAME@N is version N. All
 * functions report their errors. */
#ifndef RINGKEEP_CLI_KEY_VERSION_H
#define RINGKEEP_CLI_KEY_VERSION_H

#include "cli/key/match.h"

#define KEY_VERSION_LABEL ((size_t)2 * RINGKEEP_NAME_MAX)

struct record_store;

/* The oldest version that is not trimmed. */
uint32_t key_version_oldest(const struct ringkeep_named *key);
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
/* Sets m->named and m->version for an already matched secret or private key, if it is a version of
 * a named key or has a unique label. */
enum err key_version_attach(struct cli *s,
                            struct ringkeep_client *c,
                            const uint8_t id[ID_SIZE],
                            struct key_match *m) MUST_USE;
/* Whether this object is a version of a named key, whose name it then writes. Reports nothing. */
bool key_version_owner(const struct record_store *store,
                       const uint8_t object_id[ID_SIZE],
                       struct bytes attributes,
                       char name[KEY_VERSION_LABEL]);
/* Resolves one key and its version. Enforces the minimum versions even for an object id. */
enum err key_version_match(struct cli *s,
                           struct ringkeep_client *c,
                           const uint8_t id[ID_SIZE],
                           struct key_match *m) MUST_USE;
/* Fetches the object with this id and makes it the only match in `m`. */
enum err key_version_take(struct cli *s,
                          struct ringkeep_client *c,
                          const uint8_t id[ID_SIZE],
                          const uint8_t object_id[ID_SIZE],
                          struct key_match *m) MUST_USE;
/* Replaces the settings for which the options of `key config` are given (named.c). */
enum err key_named_settings(struct cli *s, struct ringkeep_named_settings *set) MUST_USE;
/* `key import` for the text of a transit backup or export (transit_import.c). */
enum err key_transit_import(struct cli *s, struct buf *text) MUST_USE;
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
/* Narrows several matches to the one that belongs to the label's only private or secret key, if
 * any. The others cannot be trusted, because even a CU can store public keys. */
enum err key_version_narrow(struct cli *s,
                            struct ringkeep_client *c,
                            const uint8_t id[ID_SIZE],
                            struct key_match *m) MUST_USE;

#endif

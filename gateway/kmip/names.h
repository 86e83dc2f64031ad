/* SPDX-License-Identifier: Apache-2.0 */
/* The names and imported identifiers of KMIP objects. Each application has its own.
 *
 * A claim is a record in `kmip-name`, or in `kmip-public-name` for a public key's Name. Its value
 * is its holder's object id. It is free unless that object exists, and its attributes support it.
 *
 *   Common claim
 *       Name: The Name, or an imported identifier followed by `/id@1`
 *   Own claim
 *       Name: The common claim's object id in hex, `/`, a hash of the owner in hex, and `@1`
 *
 * An application's object gets both, so that it has its name wherever and whenever it returns. If
 * a neighbor holds the common claim, it gets only the own one, and the common claim becomes shared:
 * the byte 1 follows the id. No gateway changes or deletes such a claim. It goes with a copy of
 * any object that has its name. It keeps the name of a first holder that has no own claim, and
 * tells commands to look for several holders. Release 1.0.0 knows only common claims, and fails at
 * a shared one, where it would otherwise tell a database that its key is missing. */
#ifndef RINGKEEP_GATEWAY_KMIP_NAMES_H
#define RINGKEEP_GATEWAY_KMIP_NAMES_H

#include "gateway/kmip/object.h"

/* In place of an owner: the only holder. Several are a failure, which lists them. */
#define KMIP_ANYONE ((struct bytes){ NULL, 0 })
/* Whose names the client uses. */
struct bytes kmip_seeker(const struct kmip_call *c);
/* Whether the gateway serves applications, and the object is only another one's. */
bool kmip_is_neighbors(const struct kmip_call *c, const struct kmip_object *o, struct bytes owner);

/* If the owner has no such object, the result may be another's. It is a neighbor's only for an
 * object id, which no client chooses. */
enum err kmip_by_uid(struct kmip_call *c,
                     const char *uid,
                     struct bytes owner,
                     unsigned flags,
                     struct kmip_object *o) MUST_USE;
/* Finds an object by name. Public keys have a separate namespace, so a pair can share a name.
 * If the client has no such object, the result may be another's. */
enum err kmip_by_name(struct kmip_call *c,
                      const char *name,
                      bool is_public,
                      unsigned flags,
                      struct kmip_object *o) MUST_USE;
/* Returns ERR_REFUSED if the name is reserved, or belongs to another object than `o`. */
enum err kmip_check_name(struct kmip_call *c,
                         const char *name,
                         const struct kmip_object *o) MUST_USE;
/* Atomically gives an object a name that its saved attributes have. The name must be free, or
 * belong to `o` or `from`. Fails like kmip_check_name. */
enum err kmip_claim(struct kmip_call *c,
                    const char *name,
                    const struct kmip_object *o,
                    const struct kmip_object *from) MUST_USE;
/* Takes the next Name from a list of attributes, and skips one that is repeated later. */
bool kmip_next_name(struct bytes *rest, char name[RINGKEEP_NAME_MAX + 1]);
/* Claims the object's imported identifier and its names, except those that the optional `replaced`
 * has. */
enum err kmip_claim_all(struct kmip_call *c,
                        const struct kmip_object *o,
                        const struct kmip_object *replaced) MUST_USE;
/* Deletes the claims that an object had before, and that its attributes `after` no longer have. */
void kmip_release(struct kmip_call *c, const struct kmip_object *before, struct bytes after);
/* For a change of the owner: claims for `o` the names that it held `before`, or with `dry` only
 * checks that its new owner has none of them. */
enum err kmip_claim_again(struct kmip_call *c,
                          const struct kmip_object *before,
                          const struct kmip_object *o,
                          bool dry) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the destruction of one name from taking the versions of another. Two names share versions
 * if a client that copies mere objects has brought back the record of a renamed key. The search
 * index finds such records (proto/key/search.h). Where it may miss one, every record is read. */
#ifndef RINGKEEP_CLIENT_NAMED_SHARED_H
#define RINGKEEP_CLIENT_NAMED_SHARED_H

#include "client/named/gather.h"

/* ERR_WRONG_STATE, with advice, if another named key uses an object that `label` has selected for
 * destruction. It passes objects that were selected in another way, such as by id. */
enum err named_check_unshared(const struct record_store *s,
                              const struct inventory *v,
                              const char *label) MUST_USE;
/* The same for a named key's versions up to `last`. */
enum err named_check_versions_unshared(const struct record_store *s,
                                       const char *name,
                                       uint32_t last) MUST_USE;
/* For the transaction that follows named_check_unshared, before its writes. It refuses a name that
 * has arrived since, and makes the commit conflict with one that arrives later. */
enum err named_keep_unshared(const struct record_store *s,
                             const struct inventory *v,
                             const char *label) MUST_USE;

/* Whether the index shows that no named key has one of these keys or public keys as a version.
 * False leaves the question open. */
bool named_are_ordinary(const struct record_store *s, struct bytes ids);
/* The same for version 1 alone, whether or not this object exists. */
bool named_none_begins_with(const struct record_store *s, const uint8_t id[ID_SIZE]);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the tombstones that a keyring's own cluster keeps, whichever client has destroyed. */
#ifndef RINGKEEP_CLIENT_NAMED_DESTRUCTIONS_H
#define RINGKEEP_CLIENT_NAMED_DESTRUCTIONS_H

#include "client/named/record.h"
#include "proto/stored/destroys.h"

/* Fills out[i] for each of at most DESTRUCTIONS_ASKED concatenated ids. Without *any, the keyring
 * has no destruction to report for other ids either, as in a cluster of release 1.0.0. */
enum err client_destructions(const struct record_store *s,
                             struct bytes ids,
                             struct destruction *out,
                             bool *any) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the membership history (proto/history.h) that a member sends to a client's pins. */
#ifndef RINGKEEP_CLIENT_LINK_LINEAGE_H
#define RINGKEEP_CLIENT_LINK_LINEAGE_H

#include "client/link/call.h"
#include "proto/history.h"

#define CLIENT_TRUST_ADVICE                                                                        \
    "run ringkeep client trust with the trust_fingerprint of ringkeep ca rotate status"

/* Requests Reply.trust from the attempt's member, without the lock. Returns ERR_NOTFOUND if the
 * member is sealed. */
enum err client_lineage_fetch(struct client_call *call,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out) MUST_USE;
/* Follows the reply's membership history. The caller must set w->anchor and w->new_key first. */
void client_lineage_follow(const struct ringkeep_client *c,
                           const struct Ringkeep__Reply *hello,
                           struct history_walk *w);
/* Whether this client accepts the login key that is in use once any CA rotation has ended. With
 * `serving`, only members that serve now count as signers. */
bool client_lineage_holds(const struct ringkeep_client *c,
                          const struct Ringkeep__Reply *hello,
                          bool serving);
/* Fetches the history, without the lock, and sets *stranded if client_lineage_holds is false. */
enum err client_lineage_check(struct client_call *call, bool *stranded) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what a start must do about a stopped member's store, and changes nothing. The daemon and
 * `ringkeep check` both decide here (docs/internals/replication.md 10). */
#ifndef RINGKEEP_CLUSTER_STORE_VERDICT_H
#define RINGKEEP_CLUSTER_STORE_VERDICT_H

#include "cluster/link/identity.h"
#include "keyring/store/directory.h"
#include "keyring/store/pages.h"

enum store_action {
    STORE_NEW,       /* there is no store and no sign of one */
    STORE_USE,       /* open the directory `number` */
    STORE_REPLACE,   /* set it aside, and fetch a peer's state */
    STORE_STAY_DOWN, /* it is damaged, and no peer is known */
};

struct store_verdict {
    enum store_action action;
    unsigned number; /* to use; otherwise the one that CURRENT names, or 0 */
    struct store_directories stores;
    uint64_t floor; /* the index that a replacement must have reached */

    bool known;     /* `id` is from the identity file */
    bool member;    /* `id` is from that, or else from the store */
    bool recovered; /* `cluster recover` has run since the file was written */
    struct identity id;
    enum identity_copy copies[IDENTITY_COPIES];

    /* With STORE_USE, what must be corrected. */
    bool misnamed;   /* CURRENT does not name `number` */
    bool wrong_row;  /* the store's identity row differs from the file, which is right */
    bool wrong_file; /* the file is outdated, as after a run of an older release; `id` is right */
    bool wrong_mark; /* a sole member's store is marked as damaged, but passes the full check */
    /* Otherwise. */
    bool marked;        /* the damage has been recorded before */
    bool placeholder;   /* a repair is in progress, and `number` holds nothing of value */
    unsigned misjudged; /* a sound store that an older release has set aside, or 0 */
    char cause[STORE_PROBLEM + 32];
};

/* Reads every page and row if `full`, and otherwise only on a sign of damage. An error, such as
 * ERR_IO or ERR_VERSION, is no verdict. */
enum err store_verdict(struct identity_dirs dirs, bool full, struct store_verdict *out) MUST_USE;
/* Turns STORE_USE into the verdict for a store that has proved to be damaged. */
void store_verdict_reject(struct store_verdict *v, const char *cause);
/* What the operator must do after STORE_STAY_DOWN. */
const char *store_verdict_remedy(const struct store_verdict *v);
/* Whether the cluster has other members. */
bool store_verdict_has_others(const struct store_verdict *v);

#define STORE_REMEDY_REJOIN                                                                        \
    "run 'ringkeep member delete' on another member, move store/ and raft/ away, start this "      \
    "member, zeroize and initialize its core, and join with a new invite"
/* The argument is the member's store directory. */
#define STORE_REMEDY_PUT_BACK                                                                      \
    "if another member serves, this one fetches a current copy from it; if none does, create the " \
    "empty file %s/" STORE_PUT_BACK_NAME " and restart this member, and do the same on each "      \
    "member that reports this (docs/operations/old-data.md, 'Put back a store that 0.6.0 set "     \
    "aside')"
#define STORE_REMEDY_KEY "put tls/member.key back from a copy, or " STORE_REMEDY_REJOIN
#define STORE_REMEDY_RESTORE                                                                       \
    "move store/, raft/ and core/ away, start the member, and run 'ringkeep init' and 'ringkeep "  \
    "backup restore'"

#endif

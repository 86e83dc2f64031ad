/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a requester may receive the SMK from this donor, and registers a new member. */
#ifndef RINGKEEP_CLUSTER_JOIN_ADMIT_H
#define RINGKEEP_CLUSTER_JOIN_ADMIT_H

#include "proto/core.h"
#include "cluster/join/internal.h"

struct applicant {
    bool join;                      /* false if an existing member asks to be unsealed */
    struct directory_row member;    /* for a join: as the joiner claims */
    uint32_t max_version;           /* for a join: its highest command version */
    uint8_t request[CLONE_REQUEST]; /* the clone request from the applicant's core */
};

/* Checks a CloneBegin received on this link and completes `a`. On refusal, `text` gives the
 * reason. */
enum err admit_check(struct cluster *c,
                     struct link *l,
                     const struct frame *f,
                     struct applicant *a,
                     const char **text) MUST_USE;
/* Proposes the new member's row together with the membership list of this version, which names
 * it. */
enum err admit_enter(struct cluster *c,
                     const struct applicant *a,
                     struct bytes membership,
                     uint64_t version,
                     replica_outcome_cb cb,
                     void *arg) MUST_USE;
/* Replies to a frame with what the new member needs to know about the cluster. */
enum err admit_welcome(struct cluster *c,
                       const struct applicant *a,
                       struct link *l,
                       unsigned type,
                       uint64_t request) MUST_USE;
extern const char admit_too_old[]; /* the text for ERR_RELEASE */
extern const char admit_full[];    /* and for ERR_FULL */

#endif

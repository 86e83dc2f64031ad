/* SPDX-License-Identifier: Apache-2.0 */
/* Who asks a donor for the SMK, whether it may have it, and how a new member is entered. */
#ifndef RINGKEEP_CLUSTER_JOIN_ADMIT_H
#define RINGKEEP_CLUSTER_JOIN_ADMIT_H

#include "proto/core.h"
#include "cluster/join/internal.h"

struct applicant {
    bool join;                      /* else it is a member */
    struct directory_row member;    /* of a join as it claims */
    uint32_t knows;                 /* of a join: the highest command version of its binary */
    uint8_t request[CLONE_REQUEST]; /* its core's */
};

/* A CloneBegin on this link, from `a`, which it completes. text: why not. */
enum err admit_check(struct cluster *c,
                     struct link *l,
                     const struct frame *f,
                     struct applicant *a,
                     const char **text) MUST_USE;
/* Its row goes into the log, together with the roster of this version that names it. */
enum err admit_enter(struct cluster *c,
                     const struct applicant *a,
                     struct bytes membership,
                     uint64_t version,
                     replica_outcome_cb cb,
                     void *arg) MUST_USE;
/* What it must know of the cluster, as the answer to a frame. */
enum err admit_welcome(struct cluster *c,
                       const struct applicant *a,
                       struct link *l,
                       unsigned type,
                       uint64_t request) MUST_USE;
extern const char admit_too_old[]; /* the text for ERR_RELEASE */

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Judges a cluster's health from what one member knows. Pure and thread-safe. */
#ifndef RINGKEEP_PROTO_HEALTH_H
#define RINGKEEP_PROTO_HEALTH_H

#include "base/err.h"
#include "base/limits.h"
#include "proto/finding.h"
#include "proto/state.h"

#define HEALTH_TEXT 1024u

/* The texts only describe a fault to people, and are empty if there is none. */
struct health_member {
    char name[LIMIT_NAME + 1];
    bool self, alive;
    enum state_member state;
    enum state_disk disk;
    enum state_copy copy;
    enum state_votes votes;
    enum state_blocks blocks;
    uint32_t service; /* enum service_fault */
    char network[HEALTH_TEXT], restarting[HEALTH_TEXT];
};

/* The faults that a member knows only of itself. */
enum health_fault {
    HEALTH_TAMPER,
    HEALTH_SELF_TEST,
    HEALTH_LISTENER,
    HEALTH_TLS,
    HEALTH_LOGINS,
    HEALTH_RESTARTING,
    HEALTH_RELOAD,
    HEALTH_SCHEDULE,
    HEALTH_SCRUB,
    HEALTH_FAULTS
};

struct health {
    char name[LIMIT_NAME + 1], label[LIMIT_NAME + 1];
    enum state_member state;
    bool fault[HEALTH_FAULTS];
    char detail[HEALTH_FAULTS][HEALTH_TEXT];
    bool has_tolerance;
    int tolerance; /* how many more voters may fail; negative without a quorum */
    unsigned count;
    struct health_member member[LIMIT_MEMBERS];
};

/* Adds the verdict, one for each member, and a finding for each problem, which is a warning or
 * critical. A critical one stops this member's service or endangers data. */
enum err health_judge(const struct health *h, Ringkeep__Report **report) MUST_USE;

#endif

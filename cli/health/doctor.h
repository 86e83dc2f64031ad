/* SPDX-License-Identifier: Apache-2.0 */
/* The list of findings, shared by the files of `client doctor`. */
#ifndef RINGKEEP_CLI_HEALTH_DOCTOR_H
#define RINGKEEP_CLI_HEALTH_DOCTOR_H

#include "base/crypt/tls.h"
#include "client/config.h"
#include "cli/internal.h"
#include "client/base/limits.h"
#include "proto/finding.h"

#define DOCTOR_FINDINGS 160u
#define DOCTOR_ADVICE 512u
#define DOCTOR_KEYRINGS 64u /* maximum number of keyrings whose roles are checked */

struct doctor {
    struct cli *s;
    unsigned cluster; /* the cluster being checked */
    struct client_config config;
    struct tls_context *tls;
    bool served[LIMIT_CLUSTERS]; /* some member of that cluster serves this client */
    Ringkeep__Report *report;    /* a finding's detail is its advice */
    struct {
        unsigned cluster; /* the cluster's number in the configuration */
        enum err error;
    } about[DOCTOR_FINDINGS];
    unsigned count;
    enum err verdict; /* the first failure's error, which determines the exit code */
};

/* Each takes an id, a subject, the advice, and the command that the advice names or NULL. */
#define DOCTOR_OK(id, subject) DOCTOR_FINDING(FINDING_OK, id, subject, "", NULL)
#define DOCTOR_WARN(...) DOCTOR_FINDING(FINDING_WARNING, __VA_ARGS__)
#define DOCTOR_FAIL(...) DOCTOR_FINDING(FINDING_CRITICAL, __VA_ARGS__)
#define DOCTOR_FINDING(severity, id, subject, advice, ...)                                         \
    ((struct finding){ id, severity, subject, advice, __VA_ARGS__, FINDING_AS_IS })

/* Adds a finding. Findings beyond the table's size are dropped. */
void doctor_add_finding(struct doctor *d, enum err e, struct finding f, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Checks every member that the configuration or a member's map lists. Returns true if at least one
 * serves this client. */
bool doctor_members(struct doctor *d);
/* Warns of the files that the client cannot save (doctor_storage.c). */
void doctor_storage(struct doctor *d);
/* Warns of the HA groups that this client's applications do not synchronize (doctor_groups.c). */
void doctor_groups(struct doctor *d, struct ringkeep_client *c);
/* Logs in to a group, and reports the keyrings that are behind. */
enum err doctor_compare_group(struct doctor *d, const char *group) MUST_USE;
/* Runs `check` on a configuration; for root, with the rights of its directory's owner. */
void doctor_as_owner(struct doctor *d,
                     const char *path,
                     void (*check)(struct doctor *d, const char *path));

#endif

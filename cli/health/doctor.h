/* SPDX-License-Identifier: Apache-2.0 */
/* The list of findings, shared by the files of `client doctor`. */
#ifndef RINGKEEP_CLI_HEALTH_DOCTOR_H
#define RINGKEEP_CLI_HEALTH_DOCTOR_H

#include "base/crypt/tls.h"
#include "client/config.h"
#include "cli/internal.h"
#include "client/base/limits.h"

#define DOCTOR_FINDINGS 160u
#define DOCTOR_KEYRINGS 64u /* maximum number of keyrings whose roles are checked */

enum doctor_grade { DOCTOR_OK, DOCTOR_WARN, DOCTOR_FAIL };

struct doctor_finding {
    enum doctor_grade grade;
    unsigned cluster; /* the cluster's number in the configuration */
    enum err error;   /* the first failure's error determines the exit code */
    char subject[LIMIT_ADDRESS], text[512], advice[512];
};

struct doctor {
    struct cli *s;
    unsigned cluster; /* the cluster being checked */
    struct client_config config;
    struct tls_context *tls;
    bool served[LIMIT_CLUSTERS]; /* some member of that cluster serves this client */
    struct doctor_finding finding[DOCTOR_FINDINGS];
    unsigned count;
};

/* Adds a finding. Findings beyond the table's size are dropped. */
void doctor_add_finding(struct doctor *d,
                        enum doctor_grade grade,
                        enum err e,
                        const char *subject,
                        const char *advice,
                        const char *format,
                        ...) __attribute__((format(printf, 6, 7)));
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

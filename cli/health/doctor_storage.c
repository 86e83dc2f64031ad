/* SPDX-License-Identifier: Apache-2.0 */
/* client doctor: the files that a client cannot save, as in a directory that is mounted as a
 * read-only secret. The client works without saving them, so these are warnings. */
#include <string.h>

#include "client/base/owned_file.h"
#include "cli/health/doctor.h"

void doctor_storage(struct doctor *d)
{
    const struct client_config *c = &d->config;
    int code = owned_file_access(c->state);
    if (code != 0) {
        doctor_add_finding(
            d, ERR_OK,
            DOCTOR_WARN("file-read-only", "login key",
                        "new login keys and members are forgotten at exit: copy the file to a "
                        "writable directory and set 'state' in the configuration",
                        NULL),
            "%s and the member list cannot be saved: %s", c->state, strerror(code));
    }
    code = owned_file_access(c->certificate);
    if (code != 0) {
        doctor_add_finding(
            d, ERR_OK,
            DOCTOR_WARN(
                "file-read-only", "certificate",
                "before it expires, run ringkeep client renew on a writable copy and deploy it",
                RINGKEEP("client", "renew")),
            "%s cannot be replaced by a renewed certificate: %s", c->certificate, strerror(code));
    }
}

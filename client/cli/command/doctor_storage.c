/* SPDX-License-Identifier: Apache-2.0 */
/* client doctor: the files that a client cannot save, as in a directory that is mounted as a
 * read-only secret. The client works without saving them, so these are warnings. */
#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/command/doctor.h"

/* Returns 0 if the file can be replaced, or else an errno value. Replacing it by rename requires a
 * writable directory. */
static int replace_error(const char *path)
{
    char copy[CLIENT_PATH];
    (void)snprintf(copy, sizeof(copy), "%s", path);
    if (access(dirname(copy), W_OK | X_OK) == 0) {
        return 0;
    }
    return errno;
}

void doctor_storage(struct doctor *d)
{
    const struct client_config *c = &d->config;
    int code = replace_error(c->state);
    if (code != 0) {
        doctor_add_finding(d, DOCTOR_WARN, ERR_OK, "login key",
                           "new login keys and members are forgotten at exit: copy the file to a "
                           "writable directory and set 'state' in the configuration",
                           "%s and the member list cannot be saved: %s", c->state, strerror(code));
    }
    code = replace_error(c->certificate);
    if (code != 0) {
        doctor_add_finding(
            d, DOCTOR_WARN, ERR_OK, "certificate",
            "before it expires, run ringkeep client renew on a writable copy and deploy it",
            "%s cannot be replaced by a renewed certificate: %s", c->certificate, strerror(code));
    }
}

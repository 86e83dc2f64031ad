/* SPDX-License-Identifier: Apache-2.0 */
/* Commands that root runs on a member's own machine, without its daemon. */
#ifndef RINGKEEP_CLI_MEMBER_MACHINE_H
#define RINGKEEP_CLI_MEMBER_MACHINE_H

#include "base/location.h"
#include "cli/internal.h"

#define MACHINE_DIRECTORY LOCATION_SERVICE_DATA
#define MACHINE_DROP_IN "/etc/systemd/system/ringkeep.service.d"

/* Opens the directory of --dir or of the service, which the caller must own. The caller closes *fd
 * unless it is -1, also after an error. */
enum err machine_open(struct cli *s, int *fd) MUST_USE;
/* Builds the path of a file in the member's data directory. Returns `out`. */
const char *machine_path(const struct cli *s, const char *name, char out[CLI_PATH]);

bool machine_has_tpm(void);
/* For `setup`: puts the MTK into the TPM, unless it is there already. */
enum err machine_tpm_setup(struct cli *s) MUST_USE;

#endif

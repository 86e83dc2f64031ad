/* SPDX-License-Identifier: Apache-2.0 */
/* The options of `status` that concern the production checklist. */
#ifndef RINGKEEP_CLI_HEALTH_PRODUCTION_H
#define RINGKEEP_CLI_HEALTH_PRODUCTION_H

#include "cli/cli.h"

/* Replaces `status` by the command that its options stand for, which has its own rights and
 * passwords. Any other command line stays as it is. */
enum err status_select(struct cli *s) MUST_USE;

#endif

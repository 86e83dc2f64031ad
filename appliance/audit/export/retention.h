/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes exported audit files that are older than `[audit] keep_days` and that a receipt covers
 * (receipt.h). The core records each deletion before it happens. Loop thread; another thread
 * reads and deletes. */
#ifndef RINGKEEP_APPLIANCE_AUDIT_EXPORT_RETENTION_H
#define RINGKEEP_APPLIANCE_AUDIT_EXPORT_RETENTION_H

#include "appliance/task/appliance.h"

struct export_retention;
enum err export_retention_open(struct appliance *a, struct export_retention **out) MUST_USE;
/* Frees r once its current step has finished. */
void export_retention_close(struct export_retention *r);
/* Deletes at most one file, and never `current`. Call it about every second. */
void export_retention_round(struct export_retention *r, const char *current);
/* Why a file that is old enough has to stay, or "". Borrowed. */
const char *export_retention_obstacle(const struct export_retention *r);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Replicates the key uses that this member has queued, one command at a time and at a limited rate
 * (docs/internals/key-usage.md). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_USE_REPORTS_H
#define RINGKEEP_APPLIANCE_PERIODIC_USE_REPORTS_H

#include "appliance/task/appliance.h"

/* Takes over the uses that the last daemon has saved, or notes that it has lost some. Call it after
 * cluster_start. The result lives as long as the process. */
enum err use_reports_open(struct appliance *a, struct use_reports **out) MUST_USE;
/* The time before which the store has all that this member has served, or 0 if that is unknown or
 * the cluster cannot record it. p may be NULL. */
uint64_t use_reports_reported(const struct use_reports *p);
/* Call it repeatedly during an orderly stop. It returns true once all uses are reported, or after
 * LIMIT_USES_STOP_MS. */
bool use_reports_flush(struct use_reports *p);
/* Saves what is still unreported. Call it when no client can be answered any more. */
void use_reports_save(struct use_reports *p);

#endif

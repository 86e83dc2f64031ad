/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a member's store at startup, and first carries out the verdict on it (store_verdict.h). A
 * store that must be replaced gives way to a placeholder, with which the member finds its peers
 * and fetches a state as a joiner does. A crash at any step leads to the same repair again. */
#ifndef RINGKEEP_CLUSTER_STORE_REPAIR_H
#define RINGKEEP_CLUSTER_STORE_REPAIR_H

#include "cluster/store_verdict.h"

/* ERR_CORRUPT: the member must stay down, and `text` names the remedy. Other errors are those of
 * store_open, or ERR_BUSY if another process has the store open. */
enum err store_repair_open(struct identity_dirs dirs,
                           uint64_t now_s,
                           struct store_verdict *verdict,
                           struct store **out,
                           char *text,
                           size_t text_size) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The review that is due after the restore of a cluster. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_REVIEW_H
#define RINGKEEP_APPLIANCE_BACKUP_REVIEW_H

#include <stdbool.h>

struct admin_request;
/* These add a field and a step to `status` while the review is due. */
void backup_review_put_status(struct admin_request *r);
void backup_review_put_next(struct admin_request *r);
/* Handles a request of `status accept` that names the review. Returns false for any other. */
bool backup_review_accepts(struct admin_request *r);

#endif

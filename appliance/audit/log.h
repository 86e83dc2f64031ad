/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log's part of the `status` command. */
#ifndef RINGKEEP_APPLIANCE_AUDIT_LOG_H
#define RINGKEEP_APPLIANCE_AUDIT_LOG_H

#include <stdint.h>

struct admin_request;
/* Add the log's fill level to the status, and advice if the log needs attention. */
void admin_audit_put(struct admin_request *r);
void admin_audit_put_next(struct admin_request *r);
/* Warns if members differ in whether they encrypt records, or in the key. */
void admin_audit_put_encryption(struct admin_request *r);
/* Returns the member's classes and marks (proto/audit/audit.h), or 0 if they are unknown. */
struct cluster_member;
uint32_t admin_audit_classes_of(const struct admin_request *r, const struct cluster_member *m);
/* The marks that this member reports to the others with its classes. */
uint32_t admin_audit_marks(const struct admin_request *r);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log's part of the `status` command. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_AUDIT_H
#define RINGKEEP_APPLIANCE_ADMIN_AUDIT_H

struct admin_request;
/* Add the status field, and the next step if the log is filling up. */
void admin_audit_put(struct admin_request *r);
void admin_audit_put_next(struct admin_request *r);
/* Warns if members record different classes. */
void admin_audit_put_classes(struct admin_request *r);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* What `status` says of the audit log. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_AUDIT_H
#define RINGKEEP_APPLIANCE_ADMIN_AUDIT_H

struct admin_request;
/* The field, and where the log fills what to do. */
void admin_audit_put(struct admin_request *r);
void admin_audit_put_next(struct admin_request *r);
/* Warns if members record different classes. */
void admin_audit_put_classes(struct admin_request *r);

#endif

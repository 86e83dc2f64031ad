/* SPDX-License-Identifier: Apache-2.0 */
/* The audit records of a private key whose signatures are recorded. The Auditor cannot deselect
 * them. docs/internals/audit-format.md defines their fields. */
#ifndef RINGKEEP_PROTO_AUDIT_SIGNATURE_H
#define RINGKEEP_PROTO_AUDIT_SIGNATURE_H

#define AUDIT_SIGNATURE_CLASS "signature"
#define AUDIT_SIGNATURE_MADE "signature made"
#define AUDIT_SIGNATURE_STARTED "signature recording started"
#define AUDIT_SIGNATURE_INHERITED "signature recording inherited"
#define AUDIT_SIGNATURE_STOPPED "signature recording stopped"
#define AUDIT_SIGNATURE_EXPORTED "recorded key exported"

#define AUDIT_SIGNATURE_DIGEST 64u /* bytes of the longest digest */
#define AUDIT_SIGNATURE_PREFIX 16u /* bytes of the signature that its record has */

#endif

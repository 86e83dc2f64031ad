/* SPDX-License-Identifier: Apache-2.0 */
/* Reports why the module refused a call. An unusable configuration is always reported on stderr,
 * once, as is a narrowed template (object/narrowing.h); other refusals only if RINGKEEP_DEBUG is
 * set. Key and data values are never printed, and user text is escaped. */
#ifndef RINGKEEP_CLIENT_PKCS11_REFUSAL_H
#define RINGKEEP_CLIENT_PKCS11_REFUSAL_H

#include "client/pkcs11/p11.h"
#include "proto/policy.h"

/* The arguments of a call, for explaining its refusal. Points into the caller's memory. */
struct p11_call {
    const CK_MECHANISM *mechanism;
    const CK_ATTRIBUTE *list, *second; /* `second` is a key pair's private template */
    CK_ULONG count, second_count;
    CK_OBJECT_CLASS class_of; /* 0 if the template or an existing object gives the class */
    bool change;              /* the template modifies an existing object */
    bool fills;               /* the list's values are the caller's output buffers */
    struct bytes pin;         /* examined for likely mistakes, never shown */
};

/* Prints one line on stderr, unless it repeats the previous one. */
void p11_complain(const char *text);
/* Clears this thread's recorded reason at the start of each PKCS#11 call. */
void p11_reason_clear(void);
/* Records libringkeep's error code as the reason. Called by rv.c, and by whoever maps an error
 * without it. */
void p11_reason_set(int error);
/* Records why the module itself refuses a call, and returns rv. `rule` must be a static string. */
CK_RV p11_refuse(CK_RV rv, const char *rule);
/* Records a keyring policy that forbids the call, where no member's reply names it. */
void p11_reason_add_policy(enum policy policy);
/* operation/mechanism.c: records each policy that forbids one of these uses of the mechanism. */
void p11_mechanism_explain(CK_MECHANISM_TYPE type, struct p11_bounds bounds, CK_FLAGS use);
/* Logs a failed call and its reason if RINGKEEP_DEBUG is set. Returns rv. */
CK_RV p11_report_refusal(const char *function, CK_RV rv, const struct p11_call *call);
/* reason.c: logs each attribute of the call's templates, with any rule that it breaks. */
void p11_explain_templates(const char *function, CK_RV rv, const struct p11_call *call);

#endif

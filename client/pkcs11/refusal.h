/* SPDX-License-Identifier: Apache-2.0 */
/* Reports why the module refused a call. An unusable configuration is always reported on stderr,
 * once; other refusals only if RINGKEEP_DEBUG is set. Key and data values are never printed, and
 * user text is escaped. */
#ifndef RINGKEEP_CLIENT_PKCS11_REFUSAL_H
#define RINGKEEP_CLIENT_PKCS11_REFUSAL_H

#include "client/pkcs11/p11.h"

/* What a call asked for; borrows. */
struct p11_asked {
    const CK_MECHANISM *mechanism;
    const CK_ATTRIBUTE *list, *second; /* second: of the private key */
    CK_ULONG count, second_count;
    CK_OBJECT_CLASS class_of; /* 0: the template says it, or the object that is there */
    bool change;              /* of an object that is there */
    bool fills;               /* the list's values are the caller's output buffers */
    struct bytes pin;         /* examined for likely mistakes, never shown */
};

/* One line on stderr, unless it was the last that was said. */
void p11_complain(const char *text);
/* At a function's beginning. */
void p11_reason_clear(void);
/* By rv.c: the library's reason. */
void p11_reason_set(int error);
/* Notes the rule by which the module itself refuses, a static text. Returns rv. */
CK_RV p11_refuse(CK_RV rv, const char *rule);
/* Returns rv. */
CK_RV p11_reported(const char *function, CK_RV rv, const struct p11_asked *asked);
/* reason.c: lines about each attribute of the list. */
void p11_why(const char *function, CK_RV rv, const struct p11_asked *asked);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Words the code with which a core names the policy or rule that refused a request. */
#ifndef RINGKEEP_CLIENT_BASE_DENIAL_H
#define RINGKEEP_CLIENT_BASE_DENIAL_H

#include "client/base/text.h"
#include "proto/key/narrowing.h"
#include "proto/policy.h"

/* Sets the thread's text, or returns false if the code names nothing. A policy's name replaces the
 * error's general text, and a rule only adds to it. */
static inline bool client_text_set_denial(enum err e, uint64_t denial)
{
    char text[LIMIT_ERROR_TEXT];
    if (!policy_may_cause(e) || !policy_denial_text(denial, text)) {
        return false;
    }
    if (narrowing_denial_text(denial, text)) {
        client_text_set_foreign(text);
    } else {
        client_text_set("%s", text);
    }
    return true;
}

#endif

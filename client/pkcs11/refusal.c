/* SPDX-License-Identifier: Apache-2.0 */
/* Prints why the module refused a call. Its state is the current call's reason, per thread, and the
 * last complaint. */
#include "client/pkcs11/refusal.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/base/text.h"
#include "proto/key/mechanism.h"
#include "proto/password.h"

#define LINE 1536u
#define PIN_FILE_MAX 31u /* characters that libp11 and pkcs11-provider read of a PIN file */

static _Thread_local int reason;
static _Thread_local const char *broken_rule;
static _Thread_local uint64_t forbidding; /* bit n stands for keyring policy n */

#define CODE(name) { CKR_##name, "CKR_" #name },
static const struct {
    CK_RV rv;
    const char *name;
} codes[] = {
#include "client/pkcs11/codes.def"
};
#undef CODE

/* -- messages printed even without RINGKEEP_DEBUG -- */

static void escape(const char *text, char out[LINE])
{
    size_t size = 0;
    for (; *text != '\0' && size < LINE - 8; text++) {
        const unsigned char c = (unsigned char)*text;
        size +=
            (size_t)snprintf(out + size, LINE - size, c < 0x20 || c > 0x7e ? "\\x%02x" : "%c", c);
    }
    out[size] = '\0';
}

void p11_complain(const char *text)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static char previous[LINE];
    char plain[LINE], line[LINE + 32];
    escape(text, plain);
    (void)pthread_mutex_lock(&lock);
    const bool again = strcmp(previous, plain) == 0;
    memcpy(previous, plain, sizeof(previous));
    (void)pthread_mutex_unlock(&lock);
    const int size = snprintf(line, sizeof(line), "ringkeep: %s\n", plain);
    if (!again && size > 0) {
        (void)!write(STDERR_FILENO, line, (size_t)size);
    }
}

/* -- refusals ---------------------------------------------------------------------------- */

void p11_reason_clear(void)
{
    reason = 0;
    broken_rule = NULL;
    forbidding = 0;
}

CK_RV p11_refuse(CK_RV rv, const char *rule)
{
    broken_rule = rule;
    return rv;
}

void p11_reason_set(int error)
{
    reason = error;
    if (error == (int)ERR_KEY_DATE) { /* a reply over STC does not name its policy */
        p11_reason_add_policy(POLICY_KEY_DATES);
    }
}

void p11_reason_add_policy(enum policy policy)
{
    forbidding |= UINT64_C(1) << policy;
}

static const char *name_of(CK_RV rv)
{
    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        if (codes[i].rv == rv) {
            return codes[i].name;
        }
    }
    return "an error";
}

static void report_policies(const char *function)
{
    char text[LIMIT_ERROR_TEXT];
    for (unsigned n = 0; n < POLICY_NUMBERS; n++) {
        if (policy_on(forbidding, (enum policy)n) &&
            policy_denial_text(policy_denial(POLICY_OF_KEYRING, (enum policy)n), text)) {
            client_debug("%s: %s", function, text);
        }
    }
}

static void report_mechanism(const char *function, CK_RV rv, const CK_MECHANISM *m)
{
    const struct mechanism_row *row = mechanism_find(p11_mechanism_canonical(m->mechanism));
    if (row == NULL) {
        client_debug("%s: mechanism 0x%lx is not a supported key mechanism", function,
                     m->mechanism);
        return;
    }
    const char *rule = "";
    if (rv == CKR_MECHANISM_INVALID && forbidding == 0) {
        if (mechanism_needs(row->number) != 0) {
            rule = "; not valid for this function or key, or a member's OpenSSL is older "
                   "than 3.5 (Debian 13)";
        } else {
            rule = "; not valid for this function or key, or not in its CKA_ALLOWED_MECHANISMS";
        }
    }
    client_debug("%s: %s, parameter of %lu bytes; for keys of %u to %u%s", function, row->name,
                 m->ulParameterLen, (unsigned)row->minimum, (unsigned)row->maximum, rule);
}

static void report_pin(const char *function, struct bytes pin)
{
    const char *oddity = NULL;
    if (pin.size <= LIMIT_PASSWORD) {
        oddity = password_oddity(pin);
    }
    if (oddity != NULL) {
        client_debug("%s: the PIN %s, which counts as part of it", function, oddity);
    }
    if (pin.size == PIN_FILE_MAX) {
        client_debug("%s: the PIN may be truncated: libp11 and pkcs11-provider read at most %u "
                     "characters of a PIN file",
                     function, PIN_FILE_MAX);
    }
}

CK_RV p11_report_refusal(const char *function, CK_RV rv, const struct p11_call *call)
{
    if (!client_debugs()) {
        return rv;
    }
    const char *text = "";
    if (reason != 0) {
        text = ringkeep_last_text();
    }
    client_debug("%s: %s (0x%lx)%s%s%s%s", function, name_of(rv), rv, reason == 0 ? "" : ": ",
                 reason == 0 ? "" : ringkeep_error_text(reason), text[0] == '\0' ? "" : ": ", text);
    if (broken_rule != NULL) {
        client_debug("%s: %s", function, broken_rule);
    }
    report_policies(function);
    if (rv == CKR_PIN_LEN_RANGE) {
        client_debug("%s: keyring policies 25 (pin_min) and 26 (pin_max) limit a PIN's length",
                     function);
    }
    if (rv == CKR_PIN_INCORRECT && call->pin.data != NULL) {
        report_pin(function, call->pin);
    }
    if (call->mechanism != NULL) {
        report_mechanism(function, rv, call->mechanism);
    }
    p11_explain_templates(function, rv, call);
    return rv;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The state is what this process has already reported. Thread-safe. */
#include "client/pkcs11/object/narrowing.h"

#include <stdatomic.h>
#include <stdio.h>

#include "client/base/text.h"
#include "client/pkcs11/refusal.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define LABEL_SHOWN 64u

/* For each cause, the attributes' bits that were reported. */
static _Atomic uint64_t creations[NARROWING_CAUSES], refusals[NARROWING_CAUSES];

enum err p11_narrow_wrapping(struct buf *tlv, enum narrowing_cause cause)
{
    for (uint32_t usage = CKA_WRAP; usage <= CKA_UNWRAP; usage++) {
        if (template_bool_or(buf_bytes(tlv), usage, false)) {
            TRY(template_put_bool(tlv, usage, false));
            TRY(client_narrowing_add(tlv, usage, cause));
        }
    }
    return ERR_OK;
}

enum err p11_narrow_private(struct buf *tlv)
{
    if (!template_bool_or(buf_bytes(tlv), CKA_PRIVATE, true)) {
        TRY(client_narrowing_add(tlv, CKA_PRIVATE, NARROWING_SEALED));
    }
    return template_put_bool(tlv, CKA_PRIVATE, true);
}

static void print(const char *event, struct bytes attributes, uint64_t note, unsigned cause)
{
    char text[LIMIT_ERROR_TEXT], line[2 * LIMIT_ERROR_TEXT];
    struct bytes name = { 0 };
    if (template_get(attributes, CKA_LABEL, &name) != ERR_OK || name.size == 0) {
        name = bytes_of_text("");
        (void)!template_get(attributes, CKA_UNIQUE_ID, &name);
    }
    const size_t shown = name.size < LABEL_SHOWN ? name.size : LABEL_SHOWN;
    if (narrowing_text(note, cause, text)) {
        (void)snprintf(line, sizeof line, "%s '%.*s': %s", event, (int)shown,
                       (const char *)name.data, text);
        p11_complain(line);
    }
}

static bool is_due(_Atomic uint64_t *reported, uint64_t bits)
{
    return (atomic_fetch_or(reported, bits) & bits) == 0 || client_debugs();
}

void p11_narrowing_report(struct bytes attributes, bool token)
{
    const uint64_t note = narrowing_of(attributes);
    if (note == 0 || (!token && !client_debugs())) {
        return;
    }
    for (unsigned cause = 1; cause < NARROWING_CAUSES; cause++) {
        if (narrowing_caused_by(note, cause) != 0 && is_due(&creations[cause], UINT64_MAX)) {
            print("created key", attributes, note, cause);
        }
    }
}

void p11_narrowing_explain(struct bytes attributes, uint32_t type)
{
    const uint64_t note = narrowing_about(narrowing_of(attributes), type);
    for (unsigned cause = 1; note != 0 && cause < NARROWING_CAUSES; cause++) {
        if (narrowing_caused_by(note, cause) != 0 && is_due(&refusals[cause], note)) {
            print("refused a call with key", attributes, note, cause);
        }
    }
}

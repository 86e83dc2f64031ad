/* SPDX-License-Identifier: Apache-2.0 */
/* Describes for `key show` how the rules of hsm-sim/core/worker/secrecy.h and a narrowed template
 * affect a key. */
#include "cli/key/secrecy_show.h"

#include <stdio.h>
#include <string.h>

#include "proto/key/derive_template.h"
#include "proto/key/mechanism.h"
#include "proto/key/narrowing.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* Whether the key has this usage, and allows a mechanism with this CKF_ flag. */
static bool can(struct bytes attributes, uint32_t usage, uint32_t flag)
{
    struct bytes allowed = { 0 };
    bool on = false;
    if (template_get_bool(attributes, usage, &on) != ERR_OK || !on) {
        return false;
    }
    (void)!template_get(attributes, CKA_ALLOWED_MECHANISMS, &allowed);
    for (size_t at = 0; at + sizeof(uint64_t) <= allowed.size; at += sizeof(uint64_t)) {
        const struct mechanism_row *row = mechanism_find(get_u64(allowed.data + at));
        if (row != NULL && (row->flags & flag) != 0) {
            return true;
        }
    }
    return allowed.size == 0;
}

static void describe_derived(struct bytes a, bool is_aes, json_t *to)
{
    const char *state = "protected", *note = NULL;
    if (!derive_template_protects(a)) {
        state = "unprotected";
        note = "whoever may MAC or encrypt with a base key, or run HKDF's extract step on it, can "
               "compute the keys that it derives; to prevent that, create the base key with no "
               "usage but derive, and with a CKA_DERIVE_TEMPLATE that sets CKA_SENSITIVE";
    } else if (is_aes && (can(a, CKA_ENCRYPT, CKF_ENCRYPT) || can(a, CKA_DECRYPT, CKF_DECRYPT))) {
        state = "restricted";
        note = "whoever may encrypt or decrypt with this key can compute the keys that it derives, "
               "so its CKA_DERIVE_TEMPLATE lets them only decrypt and verify; use a base key with "
               "no usage but derive";
    }
    (void)json_object_set_new(to, "derived_keys", json_string(state));
    if (note != NULL) {
        (void)json_object_set_new(to, "derived_keys_note", json_string(note));
    }
}

static void describe_narrowing(uint64_t note, json_t *to)
{
    char text[LIMIT_ERROR_TEXT], all[NARROWING_CAUSES * LIMIT_ERROR_TEXT] = "";
    unsigned at = 0;
    if (note == 0) {
        return;
    }
    json_t *names = json_array();
    for (const char *name; (name = narrowing_next_name(note, &at)) != NULL;) {
        (void)json_array_append_new(names, json_string(name));
    }
    for (unsigned cause = 1; cause < NARROWING_CAUSES; cause++) {
        const size_t used = strlen(all);
        if (narrowing_text(note, cause, text)) {
            (void)snprintf(all + used, sizeof all - used, "%s%s", used == 0 ? "" : "; ", text);
        }
    }
    (void)json_object_set_new(to, "narrowed", names);
    (void)json_object_set_new(to, "narrowed_note", json_string(all));
}

void secrecy_describe_key(struct bytes attributes, json_t *to)
{
    const uint64_t type = template_u64_or_zero(attributes, CKA_KEY_TYPE);
    const bool is_base = type == CKK_AES || type == CKK_GENERIC_SECRET;
    const bool is_mac = is_base || hash_find(HASH_BY_KEY, type) != HASH_NONE;
    describe_narrowing(narrowing_of(attributes), to);
    if (is_base && can(attributes, CKA_DERIVE, CKF_DERIVE)) {
        describe_derived(attributes, type == CKK_AES, to);
    }
    if (is_mac && can(attributes, CKA_SIGN, CKF_SIGN) && derive_template_protects(attributes)) {
        (void)json_object_set_new(to, "refuses_messages", json_true());
        (void)json_object_set_new(
            to, "refuses_messages_note",
            json_string("this key refuses to MAC a message that looks like a derivation's input, "
                        "because of a CKA_DERIVE_TEMPLATE from its creator, its base key or "
                        "release 0.6.0; to MAC arbitrary data, create a key without one"));
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and changes the annex section of STC identities: u8 format, then the identities. */
#include "hsm-sim/core/state/stc_identities.h"

#include <string.h>

#include "proto/stc/message.h"

#define SECTION_MAX (1u + LIMIT_STC_IDENTITIES * STC_IDENTITY_SIZE)
_Static_assert(SECTION_MAX <= LIMIT_ANNEX_SECTION, "all identities fit one section");

static const uint8_t format = 1;

enum err stc_identities_list(const struct record *r, struct bytes *out)
{
    const struct bytes section = annex_get(&r->annex, ANNEX_STC);
    *out = bytes_of(NULL, 0);
    if (section.size == 0) {
        return ERR_OK;
    }
    if (section.data[0] != format || section.size % STC_IDENTITY_SIZE != 1) {
        return ERR_BAD_CONTENT;
    }
    *out = bytes_of(section.data + 1, section.size - 1);
    return ERR_OK;
}

static bool is_of(const uint8_t *identity, const uint8_t *client)
{
    return memory_equal(identity, client, STC_FINGERPRINT);
}

bool stc_identities_allow(const struct record *r, unsigned role, const uint8_t client[32])
{
    struct bytes list;
    bool found = role == ROLE_KRSO;
    if (stc_identities_list(r, &list) != ERR_OK) {
        return false;
    }
    for (size_t at = 0; at < list.size && !found; at += STC_IDENTITY_SIZE) {
        found = is_of(list.data + at, client);
    }
    return found;
}

enum err stc_identities_begin(struct record *r)
{
    if (annex_get(&r->annex, ANNEX_STC).size > 0) {
        return ERR_OK;
    }
    return annex_put(&r->annex, ANNEX_STC, bytes_of(&format, 1));
}

enum err stc_identities_set(struct record *r, const uint8_t client[32], struct bytes name)
{
    uint8_t section[LIMIT_ANNEX_SECTION + STC_IDENTITY_SIZE] = { format };
    uint8_t padded[LIMIT_NAME] = { 0 };
    struct bytes list;
    size_t size = 1;
    REQUIRE(name.size <= sizeof padded, ERR_TOO_LARGE);
    TRY(stc_identities_list(r, &list));
    bytes_copy(padded, name);
    for (size_t at = 0; at < list.size; at += STC_IDENTITY_SIZE) {
        if (is_of(list.data + at, client)) {
            continue;
        }
        if (memory_equal(list.data + at + STC_FINGERPRINT, padded, LIMIT_NAME)) {
            return ERR_EXISTS;
        }
        memcpy(section + size, list.data + at, STC_IDENTITY_SIZE);
        size += STC_IDENTITY_SIZE;
    }
    if (name.size > 0) {
        memcpy(section + size, client, STC_FINGERPRINT);
        memcpy(section + size + STC_FINGERPRINT, padded, LIMIT_NAME);
        size += STC_IDENTITY_SIZE;
    } else if (size == 1 + list.size) {
        return ERR_NOTFOUND;
    }
    REQUIRE(size <= SECTION_MAX, ERR_FULL);
    return annex_put(&r->annex, ANNEX_STC, bytes_of(section, size));
}

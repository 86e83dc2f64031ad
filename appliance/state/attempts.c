/* SPDX-License-Identifier: Apache-2.0 */
/* Reports a role's remaining login attempts, using the stricter of the core's count and the
 * cluster's. Loop thread. */
#include "appliance/state/attempts.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include <command.pb-c.h>

#include "base/codec.h"
#include "keyring/store/passwords.h"
#include "proto/wire.h"

/* Merges the role's replicated failure counter into *status, keeping the stricter values. */
static enum err add_counter(const struct store_view *view,
                            const Ringkeep__KeyringRow *keyring,
                            uint64_t now_s,
                            struct roles_status *status)
{
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    const enum err e = query_login_of(view, keyring, status->role, &row);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    const size_t counted = row->failed + row->n_pending;
    uint64_t wait = 0;
    if (row->wait_until_s > now_s) {
        wait = row->wait_until_s - now_s;
    }
    size_t left = 0;
    if (counted < keyring->max_fail) {
        left = keyring->max_fail - counted;
    }
    status->tried = row->failed > 0;
    status->tries_left = MIN(status->tries_left, (unsigned)left);
    if (wait > status->wait_s) {
        status->wait_s = wait;
    }
    status->locked = status->locked || (row->failed >= keyring->max_fail && !keyring->delay);
    return ERR_OK;
}

enum err roles_info(const struct store_view *view,
                    const void *keyring,
                    struct bytes rows,
                    uint64_t now_s,
                    struct roles_status out[ROLE_COUNT],
                    size_t *count)
{
    const Ringkeep__KeyringRow *row = keyring;
    *count = 0;
    for (size_t at = 0; at + CORE_ROLE_SIZE <= rows.size && *count < ROLE_COUNT;
         at += CORE_ROLE_SIZE) {
        struct core_role r;
        TRY(core_role_decode(bytes_of(rows.data + at, CORE_ROLE_SIZE), &r));
        struct roles_status *status = &out[(*count)++];
        *status = (struct roles_status){
            .role = r.role,
            .must_change = (r.flags & CORE_ROLE_MUST_CHANGE) != 0,
            .locked = (r.flags & CORE_ROLE_LOCKED) != 0,
            .resettable = (r.flags & CORE_ROLE_RESETTABLE) != 0,
            .tries_left = r.failures < r.max_failures ? (unsigned)(r.max_failures - r.failures) : 0,
            .wait_s = r.wait_s,
        };
        status->tries_left = MIN(status->tries_left, row->max_fail);
        TRY(add_counter(view, row, now_s, status));
    }
    return ERR_OK;
}

void roles_exempt(const struct store_view *view,
                  const void *keyring,
                  const uint8_t client[DIGEST_SIZE],
                  struct bytes marks,
                  struct roles_status *status,
                  size_t count)
{
    const Ringkeep__KeyringRow *row = keyring;
    struct byte_reader r = reader_of(marks);
    for (struct roles_status *s = status; row->delay && s < status + count; s++) {
        const uint32_t current = read_u32(&r), old = read_u32(&r);
        struct last_login last;
        if (s->tries_left < row->max_fail &&
            passwords_last_login(view, wire_bytes(row->keyring_id), client, s->role, &last) ==
                ERR_OK &&
            last.mark != 0 && (last.mark == current || last.mark == old)) {
            s->tried = false;
            s->wait_s = 0;
            if (s->tries_left == 1) {
                s->tries_left = 0; /* 1 means CKF_USER_PIN_FINAL_TRY */
            }
        }
    }
}

/* -- describing locked-out roles -- */

/* Describes who can reset the role. With single identity nobody can. */
static const char *reset_advice(const Ringkeep__KeyringRow *keyring, unsigned role)
{
    if (role >= ROLE_LCO) {
        return "the KRCO can reset it: ringkeep role set";
    }
    if (role == ROLE_KRCO && !keyring->one_counter) {
        return "its KRSO may be able to reset it: see ringkeep keyring roles";
    }
    return "it cannot be reset";
}

static void put_lockout(const Ringkeep__KeyringRow *keyring,
                        const struct roles_status *status,
                        char out[ROLES_LOCKOUT_TEXT])
{
    const size_t used = strlen(out);
    const char *comma = used == 0 ? "" : "; ";
    const char *name = role_name(status->role);
    if (status->locked) {
        (void)snprintf(out + used, ROLES_LOCKOUT_TEXT - used, "%s%s locked, %s", comma, name,
                       reset_advice(keyring, status->role));
    } else if (status->wait_s > 0) {
        (void)snprintf(out + used, ROLES_LOCKOUT_TEXT - used,
                       "%s%s is blocked for %llu s after failed logins", comma, name,
                       (unsigned long long)status->wait_s);
    }
}

bool roles_describe_lockouts(const struct store_view *view,
                             const void *keyring,
                             uint64_t now_s,
                             char out[ROLES_LOCKOUT_TEXT])
{
    const Ringkeep__KeyringRow *row = keyring;
    out[0] = '\0';
    for (unsigned role = ROLE_KRSO; role <= ROLE_CU; role++) {
        struct roles_status status = { .role = role };
        const bool shared = row->one_counter && role == ROLE_KRSO; /* reported as the KRCO */
        if (!shared && add_counter(view, row, now_s, &status) == ERR_OK) {
            put_lockout(row, &status, out);
        }
    }
    return out[0] != '\0';
}

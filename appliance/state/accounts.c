/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up accounts by credential or uid, scanning at most LIMIT_ACCOUNTS rows. */
#include "appliance/state/accounts.h"

#include <string.h>

#include "base/crypt/digest.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct wanted {
    enum account_proof kind; /* 0 to search by account number */
    struct bytes id;
    uint64_t now_s;
    unsigned number;
    char *account;
};

static bool proves(const struct wanted *w, const Ringkeep__AccountKey *key)
{
    return key->kind == w->kind && (!key->has_end_s || key->end_s > w->now_s) &&
           secret_equal(wire_bytes(key->id), w->id);
}

static enum err match_account(void *arg, struct bytes name, const Ringkeep__AccountRow *row)
{
    const struct wanted *w = arg;
    bool found = w->kind == 0 && row->number == w->number;
    for (size_t i = 0; w->kind != 0 && i < row->n_keys; i++) {
        found = found || proves(w, row->keys[i]);
    }
    if (!found || name.size > LIMIT_ACCOUNT) {
        return ERR_OK;
    }
    memcpy(w->account, name.data, name.size);
    w->account[name.size] = '\0';
    return ERR_NOTFOUND; /* stops the scan */
}

static enum err find(const struct store_view *view, struct wanted *w)
{
    w->account[0] = '\0';
    TRY(query_each_account(view, bytes_of(NULL, 0), match_account, w));
    REQUIRE(w->account[0] != '\0', ERR_NOTFOUND);
    return ERR_OK;
}

enum err accounts_by_key(const struct store_view *view,
                         enum account_proof kind,
                         const uint8_t id[ACCOUNT_KEY_ID],
                         uint64_t now_s,
                         char account[LIMIT_ACCOUNT + 1])
{
    struct wanted w = {
        .kind = kind, .id = bytes_of(id, ACCOUNT_KEY_ID), .now_s = now_s, .account = account
    };
    return find(view, &w);
}

enum err accounts_by_uid(const struct store_view *view,
                         unsigned uid,
                         char account[LIMIT_ACCOUNT + 1])
{
    struct wanted w = { .number = uid - ACCOUNT_UID_FIRST, .account = account };
    if (uid < ACCOUNT_UID_FIRST || w.number >= LIMIT_ACCOUNT_NUMBERS) {
        return ERR_NOTFOUND;
    }
    return find(view, &w);
}

_Static_assert(DIGEST_SIZE == LIMIT_ACCOUNT, "a hash takes the place of the name");

enum err accounts_holder(const struct store_view *view,
                         const char *account,
                         uint8_t holder[LIMIT_ACCOUNT])
{
    ROW_SCOPED Ringkeep__AccountRow *row = NULL;
    if (strcmp(account, "root") != 0) {
        TRY(query_account(view, account, &row));
    }
    memset(holder, 0, LIMIT_ACCOUNT);
    if (row == NULL || !row->has_instance) {
        memcpy(holder, account, strnlen(account, LIMIT_ACCOUNT));
        return ERR_OK;
    }
    const struct bytes chunks[] = { bytes_of_text("ringkeep/1/holder"), wire_bytes(row->instance),
                                    bytes_of_text(account) };
    digest_sha256(chunks, sizeof chunks / sizeof chunks[0], holder);
    holder[0] |= 0x80u; /* so that a hash can never equal a zero-padded name */
    return ERR_OK;
}

bool accounts_has_ssh_key(const struct Ringkeep__AccountRow *row, const uint8_t *id)
{
    for (size_t i = 0; i < row->n_keys; i++) {
        const Ringkeep__AccountKey *key = row->keys[i];
        if (key->kind == ACCOUNT_SSH &&
            (id == NULL || bytes_equal(wire_bytes(key->id), bytes_of(id, ACCOUNT_KEY_ID)))) {
            return true;
        }
    }
    return false;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `domain add`, `domain list` and `domain remove`. Loop thread. */
#include "sks/domain.h"

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/keyring/keyring.h"
#include "appliance/command/keyring_login.h"
#include "appliance/command/preview.h"
#include "appliance/command/record_edit.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* Allocates r->state as a struct admin_keyring_login, and resolves the keyring into it. Returns
 * false if the request has failed. */
static bool begin(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct admin_keyring_login *l = admin_state(r, sizeof *l, NULL);
    return l != NULL && admin_view(r, &view, NULL) && admin_find_keyring(r, view, l->keyring_id);
}

static bool has_label(struct admin_request *r)
{
    const char *label = admin_argument(r, "label");
    if (label != NULL && admin_keyring_is_label(label)) {
        return true;
    }
    admin_fail(r, ERR_USAGE, "a domain's label must have 1 to 32 printable characters");
    return false;
}

static struct bytes label_of(const struct admin_request *r)
{
    return bytes_of_text(admin_argument(r, "label"));
}

/* -- list -- */

static void ask_list(struct admin_request *r, admin_core_cb cb)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (!begin(r) || !admin_view(r, &view, NULL)) {
        return;
    }
    const struct admin_keyring_login *l = r->state;
    if (!admin_require(r, query_keyring(view, l->keyring_id, &row))) {
        return;
    }
    const struct core_request q = { .command = CORE_DOMAIN_LIST,
                                    .section = { wire_bytes(row->record) } };
    admin_core(r, &q, "listing the domains", cb);
}

/* Returns the id of the domain at index i, or NULL past the end. */
static const uint8_t *listed(const struct core_reply *core, size_t i, char label[LIMIT_LABEL + 1])
{
    const struct bytes all = core->section[CORE_OUT(DOMAIN_LIST, domains)];
    if (i >= all.size / DOMAIN_PUBLIC) {
        return NULL;
    }
    memcpy(label, all.data + i * DOMAIN_PUBLIC + ID_SIZE, LIMIT_LABEL);
    label[LIMIT_LABEL] = '\0';
    return all.data + i * DOMAIN_PUBLIC;
}

static void on_list(struct admin_request *r, const struct core_reply *core)
{
    const struct admin_keyring_login *l = r->state;
    char label[LIMIT_LABEL + 1];
    const uint8_t *id = NULL;
    admin_hex(r, "keyring", bytes_of(l->keyring_id, ID_SIZE));
    for (size_t i = 0; (id = listed(core, i, label)) != NULL; i++) {
        admin_row_begin(r);
        admin_text(r, "label", label);
        admin_hex(r, "domain_id", bytes_of(id, ID_SIZE));
        admin_text(r, "state", i < core->number ? "active" : "disabled by keyring policy 44");
    }
    admin_done(r);
}

static void list(struct admin_request *r)
{
    ask_list(r, on_list);
}

void admin_domain_list(struct admin_request *r)
{
    admin_read_barrier(r, list);
}

/* -- add -- */

static void on_added(struct admin_request *r, const struct core_reply *core)
{
    admin_text(r, "label", admin_argument(r, "label"));
    admin_hex(r, "domain_id", core->section[CORE_OUT(DOMAIN_ADD, domain_id)]);
    admin_text(
        r, "next",
        "cloning also needs keyring policy 0 (private_cloning) or 4 (secret_cloning) in both "
        "keyrings; keep the domain's secret offline");
    admin_done(r);
}

static void add(struct admin_request *r)
{
    const struct admin_keyring_login *l = r->state;
    struct core_request q = { .command = CORE_DOMAIN_ADD };
    if (admin_envelope(r, "secret", &q.section[CORE_IN(DOMAIN_ADD, challenge)],
                       &q.section[CORE_IN(DOMAIN_ADD, envelope)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "the envelope with the domain's secret is missing");
        return;
    }
    (void)admin_argument_data(r, "domain_id", &q.section[CORE_IN(DOMAIN_ADD, domain_id)]);
    q.section[CORE_IN(DOMAIN_ADD, label)] = label_of(r);
    q.section[CORE_IN(DOMAIN_ADD, ticket)] = bytes_of(l->ticket, sizeof l->ticket);
    admin_record_edit(r, l->keyring_id, &q, "adding the domain", on_added);
}

static void log_in_krso(struct admin_request *r)
{
    admin_keyring_login(r, ROLE_KRSO, add);
}

void admin_domain_add(struct admin_request *r)
{
    if (has_label(r) && begin(r)) {
        admin_act(r, "co", ROLE_CO, log_in_krso);
    }
}

/* -- remove -- */

static void on_removed(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_text(r, "next",
               "archives made under this domain can be restored only into a keyring that has it: "
               "keep its secret, or create a new archive under another domain");
    admin_done(r);
}

static void remove_domain(struct admin_request *r)
{
    const struct admin_keyring_login *l = r->state;
    struct core_request q = { .command = CORE_DOMAIN_REMOVE };
    q.section[CORE_IN(DOMAIN_REMOVE, label)] = label_of(r);
    admin_record_edit(r, l->keyring_id, &q, "removing the domain", on_removed);
}

void admin_domain_remove(struct admin_request *r)
{
    if (has_label(r) && begin(r)) {
        admin_act(r, "co", ROLE_CO, remove_domain);
    }
}

static void on_preview(struct admin_request *r, const struct core_reply *core)
{
    char label[LIMIT_LABEL + 1];
    for (size_t i = 0; listed(core, i, label) != NULL; i++) {
        if (bytes_equal(bytes_of_text(label), label_of(r))) {
            admin_preview(r,
                          "remove domain %s from the keyring; its keys stay, but archives made "
                          "under this domain could no longer be restored into it",
                          label);
            return;
        }
    }
    admin_fail(r, ERR_NOTFOUND, admin_error_text("domain remove", ERR_NOTFOUND));
}

void admin_domain_remove_preview(struct admin_request *r)
{
    if (has_label(r)) {
        ask_list(r, on_preview);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `keyring create`, `rename`, `list` and `objects`. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/keyring/deletion.h"
#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/step.h"
#include "appliance/keyring/keyring.h"
#include "appliance/state/new_record.h"
#include "appliance/state/attempts.h"
#include "base/parse.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "keyring/store/query.h"
#include "keyring/store/tags.h"
#include "proto/policy.h"
#include "proto/state.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* -- create ------------------------------------------------------------------------ */

/* Explains who can reset a forgotten password and how to choose otherwise. The choice is permanent,
 * so this is shown while starting over still loses nothing. */
static const char *reset_warning(const struct admin_creation *c, bool resets)
{
    if (c->identity == KEYMGR_IDENTITY_SINGLE) {
        if (resets) {
            return "a forgotten password of this keyring cannot be reset, and its keys would be "
                   "lost. For a KRSO who can reset it, create the keyring with --identity dual";
        }
        return "a forgotten password of this keyring cannot be reset, and its keys would be "
               "lost. A KRSO who can reset it requires --identity dual, on a core whose HSM "
               "policy 15 (so_reset) was turned on before it became a member";
    }
    if (resets) {
        return "HSM policy 15 (so_reset) is on: the KRSO can reset a forgotten KRCO password; "
               "the KRSO's password cannot be reset";
    }
    return "HSM policy 15 (so_reset) is off on this core, and so permanently for this "
           "keyring: a forgotten KRCO or KRSO password cannot be reset. The KRSO can "
           "reset the KRCO only if the policy is turned on before a core becomes a member";
}

/* Adds the next steps. In a dual-identity keyring the KRSO logs in first and creates the KRCO. */
static void put_next_steps(struct admin_request *r)
{
    const struct admin_creation *c = r->state;
    const char *label = admin_argument(r, "label"), *word = SHELL_WORD_QUOTED(label, "KEYRING");
    const bool dual = c->identity != KEYMGR_IDENTITY_SINGLE;
    admin_step(r,
               TODO_NAMING("assign-keyring", label,
                           RINGKEEP("keyring", "assign", finding_word(label, "KEYRING"), "CLIENT")),
               "run: ringkeep keyring assign %s CLIENT; then, as that client, change the "
               "initial password: ringkeep keyring password %s%s%s%s",
               word, word, dual ? " --role krso; and create the KRCO: ringkeep role set " : "",
               dual ? word : "", dual ? " krco" : "");
}

static void on_policies(struct admin_request *r, const struct core_reply *core)
{
    const struct admin_creation *c = r->state;
    admin_hex(r, "keyring", bytes_of(c->keyring_id, ID_SIZE));
    admin_text(r, "label", admin_argument(r, "label"));
    admin_text(r, "identity", c->identity == KEYMGR_IDENTITY_SINGLE ? "single" : "dual");
    admin_text(r, "warning", reset_warning(c, admin_find_resets(core)));
    put_next_steps(r);
    admin_done(r);
}

static void keyring_made(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_POLICIES };
    admin_core(r, &q, "reading the HSM policies", on_policies);
}

static void on_keyring_put(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, keyring_made);
}

void admin_keyring_fill(uint64_t number, bool single, const char *label, void *keyring_put)
{
    Ringkeep__KeyringPut *m = keyring_put;
    m->label = wire_text(label);
    new_record_put_policies(number, m);
    m->has_active = 1;
    m->active = (number & CORE_ACTIVE) != 0;
    m->has_one_counter = 1;
    m->one_counter = single;
}

static void on_record(struct admin_request *r, const struct core_reply *core)
{
    const struct admin_creation *c = r->state;
    Ringkeep__KeyringPut m = RINGKEEP__KEYRING_PUT__INIT;
    struct new_record record = { 0 };
    if (!admin_require(r, new_record_take(&record, core, 0))) {
        return;
    }
    new_record_put(&record, &m);
    m.partition = c->limits;
    new_record_put_no_grace(c->first.changes, cluster_version(r->a->cluster), &m);
    admin_keyring_fill(core->number, c->identity == KEYMGR_IDENTITY_SINGLE,
                       admin_argument(r, "label"), &m);
    admin_propose(r, RINGKEEP__COMMAND__OP_KEYRING_PUT, &m, "saving the keyring", on_keyring_put);
    new_record_drop(&record);
}

/* HSM policy 33 limits the number of keyrings; the core trusts this member's count. */
static bool count_keyrings(struct admin_request *r, uint8_t out[8])
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!admin_view(r, &view, NULL)) {
        return false;
    }
    put_u64(out, store_count(view, STORE_KEYRINGS));
    return true;
}

static void make_record(struct admin_request *r)
{
    struct admin_creation *c = r->state;
    struct core_request q = { .command = CORE_KEYRING_CREATE,
                              .handle = r->handle,
                              .number = c->identity };
    uint8_t total[8];
    if (!count_keyrings(r, total) || !admin_keyring_add_grace(r, c->policies, &c->first)) {
        return;
    }
    q.section[CORE_IN(KEYRING_CREATE, keyring_id)] = bytes_of(c->keyring_id, ID_SIZE);
    q.section[CORE_IN(KEYRING_CREATE, keyring_count)] = bytes_of(total, sizeof total);
    q.section[CORE_IN(KEYRING_CREATE, policies)] = c->first.changes;
    if (admin_envelope(r, "password", &q.section[CORE_IN(KEYRING_CREATE, challenge)],
                       &q.section[CORE_IN(KEYRING_CREATE, envelope)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "the keyring's initial password is missing");
        return;
    }
    admin_core(r, &q, "creating the keyring in the core", on_record);
}

/* The initial password's envelope is bound to the keyring's id, so the caller that seals it
 * generates the id (argument `keyring_id`). */
static bool take_id(struct admin_request *r, struct admin_creation *c)
{
    struct bytes id;
    const char *text = admin_argument(r, "keyring_id");
    if (admin_argument_data(r, "keyring_id", &id) && id.size == ID_SIZE) {
        memcpy(c->keyring_id, id.data, ID_SIZE);
        return true;
    }
    return text != NULL && strlen(text) == (size_t)2 * ID_SIZE &&
           hex_to(text, c->keyring_id, ID_SIZE) == ERR_OK;
}

bool admin_keyring_identity(const struct admin_request *r, unsigned *identity)
{
    const char *text = admin_argument(r, "identity");
    if (text != NULL && strcmp(text, "dual") == 0) {
        *identity = KEYMGR_IDENTITY_DUAL;
    } else {
        *identity = KEYMGR_IDENTITY_SINGLE;
    }
    return text == NULL || strcmp(text, "single") == 0 || strcmp(text, "dual") == 0;
}

void admin_keyring_make(struct admin_request *r)
{
    const char *label = admin_argument(r, "label");
    struct admin_creation *c = r->state;
    if (label == NULL || label[0] == '\0' || strlen(label) > LIMIT_LABEL) {
        admin_fail(r, ERR_USAGE, "the label must have 1 to 32 characters");
        return;
    }
    if (!take_id(r, c)) {
        admin_fail(
            r, ERR_USAGE,
            "the keyring's id (16 random bytes, to which the password is sealed) is missing");
        return;
    }
    admin_act(r, "co", ROLE_CO, make_record);
}

void admin_keyring_create(struct admin_request *r)
{
    struct admin_creation *c = admin_state(r, sizeof *c, NULL);
    if (c == NULL) {
        return;
    }
    if (!admin_keyring_identity(r, &c->identity)) {
        admin_fail(r, ERR_USAGE,
                   "identity must be single (one password for KRSO and KRCO) or dual");
        return;
    }
    (void)admin_argument_data(r, "policies", &c->policies);
    admin_keyring_make(r);
}

/* -- rename ----------------------------------------------------------------------------- */

bool admin_keyring_is_label(const char *label)
{
    return label != NULL && label[0] != '\0' && strlen(label) <= LIMIT_LABEL &&
           !text_has_control(bytes_of_text(label));
}

static void renamed(struct admin_request *r)
{
    admin_hex(r, "keyring", bytes_of(r->state, ID_SIZE));
    admin_text(r, "label", admin_argument(r, "label"));
    admin_text(r, "next",
               "change the label wherever applications name the keyring (token= in a "
               "PKCS#11 URI); its id, slots and open sessions are unchanged");
    admin_done(r);
}

static void on_renamed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, renamed);
}

static void propose_rename(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    Ringkeep__KeyringRename m = RINGKEEP__KEYRING_RENAME__INIT;
    const char *label = admin_argument(r, "label");
    uint8_t other[ID_SIZE];
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, r->state)) {
        return;
    }
    if (admin_find_is_keyring(view, label, other) && memcmp(other, r->state, ID_SIZE) != 0) {
        admin_fail(r, ERR_EXISTS, NULL);
        return;
    }
    m.keyring_id = wire_array(r->state, ID_SIZE);
    m.label = wire_text(label);
    admin_propose(r, RINGKEEP__COMMAND__OP_KEYRING_RENAME, &m, "saving the new label", on_renamed);
}

void admin_keyring_rename(struct admin_request *r)
{
    if (!admin_keyring_is_label(admin_argument(r, "label"))) {
        admin_fail(r, ERR_USAGE,
                   "a keyring label must have 1 to 32 bytes and no control characters");
    } else if (admin_state(r, ID_SIZE, NULL) != NULL) {
        admin_act(r, "co", ROLE_CO, propose_rename);
    }
}

/* -- list ------------------------------------------------------------------------------- */

static const char *strict_text(uint32_t strict)
{
    static const char *const texts[] = { [POLICY_STRICT_NONE] = "none",
                                         [POLICY_STRICT_LEASE] = "lease",
                                         [POLICY_STRICT_CONFIRM] = "confirm" };
    if (strict > POLICY_STRICT_CONFIRM) {
        return "unknown";
    }
    return texts[strict];
}

/* Adds an upper bound on the objects missing from the search index; counting would be too slow. */
static void put_unindexed(struct admin_request *r,
                          const struct store_view *view,
                          const Ringkeep__KeyringRow *row)
{
    uint64_t cursor = 0, count = row->object_count;
    unsigned backlog = 0;
    if (tags_cursor(view, row->keyring_id.data, &cursor) == ERR_OK &&
        tags_backlog(view, row->keyring_id.data, 1, &backlog) == ERR_OK) {
        const uint64_t above = backlog == 0 ? 0 : row->next_handle - 1 - cursor;
        if (above < count) {
            count = above;
        }
    }
    admin_number(r, "unindexed", count);
}

/* Live and soft-deleted keyrings are listed together in id order, so a page can resume at an id. */
struct listing {
    struct admin_request *r;
    const struct store_view *view;
    uint8_t from[ID_SIZE]; /* soft-deleted keyrings from this id on are not listed yet */
    bool full;             /* the reply is full */
    size_t size;           /* an upper bound on the bytes of its rows */
};

#define ROW_SIZE 184u /* a packed row, without the texts of label, state and lockouts */
#define PAGE_SIZE_MAX (LIMIT_FRAME_ADMIN - 1024u) /* leaves space for one more row */

/* Rows that describe lockouts are long, so the frame may be full before the page is. */
static bool is_on_page(struct listing *l, struct bytes key)
{
    if (l->size <= PAGE_SIZE_MAX) {
        return admin_find_page(l->r, key, &l->full);
    }
    admin_number(l->r, "more", 1);
    l->full = true;
    return false;
}

size_t admin_put_keyring(struct admin_request *r,
                         const struct store_view *view,
                         struct bytes key,
                         const Ringkeep__KeyringRow *row,
                         const char *state)
{
    char lockouts[ROLES_LOCKOUT_TEXT];
    const bool locked = roles_describe_lockouts(view, row, clock_wall_s(r->a->clock), lockouts);
    if (state == NULL) {
        state = state_keyring_text(row->active ? STATE_KEYRING_ACTIVE : STATE_KEYRING_UNUSED);
    }
    admin_text(r, "label", row->label);
    admin_hex(r, "keyring", key);
    admin_number(r, "objects", row->object_count);
    admin_number(r, "version", row->version);
    admin_number(r, "epoch", row->epoch);
    admin_text(r, "state", state);
    admin_text(r, "strict", strict_text(row->strict));
    admin_text(r, "logins", locked ? lockouts : state_logins_text(STATE_LOGINS_ACCEPTED));
    put_unindexed(r, view, row);
    return ROW_SIZE + strlen(row->label) + strlen(state) + strlen(lockouts);
}

static void put_keyring(struct listing *l,
                        struct bytes key,
                        const Ringkeep__KeyringRow *row,
                        const char *state)
{
    admin_row_begin(l->r);
    l->size += admin_put_keyring(l->r, l->view, key, row, state);
    admin_row_end(l->r);
}

static enum err put_deleted(struct listing *l, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__SoftDeletedRow *row = NULL;
    char left[DELETION_LEFT], state[DELETION_LEFT + 64];
    TRY(rows_unpack(STORE_SOFT_DELETED, value, &row));
    (void)snprintf(state, sizeof state, "%s, can be taken back for %s",
                   state_keyring_text(STATE_KEYRING_DELETED),
                   admin_deletion_left(l->r, row->until_s, left));
    put_keyring(l, key, row->keyring, state);
    return ERR_OK;
}

/* Lists the soft-deleted keyrings with ids below `until`, or all the rest if `until` is empty. */
static enum err put_deleted_until(struct listing *l, struct bytes until)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    if (store_count(l->view, STORE_SOFT_DELETED) == 0) {
        e = ERR_NOTFOUND;
    }
    if (e == ERR_OK) {
        e = store_cursor_open(l->view, STORE_SOFT_DELETED, bytes_of(NULL, 0),
                              bytes_of(l->from, ID_SIZE), &cursor);
    }
    while (e == ERR_OK && !l->full) {
        e = store_cursor_next(cursor, &key, &value);
        if (e == ERR_OK && until.size > 0 && memcmp(key.data, until.data, ID_SIZE) >= 0) {
            break;
        }
        if (e == ERR_OK && is_on_page(l, key)) {
            e = put_deleted(l, key, value);
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err take_keyring(void *arg, struct bytes key, const Ringkeep__KeyringRow *row)
{
    struct listing *l = arg;
    TRY(put_deleted_until(l, key));
    memcpy(l->from, key.data, ID_SIZE);
    if (l->full || !is_on_page(l, key)) {
        REQUIRE(!l->full, ERR_NOTFOUND);
        return ERR_OK;
    }
    put_keyring(l, key, row, NULL);
    return ERR_OK;
}

static enum err take_keyrings(struct admin_request *r, const struct store_view *view)
{
    struct listing l = { .r = r, .view = view };
    TRY(query_each_keyring_from(view, bytes_of(NULL, 0), admin_find_after(r, l.from, ID_SIZE),
                                take_keyring, &l));
    return put_deleted_until(&l, bytes_of(NULL, 0));
}

static void list_keyrings(struct admin_request *r)
{
    admin_find_rows(r, take_keyrings);
}

void admin_keyring_list(struct admin_request *r)
{
    admin_read_barrier(r, list_keyrings);
}

/* -- objects ------------------------------------------------------------------------------ */

#define OBJECT_ROWS 1500u /* per reply frame, at about 64 bytes each */

struct page {
    struct admin_request *r;
    uint64_t last; /* handle of the last object listed */
};

static enum err take_object(void *arg,
                            const uint8_t object_id[ID_SIZE],
                            uint64_t handle,
                            struct bytes blob)
{
    struct page *page = arg;
    struct admin_request *r = page->r;
    struct blob_header h;
    if (admin_row_count(r) == OBJECT_ROWS) {
        admin_row_end(r);
        admin_number(r, "more", page->last); /* the next page's `after` argument */
        return ERR_NOTFOUND;
    }
    if (blob_parse(blob, &h) != ERR_OK) {
        return ERR_CORRUPT;
    }
    page->last = handle;
    admin_row_begin(r);
    admin_data(r, "id", bytes_of(object_id, ID_SIZE));
    admin_number(r, "handle", handle);
    admin_number(r, "generation", h.generation);
    admin_row_end(r);
    return ERR_OK;
}

void admin_objects(struct admin_request *r)
{
    uint8_t id[ID_SIZE];
    STORE_VIEW_SCOPED *view = NULL;
    struct page page = { r, 0 };
    const char *after = admin_argument(r, "after"); /* handle of the last row shown */
    uint64_t from = 0;
    if (after != NULL) {
        from = decimal_prefix(after, NULL);
    }
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, id)) {
        return;
    }
    admin_hex(r, "keyring", bytes_of(id, ID_SIZE));
    admin_number(r, "index", store_view_index(view));
    const enum err e = query_objects_by_handle(view, id, from, OBJECT_ROWS + 1, take_object, &page);
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        admin_fail(r, e, NULL);
        return;
    }
    admin_done(r);
}

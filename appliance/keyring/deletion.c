/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes, undeletes and destroys keyrings. The confirmation "delete" soft-deletes a keyring
 * (keyring/apply/soft_delete.c), unless its grace period (policy 62) is 0. The confirmation
 * "destroy" removes a soft-deleted keyring immediately, and never a live one. Loop thread. */
#include "appliance/keyring/deletion.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/limits.h"
#include "appliance/state/catalogue.h"
#include "appliance/state/uses.h"
#include "base/clock.h"
#include "base/shell_word.h"
#include "base/utc.h"
#include "keyring/store/last_use.h"
#include "proto/loss.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define DELETE_CONFIRM "delete"
#define DESTROY_CONFIRM "destroy"
#define HOUR_S 3600u
#define USES_PAGE 64u

struct deletion {
    uint8_t keyring_id[ID_SIZE];
    char label[LIMIT_LABEL + 1];
    uint64_t objects;
    uint64_t recoverable; /* objects in their own grace period */
    uint32_t days;        /* grace period; 0: destroyed immediately */
    bool soft_deleted;    /* already in its grace period */
    bool partition;
    enum err protection; /* the result of query_check_unprotected */
};

/* -- soft-deleted keyrings ---------------------------------------------------------------- */

const char *admin_deletion_left(const struct admin_request *r,
                                uint64_t until_s,
                                char out[DELETION_LEFT])
{
    const uint64_t now = clock_wall_s(r->a->clock), left = until_s > now ? until_s - now : 0;
    const bool days = left >= 2 * (uint64_t)DAY_S;
    (void)snprintf(out, DELETION_LEFT, "%llu %s",
                   (unsigned long long)((left + HOUR_S) / (days ? DAY_S : HOUR_S)),
                   days ? "days" : "hours");
    return out;
}

struct search {
    const char *text; /* a label or an id */
    struct deletion *found;
    unsigned count;
};

static enum err match(void *arg, struct bytes key, const Ringkeep__SoftDeletedRow *row)
{
    struct search *s = arg;
    char hex[2 * ID_SIZE + 1];
    const bool same = strcmp(s->text, hex_from(key, hex)) == 0;
    if (!same && strcmp(s->text, row->keyring->label) != 0) {
        return ERR_OK;
    }
    s->count = same ? 1 : s->count + 1;
    memcpy(s->found->keyring_id, key.data, ID_SIZE);
    (void)snprintf(s->found->label, sizeof s->found->label, "%s", row->keyring->label);
    s->found->objects = row->keyring->object_count;
    s->found->recoverable = row->keyring->deleted_count;
    s->found->soft_deleted = true;
    s->found->partition = row->keyring->has_quota;
    REQUIRE(!same, ERR_NOTFOUND);
    return ERR_OK;
}

/* Finds a soft-deleted keyring by label or id. Returns ERR_USAGE if the label is ambiguous. */
static enum err find_soft_deleted(const struct admin_request *r,
                                  const struct store_view *view,
                                  struct deletion *d)
{
    struct search s = { .text = admin_argument(r, "keyring"), .found = d };
    char hex[2 * ID_SIZE + 1];
    if (s.text == NULL) {
        return ERR_NOTFOUND;
    }
    TRY(query_each_soft_deleted(view, bytes_of(NULL, 0), match, &s));
    if (s.count == 0 && admin_find_short_keyring(view, s.text, d->keyring_id) == 1) {
        s.text = hex_from(bytes_of(d->keyring_id, ID_SIZE), hex);
        TRY(query_each_soft_deleted(view, bytes_of(NULL, 0), match, &s));
    }
    REQUIRE(s.count != 0, ERR_NOTFOUND);
    REQUIRE(s.count <= 1, ERR_USAGE);
    return ERR_OK;
}

bool admin_deletion_is_pending(const struct admin_request *r, const struct store_view *view)
{
    struct deletion d = { .days = 0 };
    if (admin_find_is_keyring(view, admin_argument(r, "keyring"), d.keyring_id)) {
        return false;
    }
    const enum err e = find_soft_deleted(r, view, &d);
    return e == ERR_OK || e == ERR_USAGE;
}

#define SEVERAL                                                                                    \
    "several deleted keyrings have this label: give the id instead (ringkeep keyring "             \
    "list)"

/* -- delete ----------------------------------------------------------------------------------- */

static uint32_t days_of(const Ringkeep__KeyringRow *row)
{
    if (!row->has_grace_days) {
        return LIMIT_GRACE_DAYS;
    }
    return row->grace_days;
}

static bool has_confirmation(const struct admin_request *r, const char *wanted)
{
    const char *confirmation = admin_argument(r, "word");
    return confirmation != NULL && strcmp(confirmation, wanted) == 0;
}

static void find_protected(const struct store_view *view, struct deletion *d)
{
    d->protection =
        query_check_unprotected(view, bytes_of(d->keyring_id, ID_SIZE), LIMIT_DELETION_SURVEY);
}

/* Protection does not bind the CO, so each description of a deletion mentions it. */
static const char *protected_clause(const struct deletion *d)
{
    if (d->protection == ERR_OK) {
        return "";
    }
    if (d->protection == ERR_KEY_PROTECTED) {
        return ", including keys that are protected from deletion";
    }
    return ", including any keys that are protected from deletion";
}

static void put_protected(struct admin_request *r, const struct deletion *d)
{
    if (d->protection != ERR_OK) {
        admin_text(r, "protected_keys",
                   d->protection == ERR_KEY_PROTECTED ? "included" : "unknown");
    }
}

static bool find_live(struct admin_request *r, const struct store_view *view, struct deletion *d)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (!admin_find_keyring(r, view, d->keyring_id) ||
        !admin_require(r, query_keyring(view, d->keyring_id, &row))) {
        return false;
    }
    (void)snprintf(d->label, sizeof d->label, "%s", row->label);
    d->objects = row->object_count;
    d->recoverable = row->deleted_count;
    d->partition = row->has_quota;
    d->days = days_of(row);
    return true;
}

/* Whether the command is `partition delete`, and its target an ordinary keyring. */
static enum err check_kind(const struct admin_request *r, const struct deletion *d)
{
    REQUIRE(d->partition || strcmp(r->row->command, "partition delete") != 0, ERR_NOT_PARTITION);
    return ERR_OK;
}

static bool find_to_destroy(struct admin_request *r,
                            const struct store_view *view,
                            struct deletion *d)
{
    char text[LIMIT_PREVIEW];
    const enum err e = find_soft_deleted(r, view, d);
    if (e == ERR_NOTFOUND) {
        if (find_live(r, view, d) && admin_require(r, check_kind(r, d))) {
            (void)snprintf(text, sizeof text,
                           "only a deleted keyring can be destroyed, and this one is live; first "
                           "run: ringkeep %s %s " DELETE_CONFIRM,
                           r->row->command, SHELL_WORD(d->label, "KEYRING"));
            admin_fail(r, ERR_WRONG_STATE, text);
        }
        return false;
    }
    if (e != ERR_OK) {
        admin_fail(r, e, e == ERR_USAGE ? SEVERAL : NULL);
    }
    return e == ERR_OK;
}

/* Resolves the keyring to delete and its grace period, or fails the request and returns false.
 * Called again after the barrier, because the label may have moved to another keyring. */
static bool find_target(struct admin_request *r, struct deletion *d)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!admin_view(r, &view, NULL)) {
        return false;
    }
    if (has_confirmation(r, DESTROY_CONFIRM)) {
        if (!find_to_destroy(r, view, d)) {
            return false;
        }
    } else if (!find_live(r, view, d)) {
        return false;
    }
    find_protected(view, d);
    return admin_require(r, check_kind(r, d));
}

static void deleted(struct admin_request *r)
{
    const struct deletion *d = r->state;
    char text[160];
    admin_hex(r, "keyring", bytes_of(d->keyring_id, ID_SIZE));
    admin_number(r, "objects", d->objects);
    if (d->recoverable > 0) {
        admin_number(r, "objects_in_grace", d->recoverable);
    }
    put_protected(r, d);
    if (d->days == 0) {
        admin_text(r, "state", "deleted, with its keys, roles and assignments");
    } else {
        (void)snprintf(text, sizeof text,
                       "deleted; 'ringkeep keyring undelete' can recover it for %u days", d->days);
        admin_text(r, "state", text);
        admin_number(r, "days_left", d->days);
    }
    admin_done(r);
}

static void on_deleted(struct admin_request *r, const struct outcome *outcome)
{
    struct deletion *d = r->state;
    d->objects = outcome->number;
    catalogue_drop_keyring(r->a->catalogue, d->keyring_id);
    admin_visible(r, outcome->index, deleted);
}

static void propose_delete(struct admin_request *r, const struct core_reply *core)
{
    const struct deletion *d = r->state;
    Ringkeep__KeyringDelete gone = RINGKEEP__KEYRING_DELETE__INIT;
    Ringkeep__KeyringSoftDelete soft_delete = RINGKEEP__KEYRING_SOFT_DELETE__INIT;
    Ringkeep__KeyringEnd end = RINGKEEP__KEYRING_END__INIT;
    (void)core;
    gone.keyring_id = soft_delete.keyring_id = end.keyring_id = wire_array(d->keyring_id, ID_SIZE);
    gone.has_keep_slots = gone.keep_slots = end.has_keep_slots = end.keep_slots = 1;
    end.has_now = 1;
    end.now = 1;
    if (d->soft_deleted) {
        admin_propose(r, RINGKEEP__COMMAND__OP_KEYRING_END, &end, "destroying the keyring",
                      on_deleted);
    } else if (d->days == 0) {
        admin_propose(r, RINGKEEP__COMMAND__OP_KEYRING_DELETE, &gone, "deleting the keyring",
                      on_deleted);
    } else {
        admin_propose(r, RINGKEEP__COMMAND__OP_KEYRING_SOFT_DELETE, &soft_delete,
                      "deleting the keyring", on_deleted);
    }
}

struct last_use {
    uint64_t at_s;
    uint8_t client[DIGEST_SIZE];
    unsigned rows;
    bool refused;
};

static void note_use(struct last_use *last, uint64_t handle, uint64_t at_s, struct bytes client)
{
    if (handle != LAST_USE_OF_KEYRING && at_s > last->at_s && client.size == DIGEST_SIZE) {
        last->at_s = at_s;
        last->refused = use_kind_of(handle) == LAST_USE_REFUSED;
        memcpy(last->client, client.data, DIGEST_SIZE);
    }
}

static enum err note_stored_use(void *arg, struct bytes key, const Ringkeep__LastUseRow *row)
{
    struct last_use *last = arg;
    REQUIRE(key.size == ID_SIZE + sizeof(uint64_t), ERR_CORRUPT);
    const uint64_t handle = rows_get_be64(key.data + ID_SIZE);
    note_use(last, handle, row->last_s, wire_bytes(row->client));
    note_use(last, use_handle(handle, LAST_USE_REFUSED), row->refused_s,
             wire_bytes(row->refused_client));
    REQUIRE(++last->rows < LIMIT_DELETION_SURVEY, ERR_NOTFOUND);
    return ERR_OK;
}

/* Describes a recent use that the cluster has stored, or that this member has yet to report. */
static void describe_use(const struct appliance *a,
                         const uint8_t keyring_id[ID_SIZE],
                         char *out,
                         size_t size)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    struct last_use last = { .at_s = 0 };
    struct use page[USES_PAGE];
    char date[32];
    if (store_view_open(a->store, &view) != ERR_OK) {
        return;
    }
    (void)!query_each_last_use(view, bytes_of(keyring_id, ID_SIZE), note_stored_use, &last);
    for (unsigned from = 0, more = a->uses != NULL; more; more = from != 0) {
        const unsigned count =
            uses_copy(a->uses, (struct uses_filter){ keyring_id, false }, page, USES_PAGE, &from);
        for (const struct use *u = page; u < page + count; u++) {
            if (use_kind_of(u->handle) != LAST_USE_FETCHED) {
                note_use(&last, u->handle, u->last_s, bytes_of(u->client, DIGEST_SIZE));
            }
        }
    }
    if (loss_use_is_recent(last.at_s, clock_wall_s(a->clock))) {
        const bool known = query_client(view, last.client, &client) == ERR_OK;
        (void)utc_format(last.at_s, "%Y-%m-%d %H:%M:%S UTC", date, sizeof date);
        (void)snprintf(out, size, "one of its keys was %s recently, at %s by client '%s'",
                       last.refused ? "asked for" : "used", date, known ? client->name : "?");
    }
}

static bool deletion_proceeds(struct admin_request *r, const struct deletion *d)
{
    char use[LIMIT_NAME + 128] = "", signs[sizeof use + 128];
    const char *protection = "";
    if (d->objects + d->recoverable > 0) {
        describe_use(r->a, d->keyring_id, use, sizeof use);
    }
    if (d->protection != ERR_OK) {
        protection = d->protection == ERR_KEY_PROTECTED
                         ? "the keyring has protected keys"
                         : "the keyring is too large to rule out protected keys";
    }
    (void)snprintf(signs, sizeof signs, "%s%s%s", protection,
                   protection[0] != '\0' && use[0] != '\0' ? "; " : "", use);
    return admin_loss_proceeds(r, &(struct admin_loss){ .kind = "keyring",
                                                        .name = d->label,
                                                        .given = admin_argument(r, "keyring"),
                                                        .signs = signs,
                                                        .recoverable = d->days != 0 });
}

/* Has the core check the approval rules, unless the cluster record has no annex and so no rules. */
static void check_approval(struct admin_request *r)
{
    struct deletion *d = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct blob_record_header h;
    if (!find_target(r, d) || !deletion_proceeds(r, d) || !admin_view(r, &view, &row)) {
        return;
    }
    const struct core_request q = { .command = CORE_APPROVAL_DELETE,
                                    .handle = r->handle,
                                    .number = d->days,
                                    .section = { bytes_of(d->keyring_id, ID_SIZE) } };
    if (blob_record_parse(wire_bytes(row->cluster_record), BLOB_CLUSTER_RECORD, &h) == ERR_OK &&
        !h.has_annex) {
        propose_delete(r, NULL);
    } else {
        admin_core(r, &q, "checking the approval rules", propose_delete);
    }
}

/* Fails the request and returns false if it has neither confirmation. */
static bool require_confirmation(struct admin_request *r, const struct deletion *d)
{
    char advice[400];
    const unsigned long long objects = d->objects + d->recoverable;
    if (has_confirmation(r, DELETE_CONFIRM) || has_confirmation(r, DESTROY_CONFIRM)) {
        return true;
    }
    if (d->days == 0) {
        (void)snprintf(advice, sizeof advice,
                       "this permanently destroys the keyring and its %llu objects%s. To confirm, "
                       "add the argument: " DELETE_CONFIRM,
                       objects, protected_clause(d));
    } else {
        (void)snprintf(advice, sizeof advice,
                       "this removes the keyring and its %llu objects from all clients%s, and "
                       "destroys it after %u days; until then, 'ringkeep keyring undelete' "
                       "recovers it. To confirm, add the argument: " DELETE_CONFIRM,
                       objects, protected_clause(d), d->days);
    }
    admin_fail(r, ERR_CONFIRM, advice);
    return false;
}

void admin_keyring_delete(struct admin_request *r)
{
    struct deletion *d = admin_state(r, sizeof *d, NULL);
    if (d != NULL && find_target(r, d) && require_confirmation(r, d)) {
        admin_act(r, "co", ROLE_CO, check_approval);
    }
}

void admin_keyring_delete_preview(struct admin_request *r)
{
    struct deletion d = { .days = 0 };
    if (!find_target(r, &d)) {
        return;
    }
    const char *name = admin_argument(r, "keyring");
    const unsigned long long objects = d.objects + d.recoverable;
    if (!require_confirmation(r, &d) || !deletion_proceeds(r, &d)) {
        return;
    }
    put_protected(r, &d);
    if (d.days == 0) {
        admin_preview(r, "destroy keyring %s and its %llu objects permanently%s", name, objects,
                      protected_clause(&d));
    } else {
        admin_preview(r,
                      "delete keyring %s and its %llu objects%s; it can be recovered for %u days",
                      name, objects, protected_clause(&d), d.days);
    }
}

/* -- undelete ----------------------------------------------------------------------------- */

static void undeleted(struct admin_request *r)
{
    const struct deletion *d = r->state;
    const char *label = admin_argument(r, "label");
    admin_hex(r, "keyring", bytes_of(d->keyring_id, ID_SIZE));
    admin_text(r, "label", label != NULL ? label : d->label);
    admin_number(r, "objects", d->objects);
    admin_text(r, "state", "recovered, with its keys, roles and assignments");
    admin_done(r);
}

static void on_undeleted(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, undeleted);
}

static bool find_deleted(struct admin_request *r, struct deletion *d)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!admin_view(r, &view, NULL)) {
        return false;
    }
    const enum err e = find_soft_deleted(r, view, d);
    if (e != ERR_OK) {
        admin_fail(r, e,
                   e == ERR_USAGE ? SEVERAL
                                  : "no such deleted keyring, or its grace period has expired: see "
                                    "ringkeep keyring list");
    }
    return e == ERR_OK;
}

static void propose_undelete(struct admin_request *r)
{
    struct deletion *d = r->state;
    Ringkeep__KeyringReturn m = RINGKEEP__KEYRING_RETURN__INIT;
    const char *label = admin_argument(r, "label");
    if (find_deleted(r, d)) {
        m.keyring_id = wire_array(d->keyring_id, ID_SIZE);
        m.label = wire_text(label != NULL ? label : d->label);
        admin_propose(r, RINGKEEP__COMMAND__OP_KEYRING_RETURN, &m, "recovering the keyring",
                      on_undeleted);
    }
}

void admin_keyring_undelete(struct admin_request *r)
{
    struct deletion *d = admin_state(r, sizeof *d, NULL);
    if (d != NULL) {
        admin_act(r, "co", ROLE_CO, propose_undelete);
    }
}

/* -- status ------------------------------------------------------------------------------- */

struct summary {
    const struct admin_request *r;
    char text[400];
    size_t used;
    unsigned named;
};

static enum err add_deleted(void *arg, struct bytes key, const Ringkeep__SoftDeletedRow *row)
{
    struct summary *s = arg;
    char left[DELETION_LEFT];
    (void)key;
    if (s->used + LIMIT_LABEL + DELETION_LEFT + 32 > sizeof s->text) {
        return ERR_NOTFOUND;
    }
    s->named++;
    s->used += (size_t)snprintf(s->text + s->used, sizeof s->text - s->used, "%s%s (%s left)",
                                s->used == 0 ? "" : ", ", row->keyring->label,
                                admin_deletion_left(s->r, row->until_s, left));
    return ERR_OK;
}

void admin_deletion_status(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct summary s = { .r = r };
    if (store_view_open(r->a->store, &view) != ERR_OK ||
        store_count(view, STORE_SOFT_DELETED) == 0 ||
        query_each_soft_deleted(view, bytes_of(NULL, 0), add_deleted, &s) != ERR_OK) {
        return;
    }
    const unsigned unnamed = (unsigned)store_count(view, STORE_SOFT_DELETED) - s.named;
    if (unnamed > 0) {
        (void)snprintf(s.text + s.used, sizeof s.text - s.used, " and %u more", unnamed);
    }
    admin_text(r, "deleted_keyrings", s.text);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, rotates, configures and deletes named keys. Each change reads the key's record, takes
 * effect with one conditional write of it, and starts again after a conflict. Any caller completes
 * what an interrupted one began (docs/internals/named-keys.md). */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/random.h"
#include "client/base/text.h"
#include "client/base/limits.h"
#include "client/named/key.h"

#define TEXT_SIZE 512u

struct change {
    struct record_store store;
    const char *name;
    unsigned flags; /* of a rotation, or the fields of `settings` */
    const struct ringkeep_named_params *params;
    const struct ringkeep_named_settings *settings;
    uint8_t instance[ID_SIZE]; /* for a record that this call creates */
    bool committed;
};
/* k is blank, with no revision and no version, if the name is free. */
typedef enum err (*step_cb)(struct change *x, struct named_key *k);

static uint64_t now_s(void)
{
    return clock_wall_s(clock_system());
}

/* A random pause keeps competing callers from colliding in lockstep. */
static void back_off(void)
{
    uint8_t share = 0;
    random_fill(random_system(), &share, 1);
    const struct timespec pause = { 0, (long)LIMIT_NAMED_PAUSE_MS * 1000000L / UINT8_MAX * share };
    (void)nanosleep(&pause, NULL);
}

static enum err run(struct change *x, step_cb step, struct ringkeep_named **out)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    random_fill(random_system(), x->instance, ID_SIZE);
    for (unsigned i = 0; i < LIMIT_NAMED_ATTEMPTS; i++) {
        enum err e = named_load(&x->store, x->name, RINGKEEP_LINEARIZABLE, &k);
        e = e == ERR_OK || e == ERR_NOTFOUND ? step(x, &k) : e;
        if (e != ERR_CONFLICT) {
            return e == ERR_OK ? named_give(&k, out) : e;
        }
        back_off();
    }
    return ERR_CONFLICT;
}

static enum err save(const struct change *x, struct named_key *k)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record record = named_record(k);
    if (record.revision == 0) {
        memcpy(k->instance, x->instance, ID_SIZE);
        k->rotated_s = now_s();
    }
    TRY(named_encode(k, &value));
    TRY((enum err)ringkeep_record_put(x->store.client, x->store.keyring_id, &record, value.data,
                                      value.size));
    k->shown.revision = record.revision;
    return ERR_OK;
}

/* Runs a cleanup after a refusal, and keeps the refusal's explanation. */
static enum err undo(struct change *x, struct named_key *k, step_cb cleanup, enum err e)
{
    char text[TEXT_SIZE];
    if (e == ERR_OK || e == ERR_CONFLICT || err_class_of(e) != ERR_CLASS_CALLER) {
        return e;
    }
    const bool own = client_text_states_cause(e);
    (void)snprintf(text, sizeof text, "%s", client_text_get());
    (void)cleanup(x, k);
    if (own) {
        client_text_set("%s", text);
    } else {
        client_text_set_foreign(text);
    }
    return e;
}

static enum err check_settings(const struct ringkeep_named_settings *s, uint32_t latest)
{
    const char *problem = named_settings_problem(s, latest);
    if (problem != NULL) {
        client_text_set("%s", problem);
    }
    return problem == NULL ? ERR_OK : ERR_USAGE;
}

/* -- destroying ------------------------------------------------------------------------------ */

/* A deletion can be withdrawn, so its writes are conditional. A trim cannot. */
static enum err destroy_version(const struct change *x, const struct named_key *k, uint32_t version)
{
    const struct ringkeep_named_version v = named_version(k, version);
    const struct ringkeep_record guard = named_record(k);
    const uint8_t *const ids[] = { v.key_id, v.hmac_id, v.public_id };
    for (unsigned i = 0; i < (v.has_public ? 3u : 2u); i++) {
        const enum err e =
            k->deleting ? record_destroy(&x->store, &guard, ids[i])
                        : (enum err)ringkeep_destroy(x->store.client, x->store.keyring_id, ids[i]);
        TRY(e == ERR_NOTFOUND ? ERR_OK : e);
    }
    return ERR_OK;
}

static enum err withdraw_deletion(struct change *x, struct named_key *k)
{
    k->deleting = false;
    return save(x, k);
}

/* Includes the version that an interrupted rotation may have left. */
static enum err purge(struct change *x, struct named_key *k)
{
    if (!k->deleting) {
        k->deleting = true;
        TRY(save(x, k));
    }
    for (uint64_t v = k->oldest; v <= (uint64_t)k->shown.latest_version + 1; v++) {
        TRY(destroy_version(x, k, (uint32_t)v));
    }
    const struct ringkeep_record record = named_record(k);
    return (enum err)ringkeep_record_delete(x->store.client, x->store.keyring_id, &record);
}

static enum err delete_step(struct change *x, struct named_key *k)
{
    const bool same = memcmp(x->instance, k->instance, ID_SIZE) == 0;
    if (x->committed && !same) {
        return ERR_OK; /* another caller completed it */
    }
    if (!named_is_usable(k)) {
        return k->shown.revision == 0 ? ERR_NOTFOUND : purge(x, k);
    }
    if (!k->shown.settings.deletion_allowed) {
        client_text_set(
            "deletion is not allowed for this key: allow it in the key's configuration");
        return ERR_PROHIBITED;
    }
    k->deleting = true;
    TRY(save(x, k));
    x->committed = true;
    memcpy(x->instance, k->instance, ID_SIZE);
    return undo(x, k, withdraw_deletion, purge(x, k));
}

int ringkeep_named_delete(struct ringkeep_client *c, const uint8_t keyring_id[16], const char *name)
{
    struct change x = { .store = { c, keyring_id }, .name = name };
    return (int)run(&x, delete_step, NULL);
}

/* -- creating and rotating ------------------------------------------------------------------- */

static enum err add_version(const struct change *x, struct named_key *k)
{
    TRY(named_add_version(k, now_s()));
    TRY(named_generate_key(&x->store, k, k->shown.latest_version));
    TRY(named_generate_hmac(&x->store, k, k->shown.latest_version));
    return save(x, k);
}

static enum err reserve_name(const struct change *x, struct named_key *k)
{
    if (named_label_stem(x->name) > 0) {
        client_text_set("names that end in @ and a number are reserved for versions");
        return ERR_USAGE;
    }
    k->shown.settings.rotate_period_s = x->params->rotate_period_s;
    TRY(check_settings(&k->shown.settings, 1));
    TRY(named_set_type(k, x->params));
    return save(x, k);
}

static enum err create_step(struct change *x, struct named_key *k)
{
    if (k->deleting) {
        TRY(purge(x, k));
        random_fill(random_system(), x->instance, ID_SIZE);
        return ERR_CONFLICT;
    }
    if (k->shown.latest_version == 0) {
        TRY(k->shown.revision == 0 ? reserve_name(x, k) : ERR_OK);
        TRY(undo(x, k, purge, add_version(x, k)));
    }
    return memcmp(k->instance, x->instance, ID_SIZE) == 0 ? ERR_OK : ERR_EXISTS;
}

int ringkeep_named_create(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          const char *name,
                          const struct ringkeep_named_params *params,
                          struct ringkeep_named **out)
{
    static const struct ringkeep_named_params usual;
    struct change x = { .store = { c, keyring_id },
                        .name = name,
                        .params = params == NULL ? &usual : params };
    return (int)run(&x, create_step, out);
}

/* Gives an ordinary key its record and its HMAC secret. */
static enum err adopt(const struct change *x, struct named_key *k)
{
    TRY(k->shown.revision == 0 ? save(x, k) : ERR_OK);
    if (!k->lacks_hmac) {
        return ERR_OK;
    }
    TRY(named_generate_hmac(&x->store, k, 1));
    k->lacks_hmac = false;
    return save(x, k);
}

static bool is_due(const struct named_key *k)
{
    return named_is_usable(k) && named_rotate_at(k) != 0 && named_rotate_at(k) <= now_s();
}

static enum err rotate_step(struct change *x, struct named_key *k)
{
    if (!named_is_usable(k)) {
        return ERR_NOTFOUND;
    }
    if ((x->flags & RINGKEEP_NAMED_IF_DUE) != 0 && !is_due(k)) {
        return ERR_OK;
    }
    TRY(adopt(x, k));
    TRY(add_version(x, k));
    x->committed = true;
    return ERR_OK;
}

int ringkeep_named_rotate(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          const char *name,
                          unsigned flags,
                          struct ringkeep_named **out)
{
    struct change x = { .store = { c, keyring_id }, .name = name, .flags = flags };
    return (int)run(&x, rotate_step, out);
}

struct schedule {
    struct record_store store;
    unsigned rotated;
    enum err error;
    char text[TEXT_SIZE];
};

static bool rotate_if_due(void *arg, const struct ringkeep_record *record)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    struct schedule *s = arg;
    struct change x = { .store = s->store, .name = record->name, .flags = RINGKEEP_NAMED_IF_DUE };
    enum err e = named_load(&s->store, record->name, 0, &k);
    e = e == ERR_OK && is_due(&k) ? run(&x, rotate_step, NULL) : e;
    s->rotated += x.committed ? 1 : 0;
    if (e != ERR_OK && e != ERR_NOTFOUND && s->error == ERR_OK) {
        s->error = e;
        (void)snprintf(s->text, sizeof s->text, "key '%.128s': %.360s", record->name,
                       client_text_states_cause(e) ? client_text_get() : err_text(e));
    }
    return err_class_of(e) == ERR_CLASS_CALLER; /* an outage would fail every other key too */
}

int ringkeep_named_rotate_due(struct ringkeep_client *c,
                              const uint8_t keyring_id[16],
                              unsigned *rotated)
{
    struct schedule s = { .store = { c, keyring_id } };
    const int error = ringkeep_named_list(c, keyring_id, 0, rotate_if_due, &s);
    if (rotated != NULL) {
        *rotated = s.rotated;
    }
    if (s.error != ERR_OK) {
        client_text_set("%s", s.text);
    }
    return error != 0 ? error : (int)s.error;
}

/* -- settings -------------------------------------------------------------------------------- */

static enum err merge(const struct change *x, struct ringkeep_named_settings *to)
{
    const struct ringkeep_named_settings *from = x->settings;
    if ((x->flags & RINGKEEP_SET_MIN_DECRYPTION) != 0) {
        to->min_decryption_version =
            from->min_decryption_version == 0 ? 1 : from->min_decryption_version;
    }
    if ((x->flags & RINGKEEP_SET_MIN_ENCRYPTION) != 0) {
        to->min_encryption_version = from->min_encryption_version;
    }
    if ((x->flags & RINGKEEP_SET_ROTATE_PERIOD) != 0) {
        to->rotate_period_s = from->rotate_period_s;
    }
    if ((x->flags & RINGKEEP_SET_DELETION_ALLOWED) != 0) {
        to->deletion_allowed = from->deletion_allowed;
    }
    if ((x->flags & RINGKEEP_SET_MIN_AVAILABLE) != 0) {
        if (from->min_available_version < to->min_available_version) {
            client_text_set("the versions below %u are already trimmed", to->min_available_version);
            return ERR_USAGE;
        }
        to->min_available_version = from->min_available_version;
    }
    return ERR_OK;
}

/* Destroys the versions that the record has already given up, then notes that they are gone. */
static enum err finish_trim(const struct change *x, struct named_key *k)
{
    const uint32_t keep = k->shown.settings.min_available_version;
    if (k->oldest >= keep) {
        return ERR_OK;
    }
    for (uint32_t v = keep - 1; v >= k->oldest; v--) {
        TRY(destroy_version(x, k, v));
    }
    buf_consume(&k->created, sizeof(uint64_t) * (keep - k->oldest));
    k->oldest = keep;
    const enum err e = save(x, k);
    return e == ERR_CONFLICT ? ERR_OK : e; /* the next trim notes it */
}

static enum err configure_step(struct change *x, struct named_key *k)
{
    struct ringkeep_named_settings wanted = k->shown.settings;
    TRY(named_is_usable(k) ? merge(x, &wanted) : ERR_NOTFOUND);
    TRY(check_settings(&wanted, k->shown.latest_version));
    TRY(adopt(x, k));
    k->shown.settings = wanted;
    TRY(x->flags != 0 ? save(x, k) : ERR_OK);
    return (x->flags & RINGKEEP_SET_MIN_AVAILABLE) != 0 ? finish_trim(x, k) : ERR_OK;
}

int ringkeep_named_configure(struct ringkeep_client *c,
                             const uint8_t keyring_id[16],
                             const char *name,
                             unsigned fields,
                             const struct ringkeep_named_settings *settings,
                             struct ringkeep_named **out)
{
    struct change x = {
        .store = { c, keyring_id }, .name = name, .flags = fields, .settings = settings
    };
    return (int)(fields != 0 && settings == NULL ? ERR_USAGE : run(&x, configure_step, out));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Names the keyrings of an HA group for which a command's result does not hold. */
#include "cli/key/reach.h"

#include "base/shell_word.h"
#include "client/link/virtual.h"
#include "client/include/ringkeep_ha.h"

struct reach {
    struct cli *s;
    bool changed;
    struct ringkeep_ha_state missed;
    json_t *names;
};

/* A keyring that is down counts even if nothing had to change in the others. */
static bool is_missing(const struct reach *x, const struct keyring_visit *k)
{
    for (unsigned i = 0; i < x->missed.count && k->behind; i++) {
        if (id_equal(x->missed.member[i].keyring_id, k->id)) {
            return true;
        }
    }
    return k->outage != ERR_OK;
}

static enum err name_keyring(void *arg, const struct keyring_visit *k)
{
    const struct reach *x = arg;
    if (!is_missing(x, k)) {
        return ERR_OK;
    }
    (void)json_array_append_new(x->names, json_string(k->name));
    if (x->changed) {
        cli_warning(x->s,
                    "the change has not reached %s (%s). A client that reaches "
                    "only that keyring uses the key as before. When it returns, run:\n"
                    "  ringkeep hagroup synchronize %s",
                    k->name, err_text(k->outage != ERR_OK ? k->outage : ERR_UNREACHABLE),
                    SHELL_WORD(x->s->argument[0], "GROUP"));
    } else {
        cli_warning(x->s,
                    "%s is unavailable, and the key may have another state or other settings there",
                    k->name);
    }
    return ERR_OK;
}

static bool report(struct reach *x, const struct record_store *store, json_t *fields)
{
    json_auto_t *names = json_array();
    x->names = names;
    (void)!client_each_keyring(store->client, store->keyring_id, KEYRINGS_ALL, name_keyring, x);
    if (json_array_size(names) > 0) {
        (void)json_object_set(fields, "missing_keyrings", names);
    }
    return json_array_size(names) > 0;
}

void key_reach_of_change(struct cli *s, const struct record_store *store, json_t *fields)
{
    struct reach x = { .s = s, .changed = true };
    (void)ringkeep_ha_missed(store->client, store->keyring_id, &x.missed);
    s->problem = report(&x, store, fields) || s->problem;
}

void key_reach_of_reading(struct cli *s, const struct record_store *store, json_t *fields)
{
    (void)report(&(struct reach){ .s = s }, store, fields);
}

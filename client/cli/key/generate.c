/* SPDX-License-Identifier: Apache-2.0 */
/* `key create --label`. It first looks for a key with the same label, to warn or, with --if-absent,
 * to return that key. The check is not atomic: two commands that run at once may both generate. */
#include <string.h>

#include <p11-kit/pkcs11.h>

#include "client/base/key_id.h"
#include "client/cli/key/generate.h"
#include "client/cli/key/match.h"
#include "client/cli/key/template.h"
#include "client/cli/key/type.h"
#include "proto/key/template.h"

struct label_check {
    struct cli *s;
    struct bytes wanted; /* the template with the requested type and size */
    bool taken;          /* some key has the label */
    bool usable;         /* a private or secret key with the label matches --type and --id */
    bool differs;        /* a private or secret key with the label does not match them */
    struct key_generation *g;
};

static uint64_t class_of(const struct ringkeep_object *o)
{
    uint64_t class = UINT64_MAX;
    (void)!template_get_u64(bytes_of(o->attributes, o->attributes_size), CKA_CLASS, &class);
    return class;
}

static bool is_key(const struct ringkeep_object *o)
{
    const uint64_t class = class_of(o);
    return class == CKO_PRIVATE_KEY || class == CKO_PUBLIC_KEY || class == CKO_SECRET_KEY;
}

static bool agrees(const struct label_check *x, const struct ringkeep_object *o)
{
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    const struct key_type has = key_type_of(list), wanted = key_type_of(x->wanted);
    struct bytes id = { NULL, 0 }, wanted_id = { NULL, 0 };
    if (template_get(x->wanted, CKA_ID, &wanted_id) == ERR_OK &&
        (template_get(list, CKA_ID, &id) != ERR_OK || !bytes_equal(id, wanted_id))) {
        return false;
    }
    return x->s->options.type == NULL ||
           (strcmp(has.name, wanted.name) == 0 && has.bits == wanted.bits);
}

static bool note_object(void *arg, const struct ringkeep_object *o)
{
    struct label_check *x = arg;
    x->taken = x->taken || is_key(o);
    if (is_key(o) && class_of(o) != CKO_PUBLIC_KEY) {
        *(agrees(x, o) ? &x->usable : &x->differs) = true;
    }
    return true;
}

static bool pass_on(void *arg, const struct ringkeep_object *o)
{
    const struct key_generation *g = arg;
    return g->each == NULL || g->each(g->arg, o);
}

static bool list_object(void *arg, const struct ringkeep_object *o)
{
    struct label_check *x = arg;
    return !is_key(o) || !agrees(x, o) || pass_on(x->g, o);
}

static bool stop(void *arg, const struct ringkeep_object *o)
{
    (void)arg;
    (void)o;
    return false;
}

static enum err each_with_label(struct ringkeep_client *c,
                                const uint8_t id[ID_SIZE],
                                ringkeep_object_cb cb,
                                struct label_check *x)
{
    BUF_SCOPED list = { 0 };
    TRY(template_put(&list, CKA_LABEL, bytes_of_text(x->s->options.label)));
    return (enum err)ringkeep_find_matching(c, id, list.data, list.size, cb, x);
}

static enum err check_label(struct ringkeep_client *c,
                            const uint8_t id[ID_SIZE],
                            struct label_check *x)
{
    struct cli *s = x->s;
    const char *label = s->options.label;
    const bool if_absent = s->options.if_absent;
    /* A linearizable read first ensures that the search sees a key from an earlier run. */
    enum err e = ERR_OK;
    if (if_absent) {
        e = (enum err)ringkeep_list(c, id, true, stop, NULL);
    }
    if (e == ERR_OK) {
        e = each_with_label(c, id, note_object, x);
    }
    if (e != ERR_OK) { /* without --if-absent, the search only serves a warning */
        if (!if_absent) {
            return ERR_OK;
        }
        return client_use_fail(s, e, s->command->name);
    }
    if (if_absent && x->differs && !x->usable) {
        return cli_error(s, ERR_EXISTS,
                         "%s: key '%s' exists with a different type, size or CKA_ID; see "
                         "'ringkeep key list %s', or choose another label",
                         s->command->name, label, s->argument[0]);
    }
    return ERR_OK;
}

enum err key_generate(struct cli *s, struct key_generation *g)
{
    CLIENT_SCOPED *c = NULL;
    BUF_SCOPED private = { 0 };
    BUF_SCOPED public = { 0 };
    uint8_t id[ID_SIZE];
    uint64_t mechanism = 0;
    struct label_check x = { .s = s, .g = g };
    enum err e = ERR_OK;
    TRY(key_template_make(s, &mechanism, &private, &public));
    TRY(key_use_keyring(s, &c, id));
    x.wanted = buf_bytes(public.size > 0 ? &public : &private);
    if (s->options.label != NULL) {
        TRY(check_label(c, id, &x));
    }
    g->reused = s->options.if_absent && x.usable;
    g->shares_label = x.taken && !g->reused;
    if (g->reused) {
        e = each_with_label(c, id, list_object, &x);
    } else {
        TRY(client_key_id_default(&private, &public));
        e = (enum err)ringkeep_generate(c, id, mechanism, private.data, private.size, public.data,
                                        public.size, true, pass_on, g);
    }
    if (e != ERR_OK) {
        return client_use_fail(s, e, s->command->name);
    }
    return ERR_OK;
}

enum err cli_key_generate(struct cli *s)
{
    struct key_listing listing = { .s = s, .rows = s->options.json ? json_array() : NULL };
    struct key_generation g = { .each = key_listing_object, .arg = &listing };
    const enum err e = key_generate(s, &g);
    if (g.reused) {
        (void)fprintf(s->err, "ringkeep: key '%s' already exists; no key was generated\n",
                      s->options.label);
    }
    key_listing_end(&listing, e == ERR_OK);
    if (e == ERR_OK && g.shares_label) {
        (void)fprintf(s->err,
                      "ringkeep: warning: another key already has the label '%s'; select them by "
                      "object id. --if-absent avoids duplicates\n",
                      s->options.label);
    }
    return e;
}

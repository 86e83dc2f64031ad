/* SPDX-License-Identifier: Apache-2.0 */
/* `key create --label`. With --if-absent, it shows the key that has the label already. */
#include <string.h>

#include <p11-kit/pkcs11.h>

#include "base/shell_word.h"
#include "client/base/key_id.h"
#include "cli/key/generate.h"
#include "cli/key/match.h"
#include "cli/key/recording.h"
#include "cli/key/template.h"
#include "cli/key/type.h"
#include "proto/key/template.h"

struct label_check {
    struct cli *s;
    struct bytes wanted; /* the template with the requested type and size */
    bool is_held;        /* some key has the label */
    unsigned usable;     /* the private or secret keys with the label that match --type and --id */
    const struct entry_store *store;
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
    if (x->s->options.id != NULL && !template_equal_in(x->wanted, list, CKA_ID)) {
        return false;
    }
    return x->s->options.type == NULL ||
           (strcmp(has.name, wanted.name) == 0 && has.bits == wanted.bits);
}

static bool note_object(void *arg, const struct ringkeep_object *o)
{
    struct label_check *x = arg;
    x->is_held = x->is_held || is_key(o);
    if (is_key(o) && class_of(o) != CKO_PUBLIC_KEY && agrees(x, o)) {
        x->usable++;
    }
    return true;
}

static bool list_object(void *arg, const struct ringkeep_object *o)
{
    struct label_check *x = arg;
    return !is_key(o) || !agrees(x, o) || x->store->each(x->store->arg, o);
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

enum err key_generate(struct cli *s, struct key_generation *g)
{
    CLIENT_SCOPED *c = NULL;
    BUF_SCOPED private = { 0 };
    BUF_SCOPED public = { 0 };
    KEY_RECORDING_SCOPED recording = { .error = ERR_OK };
    uint8_t id[ID_SIZE];
    uint64_t mechanism = 0;
    TRY(key_template_make(s, &mechanism, &private, &public));
    TRY(client_key_id_default(&private, &public));
    TRY(key_use_keyring(s, &c, id));
    TRY(key_recording_check(s, c, id, public.size > 0));
    const uint64_t class = public.size > 0 ? CKO_PRIVATE_KEY : CKO_SECRET_KEY;
    TRY(key_template_check_extractable(s, c, id, class));
    struct entry_store store = key_entry_store(s, c, id, NULL);
    struct label_check x = { .s = s,
                             .wanted = buf_bytes(public.size > 0 ? &public : &private),
                             .store = &store };
    const struct ringkeep_keygen_params params = { mechanism,   private.data, private.size,
                                                   public.data, public.size,  true };
    store.each = g->each;
    store.arg = g->arg;
    key_recording_watch(&recording, &store);
    enum err e = entry_generate(&store, &params);
    if (e == ERR_EXISTS && s->options.if_absent) {
        e = each_with_label(c, id, note_object, &x);
        REQUIRE(e != ERR_OK || x.is_held,
                cli_error(s, ERR_EXISTS,
                          "%s: another key has this name or CKA_ID; see 'ringkeep key list %s'",
                          s->command->name, SHELL_WORD(s->argument[0], "KEYRING")));
        REQUIRE(e != ERR_OK || x.usable > 0,
                cli_error(s, ERR_EXISTS,
                          "%s: key '%s' exists with a different type, size or CKA_ID; see "
                          "'ringkeep key list %s', or choose another label",
                          s->command->name, s->options.label,
                          SHELL_WORD(s->argument[0], "KEYRING")));
    }
    g->reused = e == ERR_OK && x.usable > 0;
    if (g->reused) {
        e = each_with_label(c, id, list_object, &x);
    }
    TRY(cli_checked(s, e));
    return key_recording_start(s, &recording, 1);
}

enum err key_generate_and_list(struct cli *s)
{
    struct key_listing listing = key_listing_begin(s);
    struct key_generation g = { .each = key_listing_object, .arg = &listing };
    const enum err e = key_generate(s, &g);
    if (g.reused) {
        cli_remark(s, "key '%s' already exists; no key was generated", s->options.label);
    }
    key_listing_end(&listing, e == ERR_OK);
    return e;
}

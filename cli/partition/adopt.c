/* SPDX-License-Identifier: Apache-2.0 */
/* `keyring adopt`: stores each object of the source that the keyring lacks, and reports on all.
 * Objects are recognized by content, so a repeated run needs no saved state. */
#include "cli/partition/adopt.h"

#include <string.h>

#include "cli/format.h"
#include "cli/progress.h"

static void adoption_drop(struct adoption *a)
{
    buf_drop(&a->handles);
    buf_drop(&a->claimed);
    for (struct adopt_route *r = a->route; r < a->route + ADOPT_COUNT(a->route); r++) {
        buf_drop(&r->receiver.blob);
        buf_drop(&r->receiver.attributes);
        buf_drop(&r->wrapped_carrier);
        buf_drop(&r->parameter);
    }
    if (a->p11 != NULL) {
        (void)a->p11->C_Finalize(NULL);
    }
    client_use_close(&a->client);
}

static void object_drop(struct adopt_object *o)
{
    buf_drop(&o->template);
    buf_drop(&o->wrapped);
    buf_drop(&o->copy.blob);
    buf_drop(&o->copy.attributes);
}

struct search {
    struct adoption *a;
    struct adopt_object *o;
    enum err error;
};

/* Marks a keyring object as matched, since two keys can share a label and a 3-byte check value. */
static bool claim(void *arg, const struct ringkeep_object *found)
{
    struct search *x = arg;
    x->error = buf_append(&x->a->claimed, bytes_of(found->object_id, ID_SIZE),
                          (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE);
    return false;
}

static struct bytes value_of(const struct ringkeep_object *found, uint32_t type)
{
    struct bytes b = { 0 };
    if (ringkeep_get(found, type, &b.data, &b.size) == ERR_OK) {
        return b;
    }
    return bytes_of(NULL, 0);
}

static enum err compare_value(const struct search *x, const struct ringkeep_object *found)
{
    SECRET_SCOPED hidden = { 0 };
    struct bytes value = value_of(found, CKA_VALUE);
    if (value.size == 0 && found->is_private) {
        const struct ringkeep_key key = { .object_id = found->object_id };
        TRY(secret_alloc(&hidden, LIMIT_BLOB));
        value = bytes_of(hidden.data, LIMIT_BLOB);
        TRY((enum err)ringkeep_reveal(x->a->client, x->a->id, &key, hidden.data, &value.size));
    }
    x->o->present = bytes_equal(value, adopt_get(&x->o->template, CKA_VALUE));
    return ERR_OK;
}

static bool on_candidate(void *arg, const struct ringkeep_object *found)
{
    struct search *x = arg;
    struct adopt_object *o = x->o;
    if (!bytes_equal(value_of(found, CKA_LABEL), adopt_get(&o->template, CKA_LABEL)) ||
        !bytes_equal(value_of(found, CKA_ID), adopt_get(&o->template, CKA_ID))) {
        return true;
    }
    if (o->class == CKO_DATA || o->class == CKO_CERTIFICATE) {
        x->error = compare_value(x, found);
    } else {
        /* Compare only the tail, because a source may return an EC point without its DER header. */
        uint32_t mark = CKA_CHECK_VALUE;
        if (o->class != CKO_SECRET_KEY) {
            if (o->type == CKK_RSA) {
                mark = CKA_MODULUS;
            } else {
                mark = CKA_EC_POINT;
            }
        }
        const struct bytes has = value_of(found, mark);
        const struct bytes want =
            adopt_get(o->class == CKO_PUBLIC_KEY ? &o->template : &o->copy.attributes, mark);
        o->present = want.size > 0 && has.size >= want.size &&
                     bytes_equal(bytes_of(has.data + has.size - want.size, want.size), want);
    }
    o->present = o->present && !adopt_has_matched(x->a, found->object_id);
    if (o->present) {
        return claim(x, found);
    }
    return x->error == ERR_OK;
}

static enum err look_up(struct search *x)
{
    static const uint32_t names[] = { CKA_CLASS, CKA_LABEL, CKA_ID, CKA_APPLICATION };
    BUF_SCOPED list = { 0 };
    for (size_t i = 0; i < ADOPT_COUNT(names); i++) {
        const struct bytes value = adopt_get(&x->o->template, names[i]);
        if (value.size > 0) {
            TRY(template_put(&list, names[i], value));
        }
    }
    TRY((enum err)ringkeep_find_matching(x->a->client, x->a->id, list.data, list.size, on_candidate,
                                         x));
    return x->error;
}

static enum err store(struct search *x)
{
    const struct adoption *a = x->a;
    const struct buf *all = &x->o->template;
    BUF_SCOPED list = { 0 };
    struct template_entry entry;
    bool is_private = true;
    if (x->o->wrapped.size > 0) {
        const struct ringkeep_unwrapping with = adopt_unwrapping(x->o, all, true);
        return (enum err)ringkeep_unwrap_with(a->client, a->id, &with, claim, x);
    }
    TRY(template_get_bool(buf_bytes(all), CKA_PRIVATE, &is_private));
    if (!is_private) {
        return (enum err)ringkeep_create_public(a->client, a->id, all->data, all->size, claim, x);
    }
    for (size_t at = 0; template_next(buf_bytes(all), &at, &entry) == ERR_OK;) {
        if (entry.type != CKA_VALUE) {
            TRY(template_put(&list, entry.type, entry.value));
        }
    }
    const struct bytes value = adopt_get(all, CKA_VALUE);
    return (enum err)ringkeep_import(a->client, a->id, list.data, list.size, value.data, value.size,
                                     true, claim, x);
}

static enum err adopt_one(struct adoption *a, struct adopt_object *o)
{
    struct search x = { a, o, ERR_OK };
    a->why[0] = '\0';
    TRY(adopt_describe(a, o));
    TRY(adopt_read_trust(a, o));
    if (o->class == CKO_PRIVATE_KEY || o->class == CKO_SECRET_KEY) {
        TRY(adopt_try_key(a, o));
    }
    TRY(look_up(&x));
    if (o->present) {
        return ERR_OK;
    }
    TRY(adopt_check_names(a, o));
    if (!a->s->options.dry_run) {
        TRY(store(&x));
    }
    return x.error;
}

/* -- the report -- */

enum result { COPIED, PRESENT, LEFT, RESULTS };

/* The row takes the line of the progress bar, which is then drawn again at once. */
static void erase_bar(struct cli *s, const void *bar)
{
    (void)s;
    progress_clear();
    (*(struct progress *const *)bar)->drawn_ms = 0;
}

static void show(const struct adoption *a,
                 const struct adopt_object *o,
                 enum result result,
                 json_t *rows)
{
    static const char *const classes[] = { "data", "certificate", "public key", "private key",
                                           "secret key" };
    const char *const results[] = { a->s->options.dry_run ? "would copy" : "copied", "present",
                                    "cannot move" };
    const char *class = "other";
    if (o->class < ADOPT_COUNT(classes)) {
        class = classes[o->class];
    }
    const char *note;
    if (result == LEFT) {
        note = a->why;
    } else if (!o->narrowed) {
        note = "";
    } else if (o->type == CKK_AES) {
        note = "the copy can only encrypt or decrypt";
    } else if (adopt_is_hmac(o)) {
        note = "the copy can only sign or verify";
    } else {
        note = "the copy cannot wrap or unwrap";
    }
    const struct bytes id = adopt_get(&o->template, CKA_ID);
    const char *label = format_label(adopt_get(&o->template, CKA_LABEL)), *hex = format_key_id(id);
    (void)json_array_append_new(rows, json_pack("{ssssso?ssssss}", "result", results[result],
                                                "class", class, "label", json_string(label), "id",
                                                hex, "note", note, "source_trust", o->trust));
    output_text(a->s, "%-11s  %s '%s'%s%s%s%s\n", results[result], class, label,
                id.size > 0 ? " id " : "", hex, note[0] != '\0' ? ": " : "", note);
    if (o->trust[0] != '\0') {
        output_text(a->s, "%-11s  its trust is not copied: %s\n", "", o->trust);
    }
}

/* An object whose name is taken goes to the end of the list once, because the holder may be one
 * that an interrupted run has copied, and that this run has yet to match. */
static enum err adopt_all(struct adoption *a, json_t *rows, int count[RESULTS])
{
    PROGRESS_SCOPED bar = { .s = a->s,
                            .what = "Adopting",
                            .unit = "objects",
                            .total = a->handles.size / sizeof(CK_OBJECT_HANDLE) };
    for (size_t i = 0; i < a->handles.size / sizeof(CK_OBJECT_HANDLE); i++) {
        __attribute__((cleanup(object_drop))) struct adopt_object o = { 0 };
        memcpy(&o.handle, a->handles.data + i * sizeof o.handle, sizeof o.handle);
        const int done = count[COPIED] + count[PRESENT] + count[LEFT];
        (void)progress_show(&bar, (size_t)done);
        const enum err e = adopt_one(a, &o);
        if (o.displaces && i < bar.total) {
            TRY(buf_append(&a->handles, bytes_of(&o.handle, sizeof o.handle),
                           2 * bar.total * sizeof o.handle));
            continue;
        }
        if (e != ERR_OK && (e == ERR_FULL || e == ERR_ROLE || !err_is_refusal(e) ||
                            err_class_of(e) != ERR_CLASS_CALLER)) {
            return client_use_fail(a->s, e, "keyring adopt stopped; run it again to resume");
        }
        if (e != ERR_OK && a->why[0] == '\0') {
            (void)snprintf(a->why, sizeof a->why, "the keyring refuses it: %.300s",
                           e == ERR_POLICY ? ringkeep_last_text() : err_text(e));
        }
        enum result result = LEFT;
        if (e == ERR_OK) {
            if (o.present) {
                result = PRESENT;
            } else {
                result = COPIED;
            }
        }
        count[result]++;
        output_section(a->s, erase_bar, &(struct progress *){ &bar });
        show(a, &o, result, rows);
    }
    return ERR_OK;
}

enum err cli_keyring_adopt(struct cli *s)
{
    __attribute__((cleanup(adoption_drop))) struct adoption a = { .s = s };
    int count[RESULTS] = { 0 };
    if (s->options.module == NULL) {
        return cli_error(s, ERR_USAGE,
                         "keyring adopt requires --module with the source's PKCS#11 library");
    }
    TRY(key_use_keyring(s, &a.client, a.id));
    TRY(adopt_open(&a));
    json_auto_t *rows = json_array();
    TRY(adopt_all(&a, rows, count));
    s->problem = count[LEFT] > 0;
    return output_result(
        s,
        json_pack("{sisisisO}", s->options.dry_run ? "would_copy" : "copied", count[COPIED],
                  "present", count[PRESENT], "cannot_move", count[LEFT], "rows", rows),
        "%d %s, %d already present, %d cannot move\n", count[COPIED],
        s->options.dry_run ? "would be copied" : "copied", count[PRESENT], count[LEFT]);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads certificates from files and keyrings. */
#include "cli/key/cert_source.h"

#include <unistd.h>

#include "base/os/command.h"
#include "base/parse.h"
#include "base/text.h"
#include "client/base/limits.h"
#include "cli/earlier_file.h"
#include "client/search.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

struct cert_item *cert_set_at(const struct cert_set *set, size_t index)
{
    return (struct cert_item *)(void *)set->items.data + index;
}

void cert_set_drop(struct cert_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        buf_drop(&cert_set_at(set, i)->der);
        json_decref(cert_set_at(set, i)->row);
    }
    buf_drop(&set->items);
    *set = (struct cert_set){ .count = 0 };
}

static enum err add(struct cert_set *set, struct bytes der)
{
    const struct cert_item item = { .row = NULL };
    TRY(buf_append(&set->items, bytes_of(&item, sizeof item),
                   LIMIT_LISTED_CERTIFICATES * sizeof item));
    return buf_append(&cert_set_at(set, set->count++)->der, der, X509_SIGN_FILE);
}

static enum err take_block(void *arg, struct bytes der)
{
    struct cert_set *set = arg;
    if (x509_kind_of(der) == X509_KIND_NONE) {
        set->has_more = true; /* such as the key that `openssl req` writes before the request */
        return ERR_OK;
    }
    return add(set, der);
}

static bool identify_input(const char *path, struct os_file_id *out)
{
    if (strcmp(path, "-") == 0) {
        return os_file_id(STDIN_FILENO, out);
    }
    return os_path_id(path, out);
}

static bool is_replaced(const struct cli *s, const char *path)
{
    struct os_file_id in, out;
    const char *output = s->options.out;
    return !cli_file_is_standard(s, output) && os_output_descriptor(output, s->out) < 0 &&
           os_path_id(output, &out) && out.stores && identify_input(path, &in) &&
           in.volume == out.volume && in.number == out.number;
}

enum err cert_set_read(struct cli *s, const char *path, struct cert_set *out)
{
    BUF_SCOPED file = { 0 };
    const char *why = "has a damaged or incomplete PEM block; copy it again";
    TRY(cli_file_read(s, path, X509_SIGN_FILE, &file));
    if (x509_kind_of(buf_bytes(&file)) != X509_KIND_NONE) {
        return add(out, buf_bytes(&file));
    }
    const char *encoding = why;
    enum err e = text_clean(&file, X509_SIGN_FILE, &encoding);
    if (e == ERR_OK) {
        e = x509_each_block(buf_bytes(&file), take_block, out);
    } else {
        why = encoding;
    }
    REQUIRE(e != ERR_DATA_INVALID, cli_error(s, e, "%s: %s %s", s->command->name, path, why));
    if ((out->has_more || out->count > 1) && is_replaced(s, path)) {
        return cli_error(
            s, ERR_EXISTS,
            "%s: %s is also the output, and has a key, a chain or other data that would be "
            "lost; nothing was written: choose another path for --out",
            s->command->name, path);
    }
    return e;
}

static bool take_object(void *arg, const struct ringkeep_object *o)
{
    struct cert_set *set = arg;
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    struct bytes der = { NULL, 0 };
    uint64_t class = 0;
    if (template_get_u64(list, CKA_CLASS, &class) != ERR_OK || class != CKO_CERTIFICATE) {
        return true;
    }
    json_auto_t *rows = json_array();
    (void)!template_get(list, CKA_VALUE, &der);
    set->error = ERR_NOMEM;
    if (rows != NULL && key_listing_object(&(struct key_listing){ .rows = rows }, o)) {
        set->error = add(set, der);
    }
    if (set->error == ERR_OK) {
        struct cert_item *item = cert_set_at(set, set->count - 1);
        memcpy(item->object_id, o->object_id, ID_SIZE);
        item->row = json_incref(json_array_get(rows, 0));
    }
    return set->error == ERR_OK;
}

/* A listing omits the value of a private object. */
static enum err reveal(const struct record_store *store, struct cert_item *item)
{
    uint8_t value[LIMIT_TEMPLATE];
    size_t size = sizeof value;
    const struct ringkeep_key object = { .object_id = item->object_id };
    const enum err e =
        (enum err)ringkeep_reveal(store->client, store->keyring_id, &object, value, &size);
    if (e != ERR_OK && err_class_of(e) == ERR_CLASS_CALLER) {
        return ERR_OK; /* it is listed as unreadable */
    }
    TRY(e);
    return buf_append(&item->der, bytes_of(value, size), sizeof value);
}

static enum err fetch(const struct record_store *store, struct bytes id, struct cert_set *out)
{
    BUF_SCOPED wanted = { 0 };
    if (id.size == 0) {
        TRY(client_list_class(store->client, store->keyring_id, CKO_CERTIFICATE, false, take_object,
                              out));
    } else {
        TRY(template_put(&wanted, CKA_ID, id));
        TRY((enum err)ringkeep_find_matching(store->client, store->keyring_id, wanted.data,
                                             wanted.size, take_object, out));
    }
    TRY(out->error);
    for (size_t i = 0; i < out->count; i++) {
        if (cert_set_at(out, i)->der.size == 0) {
            TRY(reveal(store, cert_set_at(out, i)));
        }
    }
    return ERR_OK;
}

enum err cert_set_fetch(struct cli *s,
                        const struct record_store *store,
                        struct bytes id,
                        struct cert_set *out)
{
    return cli_checked(s, fetch(store, id, out));
}

enum err cert_output(struct cli *s, const char *field, struct bytes pem)
{
    if (s->options.out != NULL) {
        if (s->options.draft && s->options.from != NULL && is_replaced(s, s->options.from)) {
            TRY(earlier_file_keep_as(s, s->options.out, pem,
                                     "the certificate that this unsigned draft renews"));
        }
        TRY(cli_file_write(s, s->options.out, pem, 0644, true));
        return output_ok(s);
    }
    return output_result(s, json_pack("{ss%}", field, (const char *)pem.data, pem.size), "%.*s",
                         (int)pem.size, (const char *)pem.data);
}

enum err cert_days(struct cli *s, const char *option, const char *text, uint64_t *days)
{
    if (text != NULL && (!decimal_parse(text, X509_DAYS_MAX, days) || *days == 0)) {
        return cli_error(s, ERR_USAGE, "--%s takes a number of days from 1 to %u", option,
                         X509_DAYS_MAX);
    }
    return ERR_OK;
}

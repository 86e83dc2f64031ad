/* SPDX-License-Identifier: Apache-2.0 */
/* Key encapsulation: creates a shared secret with a public key, and recovers it with the private
 * key. */

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/ops.h"
#include "client/route.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* -- encapsulate ------------------------------------------------------------------------------ */

/* The shared secret as a sealed session object, before it is stored. */
struct session_secret {
    struct buf blob;
    enum err error;
};

static bool on_secret(void *arg, const struct ringkeep_object *o)
{
    struct session_secret *m = arg;
    m->error = buf_append(&m->blob, bytes_of(o->blob, o->blob_size), LIMIT_BLOB);
    return m->error == ERR_OK;
}

static enum err encapsulate(struct ringkeep_client *c,
                            const uint8_t *keyring_id,
                            const struct ringkeep_derivation *with,
                            struct bytes list,
                            void *out,
                            size_t *out_size,
                            ringkeep_object_cb cb,
                            void *arg)
{
    Ringkeep__Encapsulate m = RINGKEEP__ENCAPSULATE__INIT;
    Ringkeep__Write unused;
    Ringkeep__KeyRef key;
    struct client_ids ids;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, ENCAPSULATE, m) };
    TRY(client_ops_ref(&with->base, &key));
    client_ops_begin_write(c, &ids, &unused);
    m.key = &key;
    m.mechanism = with->mechanism;
    m.has_parameter = with->parameter_size > 0;
    m.parameter = wire_array(with->parameter, with->parameter_size);
    m.template_ = wire_array(list.data, list.size);
    m.object_id = wire_array(ids.object, ID_SIZE);
    enum err e = client_call_run(c, &r);
    if (e == ERR_OK) {
        e = client_ops_copy_data(r.reply, out, out_size);
    }
    if (e == ERR_OK && *out_size == 0) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        e = client_ops_deliver_objects(r.reply, 1, ids.object, cb, arg);
    }
    message_drop(&r.arena);
    return e;
}

/* Creates the secret as a session object, and then copies it into the keyring. Members never store
 * it directly, because a retried request would produce a different secret and ciphertext. */
static enum err encapsulate_stored(struct ringkeep_client *c,
                                   const uint8_t *keyring_id,
                                   const struct ringkeep_derivation *with,
                                   struct bytes list,
                                   void *out,
                                   size_t *out_size,
                                   ringkeep_object_cb cb,
                                   void *arg)
{
    BUF_SCOPED changes = { 0 };
    struct session_secret m = { .error = ERR_OK };
    enum err e = encapsulate(c, keyring_id, with, list, out, out_size, on_secret, &m);
    if (e == ERR_OK) {
        e = m.error;
    }
    if (e == ERR_OK) {
        e = template_put_bool(&changes, CKA_TOKEN, true);
    }
    if (e == ERR_OK) {
        const struct ringkeep_key key = { .blob = m.blob.data, .blob_size = m.blob.size };
        e = (enum err)ringkeep_copy(c, keyring_id, &key, changes.data, changes.size, true, cb, arg);
    }
    buf_drop(&m.blob);
    return e;
}

int ringkeep_encapsulate(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const struct ringkeep_derivation *with,
                         void *out,
                         size_t *out_size,
                         ringkeep_object_cb cb,
                         void *arg)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_ENCAPSULATE, .key = &with->base, .token = with->token,
                      .cb = cb, .arg = arg, .encapsulate = { with, out, out_size });
    BUF_SCOPED list = { 0 };
    c = client_route(c, keyring_id);
    if (with->template_size > LIMIT_TEMPLATE) {
        return ERR_TOO_LARGE;
    }
    TRY(buf_append(&list, bytes_of(with->template_tlv, with->template_size), LIMIT_TEMPLATE));
    TRY(template_put_bool(&list, CKA_TOKEN, false));
    return (int)(with->token ? encapsulate_stored : encapsulate)(
        c, keyring_id, with, buf_bytes(&list), out, out_size, cb, arg);
}

/* -- decapsulate ------------------------------------------------------------------------------- */

int ringkeep_decapsulate(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const struct ringkeep_unwrapping *with,
                         ringkeep_object_cb cb,
                         void *arg)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_DECAPSULATE, .key = &with->by, .unwrap = with,
                      .token = with->token, .cb = cb, .arg = arg);
    c = client_route(c, keyring_id);
    Ringkeep__Decapsulate m = RINGKEEP__DECAPSULATE__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    Ringkeep__KeyRef key;
    struct client_ids ids;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, DECAPSULATE, m),
                                .write = with->token ? &write : NULL };
    if (with->template_size > LIMIT_TEMPLATE) {
        return ERR_TOO_LARGE;
    }
    if (with->wrapped_size > LIMIT_ENCAPSULATED) {
        return ERR_WRAPPED_KEY;
    }
    TRY(client_ops_ref(&with->by, &key));
    client_ops_begin_write(c, &ids, &write);
    m.key = &key;
    m.mechanism = with->mechanism;
    m.has_parameter = with->parameter_size > 0;
    m.parameter = wire_array(with->parameter, with->parameter_size);
    m.encapsulated = wire_array(with->wrapped, with->wrapped_size);
    m.template_ = wire_array(with->template_tlv, with->template_size);
    m.object_id = wire_array(ids.object, ID_SIZE);
    m.token = with->token;
    m.write = r.write;
    m.has_authorization = with->by.authorization != NULL;
    m.authorization = wire_array(with->by.authorization, m.has_authorization ? ID_SIZE : 0);
    return (int)client_ops_make(c, &r, 1, ids.object, cb, arg);
}

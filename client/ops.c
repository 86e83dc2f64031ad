/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, changes and uses keys. A write's ids and base index are chosen before its first attempt,
 * so that every member recognizes a retry. */
#include <string.h>

#include "base/random.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/base/limits.h"
#include "client/claim.h"
#include "client/cluster_version.h"
#include "client/login.h"
#include "client/ops.h"
#include "client/route.h"
#include "client/stream.h"
#include "proto/key/mechanism.h"
#include "proto/key/pqc.h"
#include "proto/slow.h"

#define RANDOM_CHUNK 65536u

/* -- writes ------------------------------------------------------------------------ */

/* Members store rows in id order and write whole pages. A client's consecutive writes therefore
 * share an id prefix, so that they land on few pages. 112 bits remain random. The caller holds the
 * lock. */
static void share_id_prefix(struct ringkeep_client *c, struct client_ids *ids)
{
    if (c->writes++ % LIMIT_IDS_TOGETHER == 0) {
        memcpy(c->id_start, ids->object, sizeof(c->id_start));
    }
    memcpy(ids->request, c->id_start, sizeof(c->id_start));
    memcpy(ids->object, c->id_start, sizeof(c->id_start));
    memcpy(ids->public_object, c->id_start, sizeof(c->id_start));
}

void client_ops_begin_write(struct ringkeep_client *c,
                            struct client_ids *ids,
                            struct Ringkeep__Write *out)
{
    static const Ringkeep__Write empty = RINGKEEP__WRITE__INIT;
    random_fill(random_system(), ids, sizeof(*ids));
    *out = empty;
    out->request_id = wire_array(ids->request, ID_SIZE);
    client_lock(c);
    share_id_prefix(c, ids);
    out->base_index = c->index;
    client_unlock(c);
}

static bool deliver_object(const Ringkeep__ObjectInfo *o,
                           struct bytes blob,
                           ringkeep_object_cb cb,
                           void *arg)
{
    struct ringkeep_object out = { 0 };
    memcpy(out.object_id, o->object_id.data, ID_SIZE);
    out.handle = o->handle;
    out.is_private = o->is_private;
    out.attributes = o->attributes.data;
    out.attributes_size = o->attributes.len;
    out.blob = blob.data;
    out.blob_size = blob.size;
    return cb(arg, &out);
}

static bool objects_ok(const struct Ringkeep__Reply *r, size_t wanted)
{
    bool ok = r->n_objects == wanted && (r->n_blobs == 0 || r->n_blobs == wanted);
    for (size_t i = 0; i < r->n_objects && ok; i++) {
        ok = r->objects[i]->object_id.len == ID_SIZE && r->objects[i]->attributes.len <= LIMIT_BLOB;
    }
    return ok;
}

enum err client_ops_deliver_objects(const struct Ringkeep__Reply *r,
                                    size_t wanted,
                                    const uint8_t first_id[ID_SIZE],
                                    ringkeep_object_cb cb,
                                    void *arg)
{
    if (!objects_ok(r, wanted)) {
        client_text_set(
            "a member returned a malformed reply about the new object; check whether it exists");
        return ERR_PROTOCOL;
    }
    const bool swapped =
        wanted == 2 && memcmp(r->objects[1]->object_id.data, first_id, ID_SIZE) == 0;
    bool going = cb != NULL;
    for (size_t n = 0; n < wanted && going; n++) {
        const size_t i = swapped ? wanted - 1 - n : n;
        const struct bytes none = { NULL, 0 };
        going = deliver_object(r->objects[i], r->n_blobs == 0 ? none : wire_bytes(r->blobs[i]), cb,
                               arg);
    }
    return ERR_OK;
}

enum err client_ops_make(struct ringkeep_client *c,
                         struct client_request *r,
                         size_t wanted,
                         const uint8_t first_id[ID_SIZE],
                         ringkeep_object_cb cb,
                         void *arg)
{
    enum err e = client_call_run(c, r);
    if (e == ERR_OK) {
        e = client_ops_deliver_objects(r->reply, wanted, first_id, cb, arg);
    }
    message_drop(&r->arena);
    return e;
}

enum err client_ops_generate(const struct ringkeep_keygen_params *params,
                             const struct client_ids *ids,
                             struct Ringkeep__Write *write,
                             struct Ringkeep__Generate *m,
                             struct client_request *r)
{
    if (params->template_size > LIMIT_TEMPLATE || params->public_template_size > LIMIT_TEMPLATE) {
        return ERR_TOO_LARGE;
    }
    ringkeep__generate__init(m);
    m->mechanism = params->mechanism;
    m->has_template_ = params->template_tlv != NULL;
    m->template_ = wire_array(params->template_tlv, params->template_size);
    m->has_public_template = params->public_template_tlv != NULL;
    m->public_template = wire_array(params->public_template_tlv, params->public_template_size);
    m->object_id = wire_array(ids->object, ID_SIZE);
    m->has_public_object_id = m->has_public_template;
    m->public_object_id = wire_array(ids->public_object, ID_SIZE);
    m->token = params->token;
    m->write = params->token ? write : NULL;
    const bool is_long = mechanism_is_long(
        params->mechanism, bytes_of(params->public_template_tlv, params->public_template_size));
    r->min_timeout_ms = is_long ? LIMIT_KEYGEN_TOTAL_MS : 0;
    r->write = params->token ? write : NULL;
    r->type = FRAME_GENERATE;
    r->message = m;
    r->session = &m->session;
    return ERR_OK;
}

int client_generate(struct ringkeep_client *c,
                    const uint8_t keyring_id[ID_SIZE],
                    const struct ringkeep_keygen_params *with,
                    struct client_claim claim)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_GENERATE, .generate = with, .token = with->token,
                      .claim = claim.message, .cb = claim.cb, .arg = claim.arg);
    c = client_route(c, keyring_id);
    Ringkeep__Generate m;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    struct client_request r = { .keyring_id = keyring_id };
    client_ops_begin_write(c, &ids, &write);
    TRY(client_ops_generate(with, &ids, &write, &m, &r));
    write.claim = claim.message;
    return (int)client_ops_make(c, &r, m.has_public_template ? 2 : 1, ids.object, claim.cb,
                                claim.arg);
}

int ringkeep_generate_with(struct ringkeep_client *c,
                           const uint8_t keyring_id[16],
                           const struct ringkeep_keygen_params *with,
                           ringkeep_object_cb cb,
                           void *arg)
{
    return client_generate(c, keyring_id, with, (struct client_claim){ NULL, cb, arg });
}

/* NOLINTNEXTLINE(readability-function-size): the public API's parameters */
int ringkeep_generate(struct ringkeep_client *c,
                      const uint8_t keyring_id[16],
                      uint64_t mechanism,
                      const void *template_tlv,
                      size_t template_size,
                      const void *public_template_tlv,
                      size_t public_template_size,
                      bool token,
                      ringkeep_object_cb cb,
                      void *arg)
{
    const struct ringkeep_keygen_params with = {
        mechanism, template_tlv, template_size, public_template_tlv, public_template_size, token
    };
    return ringkeep_generate_with(c, keyring_id, &with, cb, arg);
}

/* -- import -------------------------------------------------------------------------- */

struct importing {
    const uint8_t *keyring_id;
    struct bytes template_list, material;
    Ringkeep__Import *message;
    uint8_t challenge[ID_SIZE];
    struct buf envelope;
};

enum err client_ops_envelope(struct client_call *call,
                             const uint8_t keyring_id[ID_SIZE],
                             struct bytes list,
                             struct bytes material,
                             uint8_t challenge[ID_SIZE],
                             struct buf *envelope)
{
    CLIENT_CHALLENGE_SCOPED ch = { 0 };
    struct envelope_context context = { 0 };
    uint8_t packed[ENVELOPE_IMPORT_CONTEXT];
    uint8_t *at = NULL;
    TRY(client_login_challenge(call, keyring_id, false, &ch));
    memcpy(challenge, ch.challenge, ID_SIZE);
    memcpy(context.cluster_id, call->client->config.cluster_id, ID_SIZE);
    memcpy(context.challenge, ch.challenge, ID_SIZE);
    memcpy(context.kr_id, keyring_id, ID_SIZE);
    memcpy(context.client_spki, call->client->spki_hash, X509_SPKI_HASH);
    envelope_import_context(&context, list, packed);
    const size_t size = material.size + ENVELOPE_IMPORT_OVERHEAD + (ch.hybrid ? LIMIT_KEM_LEAD : 0);
    buf_clear(envelope);
    TRY(buf_reserve(envelope, size, ENVELOPE_IMPORT_MAX + LIMIT_KEM_LEAD, &at));
    TRY(envelope_import_seal_to(client_challenge_key(&ch), packed, material, at));
    envelope->size = size;
    return ERR_OK;
}

static enum err prepare_import(struct client_call *call, void *arg)
{
    struct importing *im = arg;
    TRY(client_ops_envelope(call, im->keyring_id, im->template_list, im->material, im->challenge,
                            &im->envelope));
    im->message->challenge = wire_array(im->challenge, ID_SIZE);
    im->message->envelope = wire_array(im->envelope.data, im->envelope.size);
    return ERR_OK;
}

int client_import(struct ringkeep_client *c,
                  const uint8_t keyring_id[ID_SIZE],
                  const struct ringkeep_material *with,
                  struct client_claim claim)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_IMPORT, .material = with, .token = with->token,
                      .claim = claim.message, .cb = claim.cb, .arg = claim.arg);
    c = client_route(c, keyring_id);
    Ringkeep__Import m = RINGKEEP__IMPORT__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    struct importing im = { .keyring_id = keyring_id,
                            .template_list = bytes_of(with->template_tlv, with->template_size),
                            .material = bytes_of(with->material, with->material_size),
                            .message = &m };
    struct client_request r = { CLIENT_REQUEST(keyring_id, IMPORT, m),
                                .write = with->token ? &write : NULL, .prepare = prepare_import,
                                .arg = &im };
    if (with->template_size > LIMIT_TEMPLATE || with->material_size > LIMIT_IMPORT_MATERIAL) {
        return ERR_TOO_LARGE;
    }
    client_ops_begin_write(c, &ids, &write);
    m.template_ = wire_array(with->template_tlv, with->template_size);
    m.object_id = wire_array(ids.object, ID_SIZE);
    m.token = with->token;
    m.write = r.write;
    write.claim = claim.message;
    if (slow_import(im.template_list, im.material.size)) {
        r.min_timeout_ms = LIMIT_KEYGEN_TOTAL_MS;
    } else {
        r.min_timeout_ms = 0;
    }
    const enum err e = client_ops_make(c, &r, 1, ids.object, claim.cb, claim.arg);
    buf_drop(&im.envelope);
    return (int)e;
}

int ringkeep_import_with(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const struct ringkeep_material *with,
                         ringkeep_object_cb cb,
                         void *arg)
{
    return client_import(c, keyring_id, with, (struct client_claim){ NULL, cb, arg });
}

/* NOLINTNEXTLINE(readability-function-size): the public API's parameters */
int ringkeep_import(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    const void *template_tlv,
                    size_t template_size,
                    const void *material,
                    size_t material_size,
                    bool token,
                    ringkeep_object_cb cb,
                    void *arg)
{
    const struct ringkeep_material with = { template_tlv, template_size, material, material_size,
                                            token };
    return ringkeep_import_with(c, keyring_id, &with, cb, arg);
}

/* -- public objects, attributes, destroy ------------------------------------------------ */

int client_create_public(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         struct bytes list,
                         struct client_claim claim)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_CREATE_PUBLIC, .token = true, .attributes = list,
                      .claim = claim.message, .cb = claim.cb, .arg = claim.arg);
    c = client_route(c, keyring_id);
    Ringkeep__CreatePublic m = RINGKEEP__CREATE_PUBLIC__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    struct client_request r = { CLIENT_REQUEST(keyring_id, CREATE_PUBLIC, m), .write = &write };
    if (list.size > LIMIT_TEMPLATE) {
        return ERR_TOO_LARGE;
    }
    client_ops_begin_write(c, &ids, &write);
    m.template_ = wire_data(list);
    m.object_id = wire_array(ids.object, ID_SIZE);
    m.write = &write;
    write.claim = claim.message;
    return (int)client_ops_make(c, &r, 1, ids.object, claim.cb, claim.arg);
}

int ringkeep_create_public(struct ringkeep_client *c,
                           const uint8_t keyring_id[16],
                           const void *template_tlv,
                           size_t template_size,
                           ringkeep_object_cb cb,
                           void *arg)
{
    return client_create_public(c, keyring_id, bytes_of(template_tlv, template_size),
                                (struct client_claim){ NULL, cb, arg });
}

enum err client_supersede(struct ringkeep_client *c,
                          const uint8_t keyring_id[ID_SIZE],
                          const uint8_t object_id[ID_SIZE],
                          const uint8_t successor_id[ID_SIZE])
{
    Ringkeep__Supersede m = RINGKEEP__SUPERSEDE__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    struct client_request r = { CLIENT_REQUEST(keyring_id, SUPERSEDE, m), .write = &write };
    REQUIRE(!client_is_virtual(c, keyring_id), ERR_ROLE);
    client_ops_begin_write(client_route(c, keyring_id), &ids, &write);
    m.successor_id = wire_array(successor_id, ID_SIZE);
    m.object_id = wire_array(object_id, ID_SIZE);
    m.write = &write;
    if (c->groups != NULL) {
        return c->groups->destroy(c, &r, object_id);
    }
    return client_call_run_discard(client_route(c, keyring_id), &r);
}

int ringkeep_set_attributes(struct ringkeep_client *c,
                            const uint8_t keyring_id[16],
                            const uint8_t object_id[16],
                            const void *template_tlv,
                            size_t template_size,
                            ringkeep_object_cb cb,
                            void *arg)
{
    c = client_route(c, keyring_id);
    const struct ringkeep_key key = { .object_id = object_id };
    return ringkeep_change(c, keyring_id, &key, template_tlv, template_size, cb, arg);
}

int ringkeep_change(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    const struct ringkeep_key *key,
                    const void *template_tlv,
                    size_t template_size,
                    ringkeep_object_cb cb,
                    void *arg)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_CHANGE, .key = key, .token = key->blob == NULL,
                      .attributes = bytes_of(template_tlv, template_size), .cb = cb, .arg = arg);
    c = client_route(c, keyring_id);
    Ringkeep__SetAttributes m = RINGKEEP__SET_ATTRIBUTES__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    const bool stored = key->blob == NULL;
    struct client_request r = { CLIENT_REQUEST(keyring_id, SET_ATTRIBUTES, m),
                                .write = stored ? &write : NULL };
    if (template_size > LIMIT_TEMPLATE || key->blob_size > LIMIT_BLOB) {
        return ERR_TOO_LARGE;
    }
    client_ops_begin_write(c, &ids, &write);
    m.has_object_id = stored;
    m.object_id = wire_array(key->object_id, stored ? ID_SIZE : 0);
    m.has_blob = !stored;
    m.blob = wire_array(key->blob, key->blob_size);
    m.has_authorization = key->authorization != NULL;
    m.authorization = wire_array(key->authorization, m.has_authorization ? ID_SIZE : 0);
    m.template_ = wire_array(template_tlv, template_size);
    m.write = r.write;
    enum err e = client_call_run(c, &r);
    if (e == ERR_OK && r.reply->n_objects > 0) {
        e = client_ops_deliver_objects(r.reply, 1, key->object_id, cb, arg);
    }
    message_drop(&r.arena);
    return (int)e;
}

int ringkeep_destroy(struct ringkeep_client *c,
                     const uint8_t keyring_id[16],
                     const uint8_t object_id[16])
{
    const struct ringkeep_key key = { .object_id = object_id };
    return ringkeep_destroy_key(c, keyring_id, &key);
}

static _Thread_local bool by_settings;

bool client_ops_by_settings_begin(void)
{
    const bool before = by_settings;
    by_settings = true;
    return before;
}

void client_ops_by_settings_end(const bool *before)
{
    by_settings = *before;
}

enum err client_ops_by_settings_put(struct ringkeep_client *c,
                                    const uint8_t keyring_id[ID_SIZE],
                                    Ringkeep__Destroy *m)
{
    uint64_t since_s = 0;
    TRY(client_rules_since(c, keyring_id, &since_s));
    m->has_by_settings = m->by_settings = since_s != 0;
    return ERR_OK;
}

static enum err destroy_once(struct ringkeep_client *root,
                             const uint8_t keyring_id[ID_SIZE],
                             const struct ringkeep_key *key)
{
    struct ringkeep_client *c = client_route(root, keyring_id);
    Ringkeep__Destroy m = RINGKEEP__DESTROY__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    struct client_request r = { CLIENT_REQUEST(keyring_id, DESTROY, m), .write = &write };
    client_ops_begin_write(c, &ids, &write);
    m.object_id = wire_array(key->object_id, ID_SIZE);
    m.has_authorization = key->authorization != NULL;
    m.authorization = wire_array(key->authorization, m.has_authorization ? ID_SIZE : 0);
    if (by_settings) {
        TRY(client_ops_by_settings_put(c, keyring_id, &m));
    }
    m.write = &write;
    if (root->groups != NULL) {
        return root->groups->destroy(root, &r, key->object_id);
    }
    return client_call_run_discard(c, &r);
}

int ringkeep_destroy_key(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const struct ringkeep_key *key)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_DESTROY, .key = key, .token = true);
    enum err e = ERR_CONFLICT; /* the key's state changed after the core had checked it */
    for (unsigned i = 0; i < LIMIT_DESTROY_ATTEMPTS && e == ERR_CONFLICT; i++) {
        e = destroy_once(c, keyring_id, key);
    }
    return (int)e;
}

/* -- use ---------------------------------------------------------------------------------- */

static unsigned operation_frame(enum ringkeep_operation operation)
{
    switch (operation) {
        case RINGKEEP_SIGN: return FRAME_SIGN;
        case RINGKEEP_VERIFY: return FRAME_VERIFY;
        case RINGKEEP_ENCRYPT: return FRAME_ENCRYPT;
        case RINGKEEP_DECRYPT: return FRAME_DECRYPT;
        default: return 0;
    }
}

static enum err copy_out(struct bytes data, void *out, size_t *out_size)
{
    const bool fits = data.size <= *out_size && (out != NULL || data.size == 0);
    *out_size = data.size;
    if (!fits) {
        return ERR_TOO_LARGE;
    }
    bytes_copy(out, data);
    return ERR_OK;
}

enum err client_ops_copy_data(const struct Ringkeep__Reply *reply, void *out, size_t *out_size)
{
    return copy_out(wire_bytes(reply->data), out, out_size);
}

enum err client_ops_fetch(struct ringkeep_client *c,
                          struct client_request *r,
                          void *out,
                          size_t *out_size)
{
    enum err e = client_call_run(c, r);
    if (e == ERR_OK && r->combinable != NULL) {
        e = copy_out(r->result, out, out_size);
    } else if (e == ERR_OK) {
        e = client_ops_copy_data(r->reply, out, out_size);
    }
    message_drop(&r->arena);
    return e;
}

enum err client_ops_ref(const struct ringkeep_key *key, struct Ringkeep__KeyRef *out)
{
    ringkeep__key_ref__init(out);
    if (key->blob == NULL && key->object_id == NULL) {
        return ERR_USAGE;
    }
    if (key->blob != NULL && key->blob_size > LIMIT_BLOB) {
        return ERR_TOO_LARGE;
    }
    out->has_blob = key->blob != NULL;
    out->blob = wire_array(key->blob, out->has_blob ? key->blob_size : 0);
    out->has_object_id = !out->has_blob;
    out->object_id = wire_array(key->object_id, out->has_blob ? 0 : ID_SIZE);
    return ERR_OK;
}

/* Returns true if a slow request may also be sent to a second member. An authorization is valid at
 * only one core, perhaps for one use, and SLH-DSA is slow on every member. */
static bool is_repeatable(uint64_t mechanism, bool authorized)
{
    return !authorized && (mechanism_needs(mechanism) & PQC_SLH_DSA) == 0;
}

enum err client_ops_operate(const struct ringkeep_use *use,
                            struct Ringkeep__KeyRef *key,
                            struct Ringkeep__Operate *m,
                            struct client_request *r)
{
    r->type = operation_frame(use->operation);
    if (r->type == 0) {
        return ERR_USAGE;
    }
    if (use->data_size > mechanism_max_input(use->mechanism, r->type == FRAME_DECRYPT)) {
        return ERR_DATA_LENGTH;
    }
    ringkeep__operate__init(m);
    TRY(client_ops_ref(&use->key, key));
    m->key = key;
    m->has_authorization = use->key.authorization != NULL;
    m->authorization = wire_array(use->key.authorization, m->has_authorization ? ID_SIZE : 0);
    m->mechanism = use->mechanism;
    m->has_parameter = use->parameter_size > 0;
    m->parameter = wire_array(use->parameter, use->parameter_size);
    m->data = wire_array(use->data, use->data_size);
    m->has_signature = use->operation == RINGKEEP_VERIFY;
    m->signature = wire_array(use->signature, m->has_signature ? use->signature_size : 0);
    r->message = m;
    r->session = &m->session;
    r->has_min_index = &m->has_min_index;
    r->min_index = &m->min_index;
    r->request_ms = LIMIT_REQUEST_MS;
    r->repeatable = is_repeatable(use->mechanism, m->has_authorization);
    return ERR_OK;
}

int ringkeep_operate_with(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          const struct ringkeep_use *with,
                          void *out,
                          size_t *out_size)
{
    if (client_stream_takes(with)) {
        return client_stream(c, keyring_id, with, out, out_size);
    }
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_OPERATE, .key = &with->key,
                      .use = { with, out, out_size, NULL });
    c = client_route(c, keyring_id);
    Ringkeep__Operate m;
    Ringkeep__KeyRef ref;
    struct client_request r = { .keyring_id = keyring_id, .combinable = &m };
    size_t nothing = 0;
    if (out_size == NULL) {
        out_size = &nothing;
    }
    TRY(client_ops_operate(with, &ref, &m, &r));
    return (int)client_ops_fetch(c, &r, out, out_size);
}

/* NOLINTNEXTLINE(readability-function-size): the public API's parameters */
int ringkeep_operate(struct ringkeep_client *c,
                     const uint8_t keyring_id[16],
                     enum ringkeep_operation operation,
                     const struct ringkeep_key *key,
                     uint64_t mechanism,
                     const void *parameter,
                     size_t parameter_size,
                     const void *data,
                     size_t data_size,
                     const void *signature,
                     size_t signature_size,
                     void *out,
                     size_t *out_size)
{
    const struct ringkeep_use with = { operation, *key,           mechanism,
                                       parameter, parameter_size, data,
                                       data_size, signature,      signature_size };
    return ringkeep_operate_with(c, keyring_id, &with, out, out_size);
}

struct randomness {
    const uint8_t *keyring_id; /* the keyring whose STC channel is used, or NULL */
    uint8_t *out;
    size_t size;
};

void client_ops_random(const uint8_t *keyring_id,
                       size_t size,
                       struct Ringkeep__Random *m,
                       struct client_request *r)
{
    ringkeep__random__init(m);
    m->has_session = keyring_id != NULL;
    m->size = (uint32_t)size;
    *r = (struct client_request){ CLIENT_REQUEST(keyring_id, RANDOM, *m), .repeatable = true,
                                  .request_ms = LIMIT_REQUEST_MS };
}

static enum err attempt_random(struct client_call *call, void *arg)
{
    const struct randomness *x = arg;
    Ringkeep__Random m;
    struct client_request r;
    client_ops_random(x->keyring_id, x->size, &m, &r);
    enum err e = client_call_ask(call, &r);
    if (e == ERR_OK && (!r.reply->has_data || r.reply->data.len != x->size)) {
        client_call_break(call);
        e = ERR_PROTOCOL;
    } else if (e == ERR_OK) {
        memcpy(x->out, r.reply->data.data, x->size);
    }
    message_drop(&r.arena);
    return e;
}

/* Returns the id of any keyring with a login, or NULL. The pointer stays valid until the client is
 * closed. */
static const uint8_t *any_login(struct ringkeep_client *c)
{
    client_lock(c);
    const struct client_keyring *k = c->keyrings;
    while (k != NULL && k->login.serial == 0) {
        k = k->next;
    }
    client_unlock(c);
    if (k == NULL) {
        return NULL;
    }
    return k->id;
}

/* Chooses the HA group that serves random bytes, preferring one with a login. Returns NULL if only
 * a real keyring has a login. */
static const uint8_t *random_group(struct ringkeep_client *c)
{
    for (size_t i = 0; i < c->groups->count; i++) {
        if (ringkeep_logged_in(c, c->groups->slot[i].keyring_id)) {
            return c->groups->slot[i].keyring_id;
        }
    }
    if (any_login(c) != NULL) {
        return NULL;
    }
    return c->groups->slot[0].keyring_id;
}

int ringkeep_random(struct ringkeep_client *c, void *out, size_t size)
{
    const uint8_t *group = NULL;
    if (c->groups != NULL) {
        group = random_group(c);
    }
    if (group != NULL) {
        return VIRTUAL_CALL(c, group, VIRTUAL_RANDOM, .random = { out, size });
    }
    uint8_t *at = out;
    const uint8_t *keyring_id = NULL;
    if (c->config.stc) {
        keyring_id = any_login(c);
    }
    if (c->config.stc && keyring_id == NULL) {
        return crypt_random(out, size); /* without a channel, a daemon could read or forge them */
    }
    while (size > 0) {
        struct randomness x = { keyring_id, at, size < RANDOM_CHUNK ? size : RANDOM_CHUNK };
        struct client_request r = { .attempt = attempt_random,
                                    .arg = &x,
                                    .request_ms = LIMIT_REQUEST_MS };
        TRY(client_call_run(c, &r));
        at += x.size;
        size -= x.size;
    }
    return ERR_OK;
}

struct renewed {
    uint8_t *out;
    size_t *size;
};

static enum err attempt_renew(struct client_call *call, void *arg)
{
    const struct renewed *x = arg;
    Ringkeep__Renew m = RINGKEEP__RENEW__INIT;
    struct client_request r = { .type = FRAME_RENEW, .message = &m, .repeatable = true };
    enum err e = client_call_ask(call, &r);
    if (e == ERR_OK && (!r.reply->has_data || r.reply->data.len > *x->size)) {
        if (r.reply->has_data) {
            e = ERR_TOO_LARGE;
        } else {
            e = ERR_PROTOCOL;
        }
    } else if (e == ERR_OK) {
        memcpy(x->out, r.reply->data.data, r.reply->data.len);
        *x->size = r.reply->data.len;
    }
    message_drop(&r.arena);
    return e;
}

int ringkeep_renew(struct ringkeep_client *c, void *out, size_t *out_size)
{
    struct renewed x = { out, out_size };
    struct client_request r = { .attempt = attempt_renew, .arg = &x, .request_ms = LIMIT_CALL_MS };
    return client_call_run(c, &r);
}

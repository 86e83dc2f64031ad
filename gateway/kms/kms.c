/* SPDX-License-Identifier: Apache-2.0 */
/* Serves Status, Encrypt and Decrypt on one named AES key. A key id is the version's object id,
 * which is never reused. */
#include "gateway/kms/kms.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/base64.h"
#include "base/log.h"
#include "base/syserr.h"
#include "client/named/key.h"
#include "gateway/kms/grpc.h"
#include "gateway/limits.h"
#include "kms.pb-c.h"
#include "proto/frame.h"
#include "proto/key/pkcs11_numbers.h"

#define SERVICE "/v2.KeyManagementService/"
#define PREFIX "vault:v"
#define NONCE 12u
#define TAG 16u
#define SEALED (LIMIT_KMS_PLAINTEXT + NONCE + TAG)

struct kms {
    struct gateway *g;
    struct gateway_mount *mount;
    struct grpc_service service;
    struct net_listener *listener;
    atomic_uint announced; /* key version that Status last reported, or 0 */
    bool stopping;
};

struct job {
    struct kms *kms;
    struct grpc_call *call;
    const struct method *method;
    struct message_arena *arena;
    const Ringkeep__KmsRequest *request;
    struct ringkeep_named *key;
    struct ringkeep_named_version version;
    struct access_measures measures;
    char key_id[2 * ID_SIZE + 1];
    uint8_t data[SEALED];
    size_t size;
    struct buf response;
    enum err error;
    const char *why; /* error text, or NULL to use libringkeep's */
    char text[512];
};

/* -- the calls, on a pool thread ------------------------------------------------------------- */

static enum err fail(struct job *j, enum err e, const char *why)
{
    j->why = why;
    return e;
}

static enum err load_key(struct job *j, unsigned flags)
{
    const struct gateway_mount *m = j->kms->mount;
    ringkeep_named_free(j->key);
    j->key = NULL;
    const enum err e = (enum err)ringkeep_named_get(m->client, m->keyring_id,
                                                    j->kms->g->config->kms.key, flags, &j->key);
    if (e == ERR_NOTFOUND) {
        TRY(fail(j, e, "no such key: create it, or correct [kms] key"));
    } else {
        TRY(e);
    }
    if (j->key->key_type == CKK_AES && !j->key->derived) {
        return ERR_OK;
    }
    return fail(j, ERR_KEY_TYPE, "[kms] key must be an AES key that is not derived");
}

static enum err select_version(struct job *j, uint32_t version, enum ringkeep_operation operation)
{
    TRY((enum err)ringkeep_named_select(j->key, version, operation, &j->version));
    (void)hex_from(bytes_of(j->version.key_id, ID_SIZE), j->key_id);
    return ERR_OK;
}

/* Decrypts with `nonce`. If it is NULL, encrypts, and the core generates and appends a nonce. */
static enum err gcm(struct job *j, const uint8_t *nonce, struct bytes data)
{
    const struct gateway_mount *m = j->kms->mount;
    __attribute__((cleanup(ringkeep_data_free))) struct ringkeep_data parameter = { 0 };
    const size_t nonce_size = nonce == NULL ? 0 : NONCE;
    TRY((enum err)ringkeep_parameter_gcm(&parameter, nonce, nonce_size, NULL, 0, 8 * TAG));
    const struct ringkeep_use use = { .operation =
                                          nonce == NULL ? RINGKEEP_ENCRYPT : RINGKEEP_DECRYPT,
                                      .key = { .object_id = j->version.key_id },
                                      .mechanism = CKM_AES_GCM,
                                      .parameter = parameter.data,
                                      .parameter_size = parameter.size,
                                      .data = data.data,
                                      .data_size = data.size };
    j->size = sizeof j->data;
    TRY((enum err)ringkeep_operate_with(m->client, m->keyring_id, &use, j->data, &j->size));
    REQUIRE(nonce != NULL || j->size == data.size + TAG + NONCE, ERR_PROTOCOL);
    return ERR_OK;
}

/* Reports a healthy status only after a test encryption and decryption. */
static enum err run_status(struct job *j)
{
    static char version[] = "v2", healthy[] = "ok";
    Ringkeep__KmsStatus out = RINGKEEP__KMS_STATUS__INIT;
    uint8_t probe[1 + TAG + NONCE] = { 0 };
    TRY(select_version(j, 0, RINGKEEP_ENCRYPT));
    TRY(gcm(j, NULL, bytes_of(probe, 1)));
    memcpy(probe, j->data, sizeof probe);
    TRY(gcm(j, probe + 1 + TAG, bytes_of(probe, 1 + TAG)));
    j->kms->announced = j->version.version;
    out.version = version;
    out.healthz = healthy;
    out.key_id = j->key_id;
    return message_pack(&j->response, &out, LIMIT_KMS_MESSAGE);
}

/* Encrypts with the version that Status last announced, since the API server rejects other ids. */
static enum err run_encrypt(struct job *j)
{
    Ringkeep__KmsResult out = RINGKEEP__KMS_RESULT__INIT;
    uint8_t sealed[SEALED];
    char text[sizeof PREFIX + 11 + BASE64_SIZE((size_t)SEALED)];
    _Static_assert(sizeof text <= 1024, "Kubernetes' limit for a ciphertext");
    if (j->request->data.len == 0 || j->request->data.len > LIMIT_KMS_PLAINTEXT) {
        return fail(j, ERR_MALFORMED,
                    "the plaintext is empty or too long for a ciphertext of 1 KiB");
    }
    if (select_version(j, j->kms->announced, RINGKEEP_ENCRYPT) != ERR_OK) {
        TRY(select_version(j, 0, RINGKEEP_ENCRYPT));
    }
    TRY(gcm(j, NULL, bytes_of(j->request->data.data, j->request->data.len)));
    memcpy(sealed, j->data + j->size - NONCE, NONCE);
    memcpy(sealed + NONCE, j->data, j->size - NONCE);
    const int used = snprintf(text, sizeof text, PREFIX "%u:", j->version.version);
    (void)base64_from(bytes_of(sealed, j->size), text + used);
    out.data = (ProtobufCBinaryData){ strlen(text), (uint8_t *)text };
    out.key_id = j->key_id;
    return message_pack(&j->response, &out, LIMIT_KMS_MESSAGE);
}

enum err kms_parse_ciphertext(struct bytes text, uint32_t *version, struct buf *out)
{
    size_t at = sizeof PREFIX - 1;
    uint64_t number = 0;
    if (text.size <= at || memcmp(text.data, PREFIX, at) != 0) {
        return ERR_MALFORMED;
    }
    for (; at < text.size && text.data[at] >= '0' && text.data[at] <= '9' && number <= UINT32_MAX;
         at++) {
        number = number * 10 + (uint64_t)(text.data[at] - '0');
    }
    if (number == 0 || number > UINT32_MAX || at == text.size || text.data[at] != ':') {
        return ERR_MALFORMED;
    }
    *version = (uint32_t)number;
    TRY(base64_to((const char *)text.data + at + 1, text.size - at - 1, out, LIMIT_KMS_MESSAGE));
    REQUIRE(out->size >= NONCE + TAG && out->size <= SEALED, ERR_MALFORMED);
    return ERR_OK;
}

struct decryption {
    struct job *j;
    struct bytes sealed;
    enum err error;
};

static bool decrypt_with(void *arg, const struct ringkeep_named_version *version)
{
    struct decryption *d = arg;
    d->j->version = *version;
    d->error = gcm(d->j, d->sealed.data, bytes_of(d->sealed.data + NONCE, d->sealed.size - NONCE));
    return d->error == ERR_OK;
}

/* Decrypts with the given version, and falls back to the key's conflict copies, which Kubernetes
 * cannot name. A version below the minimum is refused first. The request's key id only explains a
 * failure, because the same key has another id once it is imported again. */
static enum err decrypt(struct job *j, uint32_t version, struct bytes sealed)
{
    const struct record_store store = { j->kms->mount->client, j->kms->mount->keyring_id };
    const struct bytes key_id = bytes_of(j->request->key_id.data, j->request->key_id.len);
    struct decryption d = { j, sealed, ERR_OK };
    bool same_id = false;
    if (version <= j->key->latest_version) {
        TRY(select_version(j, version, RINGKEEP_DECRYPT));
        same_id = bytes_equal(key_id, bytes_of_text(j->key_id));
        if (decrypt_with(&d, &j->version)) {
            return ERR_OK;
        }
    }
    const enum err e = d.error;
    const bool mismatch = e == ERR_BAD_TAG || e == ERR_DATA_INVALID;
    REQUIRE(mismatch || !same_id, e);
    if (named_try_conflict_copies(&store, j->key->name, version, decrypt_with, &d)) {
        return ERR_OK;
    }
    TRY(select_version(j, version, RINGKEEP_DECRYPT));
    if (mismatch && !same_id) {
        return fail(j, ERR_NOTFOUND, "the data belongs to another key: check [kms] key and mount");
    }
    return e;
}

static enum err run_decrypt(struct job *j)
{
    const Ringkeep__KmsRequest *q = j->request;
    Ringkeep__KmsResult out = RINGKEEP__KMS_RESULT__INIT;
    BUF_SCOPED sealed = { 0 };
    uint32_t version = 0;
    if (kms_parse_ciphertext(bytes_of(q->data.data, q->data.len), &version, &sealed) != ERR_OK) {
        return fail(j, ERR_MALFORMED, "the ciphertext was not made by this plugin");
    }
    if (version > j->key->latest_version) {
        const struct record_store store = { j->kms->mount->client, j->kms->mount->keyring_id };
        TRY(record_check_majority(&store, RECORD_SPACE_KEYS));
        TRY(load_key(j, RINGKEEP_LINEARIZABLE));
    }
    TRY(decrypt(j, version, buf_bytes(&sealed)));
    out.data = (ProtobufCBinaryData){ j->size, j->data };
    return message_pack(&j->response, &out, LIMIT_KMS_MESSAGE);
}

static const struct method {
    const char *path, *name;
    enum err (*run)(struct job *j);
} methods[] = {
    { SERVICE "Status", "status", run_status },
    { SERVICE "Encrypt", "encrypt", run_encrypt },
    { SERVICE "Decrypt", "decrypt", run_decrypt },
    { NULL, "unknown", NULL },
};

static bool read_state(void *state, const struct ringkeep_object *o)
{
    *(enum ringkeep_key_state *)state = ringkeep_state_of(o);
    return false;
}

/* The API server shows only this text, and an operator expects a decrypt-only key to keep its
 * Secrets readable. Returns NULL if the state is unknown. */
static const char *explain_state(const struct job *j)
{
    const struct gateway_mount *m = j->kms->mount;
    enum ringkeep_key_state state = RINGKEEP_STATE_UNCHANGED;
    if (ringkeep_find_object(m->client, m->keyring_id, j->version.key_id, read_state, &state) !=
        0) {
        return NULL;
    }
    if (state == RINGKEEP_STATE_DECRYPT_ONLY) {
        return "its state is decrypt-only, and an API server that starts must encrypt before it "
               "reads any Secret; enable it with 'ringkeep key config'";
    }
    if (state == RINGKEEP_STATE_DISABLED) {
        return "its state is disabled; enable it with 'ringkeep key config'";
    }
    return NULL;
}

static void work(void *arg)
{
    struct job *j = arg;
    if (j->call->abandoned) {
        j->error = ERR_TIMEOUT;
    } else {
        j->error = load_key(j, 0);
    }
    if (j->error == ERR_OK) {
        j->error = j->method->run(j);
    }
    if (j->error == ERR_KEY_DISABLED) {
        j->why = explain_state(j);
    }
    if (j->error != ERR_OK) {
        const char *why;
        if (j->why != NULL) {
            why = j->why;
        } else {
            why = ringkeep_last_text();
        }
        (void)snprintf(j->text, sizeof j->text, "key %.255s: %.240s", j->kms->g->config->kms.key,
                       why[0] != '\0' ? why : err_text(j->error));
        j->why = j->text;
    }
}

/* -- on the event loop -- */

static enum grpc_status status_of(enum err e)
{
    switch ((int)e) {
        case ERR_OK: return GRPC_OK;
        case ERR_MALFORMED:
        case ERR_BAD_TAG:
        case ERR_DATA_INVALID: return GRPC_INVALID_ARGUMENT;
        case ERR_NOTFOUND: return GRPC_NOT_FOUND;
        case ERR_UNSUPPORTED: return GRPC_UNIMPLEMENTED;
        default:
            if (err_class_of(e) == ERR_CLASS_CALLER) {
                return GRPC_FAILED_PRECONDITION;
            }
            return GRPC_UNAVAILABLE;
    }
}

static void done(void *arg)
{
    struct job *j = arg;
    struct gateway *g = j->kms->g;
    access_note_version(&j->measures, j->version.version);
    const struct access_entry entry = { .protocol = "kms",
                                        .operation = j->method->name,
                                        .request_id = j->request == NULL ? NULL : j->request->uid,
                                        .peer = g->config->kms.socket,
                                        .mount = g->config->kms.mount,
                                        .key = g->config->kms.key,
                                        .measures = j->measures,
                                        .status = status_of(j->error),
                                        .failed = j->error != ERR_OK,
                                        .items = j->key == NULL ? 0 : 1 };
    access_log_add(g->log, &entry);
    if (j->method->run == run_status) {
        g->kms_failing = j->error != ERR_OK;
    }
    grpc_reply(j->call, status_of(j->error),
               j->error == ERR_OK ? buf_bytes(&j->response)
                                  : bytes_of_text(j->why != NULL ? j->why : err_text(j->error)));
    ringkeep_named_free(j->key);
    message_drop(&j->arena);
    buf_drop(&j->response);
    bytes_wipe(j->data, sizeof j->data);
    free(j);
}

static enum err start(struct kms *k, struct job *j)
{
    void *request = NULL;
    while (j->method->path != NULL && strcmp(j->method->path, j->call->path) != 0) {
        j->method++;
    }
    if (j->method->path == NULL) {
        return fail(j, ERR_UNSUPPORTED, "unknown method: set the provider's apiVersion to v2");
    }
    TRY(message_unpack_lenient(&ringkeep__kms_request__descriptor, j->call->message, &j->arena,
                               &request));
    j->request = request;
    if (k->stopping || !k->mount->opened || !access_log_works(k->g->log)) {
        return fail(j, ERR_BUSY, "the gateway is not ready: see its log");
    }
    const enum err e = gateway_pool_post(k->g->kms, (uintptr_t)k, work, done, j);
    return e == ERR_BUSY ? fail(j, e, gateway_limit_text(GATEWAY_WAITING)) : e;
}

static void on_call(void *arg, struct grpc_call *call)
{
    struct job *j = calloc(1, sizeof *j);
    if (j == NULL) {
        grpc_reply(call, GRPC_UNAVAILABLE, bytes_of_text(err_text(ERR_NOMEM)));
        return;
    }
    j->measures = access_begin();
    j->kms = arg;
    j->call = call;
    j->method = methods;
    const enum err e = start(arg, j);
    if (e != ERR_OK) {
        j->error = e;
        done(j);
    }
}

static enum err open_kms(struct gateway *g, void **out)
{
    const struct gateway_kms_config *c = &g->config->kms;
    struct gateway_mount *mount = gateway_mount_find(g, c->mount);
    int fd = -1;
    if (c->socket[0] == '\0' && c->key[0] == '\0' && c->mount[0] == '\0' && c->group[0] == '\0') {
        return ERR_OK;
    }
    if (c->socket[0] == '\0' || c->key[0] == '\0' || mount == NULL) {
        log_error("[kms] requires socket, key, and mount with the name of a [mount] section");
        return ERR_CONFIG;
    }
    TRY(gateway_listen_local(g, "kms", c->socket, c->group, &fd));
    if (g->checking) {
        return ERR_OK;
    }
    TRY(gateway_pool_open(g->loop, &g->kms));
    struct kms *k = malloc(sizeof *k);
    if (k == NULL) {
        return ERR_NOMEM;
    }
    *k = (struct kms){ .g = g, .mount = mount, .service = { on_call, k } };
    const enum err e = grpc_open(g->loop, fd, &k->service, &k->listener);
    if (e != ERR_OK) {
        log_error("[kms] socket: %s", syserr_text(e));
        free(k);
        return e;
    }
    log_info("kms listener open socket=%s", c->socket);
    *out = k;
    return ERR_OK;
}

static void stop_kms(void *service)
{
    struct kms *k = service;
    k->stopping = true;
    (void)unlink(k->g->config->kms.socket);
    net_listener_stop(k->listener);
}

const struct gateway_service kms_service = { .open = open_kms, .stop = stop_kms };

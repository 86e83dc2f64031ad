/* SPDX-License-Identifier: Apache-2.0 */
/* The KMIP listener: authenticates clients, collects messages and hands them to the pool. */
#include "gateway/kmip/kmip.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/crypt/base64.h"
#include "base/crypt/key_der.h"
#include "base/log.h"
#include "gateway/kmip/call.h"
#include "gateway/kmip/registry.h"
#include "gateway/limits.h"
#include "http/limits.h"
#include "http/stream.h"

/* Requests above LIMIT_HTTP_SMALL that may be in progress. Strangers get only the first half. */
#define LARGE_REQUESTS 256u

struct kmip {
    struct gateway *g;
    struct gateway_mount *mount;
    struct net_listener *listener;
    unsigned large;        /* requests in progress */
    _Atomic size_t unsent; /* the sum over the connections */
    bool stopping;
};

struct job {
    struct kmip *kmip;
    struct net_stream *stream; /* NULL once the connection has closed */
    bool posted, valid, is_large;
    struct access_measures measures;
    struct buf request;
    struct ttlv_writer response;
    struct kmip_call call;
    uint8_t key[X509_SPKI_HASH];
    struct kmip_application application; /* its name is empty unless it was found */
    char accessor[BASE64_SIZE(X509_SPKI_HASH)], peer[NET_ADDRESS_TEXT];
};

struct connection {
    struct job *job; /* NULL between requests */
    char owner[LIMIT_KMIP_OWNER], key_owner[KEY_DER_PUBLIC_NAME];
    size_t unsent;     /* bytes of a large response that the client has yet to read */
    bool on_probation; /* it has the short timeout of a stranger */
};

static void free_job(struct job *j)
{
    if (j->is_large) {
        j->kmip->large--;
    }
    buf_drop(&j->request);
    ttlv_drop(&j->response);
    free(j);
}

/* The handshake has only proved that the client has its key. */
static void admit_application(struct job *j)
{
    struct kmip_call *c = &j->call;
    const enum err e = kmip_registry_find(j->kmip->mount, j->key, &j->application);
    if (e != ERR_OK) {
        j->application.name[0] = '\0';
    }
    if (e == ERR_NOTFOUND) {
        c->refusal = KMIP_NOT_AUTHENTICATED;
        c->why = "no application has this certificate: see 'ringkeep app list --kmip'";
    } else if (e != ERR_OK) {
        c->refusal = KMIP_GENERAL_FAILURE;
        c->why = "no majority of the members confirms that the application is still registered, "
                 "or the gateway cannot log in: see its log, and retry or use another gateway";
    } else if (j->application.expires_s < clock_wall_s(clock_system())) {
        c->refusal = KMIP_NOT_AUTHENTICATED;
        c->why = "the registered certificate has expired: run 'ringkeep app rotate --kmip'";
    } else {
        c->fetches = j->application.fetches;
        (void)snprintf(c->owner, sizeof c->owner, KMIP_OWNER_PREFIX "%s", j->application.name);
    }
}

/* Whether the peer may be anybody, because no CA has vouched for it. */
static bool is_stranger(struct net_stream *stream)
{
    const struct kmip *k = net_arg(stream);
    uint8_t key[X509_SPKI_HASH];
    return k->g->config->kmip.applications &&
           (tls_peer_spki_hash(net_tls(stream), key) != ERR_OK || !kmip_registry_knows(key));
}

static void begin_idling(struct net_stream *stream)
{
    struct connection *c = net_state(stream);
    c->on_probation = is_stranger(stream);
    net_deadline(stream, c->on_probation ? LIMIT_HTTP_MS : LIMIT_KMIP_IDLE_MS);
}

static void work(void *arg)
{
    struct job *j = arg;
    if (j->call.refusal == KMIP_SUCCESS && j->call.config->applications) {
        admit_application(j);
    }
    j->call.congested = j->kmip->unsent >= LIMIT_KMIP_UNSENT;
    j->call.now_s = clock_wall_s(clock_system());
    const char *name = j->application.name[0] != '\0' ? j->application.name : j->call.owner;
    j->call.caller = (struct caller){ .mount = j->kmip->mount,
                                      .accessor = j->accessor,
                                      .name = name[0] != '\0' ? name : j->accessor,
                                      .role = "kmip",
                                      .share = get_u64(j->key) };
    j->valid = kmip_respond(&j->call, buf_bytes(&j->request), &j->response);
    if (j->call.receipt.serial != 0) {
        caller_await(j->kmip->mount, j->call.receipt);
    }
}

static void count_unsent(struct net_stream *stream, size_t size)
{
    struct kmip *k = net_arg(stream);
    struct connection *c = net_state(stream);
    k->unsent += size - c->unsent;
    c->unsent = size;
}

static void on_drained(struct net_stream *stream)
{
    count_unsent(stream, 0);
}

static void done(void *arg)
{
    struct job *j = arg;
    const struct gateway *g = j->kmip->g;
    for (size_t i = 0; i < j->call.count; i++) {
        const struct kmip_outcome *o = &j->call.outcomes[i];
        const struct access_entry entry = { .protocol = "kmip",
                                            .operation = o->operation,
                                            .request_id = o->request_id,
                                            .peer = j->peer,
                                            .accessor = j->accessor,
                                            .name = j->application.name[0] != '\0'
                                                        ? j->application.name
                                                        : NULL,
                                            .mount = g->config->kmip.mount,
                                            .key = o->uid,
                                            .measures = j->measures,
                                            .status = o->reason,
                                            .failed = o->reason != KMIP_SUCCESS,
                                            .items = j->posted ? 1 : 0 };
        access_log_add(g->log, &entry);
    }
    if (j->stream != NULL) {
        ((struct connection *)net_state(j->stream))->job = NULL;
        if (j->response.error != ERR_OK) {
            net_close(j->stream);
        }
        net_send(j->stream, buf_bytes(&j->response.buf), bytes_of(NULL, 0));
        if (j->response.buf.size > LIMIT_KMIP_RESPONSE && net_unsent(j->stream) > 0) {
            count_unsent(j->stream, j->response.buf.size);
        }
        begin_idling(j->stream);
        net_resume(j->stream);
        if (!j->valid || j->call.refusal == KMIP_NOT_AUTHENTICATED) {
            net_finish(j->stream);
        }
    }
    free_job(j);
}

static enum err identify(struct job *j)
{
    BUF_SCOPED certificate = { 0 };
    struct connection *c = net_state(j->stream);
    if (c->owner[0] == '\0') {
        TRY(tls_peer_certificate(net_tls(j->stream), &certificate));
        TRY(key_der_public_name(buf_bytes(&certificate), c->key_owner));
        TRY(key_der_subject(buf_bytes(&certificate), c->owner, sizeof c->owner));
    }
    memcpy(j->call.owner, c->owner, sizeof c->owner);
    memcpy(j->call.key_owner, c->key_owner, sizeof c->key_owner);
    return ERR_OK;
}

/* Authenticates the client for each request, because a connection can outlast its certificate. */
static bool authenticate(struct job *j, uint8_t hash[X509_SPKI_HASH])
{
    const struct gateway_kmip_config *c = &j->kmip->g->config->kmip;
    (void)net_address_text(net_address(j->stream), j->peer);
    if (tls_peer_spki_hash(net_tls(j->stream), hash) != ERR_OK || identify(j) != ERR_OK) {
        return false;
    }
    (void)base64_from(bytes_of(hash, X509_SPKI_HASH), j->accessor);
    bool allowed = c->allow_count == 0;
    for (size_t i = 0; i < c->allow_count; i++) {
        allowed = allowed || strcmp(c->allow[i], j->accessor) == 0;
    }
    return allowed && tls_peer_is_current(net_tls(j->stream), clock_wall_s(clock_system()));
}

static void refuse(struct job *j, enum kmip_reason reason, const char *why)
{
    j->call.refusal = reason;
    j->call.why = why;
    work(j);
    done(j);
}

/* Queues the request, or refuses it. `defect` says why it is malformed or incomplete, or is
 * NULL. */
static void submit(struct job *j, const char *defect)
{
    const struct kmip *k = j->kmip;
    j->measures = access_begin();
    j->call.client = k->mount->client;
    j->call.keyring = k->mount->keyring_id;
    j->call.config = &k->g->config->kmip;
    if (!authenticate(j, j->key)) {
        refuse(j, KMIP_NOT_AUTHENTICATED,
               j->call.config->applications
                   ? "the certificate has expired: run 'ringkeep app rotate --kmip'"
                   : "the certificate has expired, or [kmip] allow does not list its key");
    } else if (defect != NULL) {
        refuse(j, KMIP_INVALID_MESSAGE, defect);
    } else if (k->stopping || !k->mount->opened || !access_log_works(k->g->log)) {
        refuse(j, KMIP_GENERAL_FAILURE, "the gateway is not ready: see its log");
    } else if (gateway_pool_post(k->g->kmip, is_stranger(j->stream) ? 0 : get_u64(j->key), work,
                                 done, j) != ERR_OK) {
        refuse(j, KMIP_GENERAL_FAILURE, gateway_limit_text(GATEWAY_WAITING));
    } else {
        j->posted = true;
        net_pause(j->stream);
        net_deadline(j->stream, LIMIT_HTTP_HANDLER_MS);
    }
}

/* Bounds the memory that all connections together can fill with unfinished requests. */
static bool admit_size(struct job *j, size_t size)
{
    if (size <= LIMIT_HTTP_SMALL || j->is_large) {
        return true;
    }
    j->is_large = j->kmip->large < (is_stranger(j->stream) ? LARGE_REQUESTS / 2 : LARGE_REQUESTS);
    if (j->is_large) {
        j->kmip->large++;
    }
    return j->is_large;
}

/* Moves input to the request until that has `size` bytes. */
static bool fill(struct job *j, struct bytes *data, size_t size)
{
    const size_t missing = j->request.size < size ? size - j->request.size : 0;
    const size_t part = missing < data->size ? missing : data->size;
    if (buf_append(&j->request, bytes_of(data->data, part), LIMIT_KMIP_REQUEST) != ERR_OK) {
        net_close(j->stream);
    }
    *data = bytes_of(data->data + part, data->size - part);
    return j->request.size >= size;
}

static size_t on_data(struct net_stream *stream, struct bytes data)
{
    struct connection *c = net_state(stream);
    const size_t size = data.size;
    if (c->job == NULL) {
        c->job = calloc(1, sizeof *c->job);
        if (c->job == NULL) {
            net_close(stream);
            return size;
        }
        c->job->kmip = net_arg(stream);
        c->job->stream = stream;
        net_deadline(stream, LIMIT_HTTP_MS);
    }
    if (!fill(c->job, &data, TTLV_HEAD)) {
        return size;
    }
    const struct ttlv head = ttlv_head(c->job->request.data);
    if (head.tag != TAG_REQUEST || head.type != TTLV_STRUCTURE) {
        submit(c->job, "the message is not a KMIP request in TTLV");
    } else if (head.value.size > LIMIT_KMIP_REQUEST - TTLV_HEAD) {
        submit(c->job, "the request exceeds the size limit");
    } else if (head.value.size > LIMIT_KMIP_STRANGER && is_stranger(stream)) {
        submit(c->job, "the request is too large for an application that is not yet known: retry");
    } else if (!admit_size(c->job, head.value.size)) {
        submit(c->job, gateway_limit_reached(GATEWAY_KMIP_LARGE, c->job->kmip->large));
    } else if (fill(c->job, &data, TTLV_HEAD + head.value.size)) {
        submit(c->job, NULL);
    }
    return size - data.size;
}

static void on_late(struct net_stream *stream)
{
    const struct connection *c = net_state(stream);
    struct job *j = c->job;
    if (j == NULL && c->on_probation && !is_stranger(stream)) {
        begin_idling(stream); /* it was registered just before it connected */
    } else if (j == NULL) {
        net_finish(stream);
    } else if (!j->posted) {
        submit(j, "the request arrived too slowly");
    }
}

/* Applies the long idle timeout at once, because clients connect long before their first
 * request. */
static void on_secured(struct net_stream *stream)
{
    begin_idling(stream);
}

static void on_closed(struct net_stream *stream)
{
    struct job *j = ((struct connection *)net_state(stream))->job;
    count_unsent(stream, 0);
    if (j != NULL && j->posted) {
        j->stream = NULL;
    } else if (j != NULL) {
        free_job(j);
    }
}

static struct tls_context *context_of(void *arg)
{
    const struct kmip *k = arg;
    return gateway_endpoint_tls(&k->g->kmip_endpoint);
}

static enum err start(struct kmip *k, const struct gateway_kmip_config *c)
{
    struct gateway_endpoint *endpoint = &k->g->kmip_endpoint;
    struct net_options o = { .tls = context_of,
                             .peers = &endpoint->peers,
                             .connections = LIMIT_GATEWAY_CONNECTIONS,
                             .first_ms = LIMIT_HTTP_MS,
                             .state_size = sizeof(struct connection),
                             .arg = k,
                             .secured = on_secured,
                             .data = on_data,
                             .drained = on_drained,
                             .timed_out = on_late,
                             .closed = on_closed };
    if (k->mount == NULL || c->certificate[0] == '\0' || c->key[0] == '\0' ||
        (c->clients[0] == '\0' && !c->applications)) {
        log_error("[kmip] requires certificate, key, clients, and mount with the name of a [mount] "
                  "section");
        return ERR_CONFIG;
    }
    for (size_t i = 0; i < c->allow_count; i++) {
        if (strlen(c->allow[i]) + 1 != BASE64_SIZE(X509_SPKI_HASH)) {
            log_error("[kmip] allow: '%s' is not a public key's SHA-256 in base64", c->allow[i]);
            return ERR_CONFIG;
        }
    }
    endpoint->section = "kmip";
    endpoint->connections = GATEWAY_KMIP_CONNECTIONS;
    endpoint->options =
        (struct tls_options){ .server = true,
                              .trust = c->applications ? TLS_TRUST_PINNED : TLS_TRUST_CA,
                              .cert_path = c->certificate,
                              .key_path = c->key,
                              .ca_path = c->applications ? NULL : c->clients,
                              .any_purpose = true,
                              .tls12 = true };
    TRY(gateway_endpoint_open(endpoint, &c->proxies, NULL));
    TRY(gateway_listen(k->g, "kmip", c->listen, &o.fd));
    if (k->g->checking) {
        return ERR_OK;
    }
    TRY(gateway_pool_open(k->g->loop, &k->g->kmip));
    log_info("kmip listener open address=%s", c->listen);
    return net_listener_open(k->g->loop, &o, &k->listener);
}

static enum err open_kmip(struct gateway *g, void **out)
{
    const struct gateway_kmip_config *c = &g->config->kmip;
    if (c->listen[0] == '\0' && c->mount[0] == '\0') {
        return ERR_OK;
    }
    struct kmip *k = malloc(sizeof *k);
    if (k == NULL) {
        return ERR_NOMEM;
    }
    *k = (struct kmip){ .g = g, .mount = gateway_mount_find(g, c->mount) };
    const enum err e = start(k, c);
    if (e != ERR_OK) {
        free(k);
        return e;
    }
    *out = k;
    return ERR_OK;
}

static void stop_kmip(void *service)
{
    struct kmip *k = service;
    k->stopping = true;
    net_listener_stop(k->listener);
}

const struct gateway_service kmip_service = { .open = open_kmip, .stop = stop_kmip };

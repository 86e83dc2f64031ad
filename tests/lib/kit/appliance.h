/* SPDX-License-Identifier: Apache-2.0 */
/* A whole member in one thread without raft and without a core: the real doors,
 * dispatch and operations over the real store; cluster.h answered by this file
 * (each command applied at once), struct core by a script. A header, since it defines
 * the functions of cluster.h: only who includes it is to have them. One kit at a time.
 * A failure ends the program: the unit tests and the fuzz target share it. */
#ifndef RINGKEEP_TESTS_APPLIANCE_KIT_H
#define RINGKEEP_TESTS_APPLIANCE_KIT_H

#include <assert.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/admin/door.h"
#include "appliance/task/appliance.h"
#include "appliance/state/catalogue.h"
#include "appliance/request/client_door.h"
#include "appliance/task/core_port.h"
#include "appliance/state/logins.h"
#include "appliance/state/sessions.h"
#include "base/crypt/tls.h"
#include "keyring/store/command.h"
#include "proto/envelope.h"
#include "proto/frame.h"
#include "proto/policy.h"
#include "proto/key/search.h"
#include "proto/key/template.h"
#include "sks/blob.h"
#include "tests/lib/keyring_fixture.h"

#include <admin.pb-c.h>
#include <client.pb-c.h>
#include <command.pb-c.h>

/* -- what is under way: completions, in order -------------------------------------- */

struct kit_job {
    struct kit_job *next;
    void (*run)(struct kit_job *job);
    void *arg;
    /* cluster */
    replica_outcome_cb outcome_cb;
    replica_index_cb index_cb;
    enum err error;
    struct outcome outcome;
    uint64_t index;
    /* core */
    core_reply_cb core_cb;
    unsigned verb;
    uint64_t handle, number;
    struct buf section[CORE_SECTIONS];
    uint8_t request_id[16];
};

struct appliance_kit {
    struct keyring_fixture f;
    uv_loop_t loop;
    struct settings settings;
    struct appliance a;
    struct core core;
    char tls[64];
    struct kit_job *first, **end;
    uint64_t now_ms; /* of the clock */
    struct clock clock;
    /* the core's script */
    unsigned calls[CORE_VERB_NUMBERS];
    uint8_t role; /* of every login; 0: KRCO */
    bool resets; /* HSM policy 15 */
    uint64_t policy_number; /* what POLICY_KEYRING says besides: CORE_DESTROYS .. */
    unsigned renewed;     /* calls of cluster_renewed */
    enum err renew_fails; /* what it says */
    uint64_t login_number; /* of the last LOGIN_CORE or PASSWORD */
    uint64_t challenge_number; /* of the last CHALLENGE: for whom */
    enum err answer[CORE_VERB_NUMBERS]; /* instead of doing the verb, unless ERR_OK */
    unsigned full; /* this verb is not taken: ERR_BUSY at once */
    unsigned right_first; /* so many LOGINs are right before that */
    uint64_t next_handle;
    unsigned right_role; /* the one role of the core whose password is right; 0: all */
    uint8_t nonce;
    enum core_state state;
    unsigned timeout_ms; /* of the last call */
    unsigned visible_ms; /* of the last wait for an index */
    bool hold_core; /* answers nothing until it is false again */
    /* the cluster's script */
    unsigned proposals;
    uint32_t version;       /* of the cluster; 0: 1 */
    enum err propose_error; /* on the way, unless ERR_OK */
    unsigned refusals;      /* so many proposals end with propose_error */
    bool lose_answer;       /* applied, but the answer is propose_error */
    /* Once, before the next proposal is applied. */
    void (*meanwhile)(struct appliance_kit *k);
    uint64_t lag;           /* waits above this index time out, unless 0 */
    bool behind;            /* the members have nothing applied, as far as is known */
    unsigned reads;         /* read indexes asked for */
    bool unconfirmed;       /* no majority has confirmed its state since the start */
    bool leased;            /* this member has a lease for strict keyrings */
    uint64_t stale_s;       /* since a majority confirmed its state */
    unsigned settled;       /* commands whose leases were waited for */
    bool fresh;             /* of no cluster yet */
    bool peers;             /* there are m2, which answers, and m3, which is lost */
    enum err settle_error;  /* the members cannot be asked, unless ERR_OK */
    enum err read_error;
    uint64_t read_ahead; /* of a read index: this member has not seen so much */
    /* the client's end */
    int fd;
    struct tls_context *tls_context;
    struct tls_conn *conn;
    struct buf in;
    uint64_t request;
    struct message_arena *arena;
};

static struct appliance_kit kit_none;
static struct appliance_kit *kit_now = &kit_none; /* one at a time: cluster.h has no seam */
#define KIT_MAYBE __attribute__((unused))

static struct kit_job *kit_push(void (*run)(struct kit_job *job), void *arg)
{
    struct kit_job *job = calloc(1, sizeof *job);
    assert(job != NULL);
    job->run = run;
    job->arg = arg;
    *kit_now->end = job;
    kit_now->end = &job->next;
    return job;
}

static void kit_run_jobs(struct appliance_kit *k)
{
    struct kit_job *list = k->first;
    k->first = NULL;
    k->end = &k->first;
    while (list != NULL) {
        struct kit_job *job = list;
        list = job->next;
        if (job->core_cb != NULL && k->hold_core) {
            job->next = NULL;
            *k->end = job;
            k->end = &job->next;
            continue;
        }
        job->run(job);
        for (unsigned i = 0; i < CORE_SECTIONS; i++) {
            buf_drop(&job->section[i]);
        }
        free(job);
    }
}

#include "tests/lib/kit/appliance_cluster.h"

/* -- struct core ------------------------------------------------------------------------------ */

/* Attributes in clear, filler for the rest: what a daemon may look at is right. */
static void kit_blob(unsigned kind,
                     const uint8_t *object_id,
                     uint64_t generation,
                     struct bytes attributes,
                     struct buf *out)
{
    struct blob_header h = { .kind = (uint8_t)kind, .generation = generation };
    uint8_t *at = NULL;
    sample_id(h.smk_id, 'S', 1);
    sample_id(h.keyring_id, 'K', 1);
    memcpy(h.object_id, object_id, ID_SIZE);
    if (kind == BLOB_SESSION) {
        sample_id(h.bind, 'f', 1);
    }
    if (kind != BLOB_PUBLIC) {
        sample_id(h.kk_id, 'k', 1);
    }
    h.len_a = (uint32_t)attributes.size;
    h.len_k = kind == BLOB_PUBLIC ? 0 : BLOB_K_MIN;
    memset(h.nonce, ++kit_now->nonce, sizeof h.nonce);
    const size_t size = BLOB_OVERHEAD + h.len_a + h.len_k;
    buf_clear(out);
    const enum err e = buf_reserve(out, size, LIMIT_BLOB, &at);
    assert(e == ERR_OK);
    memset(at, 0x5a, size);
    blob_header_write(&h, at);
    if (attributes.size > 0) {
        memcpy(at + BLOB_HEADER, attributes.data, attributes.size);
    }
    out->size = size;
}

static struct bytes kit_attributes(struct bytes blob)
{
    struct blob_header h;
    const enum err e = blob_parse(blob, &h);
    assert(e == ERR_OK);
    return bytes_of(blob.data + BLOB_HEADER, h.len_a);
}

static void kit_list(unsigned class_number, const char *label, struct buf *out)
{
    buf_clear(out);
    enum err e = template_put_u64(out, 0, class_number);
    assert(e == ERR_OK);
    e = template_put(out, 3, bytes_of_text(label));
    assert(e == ERR_OK);
}

struct kit_made {
    struct buf data[CORE_SECTIONS];
    uint64_t number;
};

static void kit_filler(struct buf *out, size_t size, uint8_t value)
{
    uint8_t *at = NULL;
    const enum err e = buf_reserve(out, size, LIMIT_BLOB, &at);
    assert(e == ERR_OK);
    memset(at, value, size);
    out->size += size;
}

/* Where the request has the new object's id. */
static unsigned kit_id_section(unsigned verb)
{
    switch (verb) {
        case CORE_UNWRAP: return 4;
        case CORE_IMPORT:
        case CORE_DERIVE: return 3;
        case CORE_COPY: return 2;
        default: return 1;
    }
}

/* Blobs: false for another verb. */
static bool kit_make_blob(struct kit_job *job, struct kit_made *m)
{
    BUF_SCOPED list = { 0 };
    const unsigned kind = job->number == BLOB_SESSION ? BLOB_SESSION : BLOB_TOKEN;
    const struct bytes first = buf_bytes(&job->section[0]);
    enum err e = ERR_OK;
    switch (job->verb) {
        case CORE_GENERATE_KEY:
        case CORE_IMPORT:
        case CORE_UNWRAP:
        case CORE_DERIVE:
        case CORE_COPY:
            kit_list(4, "secret", &list);
            kit_blob(kind, job->section[kit_id_section(job->verb)].data, 1, buf_bytes(&list), &m->data[0]);
            e = buf_append(&m->data[1], buf_bytes(&list), LIMIT_BLOB);
            break;
        case CORE_GENERATE_PAIR:
            kit_list(2, "public", &list);
            kit_blob(BLOB_PUBLIC, job->section[2].data, 1, buf_bytes(&list), &m->data[0]);
            e = buf_append(&m->data[2], buf_bytes(&list), LIMIT_BLOB);
            assert(e == ERR_OK);
            kit_list(3, "private", &list);
            kit_blob(kind, job->section[3].data, 1, buf_bytes(&list), &m->data[1]);
            e = buf_append(&m->data[3], buf_bytes(&list), LIMIT_BLOB);
            break;
        case CORE_CREATE_PUBLIC:
            kit_blob(BLOB_PUBLIC, job->section[1].data, 1, first, &m->data[0]);
            e = buf_append(&m->data[1], first, LIMIT_BLOB);
            break;
        case CORE_SET_ATTRIBUTES:
            kit_blob(BLOB_TOKEN, first.data + 56, get_u64(first.data + 88) + 1, buf_bytes(&job->section[1]), &m->data[0]);
            e = buf_append(&m->data[1], buf_bytes(&job->section[1]), LIMIT_BLOB);
            break;
        case CORE_ATTRIBUTES: e = buf_append(&m->data[0], kit_attributes(first), LIMIT_BLOB); break;
        default: return false;
    }
    assert(e == ERR_OK);
    return true;
}

static void kit_make_status(struct kit_made *m)
{
    struct core_status s = { .state = kit_now->state, .lk_version = 1 };
    uint8_t status[CORE_STATUS_SIZE];
    sample_id(s.core_id, 'M', 1);
    core_status_encode(&s, status);
    const enum err e = buf_append(&m->data[0], bytes_of(status, sizeof status), LIMIT_BLOB);
    assert(e == ERR_OK);
}

static void kit_make_policies(struct kit_made *m)
{
    struct policy_set set;
    uint8_t *at = NULL;
    policy_set_initial(POLICY_OF_HSM, &set);
    set.value[POLICY_HSM_SO_RESET] = kit_now->resets ? 1 : 0;
    const enum err e = buf_reserve(&m->data[0], POLICY_VALUES, LIMIT_BLOB, &at);
    assert(e == ERR_OK);
    policy_change_encode_set(&set, at);
    m->data[0].size = POLICY_VALUES;
}

/* Under one key; a tag is its value's last byte, repeated. */
static void kit_make_tags(struct bytes list, struct kit_made *m)
{
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        const struct bytes value = search_value(list, i);
        if (value.size > 0) {
            kit_filler(&m->data[i], SEARCH_TAG, value.data[value.size - 1]);
        }
    }
}

static void kit_make(struct kit_job *job, struct kit_made *m)
{
    if (kit_make_blob(job, m)) {
        return;
    }
    switch (job->verb) {
        case CORE_STATUS: kit_make_status(m); break;
        case CORE_CHALLENGE:
            kit_filler(&m->data[0], 16, 0xc4);
            kit_filler(&m->data[1], 128, 0x1c);
            kit_filler(&m->data[2], 64, 0x1d);
            break;
        case CORE_LOGIN:
            kit_filler(&m->data[0], BLOB_TICKET_SIZE, 0x71);
            kit_filler(&m->data[1], ENVELOPE_LOGIN_REPLY, 0x72);
            break;
        case CORE_TRUST:
        case CORE_KEYRING_INIT_TOKEN:
        case CORE_KEYRING_ROLE_SET:
        case CORE_KEYRING_ROLE_REMOVE:
            sample_record(&m->data[0], 1, 3, 1);
            kit_filler(&m->data[1], ID_SIZE, 0x6b);
            break;
        case CORE_KEY_AUTH: kit_filler(&m->data[0], 16, 0xa7); break;
        case CORE_PASSWORD:
            sample_record(&m->data[0], 1, 3, 1);
            kit_filler(&m->data[1], ID_SIZE, 0x6b);
            kit_filler(&m->data[2], ENVELOPE_LOGIN_REPLY, 0x72);
            m->number = CORE_ACTIVE;
            break;
        case CORE_OPEN:
            kit_filler(&m->data[0], 16, 0xfa);
            kit_filler(&m->data[1], 1, kit_now->role != 0 ? kit_now->role : ROLE_KRCO);
            m->number = ++kit_now->next_handle;
            break;
        case CORE_LOGIN_CORE:
        case CORE_OPEN_PUBLIC: m->number = ++kit_now->next_handle; break;
        case CORE_KEYRING_CREATE:
            sample_record(&m->data[0], 2, 1, 1);
            kit_filler(&m->data[1], ID_SIZE, 0x6b);
            m->number = (uint64_t)LIMIT_MAX_FAIL << 8;
            break;
        case CORE_POLICY_KEYRING:
            kit_filler(&m->data[0], 16, 0);
            kit_filler(&m->data[1], (kit_now->policy_number & CORE_DESTROYS) != 0 ? 8 : 0, 'a');
            if ((job->number & CORE_DRY_RUN) == 0) {
                sample_record(&m->data[2], 1, 3, 1);
                kit_filler(&m->data[3], ID_SIZE, 0x6b);
            }
            m->number = kit_now->policy_number | UINT64_C(4) << 8;
            break;
        case CORE_RECORD_SEEN: {
            struct blob_record_header h = { 0 };
            const enum err e = blob_record_parse(buf_bytes(&job->section[0]), BLOB_RECORD, &h);
            assert(e == ERR_OK);
            m->number = h.version;
            break;
        }
        case CORE_REFRESH: kit_filler(&m->data[0], BLOB_TICKET_SIZE, 0x73); break;
        case CORE_SIGN:
        case CORE_ENCRYPT:
        case CORE_DECRYPT: kit_filler(&m->data[0], 64, 0x51); break;
        case CORE_POLICIES: kit_make_policies(m); break;
        case CORE_SEARCH_TAGS: kit_make_tags(buf_bytes(&job->section[0]), m); break;
        case CORE_RANDOM: kit_filler(&m->data[0], job->number, 0xad); break;
        case CORE_BEACON:
        case CORE_LOGIN_KEY: kit_filler(&m->data[0], 128, 0xbe); break;
        default: break;
    }
}

static void kit_run_core(struct kit_job *job)
{
    struct kit_made made = { 0 };
    struct core_reply reply = { 0 };
    assert(job->verb < CORE_VERB_NUMBERS);
    reply.error = kit_now->answer[job->verb];
    if (job->verb == CORE_LOGIN && kit_now->right_first > 0) {
        kit_now->right_first--;
        reply.error = ERR_OK;
    }
    const bool asks = job->verb == CORE_LOGIN_CORE || job->verb == CORE_ROLE_PASSWORD;
    if (asks && kit_now->right_role != 0 && (job->number & 0xffu) != kit_now->right_role) {
        reply.error = ERR_PIN_INCORRECT;
    }
    if (reply.error == ERR_OK) {
        kit_make(job, &made);
    }
    reply.number = made.number;
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        reply.section[i] = buf_bytes(&made.data[i]);
    }
    job->core_cb(job->arg, reply.error, reply.error == ERR_WORKER_DIED ? NULL : &reply);
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        buf_drop(&made.data[i]);
    }
}

static enum err kit_core_call(void *impl,
                              const struct core_request *request,
                              unsigned timeout_ms,
                              core_reply_cb cb,
                              void *arg)
{
    const struct core_verb_row *row = NULL;
    (void)impl;
    TRY(core_request_check(request, &row)); /* as the real ones do */
    if (request->verb == kit_now->full) {
        return ERR_BUSY;
    }
    struct kit_job *job = kit_push(kit_run_core, arg);
    kit_now->timeout_ms = timeout_ms;
    kit_now->calls[request->verb]++;
    if (request->verb == CORE_LOGIN_CORE || request->verb == CORE_PASSWORD) {
        kit_now->login_number = request->number;
    }
    if (request->verb == CORE_CHALLENGE) {
        kit_now->challenge_number = request->number;
    }
    job->core_cb = cb;
    job->verb = request->verb;
    job->handle = request->handle;
    job->number = request->number;
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        const enum err e = buf_append(&job->section[i], request->section[i], LIMIT_BLOB);
        assert(e == ERR_OK);
    }
    return ERR_OK;
}

/* -- the member -------------------------------------------------------------------------------- */

static uint64_t kit_mono(void *impl)
{
    return ((struct appliance_kit *)impl)->now_ms * UINT64_C(1000000);
}
static uint64_t kit_wall(void *impl)
{
    return ((struct appliance_kit *)impl)->f.sample.stamp_s;
}

static void kit_spin(struct appliance_kit *k)
{
    for (unsigned i = 0; i < 3; i++) {
        (void)uv_run(&k->loop, UV_RUN_NOWAIT);
        kit_run_jobs(k);
    }
}

static void kit_tls_path(const struct appliance_kit *k, const char *name, char out[128])
{
    (void)snprintf(out, 128, "%s/%s", k->tls, name);
}

KIT_MAYBE static void kit_start(struct appliance_kit *k)
{
    (void)signal(SIGPIPE, SIG_IGN); /* as the daemon does */
    memset(k, 0, sizeof *k);
    kit_now = k;
    k->end = &k->first;
    k->fd = -1;
    k->state = CORE_AUTHORIZED;
    k->now_ms = 1000;
    k->clock = (struct clock){ kit_mono, kit_mono, kit_wall, k };
    k->core = (struct core){ kit_core_call, k };
    fixture_keyring(&k->f, 0);
    fixture_commit(&k->f);
    strcpy(k->tls, "/tmp/ringkeep-tls-XXXXXX");
    assert(mkdtemp(k->tls) != NULL);
    strcpy(k->settings.name, "m1");
    strcpy(k->settings.tls, k->tls);
    strcpy(k->settings.client, "127.0.0.1:1792");
    int rc = uv_loop_init(&k->loop);
    assert(rc == 0);
    k->a = (struct appliance){ .loop = &k->loop,
                               .clock = &k->clock,
                               .random = random_system(),
                               .settings = &k->settings,
                               .store = k->f.store };
    enum err e = core_port_open(&k->core, &k->a.port);
    assert(e == ERR_OK);
    k->a.core = core_port_core(k->a.port);
    e = catalogue_open(1 << 20, &k->a.catalogue);
    assert(e == ERR_OK);
    e = sessions_open(k->a.core, k->a.random, k->a.catalogue, &k->a.sessions);
    assert(e == ERR_OK);
    e = logins_open(&k->a.logins);
    assert(e == ERR_OK);
    e = client_door_open(&k->a, &k->a.clients);
    assert(e == ERR_OK);
    e = admin_door_open(&k->a, NULL, &k->a.admins);
    assert(e == ERR_OK);
    core_port_refresh(k->a.port, NULL, NULL);
    kit_spin(k);
    assert(core_port_answering(k->a.port));
}

KIT_MAYBE static void kit_disconnect(struct appliance_kit *k)
{
    tls_conn_close(k->conn);
    tls_context_close(k->tls_context);
    k->conn = NULL;
    k->tls_context = NULL;
    if (k->fd >= 0) {
        (void)close(k->fd);
    }
    k->fd = -1;
    buf_drop(&k->in);
    kit_spin(k);
}

KIT_MAYBE static void kit_stop(struct appliance_kit *k)
{
    k->hold_core = false;
    message_drop(&k->arena);
    kit_disconnect(k);
    client_door_close(k->a.clients);
    admin_door_close(k->a.admins);
    for (unsigned i = 0; i < 20; i++) {
        kit_spin(k);
    }
    const int rc = uv_loop_close(&k->loop);
    assert(rc == 0); /* no handle is left on the loop */
    sessions_close(k->a.sessions);
    catalogue_close(k->a.catalogue);
    logins_close(k->a.logins);
    core_port_close(k->a.port);
    fixture_remove(k->tls);
    fixture_close(&k->f);
}
#define KIT_SCOPED __attribute__((cleanup(kit_stop))) struct appliance_kit

/* -- the client's end ----------------------------------------------------------------------------- */

KIT_MAYBE static void kit_pair(struct appliance_kit *k, struct server *server)
{
    int fds[2];
    const int rc = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds);
    assert(rc == 0);
    (void)fcntl(fds[1], F_SETFL, O_NONBLOCK);
    (void)fcntl(fds[0], F_SETFL, O_NONBLOCK);
    k->fd = fds[1];
    const enum err e = server_adopt(server, fds[0]);
    assert(e == ERR_OK);
}

/* Sends what is pending, takes what came; false: the other side is gone. */
static bool kit_pump(struct appliance_kit *k)
{
    uint8_t chunk[16384];
    if (k->conn != NULL) {
        const struct bytes out = tls_pending(k->conn);
        if (out.size > 0) {
            const ssize_t n = send(k->fd, out.data, out.size, MSG_NOSIGNAL);
            tls_sent(k->conn, n > 0 ? (size_t)n : 0);
        }
    }
    kit_spin(k);
    const ssize_t n = recv(k->fd, chunk, sizeof chunk, 0);
    if (n == 0) {
        return false;
    }
    if (n > 0 && k->conn != NULL) {
        return tls_feed(k->conn, bytes_of(chunk, (size_t)n)) == ERR_OK;
    }
    if (n > 0) {
        const enum err e = buf_append(&k->in, bytes_of(chunk, (size_t)n), 1 << 22);
        assert(e == ERR_OK);
    }
    return true;
}

static bool kit_read(struct appliance_kit *k)
{
    const bool open = kit_pump(k);
    while (k->conn != NULL) {
        uint8_t clear[16384];
        size_t got = 0;
        bool closed = false;
        if (tls_read(k->conn, clear, sizeof clear, &got, &closed) != ERR_OK || closed) {
            return false;
        }
        if (got == 0) {
            break;
        }
        const enum err e = buf_append(&k->in, bytes_of(clear, got), 1 << 22);
        assert(e == ERR_OK);
    }
    return open;
}

/* Registers this client's key as client `name`, assigned to keyring 1. */
static uint8_t kit_new_spki[32];
static void kit_edit_client(void *message)
{
    Ringkeep__ClientPut *m = message;
    m->spki_hash.data = kit_new_spki;
}
static void kit_edit_assign(void *message)
{
    Ringkeep__Assign *m = message;
    m->spki_hash.data = kit_new_spki;
}
static void kit_apply(struct appliance_kit *k)
{
    const enum err e = fixture_apply(&k->f);
    assert(e == ERR_OK);
    fixture_commit(&k->f);
}
KIT_MAYBE static void kit_register(struct appliance_kit *k, const char *name)
{
    sample_no_request(&k->f.sample);
    k->f.sample.edit = kit_edit_client;
    sample_client_put(&k->f.command, &k->f.sample, 9, name);
    kit_apply(k);
    k->f.sample.edit = kit_edit_assign;
    sample_assign(&k->f.command, &k->f.sample, 1, 9);
    kit_apply(k);
}

/* A client with a key of its own at the client door; `known`: registered first. */
KIT_MAYBE static void kit_connect(struct appliance_kit *k, bool known)
{
    char key[128], cert[128], server_key[128], server_cert[128];
    struct tls_context *server = NULL;
    BUF_SCOPED spki = { 0 };
    bool done = false;
    kit_tls_path(k, "c.key", key);
    kit_tls_path(k, "c.crt", cert);
    kit_tls_path(k, "s.key", server_key);
    kit_tls_path(k, "s.crt", server_cert);
    enum err e = x509_make_identity(key, cert, "client");
    assert(e == ERR_OK);
    e = x509_make_identity(server_key, server_cert, "m1");
    assert(e == ERR_OK);
    e = x509_key_spki(key, &spki, kit_new_spki);
    assert(e == ERR_OK);
    if (known) {
        kit_register(k, "kit");
    }
    const struct tls_options there = {
        .server = true, .trust = TLS_TRUST_PINNED, .cert_path = server_cert, .key_path = server_key
    };
    const struct tls_options here = { .trust = TLS_TRUST_PINNED, .cert_path = cert, .key_path = key };
    e = tls_context_open(&there, &server);
    assert(e == ERR_OK);
    server_set_tls(client_door_server(k->a.clients), server);
    e = tls_context_open(&here, &k->tls_context);
    assert(e == ERR_OK);
    e = tls_conn_open(k->tls_context, &k->conn);
    assert(e == ERR_OK);
    kit_pair(k, client_door_server(k->a.clients));
    for (unsigned i = 0; i < 20 && !done; i++) {
        e = tls_handshake(k->conn, &done);
        assert(e == ERR_OK);
        (void)kit_pump(k);
    }
    assert(done);
}

static void kit_send(struct appliance_kit *k, unsigned type, const void *message)
{
    BUF_SCOPED out = { 0 };
    enum err e = message_append(&out, type, ++k->request, message, LIMIT_FRAME_CLIENT);
    assert(e == ERR_OK);
    if (k->conn != NULL) {
        e = tls_write(k->conn, buf_bytes(&out));
        assert(e == ERR_OK);
    } else {
        const ssize_t n = send(k->fd, out.data, out.size, MSG_NOSIGNAL);
        assert(n == (ssize_t)out.size);
    }
}

/* The next frame's message, valid until the next one; NULL: none came, or the end. */
KIT_MAYBE static const void *kit_receive(struct appliance_kit *k, const void *descriptor, unsigned turns)
{
    struct frame frame = { 0 };
    size_t used = 0;
    void *message = NULL;
    for (unsigned i = 0; i < turns; i++) {
        const bool open = kit_read(k);
        enum err e = frame_parse(buf_bytes(&k->in), LIMIT_FRAME_CLIENT, &frame, &used);
        assert(e == ERR_OK);
        if (used > 0) {
            break;
        }
        if (!open) {
            return NULL;
        }
    }
    if (used == 0) {
        return NULL;
    }
    message_drop(&k->arena);
    const enum err e = message_unpack(descriptor, frame.payload, &k->arena, &message);
    assert(e == ERR_OK && (frame.type & FRAME_REPLY) != 0);
    buf_consume(&k->in, used);
    return message;
}

KIT_MAYBE static const Ringkeep__Reply *kit_ask(struct appliance_kit *k, unsigned type, const void *message)
{
    kit_send(k, type, message);
    const Ringkeep__Reply *reply = kit_receive(k, &ringkeep__reply__descriptor, 60);
    assert(reply != NULL);
    return reply;
}

KIT_MAYBE static ProtobufCBinaryData kit_data(const uint8_t *data, size_t size)
{
    ProtobufCBinaryData d = { size, (uint8_t *)(uintptr_t)data };
    return d;
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* `cert expiry`: the one report of certificates that have expired or soon will. It lists the
 * member's own, then the clients', then those stored in keyrings. Loop thread. */
#include "appliance/admin/expiry.h"

#include <endian.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/periodic/stored_certs.h"
#include "base/clock.h"
#include "base/crypt/x509_chain.h"
#include "base/crypt/x509_facts.h"
#include "base/parse.h"
#include "base/utc.h"
#include "proto/stored/kmip_state.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define POLL_MS 5u
#define CLIENT_CHUNK 256u
#define PAGE_ROWS 100u        /* so many of the longest rows fit into a frame */
#define OVERDUE_S (2 * DAY_S) /* a member renews its certificate well before this */

/* A row's position: its part, then a client's hash, or a keyring id and a big-endian handle. */
enum part { PART_OWN, PART_CLIENT, PART_STORED };
#define POSITION (1u + X509_SPKI_HASH)

struct report {
    uint64_t ticket, wait_until_ms;
    admin_cb next;
    bool is_current, full;
    const struct stored_keyring *keyring; /* where admin_expiry_put resumes */
    int64_t now_s, until_s;
    uint8_t after[POSITION];
    unsigned clients; /* examined in this chunk */
    unsigned rows;
};

static void await_pass(struct admin_request *r)
{
    struct report *x = r->state;
    struct stored_certs *s = r->a->stored_certs;
    if (s != NULL && appliance_state_check(r->a, CORE_AUTHORIZED) == ERR_OK) {
        x->is_current = stored_certs_refresh(s, &x->ticket);
        x->keyring = stored_certs_first(s);
        if (!x->is_current && clock_mono_ms(r->a->clock) < x->wait_until_ms) {
            x->keyring = NULL;
            admin_later(r, POLL_MS, await_pass);
            return;
        }
    }
    x->next(r);
}

static struct report *begin(struct admin_request *r, unsigned wait_ms, admin_cb next)
{
    struct report *x = admin_state(r, sizeof *x, NULL);
    if (x != NULL) {
        x->next = next;
        x->wait_until_ms = clock_mono_ms(r->a->clock) + wait_ms;
        x->now_s = (int64_t)clock_wall_s(r->a->clock);
    }
    return x;
}

static const char *date_of(int64_t unix_s, char out[X509_DATE])
{
    (void)utc_format(unix_s < 0 ? 0 : (uint64_t)unix_s, "%Y-%m-%d", out, X509_DATE);
    return out;
}

bool admin_expiry_is_full(struct admin_request *r)
{
    struct report *x = r->state;
    if (!x->full && x->rows > 0 && admin_row_count(r) >= PAGE_ROWS) {
        x->full = true;
        admin_number(r, "more", 1);
    }
    return x->full;
}

/* -- for app show -- */

void admin_expiry_prepare(struct admin_request *r, admin_cb next)
{
    if (begin(r, LIMIT_APP_CERTS_WAIT_MS, next) != NULL) {
        admin_read_barrier(r, await_pass);
    }
}

void admin_expiry_put(struct admin_request *r, const uint8_t keyring_id[ID_SIZE])
{
    struct report *x = r->state;
    const struct stored_cert *first = NULL;
    char date[X509_DATE];
    while (x->keyring != NULL && id_order(x->keyring->id, keyring_id) < 0) {
        x->keyring = x->keyring->next;
    }
    const struct stored_keyring *k = x->keyring;
    if (k == NULL || !id_equal(k->id, keyring_id) || k->lists) {
        return;
    }
    for (size_t i = 0; i < stored_count(k); i++) {
        const struct stored_cert *c = stored_list(k)[i];
        if (first == NULL || (first->is_ca && !c->is_ca) ||
            (first->is_ca == c->is_ca && c->ends_s < first->ends_s)) {
            first = c;
        }
    }
    if (first != NULL) {
        x->rows++;
        admin_text(r, "ends", date_of(first->ends_s, date));
        admin_text(r, "subject", first->subject);
        admin_text(r, "names", first->names);
    }
}

/* -- for app list -- */

/* An application has two certificates during a rotation. */
static bool is_superseded(const struct stored_keyring *k, size_t at)
{
    const struct stored_cert *c = stored_list(k)[at];
    for (size_t i = at + 1; i < stored_count(k); i++) {
        if (strcmp(stored_list(k)[i]->label, c->label) == 0) {
            return true;
        }
    }
    return false;
}

void admin_expiry_list_kmip(struct admin_request *r)
{
    const struct report *x = r->state;
    char date[X509_DATE];
    bool stop = false;
    if (!x->is_current) {
        admin_fail(r, ERR_BUSY, "the member is sealed, or still reading the stored certificates");
        return;
    }
    for (const struct stored_keyring *k = x->keyring; k != NULL && !stop; k = k->next) {
        for (size_t i = 0; i < stored_count(k) && !stop; i++) {
            const struct stored_cert *c = stored_list(k)[i];
            const struct rows_key key = rows_key_number(bytes_of(k->id, ID_SIZE), c->handle);
            if (bytes_start_with(bytes_of_text(c->label), KMIP_CLIENT_LABEL) &&
                admin_find_page(r, rows_key_bytes(&key), &stop) && !is_superseded(k, i)) {
                admin_row_begin(r);
                admin_text(r, "name", c->label + strlen(KMIP_CLIENT_LABEL));
                admin_text(r, "keyrings", k->label);
                admin_text(r, "certificate_ends", date_of(c->ends_s, date));
                admin_hex(r, "client", rows_key_bytes(&key)); /* only a position, for `after` */
                admin_row_end(r);
            }
        }
    }
    admin_done(r);
}

/* -- the report -- */

/* Opens a row unless it belongs to another page. */
static bool begin_row(struct admin_request *r, const uint8_t position[POSITION], const char *kind)
{
    struct report *x = r->state;
    if (memcmp(position, x->after, POSITION) <= 0 || admin_expiry_is_full(r)) {
        return false;
    }
    x->rows++;
    admin_row_begin(r);
    admin_hex(r, "position", bytes_of(position, POSITION));
    admin_text(r, "kind", kind);
    return true;
}

static void put_end(struct admin_request *r, const char *name, int64_t ends_s)
{
    const struct report *x = r->state;
    char date[X509_DATE];
    admin_text(r, "name", name);
    admin_text(r, "ends", date_of(ends_s, date));
    admin_text(r, "state", ends_s < x->now_s ? "expired" : "expiring");
}

static void put_own(struct admin_request *r)
{
    const struct report *x = r->state;
    char ca[SETTINGS_PATH + 64], server[SETTINGS_PATH + 64];
    settings_tls_path(r->a->settings, "ca.crt", ca, sizeof ca);
    settings_tls_path(r->a->settings, "server.crt", server, sizeof server);
    const struct {
        const char *kind, *path;
        int64_t until_s;
        bool is_chain;
    } files[] = { { "ca", ca, x->until_s, false },
                  { "member", server, x->now_s + OVERDUE_S, false },
                  { "https", r->a->settings->rest_certificate, x->until_s, true } };
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        const uint8_t position[POSITION] = { PART_OWN, (uint8_t)(i + 1) };
        int64_t first_s = INT64_MAX, earliest_s = INT64_MAX;
        x509_chain_expiry(files[i].path, &first_s, &earliest_s);
        const int64_t ends_s = files[i].is_chain ? earliest_s : first_s;
        if (ends_s < files[i].until_s && begin_row(r, position, files[i].kind)) {
            put_end(r, files[i].path, ends_s);
            admin_row_end(r);
        }
    }
}

static enum err put_client(void *arg, struct bytes key, const Ringkeep__ClientRow *row)
{
    struct admin_request *r = arg;
    struct report *x = r->state;
    uint8_t position[POSITION] = { PART_CLIENT };
    int64_t ends_s = 0;
    REQUIRE(key.size == X509_SPKI_HASH, ERR_CORRUPT);
    bytes_copy(position + 1, key);
    if (!row->revoked && x509_cert_peek_remaining_s(wire_bytes(row->cert), 0, &ends_s) == ERR_OK &&
        ends_s < x->until_s && begin_row(r, position, "client")) {
        put_end(r, row->name, ends_s);
        admin_row_end(r);
    }
    memcpy(x->after, position, POSITION);
    x->clients++;
    REQUIRE(!x->full && x->clients < CLIENT_CHUNK, ERR_NOTFOUND);
    return ERR_OK;
}

static void put_keyring(struct admin_request *r, const struct stored_keyring *k)
{
    const struct report *x = r->state;
    uint8_t position[POSITION] = { PART_STORED };
    uint64_t handle = 0;
    memcpy(position + 1, k->id, ID_SIZE);
    const int order = memcmp(position, x->after, 1 + ID_SIZE);
    if (order < 0) {
        return;
    }
    if (order == 0) {
        memcpy(&handle, x->after + 1 + ID_SIZE, sizeof handle);
    }
    if ((k->error != ERR_OK || k->lists) && begin_row(r, position, "unread")) {
        admin_text(r, "name", k->label);
        admin_text(r, "ends", "");
        admin_text(r, "state", err_text(k->error == ERR_OK ? ERR_BUSY : k->error));
        admin_row_end(r);
    }
    for (size_t i = stored_position(k, be64toh(handle)); i < stored_count(k) && !x->full; i++) {
        const struct stored_cert *c = stored_list(k)[i];
        handle = htobe64(c->handle);
        memcpy(position + 1 + ID_SIZE, &handle, sizeof handle);
        if (c->ends_s < x->until_s && begin_row(r, position, "stored")) {
            put_end(r, k->label, c->ends_s);
            admin_text(r, "label", c->label);
            admin_text(r, "subject", c->subject);
            admin_text(r, "names", c->names);
            admin_hex(r, "object", bytes_of(c->object_id, ID_SIZE));
            admin_row_end(r);
        }
    }
}

static void put_stored(struct admin_request *r)
{
    const struct report *x = r->state;
    if (!x->is_current) {
        admin_fail(r, ERR_BUSY,
                   "the member is still reading the stored certificates: repeat the command");
        return;
    }
    for (const struct stored_keyring *k = x->keyring; k != NULL && !x->full; k = k->next) {
        put_keyring(r, k);
    }
    admin_done(r);
}

static void put_clients(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct report *x = r->state;
    uint8_t from[X509_SPKI_HASH] = { 0 };
    x->clients = 0;
    if (x->after[0] == PART_CLIENT) {
        memcpy(from, x->after + 1, sizeof from);
    }
    if (x->after[0] <= PART_CLIENT &&
        (!admin_view(r, &view, NULL) ||
         !admin_require(r, query_each_client_from(view, bytes_of(NULL, 0),
                                                  bytes_of(from, sizeof from), put_client, r)))) {
        return;
    }
    if (x->full) {
        admin_done(r);
    } else {
        admin_later(r, 0, x->clients == CLIENT_CHUNK ? put_clients : await_pass);
    }
}

void admin_cert_expiry(struct admin_request *r)
{
    const char *text = admin_argument(r, "ending");
    uint64_t days = LIMIT_EXPIRING_DAYS;
    if (text != NULL && (!decimal_parse(text, X509_DAYS_MAX, &days) || days == 0)) {
        admin_fail(r, ERR_USAGE, "ending must be a number of days, such as 30");
        return;
    }
    struct report *x = begin(r, LIMIT_EXPIRY_WAIT_MS, put_stored);
    if (x == NULL) {
        return;
    }
    x->until_s = x->now_s + (int64_t)days * DAY_S;
    if (admin_find_after(r, x->after, POSITION).data[0] == PART_STORED) {
        x->ticket = 1; /* the first page has waited for a new pass, so any will do */
    }
    admin_number(r, "days", days);
    put_own(r);
    admin_read_barrier(r, put_clients);
}

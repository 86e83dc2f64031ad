/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, registers and describes the console's client. */
#include "appliance/console/identity.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "appliance/command/find.h"
#include "base/file.h"
#include "base/syserr.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* Describes the console's client as JSON. First generates its key, if missing or revoked. */
static enum err describe(const struct appliance *a, const char *keyring, json_t **out)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    BUF_SCOPED spki = { 0 };
    char key[CONSOLE_PATH], certificate[CONSOLE_PATH];
    uint8_t hash[X509_SPKI_HASH], id[ID_SIZE];
    TRY(file_make_directory(console_identity_path(a, "", key), 0700, NULL));
    (void)console_identity_path(a, "client.key", key);
    (void)console_identity_path(a, "client.crt", certificate);
    TRY(store_view_open(a->store, &view));
    const bool known = console_identity_row(a, view, hash, &row) == ERR_OK;
    if (known && row->revoked) {
        (void)unlink(certificate);
        (void)unlink(key);
    }
    TRY(x509_make_identity(key, certificate, "console"));
    TRY(x509_key_spki(key, &spki, hash));
    const bool valid = known && !row->revoked &&
                       x509_cert_is_current(wire_bytes(row->cert), clock_wall_s(a->clock));
    *out =
        json_pack("{so so so sb}", "client", json_sprintf(CONSOLE_CLIENT_NAME, a->settings->name),
                  "client_hash", console_hex_of(bytes_of(hash, sizeof hash)), "spki",
                  console_hex_of(buf_bytes(&spki)), "registered", valid);
    if (keyring[0] == '\0') {
        return ERR_OK;
    }
    if (!admin_find_is_keyring(view, keyring, id)) {
        return ERR_NOTFOUND;
    }
    console_put(*out, "keyring_id", console_hex_of(bytes_of(id, ID_SIZE)));
    console_put(*out, "assigned", json_boolean(query_assigned(view, hash, id) == ERR_OK));
    return ERR_OK;
}

/* Puts the client's description into t->held. On error, fails the task and returns false. */
static bool load(struct console_task *t)
{
    if (!console_permits(t, "console login")) {
        return false;
    }
    const enum err e = describe(t->c->a, console_text(t->in, "keyring"), &t->held);
    if (e == ERR_NOTFOUND) {
        console_fail(t, e, "keyring", "no such keyring: see ringkeep keyring list");
    } else if (e != ERR_OK) {
        console_fail(t, e, NULL, syserr_text(e));
    }
    return e == ERR_OK;
}

void console_keys_state(struct console_task *t)
{
    if (load(t)) {
        console_reply(t, json_incref(t->held));
    }
}

static void on_registered(struct console_task *t, json_t *result)
{
    (void)result;
    console_put(t->held, "registered", json_true());
    console_reply(t, json_incref(t->held));
}

void console_keys_register(struct console_task *t)
{
    if (load(t)) {
        console_call(t, "client register",
                     json_pack("{ss ss sO*}", "name", console_text(t->held, "client"), "spki",
                               console_text(t->held, "spki"), "logins",
                               json_object_get(t->in, "logins")),
                     on_registered);
    }
}

static enum err update_file(const struct appliance *a, const json_t *file)
{
    BUF_SCOPED wanted = { 0 };
    BUF_SCOPED present = { 0 };
    char path[CONSOLE_PATH];
    FD_SCOPED fd =
        open(console_identity_path(a, console_text(file, "name"), path), O_RDONLY | O_CLOEXEC);
    TRY(console_hex(file, "data", &wanted));
    if (fd >= 0 && buf_read(&present, fd, LIMIT_FRAME_ADMIN) == ERR_OK &&
        bytes_equal(buf_bytes(&present), buf_bytes(&wanted))) {
        return ERR_OK;
    }
    return file_replace(path, buf_bytes(&wanted), 0600);
}

enum err console_identity_refresh(const struct appliance *a, json_t *challenge)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    BUF_SCOPED ca = { 0 };
    uint8_t hash[X509_SPKI_HASH];
    char path[CONSOLE_PATH];
    TRY(store_view_open(a->store, &view));
    if (console_identity_row(a, view, hash, &row) != ERR_OK || row->revoked) {
        return ERR_ROLE;
    }
    settings_tls_path(a->settings, "ca.crt", path, sizeof path);
    TRY(x509_cert_read(path, &ca));
    console_put(challenge, "certificate", console_hex_of(wire_bytes(row->cert)));
    console_put(challenge, "ca", console_hex_of(buf_bytes(&ca)));
    console_put(challenge, "cluster_id", json_string(console_text(challenge, "cluster")));
    console_put(challenge, "rows", json_pack("[{ss}]", "address", a->settings->client));
    json_auto_t *files = console_bundle(challenge, CONSOLE_OWN_CLIENT);
    for (size_t i = 0; i < json_array_size(files); i++) {
        TRY(update_file(a, json_array_get(files, i)));
    }
    REQUIRE(files != NULL, ERR_SEALED);
    return ERR_OK;
}

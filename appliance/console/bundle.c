/* SPDX-License-Identifier: Apache-2.0 */
/* Registers a client whose key the browser made, and returns the other files of its directory. */
#include <stdio.h>

#include "appliance/console/internal.h"
#include "proto/client_files.h"

static enum err add_file(json_t *files, const char *name, int mode, struct bytes content)
{
    json_t *file =
        json_pack("{ss si so}", "name", name, "mode", mode, "data", console_hex_of(content));
    REQUIRE(json_array_append_new(files, file) == 0, ERR_NOMEM);
    return ERR_OK;
}

static enum err add_certificate(json_t *files,
                                const char *name,
                                const json_t *from,
                                const char *field)
{
    BUF_SCOPED der = { 0 };
    BUF_SCOPED pem = { 0 };
    TRY(console_hex(from, field, &der));
    TRY(x509_cert_pem(buf_bytes(&der), &pem));
    return add_file(files, name, 0644, buf_bytes(&pem));
}

static enum err add_pins(json_t *files, const json_t *from)
{
    BUF_SCOPED login_key = { 0 };
    BUF_SCOPED identities = { 0 };
    struct envelope_pinned pins;
    uint8_t content[CLIENT_PINS_MAX];
    TRY(console_hex(from, "login_key", &login_key));
    TRY(console_hex(from, "identities", &identities));
    TRY(client_pins_first(buf_bytes(&login_key), buf_bytes(&identities), &pins));
    return add_file(files, "login.state", 0600,
                    bytes_of(content, client_pins_encode(&pins, content)));
}

static enum err add_config(json_t *files, const json_t *from, enum console_client_kind kind)
{
    const json_t *members = json_object_get(from, "rows");
    BUF_SCOPED text = { 0 };
    uint8_t cluster_id[ID_SIZE];
    char head[CLIENT_CONFIG_HEAD], sections[3 * CLIENT_CONFIG_HEAD];
    TRY(hex_to(console_text(from, "cluster_id"), cluster_id, ID_SIZE));
    client_config_head(cluster_id, false, head);
    const char *cluster = strstr(head, "\n[cluster]");
    if (cluster == NULL) {
        return ERR_MALFORMED;
    }
    /* Each console action is a new process. At one member, it sees what the last one wrote. */
    (void)snprintf(sections, sizeof sections, "%.*s%s%s%s", (int)(cluster - head), head,
                   kind == CONSOLE_APPLICATION ? "role = cu\nrelogin = yes\n" : "", cluster,
                   kind == CONSOLE_OWN_CLIENT ? "discovery = no\n" : "");
    TRY(buf_append(&text, bytes_of_text(sections), LIMIT_FRAME_ADMIN));
    for (size_t i = 0; i < json_array_size(members); i++) {
        const char *address = console_text(json_array_get(members, i), "address");
        if (strchr(address, ':') == NULL || strpbrk(address, "\r\n# ") != NULL) {
            continue;
        }
        TRY(buf_append(&text, bytes_of_text("member = "), LIMIT_FRAME_ADMIN));
        TRY(buf_append(&text, bytes_of_text(address), LIMIT_FRAME_ADMIN));
        TRY(buf_append(&text, bytes_of_text("\n"), LIMIT_FRAME_ADMIN));
    }
    return add_file(files, "ringkeep.conf", 0644, buf_bytes(&text));
}

json_t *console_bundle(const json_t *registration, enum console_client_kind kind)
{
    json_auto_t *files = json_array();
    const bool complete =
        add_certificate(files, "client.crt", registration, "certificate") == ERR_OK &&
        add_certificate(files, "ca.crt", registration, "ca") == ERR_OK &&
        add_pins(files, registration) == ERR_OK && add_config(files, registration, kind) == ERR_OK;
    if (!complete) {
        return NULL;
    }
    return json_incref(files);
}

static void on_registered(struct console_task *t, json_t *result)
{
    enum console_client_kind kind = CONSOLE_CLIENT;
    if (strcmp(t->command, "client register") != 0) {
        kind = CONSOLE_APPLICATION;
    }
    if (json_object_set_new(result, "files", console_bundle(result, kind)) != 0) {
        console_fail(
            t, ERR_PROTOCOL, NULL,
            "the client is registered, but its files could not be made: repeat the action");
        return;
    }
    console_reply(t, json_incref(result));
}

void console_client(struct console_task *t)
{
    console_call(t, "client register", json_incref(t->in), on_registered);
}

void console_app(struct console_task *t)
{
    (void)json_object_set_new(t->in, "role", json_string("cu"));
    console_call(t, "app add", json_incref(t->in), on_registered);
}

void console_app_rotate(struct console_task *t)
{
    console_call(t, "app rotate", json_incref(t->in), on_registered);
}

void console_app_replace(struct console_task *t)
{
    console_call(t, "app replace", json_incref(t->in), on_registered);
}

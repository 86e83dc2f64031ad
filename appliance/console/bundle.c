/* SPDX-License-Identifier: Apache-2.0 */
/* Registers a client whose key the browser made, and returns the other files of its directory. */
#include <stdlib.h>

#include "appliance/console/internal.h"
#include "proto/client_files.h"

static enum err add_file(json_t *files, const char *name, int mode, struct bytes content)
{
    char *hex = malloc(2 * content.size + 1);
    json_t *file = hex == NULL ? NULL
                               : json_pack("{ss si ss}", "name", name, "mode", mode, "data",
                                           hex_from(content, hex));
    free(hex);
    return json_array_append_new(files, file) == 0 ? ERR_OK : ERR_NOMEM;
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

static enum err add_config(json_t *files, const json_t *from)
{
    const json_t *members = json_object_get(from, "rows");
    BUF_SCOPED text = { 0 };
    uint8_t cluster_id[ID_SIZE];
    char head[CLIENT_CONFIG_HEAD];
    TRY(hex_to(console_text(from, "cluster_id"), cluster_id, ID_SIZE));
    client_config_head(cluster_id, false, head);
    TRY(buf_append(&text, bytes_of_text(head), LIMIT_FRAME_ADMIN));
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

json_t *console_bundle(const json_t *registration)
{
    json_auto_t *files = json_array();
    const bool complete =
        add_certificate(files, "client.crt", registration, "certificate") == ERR_OK &&
        add_certificate(files, "ca.crt", registration, "ca") == ERR_OK &&
        add_pins(files, registration) == ERR_OK && add_config(files, registration) == ERR_OK;
    return complete ? json_incref(files) : NULL;
}

static void on_registered(struct console_task *t, json_t *result)
{
    if (json_object_set_new(result, "files", console_bundle(result)) != 0) {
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

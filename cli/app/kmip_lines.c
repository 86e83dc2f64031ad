/* SPDX-License-Identifier: Apache-2.0 */
/* The settings that connect a program to the KMIP gateways. */
#include <stdlib.h>

#include "base/address.h"
#include "cli/app/kmip.h"

#define SYSTEM_CAS "/etc/ssl/certs/ca-certificates.crt"
/* One of the formats below would interpret each. */
#define SPECIAL "\"'\\$#;%"

enum fetching { MAY_FETCH, FETCHES, NEVER_FETCHES };

/* In a text, @N is the application's name, @C its certificate, @K its key, @B the file with both,
 * and @T the CAs to trust. @A is the first gateway's address, @H its host and @P its port. @L lists
 * the hosts of all gateways with that port. `comment` begins a comment, and is NULL for a format
 * without any. */
static const struct program {
    const char *name;
    enum fetching fetching;
    const char *comment, *heading, *text;
} programs[] = {
    { "pykmip", MAY_FETCH, "# ",
      "For PyKMIP; --program gives the lines for mysql, mongodb, pg_tde, ceph, barbican or "
      "openbao:",
      "from kmip.pie.client import ProxyKmipClient\n"
      "kmip = ProxyKmipClient(\"@L\", @P, cert=\"@C\", key=\"@K\", ca=\"@T\")" },
    { "mysql", FETCHES, NULL,
      "For Percona Server for MySQL, as component_keyring_kmip.cnf. A component that lacks the "
      "two tls_ options does not verify the gateway, and needs a trusted network.",
      "{\n"
      "  \"server_addr\": \"@H\",\n"
      "  \"server_port\": \"@P\",\n"
      "  \"client_ca\": \"@C\",\n"
      "  \"client_key\": \"@K\",\n"
      "  \"server_ca\": \"@T\",\n"
      "  \"tls_peer_verification\": true,\n"
      "  \"tls_hostname_verification\": true\n"
      "}" },
    { "mongodb", FETCHES, "# ", "For mongod.conf:",
      "security:\n"
      "  enableEncryption: true\n"
      "  kmip:\n"
      "    serverName: \"@L\"\n"
      "    port: @P\n"
      "    clientCertificateFile: \"@B\"\n"
      "    serverCAFile: \"@T\"" },
    { "pg_tde", FETCHES, "-- ",
      "For PostgreSQL with pg_tde, which does not verify the gateway, and needs a trusted network:",
      "SELECT pg_tde_add_global_key_provider_kmip(provider_name => '@N',\n"
      "    kmip_host => '@H', kmip_port => @P,\n"
      "    kmip_cert_path => '@C',\n"
      "    kmip_key_path => '@K',\n"
      "    kmip_ca_path => '@T');" },
    { "ceph", FETCHES, "# ", "For the RGW's section of ceph.conf:",
      "rgw_crypt_s3_kms_backend = kmip\n"
      "rgw_crypt_kmip_addr = @A\n"
      "rgw_crypt_kmip_ca_path = @T\n"
      "rgw_crypt_kmip_client_cert = @C\n"
      "rgw_crypt_kmip_client_key = @K" },
    { "barbican", FETCHES, "# ",
      "For barbican.conf; Barbican requires the mode 0400 for its keyfile:",
      "[secretstore]\n"
      "enabled_secretstore_plugins = kmip_plugin\n"
      "[kmip_plugin]\n"
      "host = @L\n"
      "port = @P\n"
      "ca_certs = @T\n"
      "certfile = @C\n"
      "keyfile = @K" },
    { "openbao", NEVER_FETCHES, "# ",
      "For OpenBao, with the identifier of an active AES key that this application has created:",
      "seal \"kmip\" {\n"
      "  endpoint    = \"@A\"\n"
      "  kms_key_id  = \"IDENTIFIER\"\n"
      "  encrypt_alg = \"AES_GCM\"\n"
      "  ca_cert     = \"@T\"\n"
      "  client_cert = \"@C\"\n"
      "  client_key  = \"@K\"\n"
      "}" },
};

static const struct program *program_of(const json_t *reply)
{
    const char *name = format_field(reply, "program");
    for (size_t i = 0; i < sizeof programs / sizeof programs[0]; i++) {
        if (name[0] == '\0' || strcmp(name, programs[i].name) == 0) {
            return &programs[i];
        }
    }
    return NULL;
}

enum err app_kmip_lines_fetches(struct cli *s, const json_t *reply, bool *out)
{
    const struct program *p = program_of(reply);
    REQUIRE(p == NULL || p->fetching != MAY_FETCH,
            cli_error(s, ERR_USAGE,
                      "add --fetch-keys if the client ever reads its keys, as a database does at "
                      "its start and a backup server at a restore; with --no-fetch-keys, the keys "
                      "that it creates can never be fetched"));
    *out = p != NULL && p->fetching == FETCHES;
    return ERR_OK;
}

enum err app_kmip_lines_check(struct cli *s, const json_t *reply, const char *directory)
{
    const struct program *p = program_of(reply);
    REQUIRE(p != NULL, cli_error(s, ERR_USAGE,
                                 "with --kmip, --program takes pykmip, mysql, mongodb, pg_tde, "
                                 "ceph, barbican or openbao"));
    REQUIRE(
        p->fetching != FETCHES || json_is_true(json_object_get(reply, "fetch_keys")),
        cli_error(s, ERR_USAGE,
                  "%s cannot work unless its keys leave the HSM; add --fetch-keys to allow that",
                  p->name));
    REQUIRE(strpbrk(directory, SPECIAL) == NULL,
            cli_error(s, ERR_USAGE,
                      "programs' settings cannot name %s; give --out a path without any of %s",
                      directory, SPECIAL));
    return ERR_OK;
}

struct server {
    const char *address;
    char host[LIMIT_ADDRESS];
    unsigned port;
};

/* A balancer's address takes the place of the gateways'. */
static bool server_at(const json_t *reply, size_t i, struct server *out)
{
    out->address = format_field(reply, "address");
    if (out->address[0] == '\0') {
        out->address = json_string_value(json_array_get(json_object_get(reply, "gateways"), i));
    } else if (i > 0) {
        return false;
    }
    return out->address != NULL &&
           address_split(out->address, out->host, sizeof out->host, &out->port) == ERR_OK;
}

static void put_hosts(FILE *out, const json_t *reply, const struct server *first)
{
    struct server other;
    (void)fputs(first->host, out);
    for (size_t i = 1; server_at(reply, i, &other); i++) {
        if (other.port == first->port) {
            (void)fprintf(out, ",%s", other.host);
        }
    }
}

static void put_field(FILE *out, const json_t *reply, const char *directory, char letter)
{
    struct server first = { .address = "" };
    char ca[CLI_PATH];
    (void)server_at(reply, 0, &first);
    switch (letter) {
        case 'N': (void)fputs(format_field(reply, "name"), out); break;
        case 'C': (void)fprintf(out, "%s/client.crt", directory); break;
        case 'K': (void)fprintf(out, "%s/client.key", directory); break;
        case 'B': (void)fprintf(out, "%s/client.pem", directory); break;
        case 'T': (void)fputs(app_has_file(directory, "ca.crt", ca) ? ca : SYSTEM_CAS, out); break;
        case 'A': (void)fputs(first.address, out); break;
        case 'H': (void)fputs(first.host, out); break;
        case 'P': (void)fprintf(out, "%u", first.port); break;
        default: put_hosts(out, reply, &first);
    }
}

static void put_notes(FILE *out,
                      const json_t *reply,
                      const char *directory,
                      const struct program *p)
{
    struct server first = { .address = "" }, other;
    const char *comment = p->comment != NULL ? p->comment : "";
    char path[CLI_PATH];
    (void)server_at(reply, 0, &first);
    for (size_t i = 1; server_at(reply, i, &other); i++) {
        if (strstr(p->text, "@L") == NULL || other.port != first.port) {
            (void)fprintf(out,
                          "%sThese lines cannot also name the gateway %s; to use both, give a "
                          "balancer's --address.\n",
                          comment, other.address);
        }
    }
    if (app_has_file(directory, "client.crt", path) &&
        !app_has_file(directory, "client.key", path)) {
        (void)fprintf(
            out,
            "%sThe application has its own key; name that in place of client.key, or with "
            "the certificate in place of client.pem.\n",
            comment);
    }
    (void)fprintf(out, "%s%s\n", comment, p->heading);
}

static void put_text(FILE *out, const json_t *reply, const char *directory, const struct program *p)
{
    for (const char *c = p->text; *c != '\0'; c++) {
        if (*c == '@') {
            put_field(out, reply, directory, *++c);
        } else {
            (void)fputc(*c, out);
        }
    }
    (void)fputc('\n', out);
}

/* Appends the lines that `put` writes to the reply's array of that name. */
static enum err add_lines(json_t *reply,
                          const char *name,
                          const char *directory,
                          void (*put)(FILE *, const json_t *, const char *, const struct program *))
{
    char *text = NULL;
    size_t size = 0;
    if (json_object_get(reply, name) == NULL) {
        REQUIRE(json_object_set_new(reply, name, json_array()) == 0, ERR_NOMEM);
    }
    FILE *out = open_memstream(&text, &size);
    REQUIRE(out != NULL, ERR_NOMEM);
    put(out, reply, directory, program_of(reply));
    bool good = fclose(out) == 0;
    for (char *rest = text; good && rest != NULL && *rest != '\0';) {
        json_t *line = json_string(strsep(&rest, "\n"));
        good = json_array_append_new(json_object_get(reply, name), line) == 0;
    }
    free(text);
    return good ? ERR_OK : ERR_NOMEM;
}

enum err app_kmip_lines_add(json_t *reply, const char *directory)
{
    const struct program *p = program_of(reply);
    REQUIRE(p != NULL, ERR_USAGE);
    const char *notes = p->comment != NULL ? "lines" : "notes";
    TRY(add_lines(reply, notes, directory, put_notes));
    return add_lines(reply, "lines", directory, put_text);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* `ped show` and `ped present`. A holder reads only text that a known core has signed, and the
 * share is encrypted for that text's request alone. */
#include <bsd/readpassphrase.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "cli/format.h"
#include "cli/ped/ped.h"

static enum err verify(struct cli *s, struct bytes encoded, struct ped_request *out)
{
    char id[2 * ID_SIZE + 1];
    TRY(crypt_init());
    if (ped_request_decode(encoded, out) != ERR_OK) {
        return cli_error(s, ERR_BAD_TAG,
                         "the request was altered after the core signed it; no share was sent: "
                         "tell the requester");
    }
    REQUIRE(strcasecmp(hex_from(bytes_of(out->head.id, ID_SIZE), id), s->argument[0]) == 0,
            cli_error(s, ERR_IDENTITY,
                      "this is request %s, not the one that you named; no share was sent: "
                      "check the ID with the requester",
                      id));
    return ERR_OK;
}

static enum err fetch(struct cli *s, struct cli_reply *r, struct ped_request *out)
{
    const struct cli_ask ask = { .command = command_admin("ped show"),
                                 .argument = s->argument,
                                 .argument_count = 1 };
    TRY(ped_query(s, &ask, r));
    return verify(s, admin_socket_data(r, "signed"), out);
}

static enum err read_saved(struct cli *s, struct ped_request *out)
{
    BUF_SCOPED text = { 0 };
    uint8_t encoded[sizeof *out];
    TRY(cli_file_text(s, s->options.in, LIMIT_PED_FILE, &text));
    json_t *object = json_loads((const char *)text.data, 0, NULL);
    const char *hex = json_string_value(json_object_get(object, "signed"));
    const size_t size = hex != NULL ? strlen(hex) / 2 : 0;
    const bool read = size > 0 && size <= sizeof encoded && hex_to(hex, encoded, size) == ERR_OK;
    json_decref(object);
    REQUIRE(read,
            cli_error(s, ERR_USAGE, "%s holds no request: save the JSON reply of ped show there",
                      s->options.in));
    return verify(s, bytes_of(encoded, size), out);
}

enum err cli_ped_show(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct ped_request request;
    if (s->seals) {
        return admin_command_run(s);
    }
    TRY(fetch(s, &r, &request));
    output_text(s, "%s\n", request.text);
    return ped_output(s, &r);
}

/* The core must be pinned or named by --core. Trust on first use could leak the share. */
static enum err check_core(struct cli *s, const struct ped_request_head *h, const char *shown)
{
    const char *given = s->options.core;
    const size_t words = strcspn(shown, " ");
    uint8_t known[32];
    if (given != NULL) {
        const bool same = strcasecmp(given, shown) == 0 ||
                          (strlen(given) == words && strncasecmp(given, shown, words) == 0);
        REQUIRE(same, cli_error(s, ERR_IDENTITY,
                                "the request comes from another core than --core names; no share "
                                "was sent: tell the requester"));
        return ERR_OK;
    }
    REQUIRE(known_cores_has(s, h->core_id, known) && memcmp(known, h->core_key, sizeof known) == 0,
            cli_error(s, ERR_IDENTITY,
                      "the request comes from a core that you have not pinned: add --core "
                      "with the fingerprint recorded at that member's setup"));
    return ERR_OK;
}

static enum err confirm(struct cli *s, const struct ped_request *request)
{
    char shown[FINGERPRINT_TEXT], answer[16] = "";
    format_fingerprint(request->head.core_key, shown);
    TRY(check_core(s, &request->head, shown));
    (void)fprintf(s->err, "%sCore: %s\n", request->text, shown);
    if (s->options.yes) {
        return ERR_OK;
    }
    if (readpassphrase("Send your share? [yes/no]: ", answer, sizeof answer,
                       RPP_ECHO_ON | RPP_REQUIRE_TTY) == NULL) {
        return cli_error(s, ERR_USAGE,
                         "no terminal for confirmation: read the request above, then add --yes");
    }
    REQUIRE(strcasecmp(answer, "yes") == 0,
            cli_error(s, ERR_REFUSED, "canceled; nothing was done"));
    return ERR_OK;
}

static enum err make_answer(struct cli *s,
                            const struct ped_request *request,
                            struct ped_answer *out)
{
    SECRET_SCOPED private_key = { 0 };
    SECRET_SCOPED share = { 0 };
    struct ped_key_file file;
    TRY(ped_key_read(s, s->options.holder_key, &file));
    const unsigned holder = ped_quorum_find(&request->quorum, file.key);
    if (holder == request->quorum.count) {
        return cli_error(s, ERR_PED_HOLDER,
                         "this key of %s was removed from the quorum, or never enrolled: see "
                         "ringkeep ped holders",
                         file.name);
    }
    TRY(confirm(s, request));
    TRY(ped_key_open(s, &file, &private_key));
    TRY(secret_alloc(&share, CRYPT_KEY));
    if (ped_share_open(&request->quorum, holder, private_key.data, share.data) != ERR_OK) {
        return cli_error(
            s, ERR_BAD_TAG,
            "the quorum was altered after its enrollment; no share was sent: tell the requester");
    }
    return ped_answer_seal(request, private_key.data, share.data, out);
}

enum err cli_ped_present(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct ped_request request = { 0 };
    struct ped_answer answer;
    if (s->options.holder_key == NULL) {
        return cli_error(s, ERR_USAGE,
                         "give your key with --holder-key FILE, on your own machine; --member "
                         "reaches the member from there");
    }
    if (s->options.in != NULL) {
        TRY(read_saved(s, &request));
    } else {
        TRY(fetch(s, &r, &request));
    }
    TRY(make_answer(s, &request, &answer));
    const struct cli_ask ask = { .command = command_admin("ped present"),
                                 .argument = s->argument,
                                 .argument_count = 1,
                                 .extra = { { "answer", bytes_of(&answer, sizeof answer), NULL } },
                                 .extra_count = 1 };
    TRY(admin_command_ask(s, &ask, &r));
    return output_reply(s, &r);
}

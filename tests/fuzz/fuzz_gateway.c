/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the gateway's parsers, each with the same input: request JSON (compared with jansson),
 * base64, durations, routes, policies, JWTs, key sets, certificates and HTTP responses. */
#include "base/crypt/base64.h"
#include "base/crypt/crypt.h"
#include "gateway/auth/claims.h"
#include "gateway/auth/constraints.h"
#include "gateway/auth/networks.h"
#include "gateway/auth/tables.h"
#include "gateway/copy/internal.h"
#include "gateway/transit/transit.h"
#include "http/fetch.h"
#include "http/jwt.h"
#include "http/limits.h"
#include "tests/fuzz/fuzz.h"

static void read_every_field(struct fields *f)
{
    for (enum field which = 0; which < FIELD_COUNT; which++) {
        BUF_SCOPED out = { 0 };
        fields_base64(f, which, &out);
        (void)fields_versioned(f, which, which == FIELD_SIGNATURE, &out);
        (void)fields_flag(f, which);
        (void)fields_number(f, which);
        (void)fields_choice(f, which);
        fuzz_must(fields_duration(f, which) <= UINT32_MAX, "a duration is bounded");
    }
}

static void try_route(const struct route *route, struct bytes input, const json_t *tree)
{
    struct http_request request = { .body = (uint8_t *)(uintptr_t)input.data,
                                    .body_size = input.size };
    struct call call = { .request = &request, .route = route };
    const enum err e = transit_read_fields(&call);
    struct fields outer = call.fields, inner;
    json_decref(call.warnings);
    buf_drop(&call.out.text);
    if (e != ERR_OK) {
        return;
    }
    struct bytes rest = outer.value[FIELD_BATCH_INPUT];
    const size_t count = fields_count(rest);
    fuzz_must(tree == NULL || fields_rule(&outer, FIELD_BATCH_INPUT)->kind == AS_END ||
                  count == json_array_size(json_object_get(tree, "batch_input")),
              "both parsers see the same batch");
    read_every_field(&outer);
    for (size_t i = 0; i < count && fields_next(&rest, outer.rules, &inner); i++) {
        read_every_field(&inner);
    }
}

static void try_request(struct bytes input)
{
    struct fields none;
    json_error_t error;
    json_auto_t *tree = json_loadb((const char *)input.data, input.size, JSON_ALLOW_NUL, &error);
    if (!fields_parse(input, NULL, &none)) {
        return;
    }
    if (input.size > 0 && input.data[0] == '{') {
        fuzz_must(tree != NULL || json_error_code(&error) == json_error_numeric_overflow ||
                      json_error_code(&error) == json_error_null_byte_in_key,
                  "only JSON is accepted");
    }
    for (const struct route *route = transit_routes; route->pattern != NULL; route++) {
        try_route(route, input, tree);
    }
}

static void try_path_and_policy(const char *text)
{
    static const struct gateway_mount_config config = { .name = "transit" };
    static const struct gateway_config settings = { .transit_mounts = 1 };
    static struct gateway gateway = { .config = &settings,
                                      .mounts = { { .config = &config } },
                                      .mount_count = 1 };
    static struct api api = { .gateway = &gateway };
    struct http_request request = { .method = HTTP_METHOD_PUT, .path = text, .query = "" };
    struct call call = { .api = &api, .request = &request };
    struct acl acl = { 0 };
    struct acl_error error;
    fuzz_must((route_find(&call) == ERR_OK) == (call.status == 0),
              "a path has a route or an error");
    if (acl_add(&acl, text, &error) == ERR_OK) {
        fuzz_must(acl_capabilities(&acl, "transit/keys/a", true) <= ACL_DENY,
                  "deny excludes the rest");
    }
    acl_drop(&acl);
    if (acl_add_denials(&acl, text, &error) == ERR_OK) {
        fuzz_must((acl_capabilities(&acl, "transit/keys/a", true) & ACL_ALL) == 0,
                  "denials grant nothing");
    }
    (void)copy_policy_concerns(text, "teams/a/transit");
    (void)glob_matches(text, bytes_of_text("a.example"));
    acl_drop(&acl);
    buf_drop(&call.out.text);
}

/* Takes the input as a policy, and then as a body under a fixed policy. */
static void try_constraints(const char *text)
{
    json_auto_t *mounts = json_pack("[s]", "transit");
    json_auto_t *warnings = json_array();
    struct acl acl = { 0 };
    struct acl_error error;
    struct fields fields;
    if (acl_judge(text, mounts, warnings, &error) == ERR_OK) {
        fuzz_must(acl_add(&acl, text, &error) == ERR_OK, "an accepted policy loads");
        const json_t *set = acl_decide(&acl, "transit/keys/a", false).constraints;
        fuzz_must(constraints_unsupported(set, true) == NULL, "accepted rules are enforced");
        (void)constraints_check_parameters(set, bytes_of_text("{\"a\":\"bc\",\"b\":[1]}"));
    }
    acl_drop(&acl);
    fuzz_must(acl_add(&acl, "path a { denied_parameters { batch_input = [] x = [\"*y\"] } }",
                      &error) == ERR_OK,
              "a policy");
    const json_t *denied = acl_decide(&acl, "a", false).constraints;
    if (fields_parse(bytes_of_text(text), transit_routes[0].fields, &fields) &&
        constraints_check_parameters(denied, bytes_of_text(text)) == NULL) {
        fuzz_must(fields.value[FIELD_BATCH_INPUT].size == 0, "no handler sees a denied field");
    }
    acl_drop(&acl);
}

/* Also signs the input, so that the claims are reached. */
static void try_jwt(struct bytes input)
{
    static const uint8_t seed[32] = { 1 };
    JWT_KEYS_SCOPED keys = { .count = 0 };
    json_auto_t *claims = NULL;
    struct writer set = { 0 }, token = { 0 };
    uint8_t point[32], signature[64];
    char text[BASE64_SIZE(32)];
    const char *why = NULL;
    fuzz_must(crypt_init() == ERR_OK && ed25519_public(seed, point) == ERR_OK, "a key");
    writer_format(&set, "{\"keys\":[{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"%s\"}]}",
                  base64url_from(bytes_of(point, 32), text));
    fuzz_must(jwt_keys_add_jwks(&keys, buf_bytes(&set.text), &why) == ERR_OK, "a key set");
    fuzz_must(jwt_verify(&keys, input, NULL, 1000, &claims, &why) != ERR_OK, "no forgery");
    writer_text(&token, "eyJhbGciOiJFZERTQSJ9.");
    writer_base64(&token, input, true);
    fuzz_must(ed25519_sign(seed, buf_bytes(&token.text), signature) == ERR_OK, "a signature");
    writer_text(&token, ".");
    writer_base64(&token, bytes_of(signature, 64), true);
    if (jwt_verify(&keys, buf_bytes(&token.text), "i", 1000, &claims, &why) == ERR_OK) {
        fuzz_must(json_number_value(json_object_get(claims, "exp")) > 1000 - LIMIT_JWT_SKEW_S,
                  "no expired token");
        (void)jwt_has_audience(claims, "a");
    }
    (void)!jwt_keys_add_jwks(&keys, input, &why);
    (void)!jwt_keys_add_pem(&keys, input, &why);
    buf_drop(&set.text);
    buf_drop(&token.text);
}

static void try_issuer(struct bytes input, const char *text)
{
    struct fetch f = { .url = text, .status = 200 }, refused = { .url = text, .status = 403 };
    json_auto_t *result = fetch_parse(&f, input);
    fuzz_must(result == NULL ? f.problem[0] != '\0' : json_is_object(result),
              "a result or a cause");
    fuzz_must(fetch_parse(&refused, input) == NULL && refused.problem[0] != '\0',
              "no result after a failure");
    fuzz_must(!fetch_accepts_url(text) || strpbrk(text, "\r\n\"") == NULL, "a URL is one value");
    json_decref(jwt_peek(text, JWT_HEADER));
    json_decref(jwt_peek(text, JWT_CLAIMS));
}

static void try_role(const char *text)
{
    struct call call = { .status = 0 };
    json_auto_t *given = json_loads(text, 0, NULL);
    json_auto_t *role = json_object();
    (void)!settings_apply(&call, jwt_settings, given, role);
    const json_t *networks = json_object_get(role, "token_bound_cidrs");
    fuzz_must(!networks_are_valid(networks) || networks_cover(networks, networks),
              "networks cover themselves");
    (void)claims_at(given, text_of(role, "user_claim"));
    json_decref(call.warnings);
    buf_drop(&call.out.text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = size == 0 ? NULL : strndup((const char *)data, size);
    if (text != NULL) {
        try_request(bytes_of(data, size));
        try_path_and_policy(text);
        try_role(text);
        try_constraints(text);
        try_issuer(bytes_of(data, size), text);
        try_jwt(bytes_of(data, size));
        fuzz_must(public_verify_client(bytes_of(data, size), bytes_of_text(""), 1000, NULL, NULL) !=
                      ERR_OK,
                  "no certificate without a CA");
    }
    free(text);
    return 0;
}

void fuzz_seeds(void)
{
    fuzz_seed(
        "request",
        bytes_of_text("{\"batch_input\":[{\"plaintext\":\"QU\\/"
                      "D\\nRA==\"},{\"signature\":\"vault:v12:-_8\"}],"
                      "\"auto_rotate_period\":\"1h30m\",\"x\":[-1.5e3,true,null,\"\\u00e9\"]}"));
    fuzz_seed("role",
              bytes_of_text("{\"bound_cidrs\":[\"10.0.0.0/9\",\"::1\"],\"clock_skew_leeway\":-1,"
                            "\"user_claim\":\"/bound_cidrs/0/~1\"}"));
    fuzz_seed("login", bytes_of_text("/v1/auth/k8s/prod/role/a"));
    fuzz_seed("tune", bytes_of_text("/v1/sys/mounts/auth/a/b/tune"));
    fuzz_seed("fetched", bytes_of_text("{\"keys\":[]}200"));
    fuzz_seed("url", bytes_of_text("https://localhost/a@b"));
    fuzz_seed("lists", bytes_of_text("{\"path\":[{\"*\":[{\"policy\":\"deny\"}]}]}"));
    fuzz_seed("path", bytes_of_text("/v1/transit/sign/a/sha2-256"));
    fuzz_seed(
        "hcl",
        bytes_of_text("# c\npath \"transit/+/a*\" { /**/ capabilities = [\"list\", \"deny\",] }"));
    fuzz_seed("policy", bytes_of_text("{\"path\":{\"*\":{\"capabilities\":[\"read\"]}}}"));
    fuzz_seed("constraints",
              bytes_of_text("path \"transit/*\" { allowed_parameters = { a = [\"*c\", 1] } "
                            "required_parameters = [\"b\"] min_wrapping_ttl = \"1m\" "
                            "pagination_limit = 2 expiration = \"2030-01-01T00:00:00Z\" }"));
    fuzz_seed("unsupported",
              bytes_of_text("path \"kv/{{a}}\" { comment = <<E\nc\nE\n } "
                            "path \"kv/*\" { control_group { factor \"f\" { a = 1 } } }"));
    fuzz_seed("claims",
              bytes_of_text("{\"iss\":\"i\",\"aud\":[\"a\"],\"exp\":2000,\"nbf\":1,\"iat\":1}"));
    fuzz_seed("jwt", bytes_of_text("eyJhbGciOiJSUzI1NiJ9.e30.AAAA"));
    fuzz_seed("jwks",
              bytes_of_text("{\"keys\":[{\"kty\":\"RSA\",\"n\":\"AQAB\",\"e\":\"AQAB\"},"
                            "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AA\",\"y\":\"AA\"}]}"));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the CLI without a daemon: tables, options, exit codes, password files, known cores and
 * local commands. */
#include <criterion/criterion.h>
#include <jansson.h>

#include "base/crypt/x509.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "cli/key/template.h"
#include "cli/client/register.h"
#include "cli/setup/setup.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "tests/unit/cli/cli_run.h"

/* -- tables ----------------------------------------------------------------------------- */

Test(shell_exit, every_error_maps_to_a_known_exit_code, .timeout = 60)
{
    static const int allowed[] = { 1, 2, 3, 4, 5, 6, 7, 70 };
    cr_expect_eq(cli_exit_code(ERR_OK), 0);
    for (unsigned e = 1; e < ERR_COUNT; e++) {
        if (err_from_wire(e) != (enum err)e) {
            continue; /* an unassigned error number */
        }
        bool known = false;
        for (size_t i = 0; i < sizeof(allowed) / sizeof(allowed[0]); i++) {
            known = known || cli_exit_code((enum err)e) == allowed[i];
        }
        cr_expect(known, "%s", err_name((enum err)e));
        /* Only these errors may map to exit code 70, which reports an internal error. */
        const bool internal = e == ERR_NOMEM || e == ERR_WORKER_DIED || e == ERR_IO ||
                              e == ERR_CORRUPT || e == ERR_CRYPTO || e == ERR_PROTOCOL;
        cr_expect_eq(cli_exit_code((enum err)e) == 70, internal, "%s", err_name((enum err)e));
    }
    cr_expect_eq(cli_exit_code(ERR_SEALED), 7);
    cr_expect_eq(cli_exit_code(ERR_PIN_INCORRECT), 4);
    cr_expect_eq(cli_exit_code(ERR_NOTFOUND), 5);
    cr_expect_eq(cli_exit_code(ERR_EXISTS), 6);
    cr_expect_eq(cli_exit_code(ERR_UNREACHABLE), 3);
    cr_expect_eq(cli_exit_code((enum err)9999), 70);
}

Test(shell_table, every_command_definition_parses_and_is_found_by_name, .timeout = 60)
{
    size_t rows = 0;
    for (; command_at(rows) != NULL; rows++) {
        struct command_argument argument[CLI_ARGUMENTS];
        size_t count = 0, used = 0;
        const struct cli_command *v = command_at(rows);
        const struct answer_login *login = v->logins;
        count = answer_login_count(login);
        cr_expect_leq(count, ANSWER_LOGINS_MAX, "%s", v->name);
        for (size_t i = 0; i < count; i++) {
            cr_expect(login[i].role <= 8 && login[i].purpose[0] != '\0' &&
                      strlen(login[i].purpose) < CLI_PURPOSE);
        }
        cr_expect_eq(command_arguments(v, argument, &count), ERR_OK, "%s", v->name);
        const char *words[3] = { NULL };
        char copy[64];
        (void)snprintf(copy, sizeof(copy), "%s", v->name);
        count = 0;
        for (char *rest = copy; rest != NULL && count < 3;) {
            words[count++] = strsep(&rest, " ");
        }
        const struct cli_command *found = command_find(words, count, &used);
        cr_expect_not_null(found);
        cr_expect_str_eq(found->name, v->name);
        cr_expect_eq(used, count);
    }
    cr_expect_geq(rows, 20);
}

/* A local command that wraps a daemon command must require the same passwords. */
Test(shell_table, local_and_admin_commands_of_one_name_require_the_same_logins, .timeout = 60)
{
    for (size_t n = 0; command_at(n) != NULL; n++) {
        const struct cli_command *v = command_at(n), *admin = command_admin(v->name);
        if (v->local && admin != NULL) {
            char own[ANSWER_LOGINS_TEXT], wrapped[ANSWER_LOGINS_TEXT];
            cr_expect_str_eq(answer_logins_text(v->logins, own),
                             answer_logins_text(admin->logins, wrapped), "%s", v->name);
        }
    }
}

Test(shell_table, malformed_command_definitions_are_rejected, .timeout = 60)
{
    struct command_argument argument[CLI_ARGUMENTS];
    size_t count = 0;
    const struct cli_command open = { .name = "x", .arguments = "<label" };
    cr_expect_eq(command_arguments(&open, argument, &count), ERR_MALFORMED);
    const struct cli_command good = { .name = "x", .arguments = "<a> <b> [c]" };
    cr_expect_eq(command_arguments(&good, argument, &count), ERR_OK);
    cr_expect_eq(count, 3);
    cr_expect_str_eq(argument[1].name, "b");
    cr_expect(argument[2].optional && !argument[1].optional);
}

/* -- command line -- */

Test(cli_line, invalid_command_lines_exit_with_a_usage_message, .timeout = 60)
{
    static const char *const wrong[] = {
        "ringkeep",
        "ringkeep nonsense",
        "ringkeep init",
        "ringkeep init a b",
        "ringkeep status --pin 1234",
        "ringkeep status --password x",
        "ringkeep status --socket",
        "ringkeep init l --so-pin-fd x",
        "ringkeep init l --so-pin-fd 3 --so-pin-file f",
        "ringkeep cluster",
        "ringkeep keyring assign k",
    };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        cr_expect_eq(run(wrong[i]), 2, "%s", wrong[i]);
        cr_expect_eq(strncmp(captured_stderr, "ringkeep: ", 10), 0, "%s", captured_stderr);
        cr_expect_eq(out_text[0], '\0');
    }
}

Test(cli_line, help_and_version_need_no_daemon, .timeout = 60)
{
    cr_expect_eq(run("ringkeep --version"), 0);
    cr_expect_not_null(strstr(out_text, RINGKEEP_VERSION));
    cr_expect_eq(run("ringkeep help all"), 0);
    cr_expect_not_null(strstr(out_text, "unseal,"));
    cr_expect_null(strstr(out_text, "\n  challenge "), "not for people");
    cr_expect_eq(run("ringkeep --help"), 0);
    cr_expect_eq(run("ringkeep cluster create --help"), 0);
    cr_expect_not_null(strstr(out_text, "--domain-pin-file"));
    cr_expect_eq(run("ringkeep help member join"), 0);
    cr_expect_not_null(strstr(out_text, "--so-pin-file"));
}

Test(cli_line, a_missing_daemon_is_reported_as_unreachable, .timeout = 60)
{
    cr_expect_eq(run("ringkeep --socket /nonexistent/admin.sock status --json"), 3);
    cr_expect_not_null(strstr(out_text, "\"ok\": false"));
    cr_expect_not_null(strstr(out_text, "\"error\": \"UNREACHABLE\""));
    cr_expect_not_null(strstr(captured_stderr, "check that ringkeepd is running"));
}

/* -- passwords ------------------------------------------------------------------------------ */

static enum err read_password(const char *name, struct cli_password *p)
{
    struct cli s = quiet_shell();
    const enum err e = password_read_file(&s, in_directory(name), p);
    end_shell(&s);
    return e;
}

#define DOMAIN "babab-dadad-fafaf-gagag-hihih-jojoj-kukuk-lalal"

Test(cli_password,
     a_generated_domain_secret_is_accepted_in_any_case_and_spacing,
     .init = make_directory,
     .fini = remove_directory,
     .timeout = 60)
{
    static const struct {
        const char *file, *secret;
    } rows[] = {
        { DOMAIN "\n", DOMAIN },
        { "\xef\xbb\xbf    " DOMAIN " \r\n \r\n", DOMAIN },
        { "BABAB DADAD FAFAF GAGAG\nhihih - jojoj\tKukuk\xc2\xa0lalal", DOMAIN },
        { "\"BABAB dadad fafaf gagag hihih jojoj kukuk lalal\"",
          "BABAB dadad fafaf gagag hihih jojoj kukuk lalal" },
        { "A Secret Of My Own ", "A Secret Of My Own " },
        { DOMAIN " B", DOMAIN " B" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct cli s = quiet_shell();
        struct cli_password p;
        write_file("domain", rows[i].file, 0600);
        s.options.source[s.options.source_count++] =
            (struct cli_source){ "domain", in_directory("domain"), -1, NULL };
        cr_assert_eq(password_get(&s, "domain", "domain secret", false, &p), ERR_OK, "row %zu", i);
        cr_expect(bytes_equal(bytes_of(p.data, p.size), bytes_of_text(rows[i].secret)), "row %zu",
                  i);
        end_shell(&s);
    }
}

Test(cli_password,
     a_password_file_must_be_private_and_of_valid_length,
     .init = make_directory,
     .fini = remove_directory,
     .timeout = 60)
{
    struct cli_password p;
    write_file("good", "secret words\n", 0600);
    cr_assert_eq(read_password("good", &p), ERR_OK);
    cr_expect_eq(p.size, 12);
    cr_expect_arr_eq(p.data, "secret words", 12);
    write_file("strict", "x", 0400);
    cr_expect_eq(read_password("strict", &p), ERR_OK);
    write_file("two", "a\n\n", 0600);
    cr_assert_eq(read_password("two", &p), ERR_OK);
    cr_expect_eq(p.size, 2, "one newline is dropped, not more");
    write_file("open", "secret\n", 0644);
    cr_expect_eq(read_password("open", &p), ERR_USAGE);
    write_file("group", "secret\n", 0620);
    cr_expect_eq(read_password("group", &p), ERR_USAGE);
    write_file("empty", "\n", 0600);
    cr_expect_eq(read_password("empty", &p), ERR_PIN_LENGTH);
    char text[LIMIT_PASSWORD + 3];
    memset(text, 'a', sizeof(text));
    text[LIMIT_PASSWORD + 1] = '\0';
    write_file("long", text, 0600);
    cr_expect_eq(read_password("long", &p), ERR_PIN_LENGTH);
    text[LIMIT_PASSWORD] = '\n';
    write_file("longest", text, 0600);
    cr_expect_eq(read_password("longest", &p), ERR_OK);
    cr_expect_eq(p.size, LIMIT_PASSWORD);
    cr_expect_eq(read_password("absent", &p), ERR_USAGE);
    cr_assert_eq(mkfifo(in_directory("pipe"), 0600), 0);
    cr_expect_eq(read_password("pipe", &p), ERR_USAGE, "and does not hang");
    if (geteuid() == 0) {
        cr_assert_eq(chown(in_directory("good"), 12345, 12345), 0);
        cr_expect_eq(read_password("good", &p), ERR_USAGE);
    }
}

Test(cli_password, a_password_can_be_read_from_a_file_descriptor, .timeout = 60)
{
    struct cli s = quiet_shell();
    struct cli_password p;
    int ends[2];
    cr_assert_eq(pipe(ends), 0);
    cr_assert_eq(write(ends[1], "from a pipe\n", 12), 12);
    (void)close(ends[1]);
    (void)snprintf(s.options.source[0].purpose, CLI_PURPOSE, "so");
    s.options.source[0].fd = ends[0];
    s.options.source_count = 1;
    cr_assert_eq(password_get(&s, "so", "HSM SO password", true, &p), ERR_OK);
    cr_expect_eq(p.size, 11);
    (void)close(ends[0]);
    end_shell(&s);
}

/* -- known cores ------------------------------------------------------------------------------- */

static struct known_core core_of(uint8_t fill)
{
    struct known_core k;
    memset(&k, fill, sizeof(k));
    return k;
}

Test(shell_cores,
     a_changed_core_is_refused_until_its_pin_is_replaced,
     .init = make_directory,
     .fini = remove_directory,
     .timeout = 60)
{
    struct cli s = quiet_shell();
    struct stat info;
    uint8_t id[32];
    struct known_core a = core_of(1), b = core_of(2);
    s.options.pins = in_directory("cores");
    s.options.socket = "/run/m1.sock";
    cr_expect_eq(known_cores_check(&s, &a), ERR_OK, "first contact");
    cr_expect_eq(known_cores_check(&s, &a), ERR_OK);
    cr_assert_eq(stat(in_directory("cores"), &info), 0);
    cr_expect_eq(info.st_mode & 0777, 0600);
    cr_expect_eq(known_cores_check(&s, &b), ERR_IDENTITY);
    struct known_core changed = a;
    changed.ak_pub[5] ^= 1;
    cr_expect_eq(known_cores_check(&s, &changed), ERR_IDENTITY, "same core, another AK");
    cr_expect_not_null(strstr(cli_last_error(), "no password was sent"));
    s.options.socket = "/run/m2.sock";
    cr_expect_eq(known_cores_check(&s, &b), ERR_OK, "another member");
    s.options.socket = "/run/m1.sock";
    struct known_core third = core_of(3);
    cr_assert_eq(known_cores_replace(&s, &third), ERR_OK);
    cr_expect_eq(known_cores_check(&s, &third), ERR_OK);
    cr_expect_eq(known_cores_check(&s, &a), ERR_IDENTITY);
    cr_expect(known_cores_has(&s, b.core_id, id));
    cr_expect_arr_eq(id, b.id_pub, 32);
    cr_expect_not(known_cores_has(&s, a.core_id, id));
    write_file("cores", "# mine\nnonsense\n", 0600);
    cr_expect_eq(known_cores_check(&s, &a), ERR_CONFIG, "a broken file trusts nobody");
    end_shell(&s);
}

/* Copies the file "cores" to `name` with byte order mark `mark`, CRLF line endings and `bytes`
 * bytes per character. */
static void save_as(const char *name, const char *mark, size_t bytes)
{
    BUF_SCOPED saved = { 0 };
    struct cli s = quiet_shell();
    cr_assert_eq(cli_file_read(&s, in_directory("cores"), 4096, &saved), ERR_OK);
    FILE *f = fopen(in_directory(name), "we");
    cr_assert(f != NULL && fputs(mark, f) >= 0);
    for (size_t i = 0; i < saved.size; i++) {
        const char both[2][2] = { { '\r', 0 }, { (char)saved.data[i], 0 } };
        const size_t first = saved.data[i] == '\n' ? 0 : 1;
        for (size_t n = first; n < 2; n++) {
            cr_assert_eq(fwrite(both[n], 1, bytes, f), bytes);
        }
    }
    cr_assert_eq(fclose(f), 0);
    end_shell(&s);
}

Test(shell_cores,
     pins_still_apply_in_a_file_saved_with_crlf_bom_or_utf16,
     .init = make_directory,
     .fini = remove_directory,
     .timeout = 60)
{
    static const struct {
        const char *name, *mark;
        size_t bytes;
    } saved[] = { { "crlf", "", 1 }, { "marked", "\xef\xbb\xbf", 1 }, { "utf16", "\xff\xfe", 2 } };
    struct cli s = quiet_shell();
    const struct known_core a = core_of(1), b = core_of(2);
    s.options.pins = in_directory("cores");
    s.options.socket = "/run/m1.sock";
    cr_assert_eq(known_cores_check(&s, &a), ERR_OK);
    for (size_t i = 0; i < sizeof(saved) / sizeof(saved[0]); i++) {
        save_as(saved[i].name, saved[i].mark, saved[i].bytes);
        s.options.pins = in_directory(saved[i].name);
        cr_expect_eq(known_cores_check(&s, &b), ERR_IDENTITY, "%s", saved[i].name);
        cr_expect_eq(known_cores_check(&s, &a), ERR_OK, "%s", saved[i].name);
    }
    end_shell(&s);
}

/* local commands */

Test(shell_client,
     repeated_client_init_keeps_the_first_key,
     .init = make_directory,
     .fini = remove_directory,
     .timeout = 60)
{
    char line[256], first[sizeof(out_text)];
    struct stat info;
    (void)snprintf(line, sizeof(line), "ringkeep client init %s --json", in_directory("c"));
    cr_assert_eq(run(line), 0);
    (void)snprintf(first, sizeof(first), "%s", out_text);
    cr_expect_not_null(strstr(first, "spki_sha256"));
    cr_assert_eq(stat(in_directory("c/client.key"), &info), 0);
    cr_expect_eq(info.st_mode & 0777, 0600);
    cr_assert_eq(run(line), 0);
    cr_expect_str_eq(out_text, first, "the key stays");
}

#define CONFIG(id, member) "[client]\n[cluster]\nid = " id "\nmember = " member "\n"
#define ID_OF_1 "01010101010101010101010101010101"

Test(shell_client,
     registering_again_keeps_or_backs_up_the_existing_configuration,
     .init = make_directory,
     .fini = remove_directory,
     .timeout = 60)
{
    static const char first[] = CONFIG(ID_OF_1, "m1:1792"), fresh[] = CONFIG(ID_OF_1, "m9:1792");
    static const char extended[] =
        CONFIG(ID_OF_1,
               "m2:1792") "[cluster 1]\nid = 02020202020202020202020202020202\nmember = n1:1792\n";
    static const char other[] = CONFIG("02020202020202020202020202020202", "n1:1792"),
                      broken[] = "[cluster]\nnothing\n";
    struct client_setup_members members = { .address = { "m9:1792" }, .count = 1 };
    struct cli s = quiet_shell();
    uint8_t id[ID_SIZE];
    memset(id, 1, sizeof(id));
    const char *path = in_directory("ringkeep.conf");
    cr_assert_eq(client_setup_config(&s, path, id, bytes_of_text(first), &members), ERR_OK);
    expect_content("ringkeep.conf", first);
    write_file("ringkeep.conf", extended, 0644);
    cr_assert_eq(client_setup_config(&s, path, id, bytes_of_text(fresh), &members), ERR_OK);
    expect_content("ringkeep.conf", extended);
    write_file("ringkeep.conf", other, 0644);
    cr_assert_eq(client_setup_config(&s, path, id, bytes_of_text(fresh), &members), ERR_OK);
    expect_content("ringkeep.conf", fresh);
    write_file("ringkeep.conf", broken, 0644);
    cr_assert_eq(client_setup_config(&s, path, id, bytes_of_text(fresh), &members), ERR_OK);
    expect_content("ringkeep.conf", fresh);
    expect_content("ringkeep.conf.1", other);
    expect_content("ringkeep.conf.2", broken);
    rewind(s.err);
    captured_stderr[fread(captured_stderr, 1, sizeof(captured_stderr) - 1, s.err)] = '\0';
    cr_expect_not_null(strstr(captured_stderr, "already refers to this cluster and is unchanged"));
    cr_expect_not_null(strstr(captured_stderr, "ringkeep.conf.1: it belongs to another cluster"));
    cr_expect_not_null(strstr(captured_stderr, "the old configuration is kept as"));
    end_shell(&s);
}

/* A restored cluster keeps its id, but may run at different addresses. */
Test(shell_client,
     registering_again_records_the_current_member_addresses,
     .init = make_directory,
     .fini = remove_directory,
     .timeout = 60)
{
    static const char kept[] = CONFIG(ID_OF_1, "m1:1792"), fresh[] = CONFIG(ID_OF_1, "m9:1792");
    static const char elsewhere[] =
        "[client]\nkey = other/client.key\n[cluster]\nid = " ID_OF_1 "\nmember = m1:1792\n";
    struct client_setup_members members = { .address = { "m8:1792", "m9:1792" }, .count = 2 };
    struct cli s = quiet_shell();
    uint8_t id[ID_SIZE];
    memset(id, 1, sizeof(id));
    write_file("ringkeep.conf", kept, 0644);
    cr_assert_eq(
        client_setup_config(&s, in_directory("ringkeep.conf"), id, bytes_of_text(fresh), &members),
        ERR_OK);
    expect_content("ringkeep.conf", kept);
    expect_content(
        "login.state.members",
        "# members of the cluster, as last told; written by libringkeep\nm8:1792\nm9:1792\n");
    write_file("ringkeep.conf", elsewhere, 0644);
    cr_assert_eq(
        client_setup_config(&s, in_directory("ringkeep.conf"), id, bytes_of_text(fresh), &members),
        ERR_OK);
    expect_content("ringkeep.conf", fresh);
    expect_content("ringkeep.conf.1", elsewhere);
    end_shell(&s);
}

/* `setup` accepts only numeric addresses and names of up to 32 bytes, but an existing configuration
 * may have a host name or a longer name. */
Test(cli_setup,
     setup_accepts_an_existing_configuration_unless_it_conflicts,
     .init = make_directory,
     .fini = remove_directory,
     .timeout = 60)
{
#define NAME_OF_33 "my-member-with-a-name-of-33-bytes"
    static const struct {
        const char *text;
        enum err e;
    } rows[] = {
        { "[member]\nname = m1\nclient = 127.0.0.1:1792\n", ERR_OK },
        { "[member]\nname = m1\nclient = m1.example:1792\n[bind]\nclient = 127.0.0.1:1792\n",
          ERR_OK },
        { "[member]\nname = " NAME_OF_33 "\nclient = 127.0.0.1:1792\n", ERR_OK },
        { "[member]\nname = m2\nclient = m1.example:1792\n", ERR_EXISTS },
        { "[member]\nname = " NAME_OF_33 "\nclient = 127.0.0.2:1792\n", ERR_EXISTS },
        { "[member]\nname = m1\nclient = [::1]:1792\n", ERR_EXISTS },
    };
    struct cli s = quiet_shell();
    struct setup x = { .s = &s, .name = "m1", .host = "127.0.0.1", .port = 1792 };
    s.options.dir = directory;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        write_file("ringkeepd.conf", rows[i].text, 0644);
        cr_expect_eq(setup_check_config(&x), rows[i].e, "row %zu: %s", i, cli_last_error());
    }
    end_shell(&s);
}

Test(shell_key, valid_key_types_yield_templates_and_invalid_ones_are_refused, .timeout = 60)
{
    static const char *const good[] = { "rsa:2048", "rsa:3072", "ec:P-256", "ec:P-384", "ec:P-521",
                                        "aes:128",  "aes:256",  "rsa",      "EC",       "aes" };
    static const char *const bad[] = { "rsa:",       "rsa:x",  "rsa:2047", "ec:P-255",
                                       "aes:999999", "des:56", "" };
    struct cli s = quiet_shell();
    s.options.label = "signer";
    s.options.id = "0a0b";
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        BUF_SCOPED own = { 0 };
        BUF_SCOPED pub = { 0 };
        uint64_t mechanism = 0;
        s.options.type = good[i];
        cr_assert_eq(key_template_make(&s, &mechanism, &own, &pub), ERR_OK, "%s", good[i]);
        cr_expect_eq(template_check(buf_bytes(&own)), ERR_OK);
        cr_expect_eq(template_check(buf_bytes(&pub)), ERR_OK);
        cr_expect_eq(pub.size == 0, good[i][0] == 'a');
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        BUF_SCOPED own = { 0 };
        BUF_SCOPED pub = { 0 };
        uint64_t mechanism = 0;
        s.options.type = bad[i];
        cr_expect_eq(key_template_make(&s, &mechanism, &own, &pub), ERR_USAGE, "%s", bad[i]);
    }
    end_shell(&s);
}

Test(shell_key, a_list_that_fails_halfway_is_still_one_json_document, .timeout = 60)
{
    char text[512] = "";
    struct cli s = { .out = fmemopen(text, sizeof text, "w"), .options.json = true };
    json_t *rows = json_array();
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(json_array_append_new(rows, json_pack("{si}", "handle", i)), 0);
        output_json_rows(&s, rows);
    }
    output_failure(&s, ERR_TIMEOUT);
    cr_assert_eq(fclose(s.out), 0);
    json_t *document = json_loads(text, 0, NULL);
    cr_expect(json_is_false(json_object_get(document, "ok")), "%s", text);
    cr_expect_eq(json_array_size(json_object_get(document, "rows")), 2);
    json_decref(document);
    json_decref(rows);
}

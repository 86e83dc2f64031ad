/* SPDX-License-Identifier: Apache-2.0 */
/* The commands and settings that `app add` prints for each program. The tests run them as printed.
 */
#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "client/cli/app/app.h"
#include "client/cli/apply/dev.h"

#define IMAGE_MODULE "/usr/lib/pkcs11/libringkeep-pkcs11.so"
#define PACKAGE_MODULE "/usr/lib/x86_64-linux-gnu/pkcs11/libringkeep-pkcs11.so"

#define WINDOWS_PROGRAMS "C:\\Program Files\\Ringkeep"
/* java.cfg needs each backslash doubled. */
#define WINDOWS_MODULE "C:\\\\Program Files\\\\Ringkeep\\\\ringkeep-pkcs11.dll"

/* In these texts, @D is the directory, @M the module, @N the application, @R the keyring and @K
 * the key, each quoted for a shell. @U is the key's URI, and @n the application within quotes. */
#define CONFIG "RINGKEEP_CONF=@D/ringkeep.conf"
#define CERTIFICATE                                                                                \
    "# Request a certificate from a CA, with your host's name in both places:\n"                   \
    "ringkeep cert request @R @K --subject /CN=@N --san @N --out @N.csr --pin-file @D/pin\n"       \
    "# Or create a self-signed one:\n"                                                             \
    "openssl req -new -x509 -days 365 -subj /CN=@N -addext subjectAltName=DNS:@N -out @N.pem \\\n" \
    "  -engine pkcs11 -keyform engine -key '@U'\n"

static const struct {
    const char *name, *text;
} programs[] = {
    { "openssl", "# Sign with OpenSSL (package libengine-pkcs11-openssl):\n"
                 "echo hello | " CONFIG " \\\n"
                 "  PKCS11_MODULE_PATH=@M \\\n"
                 "  openssl dgst -sha256 -engine pkcs11 -keyform engine -out hello.sig \\\n"
                 "  -sign '@U'" },
    { "nginx", "# Set these variables here, and for nginx (package libengine-pkcs11-openssl):\n"
               "export " CONFIG " PKCS11_MODULE_PATH=@M\n" CERTIFICATE
               "# Put @N.pem beside nginx.conf, and add at the top of that file:\n"
               "ssl_engine pkcs11;\n"
               "env RINGKEEP_CONF;\n"
               "env PKCS11_MODULE_PATH;\n"
               "# Its directive 'user' must name the owner of @D.\n"
               "# Add to the server block:\n"
               "ssl_certificate @N.pem;\n"
               "ssl_certificate_key \"engine:pkcs11:@U\";" },
    { "java", "export " CONFIG " PKCS11_MODULE_PATH=@M\n" CERTIFICATE
              "# Java lists only keys that have a certificate in the keyring:\n"
              "ringkeep cert import @R @N.pem --label @K --replace --pin-file @D/pin\n"
              "jarsigner app.jar @K -keystore NONE -storetype PKCS11 -storepass:file @D/pin \\\n"
              "  -addprovider SunPKCS11 -providerArg @D/java.cfg" },
    { "openssh", "export " CONFIG "\n"
                 "# Print the public keys for authorized_keys:\n"
                 "ssh-keygen -D @M\n"
                 "# Log in; the PIN is in @D/pin:\n"
                 "ssh -I @M USER@@HOST" },
    { "ringkeep", "export " CONFIG "\n"
                  "ringkeep key show @R @K --pin-file @D/pin" },
};

/* The rights of an existing directory are never changed: it may hold other files, or another user
 * may have prepared it. The two numbers are SYSTEM and the Administrators, in any language. */
static const char windows_directory[] =
    "# As an administrator, create a directory that only the application's account can use:\n"
    "$account = \"$env:USERDOMAIN\\$env:USERNAME\"  # or, for example, 'NT SERVICE\\NAME'\n"
    "if (New-Item -ItemType Directory $dir) {\n"
    "  icacls $dir /inheritance:r /grant:r \"${account}:(OI)(CI)F\" '*S-1-5-18:(OI)(CI)F' "
    "'*S-1-5-32-544:(OI)(CI)F'\n"
    "  icacls $dir /setowner $account\n"
    "}\n"
    "# Copy the files into it; moved files would keep their old rights. Then, as that account:\n";
#define WINDOWS_CONFIG                                                                             \
    "$env:RINGKEEP_CONF = \"$dir\\ringkeep.conf\"\n"                                               \
    "$env:Path += ';" WINDOWS_PROGRAMS "'\n"
static const char windows_ringkeep[] =
    WINDOWS_CONFIG "ringkeep key show @R @K --pin-file \"$dir\\pin\"";
static const char windows_java[] = WINDOWS_CONFIG
    "# Java lists only keys that have a certificate in the keyring. This one is self-signed:\n"
    "ringkeep cert issue @R @K --self-signed --profile code-signing --subject '/CN=@n' --out "
    "'@n.pem' --pin-file \"$dir\\pin\"\n"
    "ringkeep cert import @R '@n.pem' --label @K --pin-file \"$dir\\pin\"\n"
    "jarsigner app.jar @K -keystore NONE -storetype PKCS11 '-storepass:file' \"$dir\\pin\" `\n"
    "  -addprovider SunPKCS11 -providerArg \"$dir\\java.cfg\"";

static const char *windows_text_of(const char *program)
{
    if (program == NULL || strcmp(program, "ringkeep") == 0) {
        return windows_ringkeep;
    }
    return strcmp(program, "java") == 0 ? windows_java : "";
}

/* OpenSSL's engine signs only with RSA and ECDSA. */
static const char *text_of(const struct cli_options *o)
{
    if (o->windows != NULL) {
        return windows_text_of(o->program);
    }
    const bool classic = o->type == NULL || strncasecmp(o->type, "rsa", 3) == 0 ||
                         strncasecmp(o->type, "ec:P", 4) == 0;
    const char *name;
    if (o->program != NULL) {
        name = o->program;
    } else if (classic) {
        name = "openssl";
    } else {
        name = "ringkeep";
    }
    for (size_t i = 0; i < sizeof programs / sizeof programs[0]; i++) {
        if (strcmp(programs[i].name, name) == 0) {
            return programs[i].text;
        }
    }
    return "";
}

enum err app_lines_check(const struct app *app)
{
    if (app->s->options.windows != NULL) {
        REQUIRE(windows_text_of(app->s->options.program)[0] != '\0',
                cli_error(app->s, ERR_USAGE, "with --windows, --program takes java or ringkeep"));
        return app_windows_check(app);
    }
    REQUIRE(
        text_of(&app->s->options)[0] != '\0',
        cli_error(app->s, ERR_USAGE, "--program takes openssl, nginx, java, openssh or ringkeep"));
    return ERR_OK;
}

void app_module(const struct app *app, char out[CLI_PATH])
{
    const bool in_pod = app->s->options.kubernetes != NULL;
    if (app->s->options.windows != NULL) {
        (void)snprintf(out, CLI_PATH, "%s", WINDOWS_MODULE);
    } else if (in_pod || !dev_find_module(out)) {
        (void)snprintf(out, CLI_PATH, "%s", in_pod ? IMAGE_MODULE : PACKAGE_MODULE);
    }
}

static bool is_plain(char c)
{
    return isalnum((unsigned char)c) || c == '.' || c == '_' || c == '-' || c == '/';
}

void app_put_word(FILE *out, const char *text)
{
    const char *quote = "";
    for (const char *c = text; *c != '\0'; c++) {
        if (!is_plain(*c)) {
            quote = "'";
        }
    }
    (void)fputs(quote, out);
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '\'') {
            (void)fputs("'\\''", out);
        } else {
            (void)fputc(*c, out);
        }
    }
    (void)fputs(quote, out);
}

static void put_attribute(FILE *out, const char *prefix, const char *value)
{
    (void)fputs(prefix, out);
    for (const char *c = value; *c != '\0'; c++) {
        if (is_plain(*c)) {
            (void)fputc(*c, out);
        } else {
            (void)fprintf(out, "%%%02X", (unsigned char)*c);
        }
    }
}

static void expand(const struct app *app, const char *directory, const char *text, FILE *out)
{
    const char *key = app->key != NULL ? app->key : "KEY";
    char module[CLI_PATH];
    void (*put)(FILE *, const char *) =
        app->s->options.windows != NULL ? app_windows_put_word : app_put_word;
    app_module(app, module);
    for (const char *c = text; *c != '\0'; c++) {
        switch (*c == '@' ? *++c : '\0') {
            case 'D': put(out, directory); break;
            case 'M': put(out, module); break;
            case 'N': put(out, app->name); break;
            case 'n': put_attribute(out, "", app->name); break;
            case 'R': put(out, app->keyring.label); break;
            case 'K': put(out, key); break;
            case 'U':
                put_attribute(out, "pkcs11:token=", app->keyring.label);
                put_attribute(out, ";object=", key);
                put_attribute(out, ";type=private;pin-source=file:", directory);
                (void)fputs("/pin", out);
                break;
            default: (void)fputc(*c, out);
        }
    }
}

static void put_windows_directory(const struct app *app, FILE *out)
{
    char directory[APP_PATH];
    app_windows_directory(app, directory);
    expand(app, directory, "# These lines are for PowerShell.\n$dir = @D\n", out);
    if (app->client[0].public_key != NULL) {
        (void)fputs("# Copy the files to $dir, beside the application's client.key.\n", out);
    } else {
        (void)fputs(windows_directory, out);
    }
}

static void put_lines(const struct app *app, FILE *out)
{
    char elsewhere[APP_PATH];
    const char *directory = elsewhere;
    (void)snprintf(elsewhere, sizeof elsewhere, "/etc/ringkeep/%.32s", app->name);
    if (app->s->options.windows != NULL) {
        put_windows_directory(app, out);
    } else if (app->s->options.kubernetes != NULL) {
        expand(app, directory, "# Mount the Secret at @D, with mode 0440 and an fsGroup.\n", out);
    } else if (app->client[0].public_key != NULL) {
        expand(app, directory, "# Copy the files to @D, beside the application's client.key.\n",
               out);
    } else {
        directory = app->directory;
    }
    if (app->key == NULL) {
        (void)fprintf(out, "# KEY stands for a key's label; --key LABEL %s.\n",
                      command_is(app->s->command, "app add") ? "creates one" : "fills it in");
    }
    expand(app, directory, text_of(&app->s->options), out);
}

json_t *app_lines(const struct app *app)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    if (out == NULL) {
        return NULL;
    }
    put_lines(app, out);
    json_t *lines = NULL;
    if (fclose(out) == 0) {
        lines = json_array();
    }
    for (char *rest = text; lines != NULL && rest != NULL;) {
        (void)json_array_append_new(lines, json_string(strsep(&rest, "\n")));
    }
    free(text);
    return lines;
}

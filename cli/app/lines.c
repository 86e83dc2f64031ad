/* SPDX-License-Identifier: Apache-2.0 */
/* The commands and settings that `app add` prints for each program. The tests run them as printed.
 */
#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "base/crypt/pkcs11_provider.h"
#include "base/shell_word.h"
#include "cli/app/app.h"
#include "cli/apply/dev.h"

#define ELSEWHERE "/etc/ringkeep/%.32s" /* an application's directory on another machine */
#define IMAGE_MODULE "/usr/lib/pkcs11/libringkeep-pkcs11.so"
#define PACKAGE_MODULE "/usr/lib/x86_64-linux-gnu/pkcs11/libringkeep-pkcs11.so"

#define WINDOWS_PROGRAMS "C:\\Program Files\\Ringkeep"
/* java.cfg needs each backslash doubled. */
#define WINDOWS_MODULE "C:\\\\Program Files\\\\Ringkeep\\\\ringkeep-pkcs11.dll"

/* In these texts, @D is the directory, @M the module, @N the application, @R the keyring and @K
 * the key, each quoted for a shell. @U is the key's URI, @F the PIN file's, and @n the application
 * within quotes. @P, @V and @O are the package, variable and options of the adapter below. @r and
 * @k are for commands that run on Linux even with --windows. */
#define CONFIG "RINGKEEP_CONF=@D/ringkeep.conf"
#define CERTIFICATE                                                                                \
    "# Request a certificate from a CA, with your host's name in both places:\n"                   \
    "ringkeep cert request @R @K --subject /CN=@N --san @N --out @N.csr --pin-file @D/pin\n"       \
    "# Or create a self-signed one:\n"                                                             \
    "openssl req -new -x509 -days 365 -subj /CN=@N -addext subjectAltName=DNS:@N -out @N.pem \\\n" \
    "  @O -key '@U'\n"
#define NGINX_BEGIN                                                                                \
    "# Set these variables here, and for nginx (package @P):\n"                                    \
    "export " CONFIG " @V=@M\n" CERTIFICATE
#define NGINX_DIRECTIVES                                                                           \
    "env RINGKEEP_CONF;\n"                                                                         \
    "env @V;\n"                                                                                    \
    "# Its directive 'user' must name the owner of @D.\n"                                          \
    "# Add to the server block:\n"                                                                 \
    "ssl_certificate @N.pem;\n"

/* The two ways in which OpenSSL reaches a PKCS#11 module. */
struct adapter {
    const char *package, *variable, *options, *nginx, *limit;
};
static const struct adapter engine = {
    .package = "libengine-pkcs11-openssl",
    .limit = "# The engine finds no keys in a keyring that also holds an Ed25519 key.\n",
    .variable = "PKCS11_MODULE_PATH",
    .options = "-engine pkcs11 -keyform engine",
    .nginx = NGINX_BEGIN "# Put @N.pem beside nginx.conf, and add at the top of that file:\n"
                         "ssl_engine pkcs11;\n" NGINX_DIRECTIVES
                         "ssl_certificate_key \"engine:pkcs11:@U\";",
};
/* OpenSSL's configuration names code that nginx loads as root, so it stays outside @D. To cache
 * a key, the provider copies it. The Crypto User may not, and that error fails a handshake. */
static const struct adapter provider = {
    .package = "pkcs11-provider",
    .variable = "PKCS11_PROVIDER_MODULE",
    .options = "-provider default -provider pkcs11",
    .nginx = NGINX_BEGIN
    "# nginx also needs this variable. Keep its file where only root can change it:\n"
    "export OPENSSL_CONF=\"$PWD\"/@N.provider.cnf\n"
    "cat >@N.provider.cnf <<END\n"
    "openssl_conf = init\n"
    "[init]\nproviders = providers\n"
    "[providers]\ndefault = builtin\npkcs11 = pkcs11\n"
    "[builtin]\nactivate = 1\n"
    "[pkcs11]\nactivate = 1\n"
    "pkcs11-module-token-pin = @F\n"
    "pkcs11-module-cache-keys = false\n"
    "pkcs11-module-encode-provider-uri-to-pem = true\n"
    "END\n"
    "openssl pkey -in '@U' -out @N.uri.pem\n"
    "# Put @N.pem and @N.uri.pem beside nginx.conf, and add at the top of that file:\n"
    "env OPENSSL_CONF;\n" NGINX_DIRECTIVES "ssl_certificate_key @N.uri.pem;",
};

static const struct adapter *adapter(void)
{
    return pkcs11_provider_is_preferred() ? &provider : &engine;
}

static const struct {
    const char *name, *text;
} programs[] = {
    { "openssl", "# Sign with OpenSSL (package @P):\n"
                 "echo hello | " CONFIG " \\\n"
                 "  @V=@M \\\n"
                 "  openssl dgst -sha256 @O -out hello.sig \\\n"
                 "  -sign '@U'" },
    { "java", "export " CONFIG " @V=@M\n" CERTIFICATE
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
 * may have prepared it. The two numbers are SYSTEM and the Administrators, in any language. A
 * console goes on after a pasted line fails, so steps that depend on each other form one block. */
static const char windows_directory[] =
    "# As an administrator, copy the files to a directory that only the application can use:\n"
    "$from = @N  # the files from Linux, in a place that only you can read\n"
    "$account = [Security.Principal.WindowsIdentity]::GetCurrent().Name  # or 'NT SERVICE\\NAME'\n"
    "& {\n"
    "  $ErrorActionPreference = 'Stop'\n"
    "  $id = [Security.Principal.SecurityIdentifier]\n"
    "  $sid = ([Security.Principal.NTAccount]$account).Translate($id).Value\n"
    "  if (-not (Test-Path -LiteralPath $dir)) {\n"
    "    New-Item -ItemType Directory $dir\n"
    "    icacls $dir /inheritance:r /grant:r \"*${sid}:(OI)(CI)F\" '*S-1-5-18:(OI)(CI)F' "
    "'*S-1-5-32-544:(OI)(CI)F'\n"
    "    if ($LASTEXITCODE -or (Get-ChildItem -Force -LiteralPath $dir)) { throw \"Cannot protect "
    "$dir; delete it\" }\n"
    "    icacls $dir /setowner \"*$sid\"\n"
    "    if ($LASTEXITCODE) { throw \"Cannot set the owner of $dir; delete it\" }\n"
    "  }\n"
    "  $acl = Get-Acl -LiteralPath $dir\n"
    "  if ($acl.GetOwner($id).Value -ne $sid) { throw \"$dir does not belong to $account\" }\n"
    "  foreach ($who in $acl.GetAccessRules($true, $true, $id).IdentityReference.Value) {\n"
    "    if ($who -notin $sid, 'S-1-5-18', 'S-1-5-32-544') { throw \"$who can use $dir; see "
    "icacls\" }\n"
    "  }\n"
    "  Get-ChildItem -LiteralPath $from | Copy-Item -Destination $dir -Recurse -Force\n"
    "}\n"
    "# Delete $from. Then, as that account and with the same $dir:\n";
#define WINDOWS_CHECK "if ($LASTEXITCODE) { throw 'ringkeep failed' }\n"
#define WINDOWS_CONFIG                                                                             \
    "# A service needs this variable in the value Environment of its registry key.\n"              \
    "$env:RINGKEEP_CONF = \"$dir\\ringkeep.conf\"\n"                                               \
    "$env:Path += ';" WINDOWS_PROGRAMS "'\n"
static const char windows_ringkeep[] =
    WINDOWS_CONFIG "ringkeep key show @R @K --pin-file \"$dir\\pin\"";
static const char windows_java[] = WINDOWS_CONFIG
    "# Java lists only keys that have a certificate in the keyring. This one is self-signed:\n"
    "& {\n"
    "$ErrorActionPreference = 'Stop'\n"
    "ringkeep cert issue @R @K --self-signed --profile code-signing --subject '/CN=@n' --out "
    "'@n.pem' --pin-file \"$dir\\pin\"\n" WINDOWS_CHECK
    "ringkeep cert import @R '@n.pem' --label @K --pin-file \"$dir\\pin\"\n" WINDOWS_CHECK
    "jarsigner app.jar @K -keystore NONE -storetype PKCS11 '-storepass:file' \"$dir\\pin\" `\n"
    "  -addprovider SunPKCS11 -providerArg \"$dir\\java.cfg\"\n"
    "}";

static const char *windows_text_of(const char *program)
{
    if (program == NULL || strcmp(program, "ringkeep") == 0) {
        return windows_ringkeep;
    }
    return strcmp(program, "java") == 0 ? windows_java : "";
}

/* The line for OpenSSL signs only with RSA and ECDSA. */
static const char *text_of(const struct cli_options *o)
{
    if (o->windows != NULL) {
        return windows_text_of(o->program);
    }
    const bool classic = o->type == NULL || strncasecmp(o->type, "rsa", 3) == 0 ||
                         strncasecmp(o->type, "ec:P", 4) == 0 || strcasecmp(o->type, "ec") == 0 ||
                         strcasecmp(o->type, "ecdsa") == 0;
    const char *name;
    if (o->program != NULL) {
        name = o->program;
    } else if (classic) {
        name = "openssl";
    } else {
        name = "ringkeep";
    }
    if (strcmp(name, "nginx") == 0) {
        return adapter()->nginx;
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

static void put_pin_uri(FILE *out, const char *directory)
{
    put_attribute(out, "file:", directory);
    (void)fputs("/pin", out);
}

static void expand(const struct app *app, const char *directory, const char *text, FILE *out)
{
    const char *key = app->key != NULL ? app->key : "KEY";
    char module[CLI_PATH];
    void (*put)(FILE *, const char *) =
        app->s->options.windows != NULL ? app_windows_put_word : shell_word_put;
    app_module(app, module);
    for (const char *c = text; *c != '\0'; c++) {
        switch (*c == '@' ? *++c : '\0') {
            case 'D': put(out, directory); break;
            case 'M': put(out, module); break;
            case 'N': put(out, app->name); break;
            case 'n': put_attribute(out, "", app->name); break;
            case 'R': put(out, app->keyring.label); break;
            case 'K': put(out, key); break;
            case 'r': shell_word_put(out, app->keyring.label); break;
            case 'k': shell_word_put(out, key); break;
            case 'P': (void)fputs(adapter()->package, out); break;
            case 'V': (void)fputs(adapter()->variable, out); break;
            case 'O': (void)fputs(adapter()->options, out); break;
            case 'F': put_pin_uri(out, directory); break;
            case 'U':
                put_attribute(out, "pkcs11:token=", app->keyring.label);
                put_attribute(out, ";object=", key);
                (void)fputs(";type=private;pin-source=", out);
                put_pin_uri(out, directory);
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
        expand(app, directory, windows_directory, out);
    }
}

static void put_lines(const struct app *app, FILE *out)
{
    char elsewhere[APP_PATH];
    const char *directory = elsewhere;
    (void)snprintf(elsewhere, sizeof elsewhere, ELSEWHERE, app->name);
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
    } else if (command_is(app->s->command, "app add")) {
        expand(app, directory,
               "# The officer can keep every program from destroying the key. Use your own client, "
               "MANAGER,\n"
               "# because the application could intercept a password that is sent through its "
               "configuration:\n"
               "#   ringkeep app add MANAGER --keyring @r --role krco --officer-file FILE\n"
               "#   ringkeep key config @r @k --deletion protect --config MANAGER/ringkeep.conf "
               "--pin-file MANAGER/pin\n",
               out);
    }
    const char *text = text_of(&app->s->options);
    if (app->s->options.keyring != NULL && adapter()->limit != NULL && strstr(text, "@P") != NULL) {
        (void)fputs(adapter()->limit, out);
    }
    expand(app, directory, text, out);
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

char *app_environment(const struct app *app)
{
    char *text = NULL, elsewhere[APP_PATH];
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    if (out == NULL) {
        return NULL;
    }
    (void)snprintf(elsewhere, sizeof elsewhere, ELSEWHERE, app->name);
    expand(app, app->client[0].public_key != NULL ? elsewhere : app->directory,
           "# Source this file as its owner. If the directory moves, correct both paths.\n"
           "export " CONFIG "\n"
           "export RINGKEEP_PIN_FILE=@D/pin\n"
           "export RINGKEEP_KEYRING=@R\n",
           out);
    (void)fprintf(
        out, "export RINGKEEP_PIN_FOR=\"$RINGKEEP_PIN_FILE:%s:$RINGKEEP_KEYRING:$RINGKEEP_CONF\"\n",
        role_name(app->role));
    if (fclose(out) != 0) {
        free(text);
        return NULL;
    }
    return text;
}

void app_lines_print(struct cli *s, const json_t *lines)
{
    for (size_t i = 0; i < json_array_size(lines); i++) {
        output_text(s, "%s\n", json_string_value(json_array_get(lines, i)));
    }
}

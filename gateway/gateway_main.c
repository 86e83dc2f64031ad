/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-gateway: arguments, signals, and the order in which services start and stop. */
#include <getopt.h>
#include <malloc.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/crypt/crypt.h"
#include "base/log.h"
#include "base/parse.h"
#include "gateway/auth/auth.h"
#include "gateway/copy/copy.h"
#include "gateway/kmip/admin.h"
#include "gateway/kmip/application.h"
#include "gateway/kmip/kmip.h"
#include "gateway/kmip/registry.h"
#include "gateway/kmip/unreadable.h"
#include "gateway/kms/kms.h"
#include "gateway/limits.h"
#include "gateway/common/caller.h"
#include "gateway/services.h"
#include "gateway/setup/application.h"
#include "gateway/setup/finding.h"
#include "gateway/setup/limits_check.h"
#include "gateway/setup/setup.h"
#include "gateway/setup/trust.h"

#define EXIT_USAGE 2
#define STOP_POLL_MS 50u
#define HEAP_KEPT (64 * 1024 * 1024) /* so that batches reuse pages instead of mapping new ones */

static const struct gateway_service *const services[] = {
    &api_service, &kms_service, &kmip_service, &monitoring_service, &upkeep_service,
};
#define SERVICES (sizeof(services) / sizeof(services[0]))

struct process {
    struct gateway_config config;
    struct gateway gateway;
    void *running[SERVICES];
    uv_signal_t signals[3];
    uv_prepare_t flush;
    uv_timer_t stopping;
    uint64_t stop_at_ms;
};

static const char usage[] =
    "usage: ringkeep-gateway [--config FILE]\n"
    "       ringkeep-gateway [--config FILE] setup [OPTION ..]\n"
    "       ringkeep-gateway [--config FILE] check [--quiet] [--startup]\n"
    "       ringkeep-gateway [--config FILE] root-token [--ttl DURATION]\n"
    "       ringkeep-gateway [--config FILE] revoke-tokens\n"
    "       ringkeep-gateway [--config FILE] vault-copy URL --token-file FILE [OPTION ..]\n"
    "       ringkeep-gateway [--config FILE] kmip-import KEYS.json [--owner CERTIFICATE]\n"
    "       ringkeep-gateway [--config FILE] kmip-assign ID|SUBJECT|unowned --owner CERTIFICATE\n"
    "       ringkeep-gateway [--config FILE] kmip-retire ADDRESS\n\n"
    "Serves Ringkeep's keyrings over the network. FILE defaults to " SERVICE_CONFIG ".\n"
    "  setup          Create a keyring, a client, a certificate and FILE, and start the\n"
    "                 gateway. Repeat it to resume, or to correct an address\n"
    "  check          Check all that a start needs, log in to every mount, and list the\n"
    "                 registered KMIP keys that Get cannot return. Unless --startup is given,\n"
    "                 also verify the certificates of the gateways as applications do, and\n"
    "                 warn of limits that are near or were reached\n"
    "  root-token     Print a new transit token that may do everything. It expires after\n"
    "                 DURATION (default 1h), or never if that is 0\n"
    "  revoke-tokens  Revoke every token and secret id, for example after a restore\n"
    "  vault-copy     Copy a transit mount with its policies and login roles from the Vault or\n"
    "                 OpenBao at URL. Repeat it to resume, or to bring what has changed\n"
    "  kmip-import    Import another KMIP server's objects with their identifiers and names\n"
    "  kmip-assign    Give the client with CERTIFICATE one KMIP object, all those of an earlier\n"
    "                 SUBJECT, or all without an owner\n"
    "  kmip-retire    Omit a gateway that is gone from the settings of KMIP applications\n\n"
    "Options of setup:\n"
    "  --address HOST[:PORT]  Where applications reach the gateway (default: 127.0.0.1:8200)\n"
    "  --monitoring IP:PORT   For health checks (default: the next port, on 127.0.0.1)\n"
    "  --keyring LABEL        The keyring to create or use (default: transit)\n"
    "  --pin-file FILE        That keyring's password, which you keep; needed without --kit\n"
    "  --name NAME            The name of the new client (default: gateway-HOSTNAME)\n"
    "  --client FILE          Use the registered client with this ringkeep.conf instead\n"
    "  --kit DIRECTORY        Read the officers' passwords from this recovery kit, and store\n"
    "                         the gateway's identity and passwords in it. All gateways of a\n"
    "                         kit get their certificates from one CA\n"
    "  --ssh HOST             With --kit: set up the gateway on HOST, where the kit is not\n"
    "                         mounted. All other paths are those of HOST\n"
    "  --restore              Bring back the gateway NAME from the kit; it needs --tokens\n"
    "  --tokens keep|revoke   With keep, tokens that were revoked after the backup work again\n"
    "  --kmip                 Also serve KMIP, for 'ringkeep app add NAME --kmip'\n"
    "  --kmip-address HOST[:PORT]  Where its clients reach this gateway (default: the host of\n"
    "                         --address, and the port 5696)\n"
    "  --kmip-keyring LABEL   Its keyring, to create or use (default: kmip)\n"
    "  --kmip-pin-file FILE   That keyring's password, as for --pin-file\n"
    "  --no-start             Only write the files\n"
    "As for 'ringkeep app add': --member, --via, --socket, --pins, --secrets, --po-pin-file,\n"
    "--co-pin-file and --policy.\n\n"
    "Options of vault-copy:\n"
    "  --token-file FILE      Vault's token; - reads standard input\n"
    "  --ca-file FILE         The CAs of Vault's certificate (default: the system's)\n"
    "  --mount NAME           The mount's name on both sides (default: transit)\n"
    "  --namespace PATH       The mount's namespace in Vault (default: VAULT_NAMESPACE)\n"
    "  --dry-run              Only report what would happen, and what would not work the same\n"
    "  --make-exportable      Make keys exportable in Vault, which cannot be undone\n"
    "  --plain-export         Use export instead of byok-export\n"
    "  --without-retired      Do without the versions below min_decryption_version\n"
    "  --with-rotation        Also copy auto_rotate_period, when Vault is no longer used\n"
    "  --overwrite            Replace policies, roles and settings that were written here\n"
    "  --with-role PATH       Also copy a role that has no policy for the mount; repeatable\n"
    "  --ignore-field NAME    Copy roles and login methods without this field; repeatable\n"
    "  --skip PATH            Leave out an item of the report; may contain * and be repeated\n\n"
    "Example: ringkeep-gateway setup --address gateway.example.com --kit /media/kit\n"
    "         ringkeep-gateway vault-copy https://vault.example.com:8200 --token-file - "
    "--dry-run\n";

static void on_stopping(uv_timer_t *timer)
{
    const struct process *p = timer->data;
    const struct gateway *g = &p->gateway;
    unsigned sending = 0;
    if (g->server != NULL) {
        sending = net_connections(http_listener(g->server));
    }
    const unsigned jobs = gateway_pool_pending(g->work) + gateway_pool_pending(g->bulk) +
                          gateway_pool_pending(g->kms) + gateway_pool_pending(g->kmip);
    if (g->active + sending + jobs == 0 || clock_mono_ms(clock_system()) >= p->stop_at_ms) {
        uv_stop(g->loop);
    }
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct process *p = handle->data;
    if (p->stop_at_ms != 0) {
        return;
    }
    log_info("%s", number == SIGHUP ? "reopening the access log and certificates" : "stopping");
    for (size_t i = 0; i < SERVICES; i++) {
        void (*action)(void *) = number == SIGHUP ? services[i]->reload : services[i]->stop;
        if (p->running[i] != NULL && action != NULL) {
            action(p->running[i]);
        }
    }
    if (number == SIGHUP) {
        access_log_reopen(p->gateway.log);
        return;
    }
    p->stop_at_ms = clock_mono_ms(clock_system()) + LIMIT_GATEWAY_STOP_MS;
    (void)uv_timer_start(&p->stopping, on_stopping, STOP_POLL_MS, STOP_POLL_MS);
}

static void on_flush(uv_prepare_t *handle)
{
    access_log_flush(handle->data);
}

static enum err serve(struct process *p)
{
    static const int signals[] = { SIGTERM, SIGINT, SIGHUP };
    struct gateway *g = &p->gateway;
    g->loop = uv_default_loop();
    TRY(access_log_open(p->config.access_log, &g->log));
    TRY(gateway_pool_open(g->loop, &g->work));
    TRY(gateway_pool_open(g->loop, &g->bulk));
    TRY(gateway_pool_open(g->loop, &g->lookups));
    TRY(gateway_pool_open(g->loop, &g->logins));
    TRY(gateway_pool_open(g->loop, &g->issuers));
    (void)uv_timer_init(g->loop, &p->stopping);
    p->stopping.data = p;
    /* libuv runs prepare handles in reverse order, so the flush follows those that send replies. */
    (void)uv_prepare_init(g->loop, &p->flush);
    p->flush.data = g->log;
    (void)uv_prepare_start(&p->flush, on_flush);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++) {
        (void)uv_signal_init(g->loop, &p->signals[i]);
        p->signals[i].data = p;
        (void)uv_signal_start(&p->signals[i], on_signal, signals[i]);
    }
    TRY(gateway_pool_open(g->loop, &g->stating));
    for (size_t i = 0; i < g->mount_count; i++) {
        TRY(callers_open(&g->mounts[i]));
    }
    for (size_t i = 0; i < SERVICES; i++) {
        TRY(services[i]->open(g, &p->running[i]));
    }
    (void)uv_run(g->loop, UV_RUN_DEFAULT);
    access_log_flush(g->log);
    for (size_t i = 0; i < g->mount_count; i++) {
        callers_close(&g->mounts[i]);
    }
    return ERR_OK;
}

/* Runs the services' own startup code, so that the check cannot differ from a start. */
static enum err check(struct process *p)
{
    struct gateway *g = &p->gateway;
    g->checking = true;
    TRY(gateway_check_log(p->config.access_log));
    for (size_t i = 0; i < SERVICES; i++) {
        TRY(services[i]->open(g, &p->running[i]));
    }
    if (g->transit_endpoint.section != NULL && p->config.transit_mounts > 1 &&
        p->config.auth_mount_implied) {
        setup_finding(
            FOUND(FINDING_WARNING, "auth-mount", p->config.transit.auth_mount),
            "[transit] auth_mount is not set, so every mount depends on the keyring of '%s' "
            "for tokens, policies and roles; set it, preferably to a mount used only for them",
            p->config.transit.auth_mount);
    }
    if (g->transit_endpoint.expired || g->kmip_endpoint.expired) {
        return ERR_CONFIG;
    }
    log_info("tried the steps of a start: the settings, addresses and TLS files can be used");
    for (size_t i = 0; i < g->mount_count; i++) {
        TRY(gateway_mount_try(&g->mounts[i]));
    }
    const struct gateway_mount *m = gateway_mount_find(g, g->config->kmip.mount);
    if (m == NULL) {
        return ERR_OK;
    }
    if (g->config->kmip.isolation_stated == 0) {
        TRY(kmip_admin_survey(g, m));
    }
    return kmip_unreadable_warn(m->client, m->keyring_id);
}

static enum err print_root_token(struct gateway *g, uint64_t ttl_s)
{
    struct gateway_mount *m = gateway_mount_find(g, g->config->transit.auth_mount);
    CREDENTIAL_SCOPED token = { 0 };
    TRY(gateway_mount_check(m));
    const enum err e = token_issue_root(m, ttl_s, &token);
    if (e != ERR_OK) {
        log_error("cannot store the token: %s %s", err_text(e), ringkeep_last_text());
        return e;
    }
    log_info("issued a root token with the accessor %s", token.accessor);
    REQUIRE(puts(token.text) >= 0 && fflush(stdout) == 0, ERR_IO);
    return ERR_OK;
}

static enum err revoke_tokens(struct gateway *g)
{
    struct gateway_mount *m = gateway_mount_find(g, g->config->transit.auth_mount);
    size_t count = 0;
    TRY(gateway_mount_check(m));
    const enum err e = auth_revoke_all(m, &count);
    if (e != ERR_OK) {
        log_error("revoked %zu tokens and secret ids, but others remain: %s %s; stop the gateways "
                  "and repeat the command",
                  count, err_text(e), ringkeep_last_text());
        return e;
    }
    log_info("revoked %zu tokens and secret ids; roles and policies are unchanged", count);
    return ERR_OK;
}

/* jansson's free function wipes memory, because JSON values may hold tokens and plaintext. */
static void wipe_and_free(void *memory)
{
    bytes_wipe(memory, malloc_usable_size(memory));
    free(memory);
}

static enum err prepare_process(void)
{
    struct rlimit files;
    (void)prctl(PR_SET_DUMPABLE, 0);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)mallopt(M_TRIM_THRESHOLD, HEAP_KEPT);
    (void)mallopt(M_ARENA_MAX, 2); /* each arena keeps up to HEAP_KEPT of free memory */
    (void)mallopt(M_TOP_PAD, HEAP_KEPT / 16);
    (void)mallopt(M_MMAP_THRESHOLD, LIMIT_GATEWAY_INLINE_BODY);
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    json_set_alloc_funcs(malloc, wipe_and_free);
    return crypt_init();
}

static enum err open_mounts(struct process *p, const char *path)
{
    TRY(gateway_config_read(path, &p->config));
    p->gateway.config = &p->config;
    p->gateway.config_path = path;
    p->gateway.mount_count = p->config.mount_count;
    for (size_t i = 0; i < p->config.mount_count; i++) {
        TRY(gateway_mount_open(&p->gateway.mounts[i], &p->config.mounts[i]));
    }
    return ERR_OK;
}

struct arguments {
    const char *path, *command, *operand, *ttl, *owner;
    uint64_t ttl_s;
    bool quiet, startup, has_setup_option, has_copy_option;
    struct copy_options copy;
    struct setup_options setup;
};

static bool is(const struct arguments *a, const char *command)
{
    return strcmp(a->command, command) == 0;
}

static bool take_setup_option(struct setup_options *o, int option, const char *name)
{
    char *passed = NULL; /* needed until the process exits */
    switch (option) {
        case 'a': o->address = optarg; return true;
        case 'm': o->monitoring = optarg; return true;
        case 'k': o->keyring = optarg; return true;
        case 'p': o->pin_file = optarg; return true;
        case 'n': o->name = optarg; return true;
        case 'l': o->client = optarg; return true;
        case 's': o->no_start = true; return true;
        case 'i': o->kit = optarg; return true;
        case 'e': o->restore = true; return true;
        case 'H': o->ssh = optarg; return true;
        case 'I': o->kit_on_stdin = true; return true;
        case 'x': o->tokens = optarg; return true;
        case 'K': o->kmip = true; return true;
        case 'A': o->kmip_address = optarg; return true;
        case 'G': o->kmip_keyring = optarg; return true;
        case 'J': o->kmip_pin_file = optarg; return true;
        case 'r': break;
        default: return false;
    }
    if (o->passed_count == LIMIT_SETUP_ARGUMENTS ||
        asprintf(&passed, "--%s=%s", name, optarg) < 0) {
        return false;
    }
    o->passed[o->passed_count++] = passed;
    return true;
}

static bool take_copy_option(struct copy_options *o, int option)
{
    struct copy_patterns *list = NULL;
    switch (option) {
        case 'T': o->token_file = optarg; return true;
        case 'C': o->ca_file = optarg; return true;
        case 'M': o->mount = optarg; return true;
        case 'N': o->given_namespace = optarg; return true;
        case 'D': o->dry_run = true; return true;
        case 'E': o->make_exportable = true; return true;
        case 'P': o->plain_export = true; return true;
        case 'W': o->without_retired = true; return true;
        case 'R': o->with_rotation = true; return true;
        case 'O': o->overwrite = true; return true;
        case 'S': list = &o->skipped; break;
        case 'L': list = &o->roles; break;
        case 'F': list = &o->fields; break;
        default: return false;
    }
    if (list->count == LIMIT_COPY_SKIPPED) {
        return false;
    }
    list->patterns[list->count++] = optarg;
    return true;
}

#define VALUED(name, code)                                                                         \
    {                                                                                              \
        name, required_argument, NULL, code                                                        \
    }
static const struct option options[] = { VALUED("config", 'c'),
                                         VALUED("ttl", 't'),
                                         VALUED("owner", 'o'),
                                         VALUED("address", 'a'),
                                         VALUED("monitoring", 'm'),
                                         VALUED("keyring", 'k'),
                                         VALUED("pin-file", 'p'),
                                         VALUED("name", 'n'),
                                         VALUED("client", 'l'),
                                         VALUED("kit", 'i'),
                                         VALUED("tokens", 'x'),
                                         VALUED("ssh", 'H'),
                                         { "kit-on-stdin", no_argument, NULL, 'I' },
                                         { "startup", no_argument, NULL, 'U' },
                                         { "restore", no_argument, NULL, 'e' },
                                         { "kmip", no_argument, NULL, 'K' },
                                         VALUED("kmip-address", 'A'),
                                         VALUED("kmip-keyring", 'G'),
                                         VALUED("kmip-pin-file", 'J'),
                                         VALUED("member", 'r'),
                                         VALUED("via", 'r'),
                                         VALUED("socket", 'r'),
                                         VALUED("pins", 'r'),
                                         VALUED("secrets", 'r'),
                                         VALUED("po-pin-file", 'r'),
                                         VALUED("co-pin-file", 'r'),
                                         VALUED("policy", 'r'),
                                         VALUED("token-file", 'T'),
                                         VALUED("token", 'T'), /* not short for --tokens */
                                         VALUED("ca-file", 'C'),
                                         VALUED("mount", 'M'),
                                         VALUED("namespace", 'N'),
                                         VALUED("ignore-field", 'F'),
                                         VALUED("skip", 'S'),
                                         VALUED("with-role", 'L'),
                                         { "dry-run", no_argument, NULL, 'D' },
                                         { "make-exportable", no_argument, NULL, 'E' },
                                         { "plain-export", no_argument, NULL, 'P' },
                                         { "without-retired", no_argument, NULL, 'W' },
                                         { "with-rotation", no_argument, NULL, 'R' },
                                         { "overwrite", no_argument, NULL, 'O' },
                                         { "no-start", no_argument, NULL, 's' },
                                         { "quiet", no_argument, NULL, 'q' },
                                         { "help", no_argument, NULL, 'h' },
                                         { "version", no_argument, NULL, 'v' },
                                         { 0 } };

static bool parse(int count, char **words, struct arguments *a)
{
    bool valid = true;
    for (int option, row = 0;
         valid && (option = getopt_long(count, words, "h", options, &row)) != -1;) {
        switch (option) {
            case 'c': a->path = optarg; break;
            case 't': a->ttl = optarg; break;
            case 'o': a->owner = optarg; break;
            case 'U': a->startup = true; break;
            case 'q': a->quiet = true; break;
            case 'h': exit(fputs(usage, stdout) < 0);
            case 'v': exit(puts("ringkeep-gateway " RINGKEEP_VERSION) < 0);
            default:
                if (take_copy_option(&a->copy, option)) {
                    a->has_copy_option = true;
                    break;
                }
                valid = a->has_setup_option =
                    take_setup_option(&a->setup, option, options[row].name);
        }
    }
    a->setup.words = words + 1;
    a->command = optind < count ? words[optind] : "";
    const bool kmip = is(a, "kmip-import") || is(a, "kmip-assign");
    const bool plain = is(a, "setup") || is(a, "check") || is(a, "root-token") ||
                       is(a, "revoke-tokens") || is(a, "app") || is(a, "kmip-app");
    const bool copies = is(a, "vault-copy"), has_operand = kmip || copies || is(a, "kmip-retire");
    a->copy.url = a->operand = has_operand ? words[optind + 1] : NULL;
    return valid &&
           count - optind == (has_operand ? 2
                              : plain     ? 1
                                          : 0) &&
           (a->owner == NULL || kmip) && (!a->has_copy_option || copies) &&
           (!a->has_setup_option || is(a, "setup")) && (!a->startup || is(a, "check")) &&
           (a->ttl == NULL || (is(a, "root-token") && duration_parse(a->ttl, &a->ttl_s)));
}

static enum err set_up(struct process *p, const struct arguments *a)
{
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (a->setup.kit_on_stdin) {
        TRY(setup_files_from_stdin(a->path, &a->setup, &p->config));
    } else if (a->setup.ssh != NULL) {
        return setup_over_ssh(&a->setup);
    } else {
        TRY(setup_files(a->path, &a->setup, &p->config));
    }
    if (a->setup.no_start) {
        return ERR_OK;
    }
    return setup_start(a->path, &p->config);
}

static enum err run(struct process *p, struct arguments *a)
{
    if (is(a, "vault-copy")) {
        (void)prctl(PR_SET_DUMPABLE, 0);
        TRY(copy_prepare(&a->copy));
    }
    if (is(a, "vault-copy") || is(a, "check") || is(a, "root-token") || is(a, "revoke-tokens") ||
        is(a, "app") || is(a, "kmip-app") || is(a, "kmip-retire")) {
        TRY(setup_become_service(a->path));
    }
    TRY(prepare_process());
    if (is(a, "setup")) {
        return set_up(p, a);
    }
    TRY(open_mounts(p, a->path));
    if (is(a, "root-token")) {
        return print_root_token(&p->gateway, a->ttl_s);
    }
    if (is(a, "vault-copy")) {
        return copy_command(&p->gateway, &a->copy);
    }
    if (is(a, "kmip-import")) {
        return kmip_admin_import(&p->gateway, a->operand, a->owner);
    }
    if (is(a, "kmip-assign")) {
        return kmip_admin_assign(&p->gateway, a->operand, a->owner);
    }
    if (is(a, "kmip-retire")) {
        return kmip_addresses_retire(&p->gateway, a->operand);
    }
    if (is(a, "kmip-app")) {
        return kmip_application_command(&p->gateway, setup_trust_warn_kmip);
    }
    if (is(a, "revoke-tokens")) {
        return revoke_tokens(&p->gateway);
    }
    if (is(a, "app")) {
        return application_command(&p->gateway);
    }
    if (is(a, "check")) {
        TRY(check(p));
        if (a->startup) {
            return ERR_OK;
        }
        TRY(setup_limits_check(&p->gateway));
        return setup_trust_check(a->path, &p->config, gateway_is_running(&p->gateway));
    }
    return serve(p);
}

int main(int count, char **words)
{
    static struct process p;
    static struct arguments a = { .path = SERVICE_CONFIG,
                                  .command = "",
                                  .ttl_s = LIMIT_GATEWAY_TOKEN_S,
                                  .copy.mount = GATEWAY_USUAL_MOUNT };
    if (!parse(count, words, &a)) {
        (void)fputs(usage, stderr);
        return EXIT_USAGE;
    }
    log_init("gateway", a.quiet ? LOG_LEVEL_WARN : LOG_LEVEL_INFO, false);
    const enum err e = run(&p, &a);
    if (e == ERR_NOMEM) {
        log_error("cannot start: out of memory or threads");
    }
    /* Exit handlers would free OpenSSL under threads that still wait for a member. */
    _exit(e == ERR_OK ? EXIT_SUCCESS : e == ERR_CONFIG ? EXIT_USAGE : EXIT_FAILURE);
}

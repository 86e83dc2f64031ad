/* SPDX-License-Identifier: Apache-2.0 */
/* The questions of `ringkeep setup`. An option answers its question; otherwise the terminal does,
 * where Return accepts the default in brackets. Without a terminal the default applies, except for
 * the address: only the user knows which one other machines can reach. */
#include <arpa/inet.h>
#include <bsd/readpassphrase.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "base/address.h"
#include "base/parse.h"
#include "cli/member/machine.h"
#include "cli/policy/text.h"
#include "cli/setup/setup.h"
#include "proto/invite_policies.h"

#define PORT 1792u
#define PORTS 4u
#define MTK_DEFAULT "beside the data"

struct question {
    const char *option; /* the option required without a terminal; NULL if the default suffices */
    const char *value;  /* the option's value, or NULL to prompt */
    const char *prompt, *proposal;
};

static enum err ask(struct cli *s, const struct question *q, char *out, size_t size)
{
    char prompt[512], line[ENVELOPE_TOKEN_TEXT] = "";
    out[0] = '\0';
    if (q->value == NULL) {
        (void)snprintf(prompt, sizeof(prompt), "%s [%s]: ", q->prompt, q->proposal);
        if (readpassphrase(prompt, line, sizeof(line), RPP_ECHO_ON | RPP_REQUIRE_TTY) == NULL &&
            q->option != NULL) {
            return cli_error(s, ERR_USAGE, "setup: cannot prompt without a terminal; use %s",
                             q->option);
        }
    }
    const char *answer;
    if (q->value != NULL) {
        answer = q->value;
    } else if (line[0] != '\0') {
        answer = line;
    } else {
        answer = q->proposal;
    }
    if (strlen(answer) >= size) {
        return cli_error(s, ERR_USAGE, "setup: value is longer than %zu characters: %.80s",
                         size - 1, answer);
    }
    memcpy(out, answer, strlen(answer) + 1);
    return ERR_OK;
}

static enum err ask_yes(struct cli *s, const struct question *q, bool *yes)
{
    char answer[64];
    TRY(ask(s, q, answer, sizeof(answer)));
    *yes = strcmp(answer, "yes") == 0 || strcmp(answer, "y") == 0;
    REQUIRE(*yes || strcmp(answer, "no") == 0 || strcmp(answer, "n") == 0,
            cli_error(s, ERR_USAGE, "answer yes or no, not '%s'", answer));
    return ERR_OK;
}

/* Refuses text that is empty or would break a quoted value in the configuration file. */
static enum err check_text(struct cli *s, const char *what, const char *text)
{
    bool good = text[0] != '\0';
    for (const char *at = text; *at != '\0' && good; at++) {
        good = (unsigned char)*at >= ' ' && *at != 0x7f && *at != '"';
    }
    REQUIRE(good,
            cli_error(s, ERR_USAGE,
                      "setup: the %s is empty or contains a quote or control character", what));
    return ERR_OK;
}

/* -- the address ---------------------------------------------------------------------------- */

/* Finds this machine's first IPv4 address other than loopback, or "". */
static void own_address(char out[LIMIT_ADDRESS])
{
    struct ifaddrs *all = NULL;
    out[0] = '\0';
    (void)getifaddrs(&all);
    for (const struct ifaddrs *a = all; a != NULL && out[0] == '\0'; a = a->ifa_next) {
        if (a->ifa_addr != NULL && a->ifa_addr->sa_family == AF_INET &&
            (a->ifa_flags & IFF_LOOPBACK) == 0) {
            struct sockaddr_in in;
            memcpy(&in, a->ifa_addr, sizeof(in));
            (void)inet_ntop(AF_INET, &in.sin_addr, out, LIMIT_ADDRESS);
        }
    }
    freeifaddrs(all);
}

/* Parses an IPv4 address, a DNS name or [IPv6], each with an optional :PORT, or a bare IPv6
 * address. */
static enum err take_address(struct setup *x, const char *text)
{
    const char *colon = strrchr(text, ':');
    const bool plain6 = colon != NULL && text[0] != '[' && strchr(text, ':') != colon;
    const bool has_port = colon != NULL && !plain6 && (text[0] != '[' || colon[-1] == ']');
    const int size = has_port ? (int)(colon - text) : (int)strlen(text);
    char *end = NULL;
    unsigned long port = PORT;
    if (has_port) {
        port = decimal_prefix(colon + 1, &end);
    }
    char last[2 * LIMIT_ADDRESS]; /* the address with the member's highest port */
    (void)snprintf(x->host, sizeof(x->host), plain6 ? "[%.*s]" : "%.*s", size, text);
    (void)snprintf(last, sizeof(last), "%s:%lu", x->host, port + PORTS - 1);
    if (size == 0 || strpbrk(text, " \t#/\"") != NULL || port == 0 || port > 65536 - PORTS ||
        (has_port && (colon[1] < '0' || colon[1] > '9' || *end != '\0')) ||
        !address_is_valid(last)) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: '%.80s' is not a valid address; use HOST or HOST:PORT, where HOST "
                         "is an IP address or DNS name (253 characters at most)",
                         text);
    }
    x->port = (unsigned)port;
    return ERR_OK;
}

static enum err ask_address(struct setup *x)
{
    char own[LIMIT_ADDRESS], text[LIMIT_ADDRESS];
    own_address(own);
    const struct question q = { "--address IP", x->s->options.address,
                                "IP address or DNS name at which others reach this machine", own };
    TRY(ask(x->s, &q, text, sizeof(text)));
    return take_address(x, text);
}

/* -- the cluster ------------------------------------------------------------------------------ */

static enum err ask_token(struct setup *x)
{
    static char token[ENVELOPE_TOKEN_TEXT];
    const struct question q = { NULL, x->s->argument_count > 1 ? x->s->argument[1] : NULL,
                                "Invite token, to join an existing cluster",
                                "none: a new cluster" };
    const bool creates =
        x->guided || x->s->options.cluster != NULL || x->s->options.secrets_out != NULL;
    if (creates && x->s->argument_count < 2) {
        return ERR_OK;
    }
    TRY(ask(x->s, &q, token, sizeof(token)));
    x->token = strcmp(token, q.proposal) == 0 ? NULL : token;
    if (x->token != NULL && x->s->options.cluster != NULL) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: --cluster creates a cluster and a token joins one; use only one "
                         "of them");
    }
    return ERR_OK;
}

/* Asks whether forgotten passwords may be reset (HSM policy 15), which must be decided before the
 * core is initialized. */
static enum err ask_policy(struct setup *x)
{
    struct cli_options *o = &x->s->options;
    bool allowed = false;
    const struct question q = {
        NULL, NULL,
        x->token == NULL ? "Allow resets of forgotten CO and KRCO passwords (HSM policy 15, "
                           "so_reset)? This is permanent"
                         : "Does the cluster allow password resets (HSM policy 15, so_reset)?",
        "no"
    };
    if (o->policy_count > 0 || o->policy_template != NULL) {
        return ERR_OK;
    }
    TRY(ask_yes(x->s, &q, &allowed));
    if (allowed) {
        o->policy[o->policy_count++] = "15=1";
    }
    return ERR_OK;
}

/* Applies the HSM policies given on the command line to `set`. */
static enum err apply_given_policies(struct cli *s, struct policy_set *set)
{
    struct policy_changes given = { .count = 0 };
    TRY(policy_text_given(s, POLICY_OF_HSM, &given));
    for (unsigned i = 0; i < given.count; i++) {
        const struct policy_change *c = &given.row[i];
        if (policy_check(POLICY_OF_HSM, c->number, c->value, NULL) != ERR_OK) {
            return cli_error(s, ERR_POLICY,
                             "HSM policy %u cannot be set to %u: see 'ringkeep policy list'",
                             c->number, c->value);
        }
        set->value[c->number] = c->value;
    }
    return ERR_OK;
}

/* The new core starts with the cluster's policies, as if they had been given by --policy. */
static enum err adopt_policies(struct cli *s, const struct policy_set *cluster)
{
    static char text[INVITE_POLICIES_TEXT];
    struct policy_set own = *cluster, initial;
    TRY(apply_given_policies(s, &own));
    if (invite_policies_compare(&own, cluster, text)) {
        return cli_error(s, ERR_POLICY,
                         "setup: the given policies contradict the cluster's (%s); omit them to "
                         "use the policies in the token",
                         text);
    }
    policy_set_initial(POLICY_OF_HSM, &initial);
    (void)invite_policies_compare(&initial, &own, text);
    s->options.policy_template = NULL;
    s->options.profile = NULL;
    s->options.value = NULL;
    s->options.policy[0] = text;
    s->options.policy_count = text[0] != '\0' ? 1 : 0;
    return ERR_OK;
}

enum err setup_join_policies(struct setup *x)
{
    __attribute__((cleanup(envelope_token_wipe))) struct envelope_token token = { .count = 0 };
    struct policy_set cluster;
    if (envelope_token_decode(x->token, &token) != ERR_OK ||
        !invite_policies_get(&token, &cluster)) {
        return cli_error(
            x->s, ERR_TOKEN,
            "setup: the token is incomplete or mistyped; copy all of it, starting with rk1-");
    }
    return adopt_policies(x->s, &cluster);
}

static enum err ask_invites(struct setup *x)
{
    char text[16];
    const struct question q = { NULL, x->s->options.invites,
                                "Number of additional members to invite", "0" };
    char *end = NULL;
    TRY(ask(x->s, &q, text, sizeof(text)));
    x->invites = (unsigned)decimal_prefix(text, &end);
    REQUIRE(text[0] >= '0' && text[0] <= '9' && *end == '\0' && x->invites < LIMIT_MEMBERS,
            cli_error(x->s, ERR_USAGE, "setup: invalid number of invites '%s'; use 0 to %u", text,
                      LIMIT_MEMBERS - 1));
    return ERR_OK;
}

static enum err ask_holders(struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    const struct question q = { NULL, o->holders,
                                "People who each get a share of the key that opens backups",
                                "first,second,third" };
    unsigned count = 1;
    TRY(ask(x->s, &q, x->holders, sizeof x->holders));
    TRY(check_text(x->s, "list of holders", x->holders));
    for (char *at = x->holders; (at = strchr(at, ',')) != NULL; count++) {
        at++;
        const char *name = at + strspn(at, " ");
        memmove(at, name, strlen(name) + 1);
    }
    uint64_t need = count / 2 + 1;
    if (o->need != NULL) {
        need = decimal_or(o->need, count, 0);
    }
    REQUIRE(need >= 1 && need <= LIMIT_SHARES_NEEDED && count <= LIMIT_SHARES,
            cli_error(x->s, ERR_USAGE,
                      "setup: name up to %u holders, and give --need a number from 1 to %u that "
                      "does not exceed theirs",
                      LIMIT_SHARES, LIMIT_SHARES_NEEDED));
    (void)snprintf(x->need, sizeof x->need, "%u", (unsigned)need);
    return ERR_OK;
}

static enum err ask_resets(struct setup *x)
{
    const struct question q = {
        NULL, x->s->options.resets,
        "With 'yes' below, enough share holders can take over the PO, the PO can take over\n"
        "the CO, and the security officer of a keyring from 'app add --kit' can take over\n"
        "its keys. With 'no', a lost CO or keyring password is final, and you cannot change\n"
        "that later. The officer of a gateway's keyring cannot be reset in either case.\n"
        "Should it be possible to reset a forgotten password?",
        "no"
    };
    return ask_yes(x->s, &q, &x->resets);
}

/* The path goes into a systemd unit, so special characters are refused, as are directories that the
 * sandboxed service cannot see. */
enum err setup_check_path(struct cli *s, const char *option, const char *path)
{
    static const char *const hidden[] = { "/home/",    "/root/",     "/tmp/",
                                          "/var/tmp/", "/run/user/", "/dev/" };
    char directory[PATH_MAX];
    if (path[0] != '/' || strpbrk(path, " \t\r\n\"'\\$%#") != NULL) {
        return cli_error(
            s, ERR_USAGE,
            "setup: %s requires an absolute path without spaces, quotes, \\, $, %% or #", option);
    }
    (void)snprintf(directory, sizeof directory, "%.64s/", path);
    for (size_t i = 0; i < sizeof(hidden) / sizeof(hidden[0]); i++) {
        if (s->options.dir == NULL && strncmp(directory, hidden[i], strlen(hidden[i])) == 0) {
            return cli_error(s, ERR_USAGE,
                             "setup: the service cannot access %s; choose another directory for %s",
                             hidden[i], option);
        }
    }
    return ERR_OK;
}

enum err setup_check_mtk(struct setup *x)
{
    x->tpm = strcmp(x->mtk, "tpm") == 0;
    if (x->tpm || strcmp(x->mtk, MTK_DEFAULT) == 0) {
        x->mtk[0] = '\0';
        return ERR_OK;
    }
    return setup_check_path(x->s, "--mtk", x->mtk);
}

enum err setup_ask(struct setup *x)
{
    struct cli *s = x->s;
    char host[LIMIT_NAME] = "m1";
    (void)gethostname(host, sizeof(host) - 1);
    const struct question name = { NULL, s->argument_count > 0 ? s->argument[0] : NULL,
                                   "Name of this member", host };
    const struct question cluster = { NULL,
                                      x->guided && s->options.cluster == NULL ? "ringkeep"
                                                                              : s->options.cluster,
                                      "Name of the new cluster", "ringkeep" };
    /* With a secrets file, setup does not ask for the MTK's location. */
    const bool brief = x->guided || s->options.secrets != NULL || s->options.secrets_out != NULL;
    const struct question mtk = { NULL,
                                  brief && s->options.mtk == NULL ? MTK_DEFAULT : s->options.mtk,
                                  "File for the MTK, which seals the core's state (a separate "
                                  "medium protects against disk theft)",
                                  MTK_DEFAULT };
    TRY(ask(s, &name, x->name, sizeof(x->name)));
    TRY(check_text(s, "name", x->name));
    TRY(ask_address(x));
    if (s->options.restore == NULL) {
        TRY(ask_token(x));
    }
    if (x->token == NULL && s->options.restore == NULL) {
        if (!brief && options_source(&s->options, "po") == NULL && isatty(fileno(s->err)) == 1) {
            (void)fputs("You will choose three passwords. To have them generated into one file "
                        "instead,\npress Ctrl-C and run setup with --secrets-out FILE.\n",
                        s->err);
        }
        TRY(ask(s, &cluster, x->cluster, sizeof(x->cluster)));
        TRY(check_text(s, "cluster's name", x->cluster));
    }
    if (mtk.value == NULL && machine_has_tpm() && isatty(fileno(s->err)) == 1) {
        (void)fputs("This machine has a TPM. Answer 'tpm' to keep the MTK there.\n", s->err);
    }
    TRY(ask(s, &mtk, x->mtk, sizeof(x->mtk)));
    TRY(setup_check_mtk(x));
    if (x->guided) {
        TRY(ask_holders(x));
        TRY(ask_resets(x));
    } else if (x->token == NULL && s->options.kit == NULL) {
        TRY(ask_policy(x));
    }
    if (x->token != NULL) {
        return ERR_OK;
    }
    return ask_invites(x);
}

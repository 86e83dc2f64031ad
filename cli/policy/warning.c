/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of risky and one-way policy changes. */
#include "cli/policy/warning.h"

#include <bsd/readpassphrase.h>
#include <errno.h>
#include <jansson.h>
#include <strings.h>
#include <unistd.h>

bool policy_warning_applies(enum policy_scope scope, const struct policy_verdicts *v)
{
    for (unsigned i = 0; i < v->count; i++) {
        if (policy_change_is_one_way(scope, &v->row[i])) {
            return true;
        }
    }
    return false;
}

static const char *risk_of(enum policy_scope scope, const struct policy_verdict *change)
{
    if (scope != POLICY_OF_KEYRING || change->to == change->from) {
        return NULL;
    }
    if (change->number == POLICY_KEY_EXCHANGE && change->to != 0) {
        return "with key_exchange, whoever imported a wrapping key can read every key that it "
               "wraps. In a keyring with single identity, the KRCO can turn this policy on and "
               "trust such a key";
    }
    if (change->number == POLICY_DELAY_LOCKOUT && change->to == 0) {
        return "without delay_lockout, max_failed failed logins lock a role, and its keys are lost "
               "unless another role can reset it. A member's crash during a login counts as a "
               "failed login, even with the correct password";
    }
    if (change->number == POLICY_MAX_FAILED && change->to == 1) {
        return "with max_failed=1, one wrong password or one crash of a member during a login "
               "delays a role, or locks it if delay_lockout is off";
    }
    return NULL;
}

json_t *policy_warning_risks(enum policy_scope scope, const struct policy_verdicts *v)
{
    json_t *all = NULL;
    for (unsigned i = 0; i < v->count; i++) {
        const char *risk = risk_of(scope, &v->row[i]);
        if (risk != NULL) {
            json_t *earlier = all;
            all = earlier == NULL ? json_string(risk)
                                  : json_sprintf("%s; %s", json_string_value(earlier), risk);
            json_decref(earlier);
        }
    }
    return all;
}

void policy_warning_print(FILE *out, enum policy_scope scope, const struct policy_verdicts *v)
{
    const char *loss = "destroying all keys of the keyring";
    if (scope == POLICY_OF_HSM) {
        loss = "zeroizing this core, which erases its SMK";
    }
    for (unsigned i = 0; i < v->count; i++) {
        const struct policy_verdict *change = &v->row[i];
        const char *risk = risk_of(scope, change);
        char name[LIMIT_NAME];
        if (risk != NULL) {
            (void)fprintf(out, "Warning: %s.\n", risk);
        }
        if (policy_change_is_one_way(scope, change)) {
            policy_name(policy_find(scope, change->number), name);
            (void)fprintf(out, "Warning: setting policy %u (%s) to %u can be undone only by %s.\n",
                          change->number, name, change->to, loss);
        }
    }
}

void policy_warning_initial(struct cli *s, enum policy_scope scope, const struct policy_changes *c)
{
    struct policy_set initial, after;
    struct policy_verdicts v;
    policy_set_initial(scope, &initial);
    if (policy_change_evaluate(scope, c, &initial, NULL, &v, &after) == ERR_OK) {
        policy_warning_print(s->err, scope, &v);
    }
}

enum err policy_warning_confirm(struct cli *s,
                                enum policy_scope scope,
                                const struct policy_verdicts *v)
{
    char answer[16] = "";
    const bool interactive = isatty(STDIN_FILENO) == 1 && isatty(fileno(s->err)) == 1;
    policy_warning_print(s->err, scope, v);
    if (!interactive || s->options.confirm != NULL || s->options.yes ||
        !policy_warning_applies(scope, v)) {
        return ERR_OK;
    }
    if (readpassphrase("Apply this one-way change? [yes/no]: ", answer, sizeof answer,
                       RPP_ECHO_ON | RPP_REQUIRE_TTY) == NULL &&
        errno == ENOTTY) {
        return ERR_OK; /* no controlling terminal: treat it as a script */
    }
    REQUIRE(strcasecmp(answer, "yes") == 0,
            cli_error(s, ERR_REFUSED, "canceled; no policy was changed"));
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Unseals with a stored CO password, and converts it into an unseal key. */
#include "cli/member/unseal_password.h"

#include <errno.h>
#include <sys/stat.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "cli/member/unseal_service.h"
#include "proto/role.h"
#include "proto/state.h"
#include "proto/status.h"

#define PEER_WAIT_MS 6000u   /* peers get this long to unseal the member without the password */
#define RESERVED_ATTEMPTS 5u /* left for people, however often this process is restarted */

struct attempt {
    struct cli_change login;
    uint8_t digest[DIGEST_SIZE];
    uint64_t pcrs;
};
WIPE_FUNCTION(attempt_wipe, struct attempt)
#define ATTEMPT_SCOPED __attribute__((cleanup(attempt_wipe))) struct attempt

static enum err query(struct cli *s, const char *command, struct cli_reply *r)
{
    const struct cli_ask ask = { .command = command_admin(command) };
    return admin_command_send(s, &ask, r);
}

static uint64_t co_attempts(const Ringkeep__AdminReply *roles)
{
    for (size_t i = 0; i < roles->n_rows; i++) {
        const Ringkeep__AdminRow *row = roles->rows[i];
        const bool is_co = role_find(status_row_text(row, "role")) == ROLE_CO;
        for (size_t j = 0; is_co && j < row->n_fields; j++) {
            if (strcmp(row->fields[j]->name, "tries_left") == 0) {
                return row->fields[j]->number;
            }
        }
    }
    return 0;
}

static enum err check_attempts(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    TRY(query(s, "hsm roles", &r));
    const uint64_t left = co_attempts(r.reply);
    if (left > RESERVED_ATTEMPTS) {
        return ERR_OK;
    }
    return cli_error(s, ERR_REFUSED,
                     "the CO has %u attempts left, which automatic unsealing does not use; "
                     "correct the stored password, and run: ringkeep cluster unseal",
                     (unsigned)left);
}

enum err unseal_check_tamper(struct cli *s, bool needs_majority)
{
    REPLY_SCOPED r = { 0 };
    TRY(query(s, "tamper show", &r));
    const char *state = status_text(r.reply, "tamper");
    if (state_tamper_of(state) != STATE_TAMPER_NONE) {
        return cli_error(s, ERR_TAMPERED, "not unsealing, because the tamper state is '%s': %s",
                         state, status_text(r.reply, "next"));
    }
    /* A disk image from before a tamper event learns of it only from the other members. */
    if (needs_majority && strcmp(status_text(r.reply, "current"), "yes") != 0) {
        return cli_error(s, ERR_NO_QUORUM,
                         "waiting for a majority of the members; to unseal without one, run: "
                         "ringkeep cluster unseal");
    }
    return ERR_OK;
}

static bool is_duplicate(const struct cli_reply *status, const char *answer)
{
    return strcmp(status_text(status->reply, "duplicate"), answer) == 0;
}

static enum err check_original(struct cli *s, const struct cli_reply *status)
{
    REQUIRE(!is_duplicate(status, "yes"),
            cli_error(s, ERR_SEALED,
                      "not unsealing, because this machine is a copy of a running member: stop "
                      "one of the two. To unseal the copy anyway, run: ringkeep cluster unseal"));
    REQUIRE(!is_duplicate(status, "unknown"),
            cli_error(s, ERR_BUSY,
                      "not unsealing yet, because this member has a new address, and is still "
                      "checking whether it is a copy"));
    return ERR_OK;
}

static bool has_content(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? st.st_size > 0 : errno != ENOENT;
}

bool stored_password_exists(struct cli *s)
{
    const struct cli_source *source = options_source(&s->options, "co");
    bool given = false;
    if (s->options.service) {
        return has_content(UNSEAL_CREDENTIAL);
    }
    if (source != NULL) {
        return has_content(source->file);
    }
    return s->options.secrets != NULL && has_content(s->options.secrets) &&
           (password_is_given(s, "co", &given) != ERR_OK || given);
}

static enum err report_refusal(struct cli *s, const struct stored_password *p)
{
    return cli_error(s, p->refusal,
                     "the stored CO password was refused (%s); waiting for its file to change",
                     err_text(p->refusal));
}

static enum err begin(struct cli *s,
                      const struct stored_password *p,
                      const struct cli_reply *status,
                      struct attempt *a)
{
    struct cli_password *co = &a->login.present;
    a->login.role = ROLE_CO;
    if (s->options.service) {
        TRY(unseal_credential_read(s, co, &a->pcrs));
    } else {
        REQUIRE(stored_password_exists(s), ERR_NOTFOUND); /* never prompt */
        TRY(password_get(s, "co", "CO password", false, co));
    }
    const struct bytes parts[] = { bytes_of_text(admin_socket_text(status, "co_password_stamp")),
                                   bytes_of(co->data, co->size) };
    digest_sha256(parts, 2, a->digest);
    REQUIRE(!memory_equal(a->digest, p->refused, DIGEST_SIZE), report_refusal(s, p));
    return ERR_OK;
}

static enum err end(struct cli *s, struct stored_password *p, const struct attempt *a, enum err e)
{
    password_hint(s, e);
    if (e == ERR_PIN_INCORRECT || e == ERR_PED_REQUIRED) {
        memcpy(p->refused, a->digest, DIGEST_SIZE);
        p->refusal = e;
        return report_refusal(s, p);
    }
    return e;
}

static enum err log_in(struct cli *s, struct stored_password *p, const struct attempt *a)
{
    REPLY_SCOPED r = { 0 };
    const struct cli_ask ask = { .command = s->command, .change = &a->login };
    TRY(check_attempts(s));
    TRY(end(s, p, a, admin_command_ask(s, &ask, &r)));
    cli_remark(s, "logged in with the stored CO password");
    return ERR_OK;
}

/* After a power failure the other members may stay down, so only --watch insists on them. */
enum err stored_password_unseal(struct cli *s,
                                struct stored_password *p,
                                const struct cli_reply *status)
{
    ATTEMPT_SCOPED a = { .pcrs = 0 };
    const uint64_t since_ms = p->sealed_ms, now_ms = clock_mono_ms(clock_system());
    p->sealed_ms = 0;
    TRY(check_original(s, status));
    TRY(unseal_check_tamper(s, s->options.keep_unsealed));
    p->sealed_ms = since_ms != 0 ? since_ms : now_ms;
    if (now_ms - p->sealed_ms < PEER_WAIT_MS) {
        return ERR_OK;
    }
    TRY(begin(s, p, status, &a));
    return log_in(s, p, &a);
}

enum err stored_password_test(struct cli *s,
                              struct stored_password *p,
                              const struct cli_reply *status)
{
    ATTEMPT_SCOPED a = { .pcrs = 0 };
    const char *stamp = admin_socket_text(status, "co_password_stamp");
    TRY(begin(s, p, status, &a));
    if (!s->options.service || (stamp[0] != '\0' && strcmp(stamp, p->accepted) == 0)) {
        return ERR_OK;
    }
    TRY(unseal_check_tamper(s, false));
    TRY(log_in(s, p, &a));
    (void)snprintf(p->accepted, sizeof p->accepted, "%s", stamp);
    return ERR_OK;
}

enum err stored_password_convert(struct cli *s,
                                 struct stored_password *p,
                                 const struct cli_reply *status,
                                 struct unseal_renewal n)
{
    ATTEMPT_SCOPED a = { .pcrs = 0 };
    UNSEAL_STORE_SCOPED store = { 0 };
    TRY(begin(s, p, status, &a));
    TRY(unseal_check_tamper(s, false));
    TRY(check_attempts(s));
    n.co = &a.login.present;
    n.pcrs = a.pcrs;
    TRY(end(s, p, &a, unseal_store_renew(s, &n, &store)));
    cli_remark(s, "made an unseal key with the stored CO password, in %s%s", store.path,
               admin_socket_text(status, "unseal_key")[0] != '\0'
                   ? "; the core's earlier key has ended"
                   : "");
    return ERR_OK;
}

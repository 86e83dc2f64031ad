/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up, validates and combines HSM and keyring policies, and evaluates and encodes policy
 * changes. */
#include "proto/policy.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/codec.h"
#include "proto/key/narrowing.h"

#define ACTS true
#define NONE false
static const struct policy_row rows[] = {
#define POLICY(scope, number, name, initial, min, max, looser, destructive, support, text)         \
    { POLICY_OF_##scope,    number, #name, text, initial, min, max, POLICY_##looser,               \
      POLICY_##destructive, support },
#include "proto/table/policy.def"
#undef POLICY
};
#undef ACTS
#undef NONE
#define ROWS (sizeof rows / sizeof rows[0])

/* Pairs each keyring policy with the HSM policy that restricts it. Both are on/off, and off is the
 * stricter value, so that policy_bound can mask bits. */
static const struct {
    uint8_t keyring, hsm;
} pairs[] = {
    { POLICY_NON_FIPS, POLICY_HSM_NON_FIPS },
    { POLICY_PRIVATE_CLONING, POLICY_HSM_CLONING },
    { POLICY_SECRET_CLONING, POLICY_HSM_CLONING },
    { POLICY_PRIVATE_MASKING, POLICY_HSM_MASKING },
    { POLICY_SECRET_MASKING, POLICY_HSM_MASKING },
    { POLICY_PRIVATE_UNMASKING, POLICY_HSM_UNMASKING },
    { POLICY_SECRET_UNMASKING, POLICY_HSM_UNMASKING },
    { POLICY_PRIVATE_MASKING, POLICY_HSM_OFFBOARD },
    { POLICY_SECRET_MASKING, POLICY_HSM_OFFBOARD },
    { POLICY_PRIVATE_UNMASKING, POLICY_HSM_OFFBOARD },
    { POLICY_SECRET_UNMASKING, POLICY_HSM_OFFBOARD },
    { POLICY_SHARED_BATCHES, POLICY_HSM_LOW_LEVEL_MATH },
};
#define PAIRS (sizeof pairs / sizeof pairs[0])

void policy_name(const struct policy_row *row, char out[LIMIT_NAME])
{
    const char *name;
    if (strncmp(row->name, "HSM_", 4) == 0) {
        name = row->name + 4;
    } else {
        name = row->name;
    }
    size_t i = 0;
    for (; name[i] != '\0' && i + 1 < LIMIT_NAME; i++) {
        out[i] = (char)tolower((unsigned char)name[i]);
    }
    out[i] = '\0';
}

bool policy_denial_text(uint64_t denial, char out[LIMIT_ERROR_TEXT])
{
    const unsigned number = denial & 0xff;
    const bool is_hsm = denial == policy_denial(POLICY_OF_HSM, (enum policy)number);
    const struct policy_row *row = policy_find(is_hsm ? POLICY_OF_HSM : POLICY_OF_KEYRING, number);
    char name[LIMIT_NAME], detail[3 * LIMIT_NAME] = "";
    if (row == NULL || denial != policy_denial(row->scope, (enum policy)number)) {
        return narrowing_denial_text(denial, out);
    }
    if (!is_hsm && number == POLICY_FORCE_STC) {
        (void)snprintf(detail, sizeof detail, ": log in with stc = yes");
    }
    if (!is_hsm && number == POLICY_ZERO_GCM_IV) {
        (void)snprintf(detail, sizeof detail,
                       ": the core does not fill in an IV of zeros. Pass a random IV, or an empty "
                       "one, for which the core appends its own to the result");
    }
    if (!is_hsm && (number == POLICY_KEY_GRACE_DAYS || number == POLICY_CU_UNWRAP ||
                    number == POLICY_KEY_EXCHANGE)) {
        policy_name(row, name);
        (void)snprintf(detail, sizeof detail, ": the KRSO can set %.32s=1, which destroys no key",
                       name);
    }
    /* Name the related HSM policies too, since a worker cannot tell which one denied it. */
    for (size_t i = 0; i < PAIRS && !is_hsm; i++) {
        if ((unsigned)pairs[i].keyring == number) {
            policy_name(policy_find(POLICY_OF_HSM, pairs[i].hsm), name);
            const size_t used = strlen(detail);
            (void)snprintf(detail + used, sizeof detail - used, " or HSM policy %u (%s)",
                           (unsigned)pairs[i].hsm, name);
        }
    }
    policy_name(row, name);
    (void)snprintf(
        out, LIMIT_ERROR_TEXT, "denied by %s policy %u (%s)%s; see ringkeep policy list%s",
        is_hsm ? "HSM" : "keyring", number, name, detail, is_hsm ? "" : " --keyring KEYRING");
    return true;
}

const struct policy_row *policy_rows(size_t *count)
{
    *count = ROWS;
    return rows;
}

const struct policy_row *policy_find(enum policy_scope scope, unsigned number)
{
    for (size_t i = 0; i < ROWS; i++) {
        if (rows[i].scope == scope && rows[i].number == number) {
            return &rows[i];
        }
    }
    return NULL;
}

uint32_t policy_first(const struct policy_row *row)
{
    const bool delays = row->scope == POLICY_OF_KEYRING && row->number == POLICY_DELAY_LOCKOUT;
    if (delays) {
        return 1;
    }
    if (row->scope == POLICY_OF_KEYRING && row->number == POLICY_KEY_GRACE_DAYS) {
        return LIMIT_GRACE_DAYS;
    }
    return row->initial;
}

void policy_set_initial(enum policy_scope scope, struct policy_set *out)
{
    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < ROWS; i++) {
        if (rows[i].scope == scope) {
            out->value[rows[i].number] = rows[i].initial;
        }
    }
}

uint32_t policy_effective(const struct policy_row *row,
                          uint32_t value,
                          const struct policy_set *hsm)
{
    for (size_t i = 0; i < PAIRS; i++) {
        const bool bounds = row->scope == POLICY_OF_KEYRING && pairs[i].keyring == row->number;
        if (bounds && hsm->value[pairs[i].hsm] == 0) {
            return 0;
        }
    }
    return value;
}

enum err policy_check(enum policy_scope scope,
                      unsigned number,
                      uint32_t value,
                      const struct policy_set *hsm)
{
    const struct policy_row *row = policy_find(scope, number);
    if (row == NULL) {
        return ERR_NOTFOUND;
    }
    if (!row->supported) {
        return ERR_UNSUPPORTED;
    }
    if (value < row->min || value > row->max) {
        return ERR_REFUSED;
    }
    if (scope == POLICY_OF_KEYRING && hsm != NULL && policy_effective(row, value, hsm) != value) {
        return ERR_REFUSED;
    }
    return ERR_OK;
}

bool policy_destroys(const struct policy_row *row, uint32_t from, uint32_t to)
{
    if (from == to) {
        return false;
    }
    return (row->destructive & (to > from ? POLICY_UP : POLICY_DOWN)) != 0;
}

uint64_t policy_bits(const struct policy_set *keyring)
{
    uint64_t bits = 0;
    for (size_t i = 0; i < ROWS; i++) {
        const struct policy_row *row = &rows[i];
        if (row->scope == POLICY_OF_KEYRING && keyring->value[row->number] != 0) {
            bits |= UINT64_C(1) << row->number;
        }
    }
    return bits;
}

const struct policy_row *policy_looser(uint64_t source, uint64_t target)
{
    for (size_t i = 0; i < ROWS; i++) {
        const struct policy_row *row = &rows[i];
        const bool on = policy_on(target, (enum policy)row->number);
        if (row->scope == POLICY_OF_KEYRING && on != policy_on(source, (enum policy)row->number) &&
            (row->destructive & row->looser & (on ? POLICY_UP : POLICY_DOWN)) != 0) {
            return row;
        }
    }
    return NULL;
}

uint64_t policy_bound(uint64_t bits, const struct policy_set *hsm)
{
    for (size_t i = 0; i < PAIRS; i++) {
        if (hsm->value[pairs[i].hsm] == 0) {
            bits &= ~(UINT64_C(1) << pairs[i].keyring);
        }
    }
    return bits;
}

/* -- changes ---------------------------------------------------------------------------- */

_Static_assert(POLICY_CHANGE *POLICY_NUMBERS == LIMIT_POLICY_CHANGES, "all policies at once");

enum err policy_change_add(struct policy_changes *c, unsigned number, uint32_t value)
{
    unsigned at = c->count;
    if (c->count == POLICY_NUMBERS || number >= POLICY_NUMBERS) {
        return ERR_FULL;
    }
    while (at > 0 && c->row[at - 1].number >= number) {
        at--;
        if (c->row[at].number == number) {
            return ERR_EXISTS;
        }
    }
    memmove(&c->row[at + 1], &c->row[at], (c->count - at) * sizeof c->row[0]);
    c->row[at] = (struct policy_change){ .number = (uint8_t)number, .value = value };
    c->count++;
    return ERR_OK;
}

size_t policy_change_encode(const struct policy_changes *c,
                            uint8_t out[POLICY_CHANGE * POLICY_NUMBERS])
{
    struct byte_writer w = writer_of(out, POLICY_CHANGE * POLICY_NUMBERS);
    for (unsigned i = 0; i < c->count; i++) {
        write_u8(&w, c->row[i].number);
        write_u32(&w, c->row[i].value);
    }
    return (size_t)POLICY_CHANGE * c->count;
}

size_t policy_change_encode_chosen(const struct policy_set *hsm,
                                   uint8_t out[POLICY_CHANGE * POLICY_NUMBERS])
{
    struct policy_changes changes = { .count = 0 };
    for (unsigned n = 0; n < POLICY_NUMBERS; n++) {
        const struct policy_row *row = policy_find(POLICY_OF_HSM, n);
        if (row != NULL && row->supported && hsm->value[n] != row->initial) {
            changes.row[changes.count++] = (struct policy_change){ (uint8_t)n, hsm->value[n] };
        }
    }
    return policy_change_encode(&changes, out);
}

enum err policy_change_decode(struct bytes b, struct policy_changes *out)
{
    struct policy_changes c = { 0 };
    if (b.size % POLICY_CHANGE != 0 || b.size > (size_t)POLICY_CHANGE * POLICY_NUMBERS) {
        return ERR_MALFORMED;
    }
    struct byte_reader in = reader_of(b);
    for (size_t i = 0; i < b.size / POLICY_CHANGE; i++) {
        const unsigned number = read_u8(&in);
        const uint32_t value = read_u32(&in);
        if (c.count > 0 && c.row[c.count - 1].number >= number) {
            return ERR_MALFORMED;
        }
        if (policy_change_add(&c, number, value) != ERR_OK) {
            return ERR_MALFORMED;
        }
    }
    *out = c;
    return ERR_OK;
}

bool policy_changes_end_grace(struct bytes changes)
{
    struct policy_changes c;
    bool ends = false;
    if (policy_change_decode(changes, &c) != ERR_OK) {
        return false;
    }
    for (unsigned i = 0; i < c.count; i++) {
        ends = ends || (c.row[i].number == POLICY_KEY_GRACE_DAYS && c.row[i].value == 0);
    }
    return ends;
}

/* -- evaluating changes -- */

static enum err evaluate_one(enum policy_scope scope,
                             const struct policy_change *c,
                             const struct policy_set *now,
                             const struct policy_set *hsm,
                             struct policy_verdict *out)
{
    const struct policy_row *row = policy_find(scope, c->number);
    out->number = c->number;
    out->from = now->value[c->number];
    out->to = c->value;
    out->error = policy_check(scope, c->number, c->value, hsm);
    out->destructive =
        out->error == ERR_OK && row != NULL && policy_destroys(row, out->from, out->to);
    return out->error;
}

/* Refuses a minimum password length above the maximum, and marks whichever of the two was
 * changed. */
static enum err evaluate_lengths(struct policy_verdicts *v, const struct policy_set *after)
{
    if (after->value[POLICY_PIN_MIN] <= after->value[POLICY_PIN_MAX]) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < v->count; i++) {
        if (v->row[i].number == POLICY_PIN_MIN || v->row[i].number == POLICY_PIN_MAX) {
            v->row[i].error = ERR_REFUSED;
        }
    }
    return ERR_REFUSED;
}

enum err policy_change_evaluate(enum policy_scope scope,
                                const struct policy_changes *c,
                                const struct policy_set *now,
                                const struct policy_set *hsm,
                                struct policy_verdicts *out,
                                struct policy_set *after)
{
    enum err first = ERR_OK;
    memset(out, 0, sizeof *out);
    *after = *now;
    for (unsigned i = 0; i < c->count; i++) {
        const enum err e = evaluate_one(scope, &c->row[i], now, hsm, &out->row[out->count++]);
        if (first == ERR_OK) {
            first = e;
        }
        if (e == ERR_OK) {
            after->value[c->row[i].number] = c->row[i].value;
        }
    }
    enum err e = ERR_OK;
    if (scope == POLICY_OF_KEYRING) {
        e = evaluate_lengths(out, after);
    }
    TRY(first);
    return e;
}

bool policy_change_destroys(const struct policy_verdicts *v)
{
    bool destroys = false;
    for (unsigned i = 0; i < v->count; i++) {
        destroys = destroys || v->row[i].destructive;
    }
    return destroys;
}

void policy_change_refuse(struct policy_verdicts *v, enum err why)
{
    for (unsigned i = 0; i < v->count; i++) {
        if (v->row[i].destructive && v->row[i].error == ERR_OK) {
            v->row[i].error = why;
        }
    }
}

bool policy_change_is_one_way(enum policy_scope scope, const struct policy_verdict *v)
{
    const struct policy_row *row = policy_find(scope, v->number);
    const uint32_t changed = v->to, original = v->from;
    return v->error == ERR_OK && row != NULL && policy_destroys(row, changed, original);
}

size_t policy_change_encode_verdicts(const struct policy_verdicts *v,
                                     uint8_t out[POLICY_VERDICT * POLICY_NUMBERS])
{
    struct byte_writer w = writer_of(out, POLICY_VERDICT * POLICY_NUMBERS);
    for (unsigned i = 0; i < v->count; i++) {
        const struct policy_verdict *row = &v->row[i];
        write_u8(&w, row->number);
        write_u8(&w, row->destructive);
        write_zeros(&w, 2);
        write_u32(&w, (uint32_t)row->error);
        write_u32(&w, row->from);
        write_u32(&w, row->to);
    }
    return (size_t)POLICY_VERDICT * v->count;
}

enum err policy_change_decode_verdicts(struct bytes b, struct policy_verdicts *out)
{
    struct policy_verdicts v = { 0 };
    if (b.size % POLICY_VERDICT != 0 || b.size > (size_t)POLICY_VERDICT * POLICY_NUMBERS) {
        return ERR_MALFORMED;
    }
    struct byte_reader in = reader_of(b);
    while (v.count < b.size / POLICY_VERDICT) {
        struct policy_verdict *row = &v.row[v.count++];
        row->number = read_u8(&in);
        const uint8_t destructive = read_u8(&in);
        row->destructive = destructive == 1;
        read_span(&in, 2); /* unused */
        row->error = err_from_wire(read_u32(&in));
        row->from = read_u32(&in);
        row->to = read_u32(&in);
        if (row->number >= POLICY_NUMBERS || destructive > 1) {
            return ERR_MALFORMED;
        }
    }
    *out = v;
    return ERR_OK;
}

/* -- values --------------------------------------------------------------------------- */

void policy_change_encode_set(const struct policy_set *set, uint8_t out[POLICY_VALUES])
{
    for (unsigned i = 0; i < POLICY_NUMBERS; i++) {
        put_u32(out + (size_t)4 * i, set->value[i]);
    }
}

enum err policy_change_decode_set(struct bytes b, struct policy_set *out)
{
    if (b.size != POLICY_VALUES) {
        return ERR_MALFORMED;
    }
    for (unsigned i = 0; i < POLICY_NUMBERS; i++) {
        out->value[i] = get_u32(b.data + (size_t)4 * i);
    }
    return ERR_OK;
}

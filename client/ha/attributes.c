/* SPDX-License-Identifier: Apache-2.0 */
/* Compares and merges the attributes of an object's copies. No I/O. */
#include "base/crypt/digest.h"
#include "client/ha/group.h"
#include "proto/key/change_times.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"
#include "proto/key/way.h"

/* Attributes that can change, and which value wins a conflict. */
enum winner { FALSE_WINS, TRUE_WINS, LATER_WINS };
static const struct {
    uint32_t type;
    enum winner winner;
} merge_rules[] = {
    { CKA_SIGN, FALSE_WINS },
    { CKA_VERIFY, FALSE_WINS },
    { CKA_ENCRYPT, FALSE_WINS },
    { CKA_DECRYPT, FALSE_WINS },
    { CKA_SIGN_RECOVER, FALSE_WINS },
    { CKA_VERIFY_RECOVER, FALSE_WINS },
    { CKA_ENCAPSULATE, FALSE_WINS },
    { CKA_DECAPSULATE, FALSE_WINS },
    { CKA_WRAP, FALSE_WINS },
    { CKA_UNWRAP, FALSE_WINS },
    { CKA_DERIVE, FALSE_WINS },
    { CKA_EXTRACTABLE, FALSE_WINS },
    { CKA_COPYABLE, FALSE_WINS },
    { CKA_MODIFIABLE, FALSE_WINS },
    { CKA_DESTROYABLE, FALSE_WINS },
    { CKA_SENSITIVE, TRUE_WINS },
    { CKA_WRAP_WITH_TRUSTED, TRUE_WINS },
    { CKA_RINGKEEP_ASSIGNED, TRUE_WINS },
    { CKA_RINGKEEP_MODULE, TRUE_WINS }, /* any module name counts as true */
    { CKA_LABEL, LATER_WINS },
    { CKA_ID, LATER_WINS },
    { CKA_SUBJECT, LATER_WINS },
    { CKA_ISSUER, LATER_WINS },
    { CKA_SERIAL_NUMBER, LATER_WINS },
    { CKA_OBJECT_ID, LATER_WINS },
    { CKA_APPLICATION, LATER_WINS },
    { CKA_START_DATE, LATER_WINS },
    { CKA_END_DATE, LATER_WINS },
    { CKA_VALUE, LATER_WINS },
};
#define RULES (sizeof merge_rules / sizeof merge_rules[0])

uint64_t ha_attributes_digest(struct bytes attributes)
{
    struct bytes parts[RULES + 4];
    uint8_t hash[DIGEST_SIZE], sizes[RULES][4], fingerprint[STORED_FINGERPRINT];
    for (size_t i = 0; i < RULES; i++) {
        parts[i] = template_value_or_empty(attributes, merge_rules[i].type);
        put_u32(sizes[i], (uint32_t)parts[i].size);
    }
    stored_fingerprint(attributes, fingerprint);
    parts[RULES] = bytes_of(sizes, sizeof sizes);
    parts[RULES + 1] = bytes_of(fingerprint, sizeof fingerprint);
    parts[RULES + 2] = template_value_or_empty(attributes, RESTRICTION_ATTRIBUTE);
    parts[RULES + 3] = template_value_or_empty(attributes, RESTRICTION_MORE_ATTRIBUTE);
    digest_sha256(parts, RULES + 4, hash);
    return get_u64(hash);
}

/* Returns the copy whose value wins under this merge rule. `best` wins a tie. */
static struct bytes winner_of(const struct ha_copies *x, size_t rule, struct bytes best)
{
    const uint32_t type = merge_rules[rule].type;
    for (unsigned i = 0; i < RINGKEEP_HA_MEMBERS; i++) {
        const struct bytes other = buf_bytes(&x->of[i]);
        struct bytes value;
        if (template_get(other, type, &value) != ERR_OK) {
            continue;
        }
        bool wins;
        if (merge_rules[rule].winner == LATER_WINS) {
            wins = change_times_get(other, type) > change_times_get(best, type);
        } else {
            wins = bytes_all_zero(value) == (merge_rules[rule].winner == FALSE_WINS);
        }
        if (wins) {
            best = other;
        }
    }
    return best;
}

struct restriction ha_merged_restriction(const struct ha_copies *x)
{
    WAY_ASSERT_INHERITS_ALL(HA_GROUP);
    WAY_ASSERT(HA_GROUP, LATER, INHERITED);
    struct restriction merged = { 0 };
    for (unsigned i = 0; i < RINGKEEP_HA_MEMBERS; i++) {
        merged = restriction_merge(merged, restriction_of(buf_bytes(&x->of[i])));
    }
    return merged;
}

bool ha_restriction_missed(const struct ha_copies *x, unsigned index, struct restriction *out)
{
    *out = ha_merged_restriction(x);
    if ((x->outdated & 1u << index) != 0) {
        *out = restriction_as_guards(*out);
    }
    return restriction_is_behind(restriction_of(buf_bytes(&x->of[index])), *out);
}

enum err ha_attributes_missed(const struct ha_copies *x,
                              unsigned index,
                              struct buf *changes,
                              bool *weaker)
{
    const struct bytes own = buf_bytes(&x->of[index]);
    const struct restriction state = restriction_of(own);
    struct restriction merged;
    if (ha_restriction_missed(x, index, &merged)) {
        TRY(restriction_put(changes, merged));
    }
    *weaker = state.flags != restriction_merge(state, merged).flags;
    for (size_t i = 0; i < RULES; i++) {
        const bool restricts = merge_rules[i].winner != LATER_WINS;
        const struct bytes winner =
            winner_of(x, i, restricts ? own : buf_bytes(&x->of[x->preferred]));
        const struct bytes value = template_value_or_empty(winner, merge_rules[i].type);
        const bool differs = !bytes_equal(value, template_value_or_empty(own, merge_rules[i].type));
        if (differs) {
            TRY(template_put(changes, merge_rules[i].type, value));
        }
        *weaker = *weaker || (differs && restricts);
    }
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of the attack catalogue as functions: each makes what it needs, tries the
 * attack and its legal twin, and says what came of both through check and twin. What
 * a row leaves behind is destroyed with its keyring. One thread. */
#ifndef RINGKEEP_TESTS_ATTACKS_ATTACKS_H
#define RINGKEEP_TESTS_ATTACKS_ATTACKS_H

#include <sys/types.h>

#include "tests/attacks/face.h"

struct attack; /* one run of one row */
/* The attack came to `rv`, which must be one of up to three refusals (0 ends them). */
void attack_refused(
    struct attack *a, CK_RV rv, const char *what, CK_RV one, CK_RV two, CK_RV three);
/* The legal use came to `rv`, which must be CKR_OK. */
void attack_twin(struct attack *a, CK_RV rv, const char *what);
/* Any other thing that must hold. */
void attack_must(struct attack *a, bool holds, const char *what);

typedef void (*attack_row)(struct attack *a, const struct face *f);
#define ROW(number, name, function) void function(struct attack *a, const struct face *f);
#include "tests/attacks/rows.def"
#undef ROW

/* -- pieces of templates (attacks_chunks.c); constants ----------------------------- */
extern CK_BBOOL attack_yes, attack_no;
extern CK_OBJECT_CLASS attack_secret, attack_private, attack_public;
extern CK_KEY_TYPE attack_aes, attack_rsa, attack_ec, attack_generic;
extern CK_BYTE attack_p256[10];
#define YES(type)                                                                                  \
    {                                                                                              \
        (type), &attack_yes, sizeof attack_yes                                                     \
    }
#define NO(type)                                                                                   \
    {                                                                                              \
        (type), &attack_no, sizeof attack_no                                                       \
    }
#define VALUE(type, variable)                                                                      \
    {                                                                                              \
        (type), &(variable), sizeof(variable)                                                      \
    }

/* A session AES key of this size with these attributes besides. */
CK_RV attack_make_aes(const struct face *f,
                      CK_ULONG bytes,
                      struct face_list more,
                      struct face_object *out);
/* A KEK (wrap and unwrap, nothing else). */
CK_RV attack_make_kek(const struct face *f, CK_ULONG bytes, struct face_object *out);
/* 32 known bytes as a session key. */
CK_RV attack_import_aes(const struct face *f,
                        CK_BYTE value[32],
                        struct face_list more,
                        struct face_object *out);

/* A session AES key of this size that may be wrapped. */
CK_RV attack_make_open(const struct face *f, CK_ULONG bytes, struct face_object *out);
/* A session pair of keys on P-256 with these attributes of the private one. */
CK_RV attack_make_ec(const struct face *f, struct face_list more, struct face_object out[2]);
/* A session RSA pair. */
CK_RV attack_make_rsa(const struct face *f,
                      CK_ULONG bits,
                      struct face_list public_more,
                      struct face_list private_more,
                      struct face_object out[2]);
/* What the object says of a flag; -1 where it does not say. */
int attack_flag(const struct face *f, const struct face_object *o, CK_ATTRIBUTE_TYPE type);

/* Another program of this client, which was forked from this one and logged in to `demo` by
 * itself: does its work each time that it is asked, and tells the 32 bytes that came of it. */
typedef CK_RV (*attack_work)(const struct face *f, const void *arg, CK_BYTE out[32]);
struct attack_other {
    pid_t pid;
    int ask, reported;
};
struct attack_other attack_other_begin(const struct face *f, attack_work work, const void *arg);
CK_RV attack_other_do(const struct attack_other *o, CK_BYTE out[32]);
void attack_other_end(struct attack_other *o);

/* What rows about roles need of the script that runs them (run.sh): keyrings
 * attacks-gcm (core's IVs) and attacks-roles (dual, with LCO and CU), PIN files of these
 * names, configurations of this client and of one that no keyring is assigned to. */
#define ATTACK_LCO 0x80000007ul
#define ATTACK_CU 0x80000008ul
const char *attack_conf(void);
const char *attack_stranger(void);

#endif

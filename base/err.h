/* SPDX-License-Identifier: Apache-2.0 */
/* Ringkeep's error codes.
 *
 * Every function that can fail for an external reason returns enum err; programming errors are
 * asserts. The numbers are sent on the wire (Reply.error in proto/table/client.proto) and are never
 * reused, so add new rows at the end.
 *
 * Each error has a class:
 *   CALLER  Report it to the caller. A retry will not help.
 *   RETRY   The same request may succeed later or at another member.
 *   LOGIN   The caller must log in (again).
 *   FATAL   This process cannot continue and must stop.
 *
 * The next column says whether a client tries another member:
 *   STOP         No. Each would answer the same, or the request would crash a worker there too.
 *   NEXT         Each other member once. This one is avoided for a moment.
 *   AGAIN        As NEXT, and in further rounds until the call times out.
 *   OTHER        As NEXT, but this member serves other requests, so it is not avoided.
 *   OTHER_AGAIN  As OTHER, with further rounds: a member may need the request twice.
 *
 * No row may be named STATE, because OpenSSL has a type ERR_STATE. */
#ifndef RINGKEEP_BASE_ERR_H
#define RINGKEEP_BASE_ERR_H

#include <stdbool.h>

#define ERR_TABLE(X)                                                                               \
    X(0, OK, CALLER, STOP, "ok")                                                                   \
    X(1, NOMEM, RETRY, NEXT, "out of memory")                                                      \
    X(2, MALFORMED, CALLER, STOP, "malformed message")                                             \
    X(3, UNSUPPORTED, CALLER, STOP, "unsupported format, cipher suite or type")                    \
    X(4, WRONG_KEY, CALLER, STOP, "sealed under a different key")                                  \
    X(5, REFUSED, CALLER, STOP, "the request was refused")                                         \
    X(6, BAD_TAG, CALLER, STOP, "authentication tag does not match")                               \
    X(7, BAD_CONTENT, CALLER, STOP, "the sealed content is invalid")                               \
    X(8, NOTFOUND, CALLER, STOP, "not found, or not accessible")                                   \
    X(9, EXISTS, CALLER, STOP, "already exists")                                                   \
    X(10, FULL, CALLER, STOP, "a limit has been reached")                                          \
    X(11, TOO_LARGE, CALLER, STOP, "the size limit is exceeded")                                   \
    X(12, NOT_LEADER, RETRY, AGAIN, "this member is not the leader")                               \
    X(13, NO_QUORUM, RETRY, AGAIN, "no quorum: a majority of the voters is not responding")        \
    X(14, UNKNOWN_OUTCOME, RETRY, AGAIN, "the outcome of the request is unknown")                  \
    X(15, TOO_OLD, CALLER, STOP, "the request is too old to determine its outcome")                \
    X(16, BUSY, RETRY, AGAIN, "busy: a request queue is full")                                     \
    X(17, TIMEOUT, RETRY, AGAIN, "timed out")                                                      \
    X(18, UNREACHABLE, RETRY, AGAIN, "no member can be reached")                                   \
    X(19, SEALED, RETRY, AGAIN, "this member is sealed (not authorized)")                          \
    X(20, UNINITIALISED, CALLER, NEXT, "the core is not initialized")                              \
    X(21, WORKER_DIED, CALLER, STOP, "the core worker exited during this operation")               \
    X(22, LOGIN_REQUIRED, LOGIN, STOP, "login required")                                           \
    X(23, PIN_INCORRECT, CALLER, STOP, "wrong password")                                           \
    X(24, PIN_LOCKED, CALLER, STOP, "the role is locked after too many failed logins")             \
    X(25, PIN_MUST_CHANGE, CALLER, STOP, "the password must be changed first")                     \
    X(144, PIN_OLD, CALLER, STOP, "a role's old password cannot change passwords or policies")     \
    X(26, PIN_LENGTH, CALLER, STOP, "the password is too short or too long")                       \
    X(27, TICKET_EXPIRED, LOGIN, STOP, "the login ticket has expired or was revoked")              \
    X(28, TICKET_LATE, RETRY, AGAIN, "the login ticket is newer than this member's state")         \
    X(29, LAGGING, RETRY, AGAIN, "this member has not caught up with the client's last write")     \
    X(30, KEY_USAGE, CALLER, STOP, "the key's usage attributes do not allow this operation")       \
    X(31, KEY_DATE, CALLER, STOP, "the key is outside its validity dates")                         \
    X(32, KEY_TYPE, CALLER, STOP, "wrong key type for this mechanism")                             \
    X(33, MECHANISM, CALLER, STOP, "mechanism not supported or not allowed")                       \
    X(34, MECHANISM_PARAM, CALLER, STOP, "invalid mechanism parameter")                            \
    X(35, DATA_LENGTH, CALLER, STOP, "invalid data length")                                        \
    X(36, DATA_INVALID, CALLER, STOP, "invalid data for this operation")                           \
    X(37, SIGNATURE_INVALID, CALLER, STOP, "the signature does not match")                         \
    X(38, SIGNATURE_LENGTH, CALLER, STOP, "the signature has the wrong length")                    \
    X(39, TEMPLATE, CALLER, STOP, "the template is inconsistent or not allowed")                   \
    X(40, ATTRIBUTE, CALLER, STOP, "invalid attribute value")                                      \
    X(41, ATTRIBUTE_READ_ONLY, CALLER, STOP, "the attribute cannot be changed")                    \
    X(42, KEY_SIZE, CALLER, STOP, "key size is out of range")                                      \
    X(43, CURVE, CALLER, STOP, "unsupported curve")                                                \
    X(44, SENSITIVE, CALLER, STOP, "the value is sensitive and cannot be read")                    \
    X(45, IO, FATAL, NEXT, "input/output error")                                                   \
    X(46, CORRUPT, FATAL, NEXT, "stored data is corrupt")                                          \
    X(47, CRYPTO, CALLER, STOP, "a cryptographic library call failed")                             \
    X(48, CONFIG, CALLER, STOP, "invalid configuration")                                           \
    X(49, USAGE, CALLER, STOP, "invalid arguments")                                                \
    X(50, PROTOCOL, CALLER, NEXT, "the peer violated the protocol")                                \
    X(51, TLS, RETRY, AGAIN, "the TLS connection failed")                                          \
    X(52, IDENTITY, CALLER, NEXT, "the certificate or identity is not trusted")                    \
    X(53, WRONG_STATE, CALLER, NEXT, "not possible in the current state")                          \
    X(54, CANCELLED, RETRY, AGAIN, "canceled because this member is stopping")                     \
    X(55, VERSION, FATAL, NEXT, "the data was written by a newer release")                         \
    X(56, CLOCK, CALLER, STOP, "the clocks differ too much")                                       \
    X(57, QUARANTINED, RETRY, STOP,                                                                \
      "the request is blocked for a minute because it crashed a core worker")                      \
    X(58, TOKEN, CALLER, STOP, "the invite token is invalid, expired or already used")             \
    X(59, LOG_FULL, CALLER, STOP, "the Raft log has reached its size limit")                       \
    X(60, INCARNATION, CALLER, STOP, "the cluster was recovered and has a new recovery epoch")     \
    X(61, POLICY, CALLER, STOP, "denied by an HSM or keyring policy")                              \
    X(62, CONFIRM, CALLER, STOP, "this destructive operation requires confirmation")               \
    X(63, PIN_WAIT, CALLER, STOP, "too many failed logins, so the next attempt is delayed")        \
    X(64, ROLE, CALLER, STOP, "the logged-in role is not permitted to do this")                    \
    X(65, FAULT, CALLER, STOP,                                                                     \
      "a result failed verification, so the key is disabled on this worker")                       \
    X(66, KEY_AUTH, CALLER, STOP, "the key requires its own authorization data")                   \
    X(67, KEY_AUTH_ELSEWHERE, CALLER, OTHER, "the key was authorized on another member")           \
    X(68, NOT_WRAPPABLE, CALLER, STOP, "the key cannot be wrapped, or not with this wrapping key") \
    X(69, UNEXTRACTABLE, CALLER, STOP, "the key is not extractable")                               \
    X(70, WRAPPED_KEY, CALLER, STOP,                                                               \
      "the wrapped key is invalid, or was wrapped with another key")                               \
    X(71, PROHIBITED, CALLER, STOP, "the object does not allow this action")                       \
    X(72, THROTTLED, CALLER, STOP,                                                                 \
      "too many padding or unwrap failures in this login: try again in ten seconds")               \
    X(73, SELF_TEST, RETRY, AGAIN, "the core failed its self-test and is out of service")          \
    X(74, NOT_EVERYWHERE, CALLER, STOP,                                                            \
      "committed, but not confirmed by every member: repeat it when all members respond")          \
    X(75, KEY_INDIGESTIBLE, CALLER, STOP, "the key's value may not be digested")                   \
    X(76, CONTINUATION, CALLER, STOP,                                                              \
      "the saved state belongs to another operation, key or login: restart the operation")         \
    X(128, STC_REQUIRED, CALLER, STOP, "this request must come through a secure trusted channel")  \
    X(129, STC_IDENTITY, CALLER, STOP,                                                             \
      "this client's key is not registered for STC with the keyring")                              \
    X(130, STC_CHANNEL, RETRY, NEXT,                                                               \
      "a message of the secure trusted channel was altered or replayed")                           \
    X(131, STC_PRIVATE, CALLER, STOP, "the request failed; only its client can read the cause")    \
    X(158, SUITE, CALLER, STOP,                                                                    \
      "suite 2 is required: both sides need OpenSSL 3.5 (Debian 13), and "                         \
      "another cluster needs ringkeep cluster suite 2")                                            \
    X(159, DOWNGRADE, CALLER, STOP,                                                                \
      "the member did not prove its suite 2 key, so no secret was sent; check its OpenSSL with "   \
      "ringkeep status, or treat it as compromised")                                               \
    X(160, SUITE_RECOVERY, CALLER, STOP,                                                           \
      "the recovery key is still suite 1; present its shares with ringkeep cluster suite 2 "       \
      "--share FILE, or run ringkeep backup key under suite 2")                                    \
    X(109, BLOB_INVALID, CALLER, STOP,                                                             \
      "the blob is truncated or altered; use an intact copy, stored as binary data")               \
    X(110, BLOB_FOREIGN, CALLER, OTHER,                                                            \
      "the blob is not sealed under this keyring's masking key; use the keyring that extracted "   \
      "it; after a keyring rollover, use the blob that was extracted again")                       \
    X(111, BLOB_PASSWORDS, CALLER, STOP,                                                           \
      "the blob's passwords are wrong or too few; supply as many different passwords as were "     \
      "required when it was extracted")                                                            \
    X(112, BLOB_SIZE, CALLER, STOP,                                                                \
      "a blob holds at most 128 objects in 64 KiB; extract fewer objects at a time")               \
    X(113, BLOB_KEYS, CALLER, STOP,                                                                \
      "the blob does not hold exactly one private or secret key; insert it, or extract each key "  \
      "into a blob of its own")                                                                    \
    X(114, MASKING_STATE, CALLER, STOP,                                                            \
      "the keyring's masking key is not in the required state; see ringkeep keyring rollover "     \
      "status")                                                                                    \
    X(115, DOMAIN, CALLER, STOP,                                                                   \
      "the keyrings have no cloning domain in common; compare ringkeep domain list for both, and " \
      "give them the same secret with ringkeep domain add")                                        \
    X(138, PARTITION_COUNT, CALLER, STOP,                                                          \
      "HSM policy 62 (partitions) allows no more partitions; raise it, or destroy one")            \
    X(139, PARTITION_STORAGE, CALLER, STOP,                                                        \
      "the sizes would exceed HSM policy 63 (partition_storage); raise it, or shrink a partition") \
    X(140, PARTITION_USED, CALLER, STOP,                                                           \
      "the partition's objects need more than this size; see ringkeep partition show")             \
    X(141, NOT_PARTITION, CALLER, STOP,                                                            \
      "this keyring is not a partition; see ringkeep partition list")                              \
    X(116, CLONE_LOOSER, CALLER, STOP,                                                             \
      "the target keyring's policies are more permissive than the source's, or for a masking "     \
      "key differ; compare ringkeep policy list --keyring for both")                               \
    X(80, LAST_VOTER, CALLER, STOP, "no other member is a voter")                                  \
    X(81, STALE, RETRY, AGAIN,                                                                     \
      "this member has been without a quorum for longer than keyring policy 53 (max_stale) "       \
      "allows")                                                                                    \
    X(86, BEHIND, RETRY, OTHER, "this member's data may be out of date: use another member")       \
    X(84, DAMAGED, RETRY, AGAIN, "this member's state is damaged and is being replaced")           \
    X(85, DOUBT, RETRY, AGAIN, "the members' states have diverged, and no majority agrees on one") \
    X(162, MODULE_INVALID, CALLER, STOP, "the module is unsigned, altered, outdated or invalid")   \
    X(163, MODULE_ABSENT, CALLER, STOP,                                                            \
      "no module of this name is loaded: see ringkeep module list")                                \
    X(164, MODULE_REFUSED, CALLER, STOP, "the module refused the request")                         \
    X(165, MODULE_FAILED, CALLER, STOP,                                                            \
      "the module trapped or exceeded a limit; its state is unchanged")                            \
    X(166, MODULE_RETRY, RETRY, OTHER_AGAIN,                                                       \
      "the module is starting, or other calls keep changing its state")                            \
    X(167, KEY_BOUND, CALLER, STOP,                                                                \
      "the key is bound to a module, and only that module can use it")                             \
    X(168, MODULE_PROCESS, RETRY, OTHER,                                                           \
      "the member cannot start ringkeep-module: check its installation")                           \
    X(169, MODULE_KEY, CALLER, STOP, "the module needs a key that the call did not name")          \
    X(170, KEY_DISABLED, CALLER, STOP, "the key is disabled for this operation")                   \
    X(171, KEY_PROTECTED, CALLER, STOP, "the key is protected from destruction")                   \
    X(117, CONFLICT, CALLER, STOP, "another caller changed it in the meantime: try again")         \
    X(118, KEY_VERSION, CALLER, STOP, "the key has no such version, or no longer allows it")       \
    X(96, APPROVAL, CALLER, STOP, "the operation requires approval")                               \
    X(97, APPROVAL_REJECTED, CALLER, STOP, "the approvers rejected the request")                   \
    X(98, APPROVAL_INVALID, CALLER, STOP,                                                          \
      "the approval's signature is not valid for this request")                                    \
    X(99, APPROVAL_EXPIRED, CALLER, STOP, "the approval request has expired")                      \
    X(100, APPROVAL_USED, CALLER, STOP, "the approval request was already used")                   \
    X(101, KEY_GUARDED, CALLER, STOP,                                                              \
      "an approval rule forbids this for a guarded key or keyring")                                \
    X(102, APPROVAL_ELSEWHERE, CALLER, OTHER_AGAIN, "the request is approved for another member")  \
    X(103, ROLLOVER, CALLER, STOP,                                                                 \
      "an SMK rollover is in progress: see ringkeep smk rollover status")                          \
    X(104, NO_ROLLOVER, CALLER, STOP, "no SMK rollover is in progress")                            \
    X(105, SMK_NEEDED, CALLER, STOP,                                                               \
      "the old SMK is still needed: see ringkeep smk rollover status")                             \
    X(106, SMK_SWITCHED, CALLER, STOP,                                                             \
      "the new SMK is already in use: finish with ringkeep smk rollover end")                      \
    X(107, SMK_SHARES, CALLER, STOP,                                                               \
      "the keyring has objects under too many older SMKs: log in to it, so that they are "         \
      "resealed")                                                                                  \
    X(90, RELEASE, CALLER, STOP, "not every member runs a release that supports this")             \
    X(91, ALGORITHM, RETRY, OTHER, "this member's OpenSSL lacks the algorithm")                    \
    X(92, ABILITY, CALLER, STOP, "not every member's OpenSSL supports the algorithm")              \
    X(150, PED_PENDING, CALLER, STOP, "the request is waiting for its key holders")                \
    X(151, PED_REQUIRED, CALLER, STOP, "this needs a quorum of the role's key holders")            \
    X(152, PED_NOT_ENROLLED, CALLER, STOP, "the role has no key holders on this core")             \
    X(153, PED_INACTIVE, CALLER, NEXT, "the role's key holders have not activated it")             \
    X(154, PED_EXPIRED, CALLER, STOP,                                                              \
      "the quorum request has expired, was closed, or is on another member")                       \
    X(155, PED_HOLDER, CALLER, STOP, "this is not one of the role's key holders")                  \
    X(156, PED_SHARE, CALLER, STOP, "the holder sent a wrong share")                               \
    X(157, PED_SCOPE, CALLER, STOP,                                                                \
      "the key holders did not agree to this, or it was already done")                             \
    X(123, TAMPERED, CALLER, NEXT, "a tamper event has locked this member")                        \
    X(124, ONLY_COPY, CALLER, STOP, "this core has the only copy of the SMK")                      \
    X(93, AUDIT_FULL, RETRY, AGAIN, "this member's audit log is full")

enum err {
#define X(number, name, class_name, failover, text) ERR_##name = (number),
    ERR_TABLE(X)
#undef X
        ERR_COUNT = 176 /* above every code; numbers without a row are unassigned */
};

enum err_class { ERR_CLASS_CALLER, ERR_CLASS_RETRY, ERR_CLASS_LOGIN, ERR_CLASS_FATAL };
enum err_failover {
    FAILOVER_STOP,
    FAILOVER_NEXT,
    FAILOVER_AGAIN,
    FAILOVER_OTHER,
    FAILOVER_OTHER_AGAIN
};

#define MUST_USE __attribute__((warn_unused_result))

/* The function frees its first argument. `make lint` then finds a caller that still uses it. */
#ifdef __clang_analyzer__
#define FREES_FIRST __attribute__((ownership_takes(malloc, 1)))
#else
#define FREES_FIRST
#endif

/* Text of an error, lower case, no full stop; "unknown error" for a number
 * that is not in the table. Static storage. */
const char *err_text(enum err e);
/* Name without the prefix, e.g. "NOTFOUND". Static storage. */
const char *err_name(enum err e);
enum err_class err_class_of(enum err e);
enum err_failover err_failover_of(enum err e);
/* Whether the request was refused, permanently or until a login. Refusals go to the security log.
 * An invalid signature is not one: it is a normal result of a verification. */
bool err_is_refusal(enum err e);
/* Converts a number from the wire. An unknown number becomes ERR_PROTOCOL. */
enum err err_from_wire(unsigned number);

/* Returns from the function if `expression` fails. Apart from the *_SCOPED cleanups, only this
 * macro and REQUIRE affect control flow. Their `if` has no braces, which clang-tidy would count as
 * a level of nesting in the caller. */
#define TRY(expression)                                                                            \
    do {                                                                                           \
        enum err try_err = (expression);                                                           \
        if (try_err != ERR_OK)                                                                     \
            return try_err;                                                                        \
    } while (0)

/* Returns `error` from the function unless `condition` holds. `error` is evaluated only then. */
#define REQUIRE(condition, error)                                                                  \
    do {                                                                                           \
        if (!(condition))                                                                          \
            return (error);                                                                        \
    } while (0)

#endif

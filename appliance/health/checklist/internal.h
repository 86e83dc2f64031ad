/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of the checklist: facts.c describes this member, survey.c asks all members, judge*.c
 * turn the answers into verdicts, and report.c and lapses.c show these. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_HEALTH_CHECKLIST_INTERNAL_H
#define RINGKEEP_APPLIANCE_HEALTH_CHECKLIST_INTERNAL_H

#include "appliance/health/checklist/checklist.h"
#include "appliance/task/task.h"
#include "keyring/store/watched.h"
#include "proto/policy.h"

#define CHECKLIST_ROUND_MS 2000u /* between two queries to a member */
#define CHECKLIST_WAIT_MS 5000u  /* for a member's answer */
#define CHECKLIST_PROBE_MS 3000u /* for the backup directory; shorter than CHECKLIST_WAIT_MS */
#define CHECKLIST_GATEWAYS 64u   /* whose connections are examined */
#define CHECKLIST_TEXT 768u
#define CHECKLIST_REMARK 256u
#define CHECKLIST_NAMES (LIMIT_MEMBERS * (LIMIT_NAME + 2u))

enum check_id {
#define CHECK(id, ...) CHECK_##id,
#include "appliance/health/checklist/checks.def"
    CHECK_COUNT
};

/* Appends to a text, and cuts off what does not fit. The macro takes an array. */
void check_append(char *text, size_t capacity, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
#define CHECK_APPEND(array, ...) check_append(array, sizeof(array), __VA_ARGS__)
/* Appends the member's name to a list with commas. */
void check_append_name(char list[CHECKLIST_NAMES], const struct cluster_member *m);

/* -- facts.c, survey.c -- */

/* A member's own result of one check. An empty text stands for the one in checks.def. */
struct remark {
    bool passes;
    bool unknown;                   /* it could not find out, which is neither pass nor finding */
    bool early;                     /* it fails, but too soon after the start to be a lapse */
    bool is_set_up;                 /* the protection exists, even if it fails; see put_remarks */
    char problem[CHECKLIST_REMARK]; /* the judge continues it with " on MEMBERS" */
    char fix[CHECKLIST_REMARK], examined[CHECKLIST_REMARK];
};

struct connected_gateways {
    bool complete; /* false if the member has more gateways */
    unsigned count;
    uint8_t id[CHECKLIST_GATEWAYS][DIGEST_SIZE];
    char old[LIMIT_NAME + 1]; /* one of an earlier release, or empty */
};

struct facts {
    struct remark own[CHECK_COUNT]; /* of the checks that each member judges itself */
    struct policy_set policies;
    uint32_t classes;
    uint32_t mtk_location, backup_location; /* enum location; unknown unless it is volatile */
    int64_t ahead_min_s, ahead_max_s;       /* its clock minus ours lies between these */
    char scrape_target[LIMIT_ADDRESS];
    char problem[STATUS_LINE]; /* from the last answer that included its health */
    struct connected_gateways gateways;
};

/* A query for health also has the member try its log server and its backup directory. */
enum facts_query { QUERY_FACTS, QUERY_HEALTH, QUERY_HEALTH_AGAIN };

struct surveyed {
    struct checklist *c;
    uint64_t raft_id; /* 0 marks a free slot */
    bool asking;
    uint64_t asked_ms, asked_s;
    uint64_t answered_ms;         /* of the last query that it answered */
    uint64_t tried_ms;            /* of the last query for health that it answered */
    uint64_t facts_ms, health_ms; /* these are no older than this time; 0 if there are none */
    struct facts facts;
};

struct watch { /* see watch.c */
    struct watched_gateways known;
    struct sighting {
        bool connected;
        uint64_t missed_ms; /* since when no member has had a connection from it, or 0 */
    } seen[WATCHED_GATEWAYS];
    struct rows_key next; /* of STORE_ROTATIONS */
    struct overdue {
        unsigned keys, keyrings;
        uint64_t due_s;              /* the earliest, which is in the keyring `label` */
        uint8_t keyring_id[ID_SIZE]; /* of the last one found */
        char label[LIMIT_LABEL + 1];
    } found, overdue; /* by the current pass, and by the last complete one */
};

struct checklist {
    struct watch watch;
    struct task task;
    checklist_health health;
    uv_timer_t timer;
    unsigned held; /* references: the timer, and each pending call */
    bool closing, remembering;
    struct host_mark {
        int fd; /* see examine_hosts; -1 if there is none */
        uint8_t member_id[ID_SIZE];
    } mark;
    struct core_facts {
        uint64_t read_ms; /* when the reading began, or 0 */
        bool has_auditor, has_cluster_auditor, auditor_is_locked;
        struct policy_set policies;
    } core, reading;
    struct surveyed member[LIMIT_MEMBERS];
    uint64_t opened_ms;
    struct forwarding *forwarding;
};

/* Drops a reference. Returns false if the checklist is closing, and may have been freed. */
bool checklist_release(struct checklist *c);
/* Appends this member's packed MemberFacts, and starts to read the core for the next answer. */
enum err facts_encode(struct checklist *c, enum facts_query query, struct buf *out) MUST_USE;
enum err facts_decode(struct bytes answer, struct surveyed *s) MUST_USE;
/* Returns the member's slot, or NULL. */
const struct surveyed *survey_find(const struct checklist *c, uint64_t raft_id);
/* Asks the members whose facts and health predate since_ms. Returns true once there are none. */
bool survey_refresh(struct checklist *c, uint64_t since_ms);

/* -- forwarding.c -- */

struct forwarding *forwarding_open(void); /* NULL if out of memory */
void forwarding_close(struct forwarding *f);
void examine_audit_forwarding(struct checklist *c, struct remark *r);
/* Has the next examination try the log server again. */
void forwarding_demand(struct forwarding *f, uint64_t now_ms);
/* While that is under way, an age for the facts that makes the asking member wait. Otherwise 0. */
uint64_t forwarding_age_ms(const struct forwarding *f, uint64_t now_ms);

/* -- examine_member.c, examine_backups.c: a member's own results -- */

/* The daemon does not know the path of an MTK outside the core's directory. */
#define MOVE_OTHER_MTK "systemctl stop ringkeep && mv OLD FILE && ringkeep setup --mtk FILE"

void examine_hosts(struct checklist *c, struct remark *r);
void examine_core_user(struct checklist *c, struct remark *r);
void examine_mtk(struct checklist *c, struct remark *r);
void examine_auditor(struct checklist *c, struct remark *r);
void examine_cluster_auditor(struct checklist *c, struct remark *r);
void examine_audit_classes(struct checklist *c, struct remark *r);
void examine_recovery_key(struct checklist *c, struct remark *r);
void examine_backup_schedule(struct checklist *c, struct remark *r);
void examine_backup(struct checklist *c, struct remark *r);
/* Starts a probe of the backup directory, and returns the age of the last one's result. */
uint64_t examine_backups_again(const struct appliance *a);

/* -- judge_gateways.c -- */

#define CHECKLIST_GATEWAY_KEYRINGS 256u

struct gateway_scan {
    unsigned count;
    struct gateway {
        uint8_t id[DIGEST_SIZE], previous[DIGEST_SIZE]; /* it may still run with its previous key */
        char name[LIMIT_NAME + 1];
        bool expired;
    } gateway[CHECKLIST_GATEWAYS];
    struct served_keyring {
        uint8_t id[ID_SIZE];
        unsigned gateways;
        uint64_t listed; /* those of them that are in `gateway`, by their index */
    } served[CHECKLIST_GATEWAY_KEYRINGS];
    bool overflowed;
};
bool gateway_is_name(const char *client);
void gateways_list_connected(const struct checklist *c, struct connected_gateways *out);
bool gateways_include(const struct connected_gateways *list, const uint8_t id[DIGEST_SIZE]);
/* Notes a gateway, or one of its assignments. */
void gateway_scan_client(struct gateway_scan *s,
                         const uint8_t id[DIGEST_SIZE],
                         const struct Ringkeep__ClientRow *row,
                         uint64_t now_s);
void gateway_scan_keyring(struct gateway_scan *s,
                          const uint8_t client[DIGEST_SIZE],
                          const uint8_t keyring_id[ID_SIZE]);

/* -- watch.c -- */

void watch_round(struct checklist *c);

/* -- judge_clients.c -- */

struct client_scan {
    struct rows_key next;
    uint64_t now_s;
    unsigned officers; /* assignments in which an application may be the officer */
    bool first_is_unclear;
    char first_client[LIMIT_NAME + 1], first_keyring[LIMIT_LABEL + 1];
    struct gateway_scan gateways;
};
/* Reads the next chunk of assignments. */
enum err client_scan_step(struct client_scan *s, const struct store_view *v, bool *ended) MUST_USE;

/* -- judge.c -- */

struct evidence {
    const struct appliance *a;
    const struct store_view *view;
    unsigned count;
    struct cluster_member member[LIMIT_MEMBERS];
    const struct facts *facts[LIMIT_MEMBERS]; /* NULL for a member without current facts */
    const struct client_scan *clients;        /* only ADVISED checks need it */
};
/* Takes the facts that survey_refresh has got since since_ms or, with 0, the recent ones. */
void survey_evidence(const struct appliance *a,
                     const struct store_view *view,
                     uint64_t since_ms,
                     struct evidence *out);

enum check_kind { KIND_ESSENTIAL, KIND_ADVISED, KIND_COMPARED, KIND_REMEMBERED };
enum fix_where { FIX_ANYWHERE, FIX_THERE, FIX_CLIENT };

struct verdict {
    enum check_id id;
    bool found;      /* the requirement is not met */
    bool incomplete; /* something could not be examined */
    bool differs;    /* the members are not all alike */
    bool imminent;   /* an ordinary event would cause a loss, however the members compare */
    bool is_advice;  /* the protection works, so the finding is no lapse */
    enum fix_where where;
    char members[CHECKLIST_NAMES], problem[CHECKLIST_TEXT], fix[CHECKLIST_TEXT];
    char examined[CHECKLIST_TEXT];
    char fix_on[CHECKLIST_NAMES]; /* if the fix is for only some of `members` */
    bool fix_is_stated;           /* it comes from a member's remark, and not from checks.def */
};

struct check {
    const char *name;
    enum check_kind kind;
    enum fix_where where;
    void (*judge)(const struct evidence *e, struct verdict *v);
    const char *requirement, *problem, *fix, *examined;
};
const struct check *check_at(enum check_id id);
enum check_id check_named(struct bytes name); /* or CHECK_COUNT */
void check_judge(enum check_id id, const struct evidence *e, struct verdict *out);

/* Returns the facts of member i. If there are none, marks the verdict as incomplete. */
const struct facts *verdict_facts(struct verdict *v, const struct evidence *e, unsigned i);
/* These append to the verdict's texts. The first two also make it a finding. */
void verdict_member(struct verdict *v, const struct cluster_member *m);
#define verdict_problem(v, ...) (CHECK_APPEND((v)->problem, __VA_ARGS__), (void)((v)->found = true))
#define verdict_fix(v, ...) CHECK_APPEND((v)->fix, __VA_ARGS__)
#define verdict_examined(v, ...) CHECK_APPEND((v)->examined, __VA_ARGS__)
/* Makes it a finding if the member keeps `what` in a volatile location. */
void verdict_location(struct verdict *v,
                      const struct cluster_member *m,
                      const char *what,
                      uint32_t location);
/* Appends `before`, and a word that is quoted for a shell if necessary. */
void verdict_fix_word(struct verdict *v, const char *before, const char *word);

/* Parts of judge_each, for checks to which the members' remarks only add. judge_remarks takes the
 * problems that members state, unless there is a finding already. judge_examined takes what they
 * have examined, and whether one could not find out. */
void judge_remarks(const struct evidence *e, struct verdict *v);
void judge_examined(const struct evidence *e, struct verdict *v);
bool judge_any_passes(const struct evidence *e, enum check_id id);

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls" /* checks may share a judge */
#define CHECK(id, name, kind, judge, ...)                                                          \
    void judge_##judge(const struct evidence *e, struct verdict *v);
#include "appliance/health/checklist/checks.def"
#pragma GCC diagnostic pop

/* -- monitored.c -- */

void examine_monitoring(struct checklist *c, struct remark *r);
/* The HOST:PORT at which an account's token fetches this member's metrics, or "". */
void scrape_target(const struct settings *s, char out[LIMIT_ADDRESS]);
/* Replies with the cluster's CA, and with that address of each member. */
enum err scrape_put_targets(struct admin_request *r,
                            const struct evidence *e,
                            const struct Ringkeep__ClusterRow *cluster) MUST_USE;

/* -- judge_members.c, judge_unsealing.c -- */

void examine_auto_unseal(struct checklist *c, struct remark *r);
/* Advises a new CO password, once no member stores the present one any more. */
void unsealing_put_advice(struct admin_request *r, const struct evidence *e);

/* -- lapses.c -- */

/* Records in the store which of the REMEMBERED checks this member passes. */
void lapses_remember(struct checklist *c, const struct facts *own);

#endif

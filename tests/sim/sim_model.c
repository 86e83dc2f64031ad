/* SPDX-License-Identifier: Apache-2.0 */
/* An independent model of the command history: at-most-once execution by request id and base index
 * (docs/internals/replication.md 7), objects, the keyring's record and key, login attempts (3) and
 * timestamps (15). It uses small numbers instead of ids and shares no code with keyring/. Every
 * member's outcome of every command is compared with the model, as is every store at the end. */
#include "tests/sim/sim.h"

#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "proto/frame.h"
#include "proto/key/search.h"
#include "sks/blob.h"
#include "tests/lib/command_samples.h"

enum { PENDING = 8 };

struct object {
    uint64_t created, destroyed; /* log indexes, or 0 if it has not happened */
    uint64_t generation, handle;
    unsigned request;
    unsigned smk;
    bool forbidden;
};

struct request {
    bool remembered; /* its outcome is in the table */
    bool executed;
    unsigned objects; /* number of objects that the request created */
    struct outcome first;
};

struct expected {
    bool known;
    enum err error;
    uint64_t index, number;
    unsigned request;
};

static struct {
    struct object objects[SIM_OBJECTS];
    struct request requests[SIM_REQUESTS];
    struct expected at[SIM_INDEXES];
    unsigned order[SIM_INDEXES]; /* requests whose outcome is remembered, oldest first */
    uint64_t order_first, order_end;
    uint64_t stamp, stamps[SIM_INDEXES];
    uint64_t next_handle, count;
    unsigned recovery_epoch;
    uint32_t release;    /* the cluster version */
    uint64_t membership; /* version of the membership list */
    uint32_t rows;       /* mask of listed members; member n is bit n - 1 */
    struct {
        uint64_t version, epoch;
        unsigned key; /* the keyring key that seals its objects */
        bool active;
    } keyring;
    uint64_t versions[SIM_INDEXES]; /* the keyring's version after each command */
    struct {
        unsigned current, next, previous; /* the SMKs that cores hold, or 0 */
        unsigned generation, switches, of_record;
        uint32_t confirmed; /* mask of members that confirmed the next SMK */
        bool counted, share[256];
    } smk;
    unsigned failed, pending;
    struct {
        unsigned attempt, member;
        uint64_t stamp;
    } open[PENDING];
} model;

unsigned sim_number(const uint8_t id[ID_SIZE])
{
    const uint8_t *at = id + ID_SIZE - 4;
    return (unsigned)at[0] << 24 | (unsigned)at[1] << 16 | (unsigned)at[2] << 8 | at[3];
}

static unsigned number_of(ProtobufCBinaryData id)
{
    return id.len == ID_SIZE ? sim_number(id.data) : 0;
}

void sim_model_begin(void)
{
    model.next_handle = 1;
    model.recovery_epoch = 1;
    model.release = 1;
    model.smk.current = model.smk.of_record = 1;
    model.membership = 1;
    model.rows = (1u << sim.members) - 1;
}

/* Returns the number of the keyring key (kk_id) in a blob's plaintext header. */
static unsigned key_of(ProtobufCBinaryData blob)
{
    struct blob_header h;
    return blob_parse(bytes_of(blob.data, blob.len), &h) == ERR_OK ? sim_number(h.kk_id) : 0;
}

static unsigned smk_of(ProtobufCBinaryData sealed)
{
    return sim_number(sealed.data + BLOB_PREFIX);
}

static enum err check_smk(ProtobufCBinaryData sealed)
{
    return smk_of(sealed) == model.smk.current ? ERR_OK : ERR_LAGGING;
}

/* A core that seals a record under a new SMK adds the old one's share. */
static void carry_share(void)
{
    model.smk.share[model.smk.of_record] |= model.smk.of_record != model.smk.current;
    model.smk.of_record = model.smk.current;
}

/* -- commands -- */

static struct object *object_at(unsigned number)
{
    if (number >= SIM_OBJECTS) {
        sim_violation("object %u was never made", number);
    }
    return &model.objects[number];
}

static bool lives(const struct object *o)
{
    return o->created != 0 && o->destroyed == 0;
}

/* Checks that the keyring is active, and that the blob is sealed under its key and a valid SMK. */
static enum err check_key(ProtobufCBinaryData blob)
{
    if (!model.keyring.active) {
        return ERR_WRONG_STATE;
    }
    TRY(key_of(blob) == model.keyring.key ? ERR_OK : ERR_TICKET_EXPIRED);
    return !model.smk.counted && smk_of(blob) == model.smk.of_record ? ERR_OK : check_smk(blob);
}

static enum err create(const Ringkeep__ObjectsCreate *c, struct expected *x)
{
    struct object *o = object_at(number_of(c->objects[0]->object_id));
    if (o->forbidden) {
        sim_violation("object %u was created by a proposal that was answered as not proposed",
                      number_of(c->objects[0]->object_id));
    }
    TRY(check_key(c->objects[0]->blob));
    if (lives(o)) {
        return ERR_EXISTS;
    }
    o->created = x->index;
    o->generation = 1;
    o->smk = smk_of(c->objects[0]->blob);
    o->handle = model.next_handle++;
    o->request = x->request;
    x->number = o->handle;
    model.count++;
    if (x->request != 0 && ++model.requests[x->request].objects > 1) {
        sim_violation("request %u made two objects", x->request);
    }
    return ERR_OK;
}

static enum err update(const Ringkeep__ObjectUpdate *u, struct expected *x)
{
    struct object *o = object_at(number_of(u->object_id));
    TRY(check_key(u->blob));
    if (!lives(o)) {
        return ERR_NOTFOUND;
    }
    if (u->generation != o->generation + 1) {
        return ERR_REFUSED;
    }
    x->number = ++o->generation;
    o->smk = smk_of(u->blob);
    return ERR_OK;
}

static enum err destroy(const Ringkeep__ObjectDestroy *d, struct expected *x)
{
    struct object *o = object_at(number_of(d->object_id));
    if (!lives(o)) {
        return ERR_NOTFOUND;
    }
    o->destroyed = x->index;
    x->number = o->handle;
    model.count--;
    return ERR_OK;
}

/* The simulated changes create an object, and then update or destroy another. The two do not depend
 * on each other, so the model needs no undo. */
static enum err change(const Ringkeep__ObjectsChange *m, struct expected *x)
{
    if (m->n_steps == 0 || lives(object_at(number_of(m->guards[0]->object_id)))) {
        return ERR_CONFLICT;
    }
    const Ringkeep__ObjectStep *last = m->steps[1];
    const struct object *reported = object_at(number_of(m->reported));
    TRY(check_key(m->steps[0]->create->objects[0]->blob));
    if (last->kind_case == RINGKEEP__OBJECT_STEP__KIND_UPDATE) {
        TRY(update(last->update, x));
    } else {
        TRY(destroy(last->destroy, x));
    }
    TRY(create(m->steps[0]->create, x));
    x->number = lives(reported) ? reported->handle : 0;
    return ERR_OK;
}

static bool is_next(uint64_t version, uint64_t epoch)
{
    return version == model.keyring.version + 1 && epoch >= model.keyring.epoch;
}

static enum err put_keyring(const Ringkeep__KeyringPut *p, struct expected *x)
{
    const unsigned key = number_of(p->kk_id);
    TRY(check_smk(p->record));
    if (!is_next(p->version, p->epoch) || (key != model.keyring.key && model.count > 0)) {
        return ERR_REFUSED;
    }
    model.keyring.version = x->number = p->version;
    model.keyring.epoch = p->epoch;
    model.keyring.key = key;
    carry_share();
    model.keyring.active = p->active;
    return ERR_OK;
}

static enum err reset_keyring(const Ringkeep__KeyringReset *r, struct expected *x)
{
    if (!is_next(r->version, r->epoch)) {
        return ERR_REFUSED;
    }
    TRY(check_smk(r->record));
    carry_share();
    model.smk.counted = false;
    model.keyring.version = r->version;
    model.keyring.epoch = r->epoch;
    model.keyring.key = number_of(r->kk_id);
    model.keyring.active = false;
    x->number = model.count;
    model.count = 0;
    model.failed = model.pending = 0;
    for (unsigned i = 0; i < SIM_OBJECTS; i++) {
        if (lives(&model.objects[i])) {
            model.objects[i].destroyed = x->index;
        }
    }
    return ERR_OK;
}

static enum err put_membership(const Ringkeep__MembershipPut *p, struct expected *x)
{
    const struct bytes membership = bytes_of(p->membership.data, p->membership.len);
    struct blob_membership_header h;
    struct blob_membership_row row;
    uint32_t active = 0;
    if (p->version != model.membership + 1 || blob_membership_parse(membership, &h) != ERR_OK) {
        return ERR_REFUSED;
    }
    TRY(check_smk(p->membership));
    if (p->member != NULL && (p->has_knows ? p->knows : 1) < model.release) {
        return ERR_RELEASE;
    }
    for (unsigned i = 0; i < h.count; i++) {
        blob_membership_row(membership, i, &row);
        active |= 1u << (sim_number(row.member_id) - 1);
    }
    model.rows |= p->member != NULL ? 1u << (number_of(p->member->member_id) - 1) : 0;
    model.rows &= active;
    x->number = model.membership = p->version;
    return ERR_OK;
}

static enum err raise_release(const Ringkeep__ClusterRaise *r, struct expected *x)
{
    if (r->version <= model.release || r->membership_version != model.membership) {
        return ERR_REFUSED;
    }
    x->number = model.release = r->version;
    return ERR_OK;
}

static enum err cut_history(const Ringkeep__ClusterRecover *r)
{
    if (number_of(r->recovery_epoch) == model.recovery_epoch) {
        return ERR_EXISTS;
    }
    model.recovery_epoch = number_of(r->recovery_epoch);
    return ERR_OK;
}

static void close_attempt(unsigned at)
{
    model.pending--;
    for (unsigned i = at; i < model.pending; i++) {
        model.open[i] = model.open[i + 1];
    }
}

/* Counts the login attempts that have been open longer than LIMIT_RESERVATION_S, and so have
 * failed. Only a successful command stores this (expire); a refused one changes nothing. */
static unsigned expired(void)
{
    unsigned n = 0;
    for (unsigned i = 0; i < model.pending; i++) {
        n += model.stamp - model.open[i].stamp > LIMIT_RESERVATION_S ? 1u : 0u;
    }
    return n;
}

static void expire(void)
{
    for (unsigned i = 0; i < model.pending;) {
        if (model.stamp - model.open[i].stamp > LIMIT_RESERVATION_S) {
            model.failed++;
            close_attempt(i);
        } else {
            i++;
        }
    }
}

static enum err reserve(const Ringkeep__LoginReserve *r, struct expected *x)
{
    const unsigned failed = model.failed + expired();
    const unsigned pending = model.pending - expired();
    const unsigned member = number_of(r->member_id);
    if ((model.rows >> (member - 1) & 1u) == 0) {
        return ERR_REFUSED; /* the member was removed */
    }
    x->number = failed;
    if (failed >= SIM_MAX_FAIL) {
        return ERR_PIN_LOCKED;
    }
    for (unsigned i = 0; i < model.pending; i++) {
        const bool old = model.stamp - model.open[i].stamp > LIMIT_RESERVATION_S;
        if (!old && model.open[i].attempt == number_of(r->attempt_id)) {
            return ERR_EXISTS;
        }
    }
    if (failed + pending >= SIM_MAX_FAIL) {
        return ERR_BUSY;
    }
    for (unsigned i = 0; i < model.pending; i++) {
        const bool old = model.stamp - model.open[i].stamp > LIMIT_RESERVATION_S;
        if (!old && model.open[i].member == member) {
            return ERR_BUSY;
        }
    }
    expire();
    model.open[model.pending].attempt = number_of(r->attempt_id);
    model.open[model.pending].member = member;
    model.open[model.pending].stamp = model.stamp;
    model.pending++;
    if (model.failed + model.pending > SIM_MAX_FAIL) {
        sim_violation("more attempts are granted than the limit allows");
    }
    return ERR_OK;
}

static enum err resolve(const Ringkeep__LoginResolve *r, struct expected *x)
{
    const unsigned attempt = number_of(r->attempt_id);
    unsigned at = 0;
    x->number = model.failed + expired();
    while (at < model.pending && (model.open[at].attempt != attempt ||
                                  model.stamp - model.open[at].stamp > LIMIT_RESERVATION_S)) {
        at++;
    }
    if (r->ok && at == model.pending) {
        return ERR_TIMEOUT;
    }
    if (at < model.pending) {
        close_attempt(at);
    }
    expire();
    model.failed = r->ok ? 0 : model.failed + 1;
    x->number = model.failed;
    return ERR_OK;
}

/* -- SMK rollover ------------------------------------------------------------------------------ */

static void check_opens(const struct object *o)
{
    if (lives(o) && o->smk != model.smk.current && o->smk != model.smk.previous &&
        !model.smk.share[o->smk]) {
        sim_violation("an object is lost: nobody has SMK %u or its share", o->smk);
    }
}

static enum err smk_begin(const Ringkeep__SmkBegin *m)
{
    TRY(model.smk.next == 0 && model.smk.previous == 0 ? ERR_OK : ERR_ROLLOVER);
    TRY(m->generation > model.smk.generation &&
                get_u64(m->cluster_record.data + 40) == model.smk.switches + 2
            ? ERR_OK
            : ERR_REFUSED);
    model.smk.generation = m->generation;
    model.smk.next = smk_of(m->cluster_record);
    model.smk.confirmed = 0;
    return ERR_OK;
}

static enum err smk_confirm(const Ringkeep__SmkConfirm *m)
{
    const uint32_t member = 1u << (sim_number(m->confirmation.data) - 1);
    TRY(model.smk.next != 0 && m->generation == model.smk.generation ? ERR_OK : ERR_NO_ROLLOVER);
    TRY((model.rows & member) != 0 ? ERR_OK : ERR_NOTFOUND);
    model.smk.confirmed = (model.smk.confirmed | member) & model.rows;
    return ERR_OK;
}

static enum err smk_switch(const Ringkeep__SmkSwitch *m)
{
    TRY(model.smk.next != 0 ? ERR_OK : ERR_NO_ROLLOVER);
    if (smk_of(m->membership) != model.smk.next ||
        get_u64(m->membership.data + 40) != model.membership) {
        return ERR_REFUSED;
    }
    TRY((model.rows & ~model.smk.confirmed) == 0 ? ERR_OK : ERR_NOT_EVERYWHERE);
    model.smk.previous = model.smk.current;
    model.smk.current = model.smk.next;
    model.smk.next = 0;
    model.smk.switches++;
    model.smk.counted = false;
    return ERR_OK;
}

static enum err smk_end(const Ringkeep__SmkEnd *m)
{
    if (model.smk.next + model.smk.previous == 0 || m->generation != model.smk.generation) {
        return ERR_NO_ROLLOVER;
    }
    if (m->abort) {
        model.smk.next = 0;
        return model.smk.previous == 0 ? ERR_OK : ERR_SMK_SWITCHED;
    }
    TRY(model.smk.next == 0 && model.smk.of_record == model.smk.current ? ERR_OK : ERR_SMK_NEEDED);
    model.smk.previous = 0;
    sim_count(FAULT_ROLLOVER);
    for (unsigned i = 0; i < SIM_OBJECTS; i++) {
        check_opens(&model.objects[i]);
    }
    return ERR_OK;
}

static enum err smk_census(struct expected *x)
{
    TRY(model.smk.switches > 0 ? ERR_OK : ERR_NO_ROLLOVER);
    model.smk.counted = true;
    x->number = 1;
    return ERR_OK;
}

static enum err smk_record(const Ringkeep__SmkRecord *m)
{
    TRY(check_smk(m->record));
    TRY(model.smk.counted && get_u64(m->record.data + 40) == model.keyring.version ? ERR_OK
                                                                                   : ERR_LAGGING);
    for (const struct object *o = model.objects; o < model.objects + SIM_OBJECTS; o++) {
        for (size_t at = 0; lives(o) && at < m->dropped.len; at += ID_SIZE) {
            TRY(o->smk != sim_number(m->dropped.data + at) ? ERR_OK : ERR_SMK_NEEDED);
        }
    }
    carry_share();
    for (size_t at = 0; at < m->dropped.len; at += ID_SIZE) {
        model.smk.share[sim_number(m->dropped.data + at)] = false;
    }
    return ERR_OK;
}

static enum err smk_objects(const Ringkeep__SmkObjects *m, struct expected *x)
{
    struct bytes rest = bytes_of(m->objects.data, m->objects.len), blob;
    struct blob_header h;
    TRY(rest.size > 0 ? check_smk(m->objects) : ERR_OK);
    while (blob_take(&rest, SEARCH_TAGS, &blob) == ERR_OK && blob_parse(blob, &h) == ERR_OK) {
        struct object *o = object_at(sim_number(h.object_id));
        if (lives(o) && o->generation == h.generation && o->smk != model.smk.current) {
            o->smk = model.smk.current;
            x->number++;
        }
    }
    return model.smk.switches > 0 ? ERR_OK : ERR_NO_ROLLOVER;
}

static enum err evaluate(const Ringkeep__Command *c, struct expected *x)
{
    switch ((int)c->op_case) {
        case RINGKEEP__COMMAND__OP_OBJECTS_CREATE: return create(c->objects_create, x);
        case RINGKEEP__COMMAND__OP_OBJECTS_CHANGE: return change(c->objects_change, x);
        case RINGKEEP__COMMAND__OP_OBJECT_UPDATE: return update(c->object_update, x);
        case RINGKEEP__COMMAND__OP_OBJECT_DESTROY: return destroy(c->object_destroy, x);
        case RINGKEEP__COMMAND__OP_LOGIN_RESERVE: return reserve(c->login_reserve, x);
        case RINGKEEP__COMMAND__OP_LOGIN_RESOLVE: return resolve(c->login_resolve, x);
        case RINGKEEP__COMMAND__OP_CLUSTER_RECOVER: return cut_history(c->cluster_recover);
        case RINGKEEP__COMMAND__OP_CLUSTER_RAISE: return raise_release(c->cluster_raise, x);
        case RINGKEEP__COMMAND__OP_MEMBERSHIP_PUT: return put_membership(c->membership_put, x);
        case RINGKEEP__COMMAND__OP_KEYRING_PUT: return put_keyring(c->keyring_put, x);
        case RINGKEEP__COMMAND__OP_KEYRING_RESET: return reset_keyring(c->keyring_reset, x);
        case RINGKEEP__COMMAND__OP_SMK_BEGIN: return smk_begin(c->smk_begin);
        case RINGKEEP__COMMAND__OP_SMK_CONFIRM: return smk_confirm(c->smk_confirm);
        case RINGKEEP__COMMAND__OP_SMK_SWITCH: return smk_switch(c->smk_switch);
        case RINGKEEP__COMMAND__OP_SMK_END: return smk_end(c->smk_end);
        case RINGKEEP__COMMAND__OP_SMK_CENSUS: return smk_census(x);
        case RINGKEEP__COMMAND__OP_SMK_RECORD: return smk_record(c->smk_record);
        case RINGKEEP__COMMAND__OP_SMK_OBJECTS: return smk_objects(c->smk_objects, x);
        default: x->known = false; return ERR_OK; /* setup and operator commands are not modeled */
    }
}

/* -- at most once ----------------------------------------------------------------------------- */

static bool left_window(uint64_t index, uint64_t now)
{
    return now > SIM_WINDOW && index < now - SIM_WINDOW;
}

static void remember(const struct expected *x)
{
    struct request *r = &model.requests[x->request];
    r->remembered = true;
    r->first = (struct outcome){ .error = x->error, .index = x->index, .number = x->number };
    model.order[model.order_end++] = x->request;
}

static void forget_two(uint64_t now)
{
    for (unsigned i = 0; i < 2 && model.order_first < model.order_end; i++) {
        struct request *r = &model.requests[model.order[model.order_first]];
        if (!left_window(r->first.index, now)) {
            return;
        }
        r->remembered = false;
        model.order_first++;
    }
}

static void decide(const Ringkeep__Command *c, struct expected *x)
{
    const struct request *r = &model.requests[x->request];
    if (x->request != 0 && r->remembered) {
        x->error = r->first.error;
        x->number = r->first.number;
        x->index = r->first.index;
        return;
    }
    const bool old =
        x->request != 0 && (c->base_index > x->index || left_window(c->base_index, x->index));
    const bool recovers = c->op_case == RINGKEEP__COMMAND__OP_CLUSTER_RECOVER;
    const bool other = !recovers && number_of(c->recovery_epoch) != model.recovery_epoch;
    x->error = other ? ERR_INCARNATION : old ? ERR_TOO_OLD : evaluate(c, x);
    if (x->request != 0 && x->error != ERR_LAGGING) {
        remember(x);
    }
}

void sim_model_apply(uint64_t index, struct bytes command)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (message_unpack(&ringkeep__command__descriptor, command, &arena, &message) != ERR_OK) {
        sim_violation("command %llu cannot be unpacked", (unsigned long long)index);
    }
    const Ringkeep__Command *c = message;
    struct expected *x = &model.at[index];
    *x = (struct expected){ .known = true, .index = index };
    if (c->has_request_id) {
        x->request = number_of(c->request_id);
    }
    model.stamp = c->stamp_s > model.stamp ? c->stamp_s : model.stamp;
    model.stamps[index] = model.stamp;
    decide(c, x);
    model.versions[index] = model.keyring.version;
    forget_two(index);
}

/* -- comparisons
 * ------------------------------------------------------------------------------------ */

void sim_model_check(struct sim_member *m,
                     uint64_t index,
                     const struct outcome *got,
                     uint64_t stamp)
{
    const struct expected *x = &model.at[index];
    const bool same = got->error == x->error && got->number == x->number && got->index == x->index;
    if (x->known && !same) {
        sim_violation(
            "m%u: command %llu has outcome %s, %llu of %llu; it should be %s, %llu of %llu",
            m->slot, (unsigned long long)index, err_name(got->error),
            (unsigned long long)got->number, (unsigned long long)got->index, err_name(x->error),
            (unsigned long long)x->number, (unsigned long long)x->index);
    }
    if (stamp != model.stamps[index]) {
        sim_violation("m%u: the clock of command %llu stands at %llu, not %llu", m->slot,
                      (unsigned long long)index, (unsigned long long)stamp,
                      (unsigned long long)model.stamps[index]);
    }
}

void sim_model_acknowledged(unsigned request, const struct outcome *got)
{
    const struct expected *x = got->index < SIM_INDEXES ? &model.at[got->index] : NULL;
    if (x == NULL || !x->known || x->request != request || x->error != got->error ||
        x->number != got->number) {
        sim_violation("request %u was answered with %s, %llu at %llu, which is not its outcome",
                      request, err_name(got->error), (unsigned long long)got->number,
                      (unsigned long long)got->index);
    }
}

void sim_model_forbid(unsigned object)
{
    struct object *o = object_at(object);
    if (o->created != 0) {
        sim_violation("object %u exists, its proposer was told that it was not proposed", object);
    }
    o->forbidden = true;
}

uint64_t sim_model_version(uint64_t index)
{
    return model.versions[index];
}

bool sim_model_has(unsigned object, uint64_t index)
{
    const struct object *o = object_at(object);
    return o->created != 0 && o->created <= index && (o->destroyed == 0 || o->destroyed > index);
}

static enum err check_object(void *arg, struct bytes key, const Ringkeep__ObjectRow *row)
{
    const struct object *o = object_at(sim_number(key.data + ID_SIZE));
    struct blob_header h;
    uint64_t *count = arg;
    check_opens(o);
    const bool parsed = blob_parse(bytes_of(row->blob.data, row->blob.len), &h) == ERR_OK;
    if (!lives(o) || !parsed || smk_of(row->blob) != o->smk || h.generation != o->generation ||
        row->handle != o->handle) {
        sim_violation("object %u is in a store and should not be so",
                      sim_number(key.data + ID_SIZE));
    }
    ++*count;
    return ERR_OK;
}

void sim_model_final(struct sim_member *m)
{
    STORE_VIEW_SCOPED *v = NULL;
    uint64_t count = 0;
    if (store_view_open(m->store, &v) != ERR_OK ||
        query_each_object(v, bytes_of(NULL, 0), check_object, &count) != ERR_OK) {
        sim_violation("m%u: the store cannot be read", m->slot);
    }
    if (count != model.count) {
        sim_violation("m%u holds %llu objects, not %llu", m->slot, (unsigned long long)count,
                      (unsigned long long)model.count);
    }
}

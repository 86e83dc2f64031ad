/* SPDX-License-Identifier: Apache-2.0 */
/* The client's table of members, with their load and health. An entry keeps its index while a
 * request uses it. */
#include "client/link/pool.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/random.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/limits.h"
#include "client/link/memory.h"

#define MIN_BACKOFF_MS 200u
#define MAX_BACKOFF_MS 5000u
#define STALE_BACKOFF_MS 1000u /* the maximum while the client reaches no current member */
#define HOLD_MS 250u
#define STALL_TIMES 20u    /* optional lookups pause for this multiple of a slow one */
#define MOVED_FAILURES 3u  /* failures before a serving member is resolved again */
#define FAILED_ONCE_MS 50u /* a member's failures within this time count once */
#define EVEN_US 1000u      /* latencies below this count as equal */
#define TOGETHER 32u       /* short calls that count as one, as they share wakeups */
#define MAX_WEIGHT 8u      /* cap on a slow member's load multiplier */
#define LATENCY_PART 8u    /* a new sample has 1/8 weight in the mean latency */
#define FADE_MS 1000u      /* half-life of an unused member's latency */
#define MAX_DOUBLINGS 6u   /* maximum doublings of the failover timeout */
#define HEDGE_TIMES 8u     /* hedge after this multiple of the mean latency */
#define SPARE_CALLS 12u    /* a process that signs once ends sooner, and saves a handshake */

/* -- the table ------------------------------------------------------------------ */

static struct client_member *find_address(struct ringkeep_client *c, const char *address)
{
    for (unsigned i = 0; i < c->member_end; i++) {
        if (c->members[i].used && strcmp(c->members[i].address, address) == 0) {
            return &c->members[i];
        }
    }
    return NULL;
}

/* Finds the configured entry that reaches this member, possibly by another address. It represents
 * the member until the advertised address changes, and then remains as a fallback. */
static struct client_member *find_seed(struct ringkeep_client *c, const Ringkeep__MapMember *row)
{
    const struct bytes id = wire_bytes(row->member_id);
    for (unsigned i = 0; i < c->member_end && !bytes_all_zero(id); i++) {
        struct client_member *m = &c->members[i];
        if (m->seed && bytes_equal(bytes_of(m->member_id, ID_SIZE), id) &&
            (m->advertised[0] == '\0' || strcmp(m->advertised, row->address) == 0)) {
            return m;
        }
    }
    return NULL;
}

void client_pool_identify(struct ringkeep_client *c, unsigned member, const uint8_t id[ID_SIZE])
{
    struct client_member *m = &c->members[member];
    const bool other =
        !bytes_all_zero(bytes_of(m->member_id, ID_SIZE)) && memcmp(m->member_id, id, ID_SIZE) != 0;
    m->balanced = m->balanced || (other && strcmp(m->advertised, m->address) != 0);
    m->advertised[0] = '\0';
    memcpy(m->member_id, id, ID_SIZE);
}

static struct client_member *add_member(struct ringkeep_client *c, const char *address)
{
    for (unsigned i = 0; i < CLIENT_MEMBERS; i++) {
        struct client_member *m = &c->members[i];
        if (!m->used) {
            memset(m, 0, sizeof(*m));
            m->used = true;
            m->authorized = true;
            m->preferred = true;
            m->tie_breaker = random_u64(random_system());
            (void)snprintf(m->address, sizeof(m->address), "%s", address);
            c->rated_ms = 0;
            if (i >= c->member_end) {
                c->member_end = i + 1;
            }
            return m;
        }
    }
    return NULL;
}

static bool drop_unlisted(struct client_member *m)
{
    if (m->used && !m->seed && !m->mapped && m->outstanding == 0) {
        m->used = false;
        return true;
    }
    return false;
}

/* Adds an address saved by an earlier run. It is used until a map arrives that omits it. */
static void remember(void *arg, const char *address)
{
    struct ringkeep_client *c = arg;
    struct client_member *m = NULL;
    if (find_address(c, address) == NULL) {
        m = add_member(c, address);
    }
    if (m != NULL) {
        m->remembered = true;
    }
}

/* Saves the addresses in the map. That includes configured ones, because another configuration that
 * shares the file may not name them. */
void client_pool_save(struct ringkeep_client *c)
{
    if (!c->members_changed) {
        return;
    }
    char addresses[LIMIT_MEMBERS][LIMIT_ADDRESS];
    size_t count = 0;
    c->members_changed = false;
    for (unsigned i = 0; i < c->member_end && count < LIMIT_MEMBERS; i++) {
        const struct client_member *m = &c->members[i];
        if (m->used && m->mapped && (!m->seed || strcmp(m->address, m->advertised) == 0)) {
            memcpy(addresses[count++], m->address, LIMIT_ADDRESS);
        }
    }
    client_unlock(c);
    client_memory_save(c->config.members_file, addresses, count);
    client_lock(c);
}

void client_pool_init(struct ringkeep_client *c)
{
    for (size_t i = 0; i < c->config.member_count; i++) {
        if (find_address(c, c->config.members[i]) == NULL) {
            struct client_member *m = add_member(c, c->config.members[i]);
            assert(m != NULL);
            m->seed = true;
            m->balanced = !c->config.discovery;
        }
    }
    client_pool_load_saved(c);
}

void client_pool_load_saved(struct ringkeep_client *c)
{
    if (c->config.discovery) {
        client_memory_load(c->config.members_file, remember, c);
    }
}

/* -- the map -------------------------------------------------------------------- */

static bool row_ok(const Ringkeep__MapMember *row)
{
    const size_t size = strlen(row->address);
    return row->member_id.len == ID_SIZE && size > 0 && size < LIMIT_ADDRESS;
}

/* Updates the table from one map row. `grouped` means that the client has an affinity group. */
static void take_row(struct ringkeep_client *c, const Ringkeep__MapMember *row, bool grouped)
{
    struct client_member *m = find_seed(c, row);
    if (m == NULL) {
        m = find_address(c, row->address);
    }
    if (m == NULL && c->config.discovery) {
        m = add_member(c, row->address);
    }
    if (m != NULL) {
        memcpy(m->member_id, row->member_id.data, ID_SIZE);
        c->members_changed = c->members_changed || (!m->seed && !m->remembered && !m->was_mapped);
        (void)snprintf(m->advertised, sizeof(m->advertised), "%s", row->address);
        m->balanced = m->balanced || m->mapped;
        m->authorized = row->authorized || (m->mapped && m->authorized);
        m->mapped = true;
        m->was_mapped = true;
        m->preferred = !grouped || row->preferred;
        m->standby = grouped && row->standby;
        (void)snprintf(m->name, sizeof(m->name), "%s", row->name);
    }
}

/* Whether the map gives this client an affinity group with at least one member. */
static bool is_grouped(const Ringkeep__Map *map)
{
    bool any = false;
    for (size_t i = 0; i < map->n_members; i++) {
        any = any || map->members[i]->preferred;
    }
    return any && map->affinity != NULL;
}

uint64_t client_pool_take_map(struct ringkeep_client *c,
                              unsigned member,
                              const struct Ringkeep__Map *map)
{
    uint64_t gone = 0;
    const bool grouped = is_grouped(map);
    (void)snprintf(c->affinity, sizeof(c->affinity), "%s", grouped ? map->affinity : "");
    for (unsigned i = 0; i < CLIENT_MEMBERS; i++) {
        c->members[i].mapped = false;
    }
    for (size_t i = 0; i < map->n_members && i < LIMIT_MEMBERS; i++) {
        if (row_ok(map->members[i])) {
            take_row(c, map->members[i], grouped);
        }
    }
    for (unsigned i = 0; i < CLIENT_MEMBERS; i++) {
        c->members_changed =
            c->members_changed || (c->members[i].remembered && !c->members[i].mapped);
        c->members[i].remembered = c->members[i].remembered && c->members[i].mapped;
        gone |= (uint64_t)drop_unlisted(&c->members[i]) << i;
    }
    c->members_changed = c->members_changed || gone != 0;
    c->have_map = false;
    for (unsigned i = 0; i < c->member_end; i++) {
        c->have_map = c->have_map || c->members[i].mapped;
    }
    c->rated_ms = 0;
    c->members[member].map_taken = map->epoch;
    c->map_is_new = c->spare_wanted = true;
    return gone;
}

/* -- choosing ------------------------------------------------------------------- */

/* Returns the mean latency in microseconds, halved for each FADE_MS without a new sample. */
static uint64_t latency_of(const struct ringkeep_client *c, const struct client_member *m)
{
    const uint64_t halvings = (c->now_ms - m->latency_at_ms) / FADE_MS;
    if (halvings > 31) {
        return 0;
    }
    return m->latency_us >> halvings;
}

static bool is_candidate(const struct client_member *m)
{
    return m->used && (m->seed || m->mapped || m->remembered);
}

/* Returns the baseline for weighting members: the lowest latency, but at least EVEN_US. */
static uint64_t baseline_latency(const struct ringkeep_client *c)
{
    uint64_t best = UINT64_MAX;
    for (unsigned i = 0; i < c->member_end; i++) {
        const struct client_member *m = &c->members[i];
        uint64_t latency = UINT64_MAX;
        if (is_candidate(m) && m->latency_us > 0) {
            latency = latency_of(c, m);
        }
        if (latency < best) {
            best = latency;
        }
    }
    if (best == UINT64_MAX || best < EVEN_US) {
        return EVEN_US;
    }
    return best;
}

/* Returns a member's priority class; lower is better. In order of importance, it prefers members
 * that are not backing off, are current, are in the map, are authorized, are in the client's
 * affinity group, and are not standbys. */
static uint64_t class_of(const struct ringkeep_client *c, const struct client_member *m)
{
    uint64_t backoff = 0;
    if (m->failures > 0 || m->backoff_until_ms > c->now_ms) {
        backoff = 1;
    }
    const uint64_t outside = c->have_map && !m->mapped ? 1 : 0;
    const uint64_t sealed = m->authorized ? 0 : 1;
    const uint64_t standby = m->standby ? 1 : 0;
    const uint64_t other = m->preferred ? 0 : 1;
    const uint64_t behind = m->behind_until_ms > c->now_ms && !client_current_is_lacking(c);
    return backoff << 5 | behind << 4 | outside << 3 | sealed << 2 | other << 1 | standby;
}

/* Recomputes the ranks used to choose a member, after each update and periodically. */
static void rate(struct ringkeep_client *c)
{
    const uint64_t even_us = baseline_latency(c);
    for (unsigned i = 0; i < c->member_end; i++) {
        struct client_member *m = &c->members[i];
        const uint64_t times = latency_of(c, m) / even_us;
        if (times <= 1) {
            m->weight = 1;
        } else if (times < MAX_WEIGHT) {
            m->weight = times;
        } else {
            m->weight = MAX_WEIGHT;
        }
        m->together = latency_of(c, m) <= EVEN_US ? TOGETHER : 1;
        if (is_candidate(m)) {
            m->rank = class_of(c, m) << 42;
        } else {
            m->rank = UINT64_MAX;
        }
    }
    c->rated_ms = c->now_ms;
}

/* Returns the best member outside `tried`, by class and then by load. */
static unsigned choose(struct ringkeep_client *c, uint64_t tried, bool ignore_load)
{
    unsigned best = CLIENT_NO_MEMBER;
    uint64_t best_rank = UINT64_MAX;
    if (c->rated_ms != c->now_ms) {
        rate(c);
    }
    for (unsigned i = 0; i < c->member_end; i++) {
        const struct client_member *m = &c->members[i];
        if ((tried >> i & 1) != 0 || m->rank == UINT64_MAX) {
            continue;
        }
        const uint64_t rank =
            m->rank | (ignore_load ? 0 : (m->outstanding / m->together + 1) * m->weight);
        if (rank < best_rank ||
            (rank == best_rank && m->tie_breaker < c->members[best].tie_breaker)) {
            best = i;
            best_rank = rank;
        }
    }
    return best;
}

unsigned client_pool_choose(struct ringkeep_client *c, uint64_t *tried)
{
    const unsigned best = choose(c, *tried, false);
    if (best != CLIENT_NO_MEMBER) {
        c->members[best].outstanding++;
        *tried |= 1ull << best;
    }
    return best;
}

uint64_t client_pool_beyond(struct ringkeep_client *c, unsigned count)
{
    uint64_t chosen = 0;
    for (unsigned i = 0; i < count; i++) {
        const unsigned best = choose(c, chosen, true);
        if (best == CLIENT_NO_MEMBER) {
            return 0;
        }
        chosen |= 1ull << best;
    }
    return ~chosen;
}

unsigned client_pool_due(struct ringkeep_client *c)
{
    for (unsigned i = 0; i < c->member_end && c->down_count > 0; i++) {
        struct client_member *m = &c->members[i];
        if (is_candidate(m) && m->failures > 0 && m->backoff_until_ms <= c->now_ms) {
            m->backoff_until_ms = c->now_ms + MIN_BACKOFF_MS; /* so only one thread probes it */
            return i;
        }
    }
    return CLIENT_NO_MEMBER;
}

unsigned client_pool_spare(struct ringkeep_client *c)
{
    if (!c->spare_wanted || c->counters.calls < SPARE_CALLS) {
        return CLIENT_NO_MEMBER;
    }
    c->spare_wanted = false;
    const unsigned first = choose(c, 0, false);
    if (first == CLIENT_NO_MEMBER) {
        return first;
    }
    return choose(c, 1ull << first, false);
}

bool client_pool_has_other(struct ringkeep_client *c, uint64_t tried)
{
    const unsigned best = choose(c, tried, false);
    return best != CLIENT_NO_MEMBER && c->members[best].failures == 0;
}

uint64_t client_pool_silence_ms(struct ringkeep_client *c, unsigned member, unsigned failed)
{
    const unsigned best = choose(c, 1ull << member, false);
    if (best == CLIENT_NO_MEMBER) {
        return UINT64_MAX;
    }
    const unsigned doubled = failed + (c->members[best].failures > 0 ? 1 : 0);
    const uint64_t ms = (uint64_t)LIMIT_HEDGE_LAST_MS
                        << (doubled < MAX_DOUBLINGS ? doubled : MAX_DOUBLINGS);
    if (c->members[best].behind_until_ms <= c->now_ms) {
        return ms;
    }
    const uint64_t seek_ms =
        c->members[member].failures > 0 ? LIMIT_SEEK_DOWN_MS : LIMIT_SEEK_UP_MS;
    return ms > seek_ms ? ms : seek_ms;
}

void client_pool_release(struct ringkeep_client *c, unsigned member)
{
    assert(c->members[member].outstanding > 0);
    c->members[member].outstanding--;
}

void client_pool_failed(struct ringkeep_client *c, unsigned member)
{
    struct client_member *m = &c->members[member];
    if (m->failures > 0 && c->now_ms < m->failed_at_ms + FAILED_ONCE_MS) {
        return;
    }
    uint64_t backoff = MIN_BACKOFF_MS;
    for (unsigned i = 0; i < m->failures && backoff < MAX_BACKOFF_MS; i++) {
        backoff *= 2;
    }
    c->rated_ms = 0;
    if (m->failures == 0) {
        c->down_count++;
    }
    if (m->failures < 16) {
        m->failures++;
    }
    m->failed_at_ms = c->now_ms;
    const uint64_t max_ms = client_current_is_lacking(c) ? STALE_BACKOFF_MS : MAX_BACKOFF_MS;
    m->backoff_until_ms = c->now_ms + (backoff < max_ms ? backoff : max_ms);
}

/* Whether a member that is down has not been tried since the last successful call. */
static bool one_may_be_back(const struct ringkeep_client *c)
{
    for (const struct client_member *m = c->members; m < c->members + c->member_end; m++) {
        if (is_candidate(m) && m->failures > 0 && m->failed_at_ms < c->served_ms) {
            return true;
        }
    }
    return false;
}

enum client_lookup client_pool_lookup(struct ringkeep_client *c, unsigned member)
{
    const struct client_member *m = &c->members[member];
    if (m->host.count > 0 && m->failures == 0) {
        return LOOKUP_CACHED;
    }
    if (c->hurried > 0) {
        return c->now_ms >= c->lookups_at_ms ? LOOKUP_HURRIED : LOOKUP_CACHED;
    }
    /* A silent name server would use up the call's time, so the known addresses are tried first. */
    if (!client_pool_has_other(c, 1ull << member) && (m->host.count == 0 || !one_may_be_back(c))) {
        return LOOKUP_FULL;
    }
    const bool moved = m->mapped && m->authorized && m->failures >= MOVED_FAILURES;
    if ((m->host.count == 0 || moved) && c->now_ms >= c->lookups_at_ms) {
        return LOOKUP_BRIEF;
    }
    return LOOKUP_CACHED;
}

void client_pool_looked_up(struct ringkeep_client *c, uint64_t took_ms)
{
    if (took_ms >= LIMIT_LOOKUP_MS / 2) {
        c->lookups_at_ms = c->now_ms + STALL_TIMES * took_ms;
    }
}

void client_pool_resolve_all(struct ringkeep_client *c)
{
    char address[LIMIT_ADDRESS];
    c->resolves_ahead = true;
    for (unsigned i = 0; i < c->member_end && c->now_ms >= c->lookups_at_ms; i++) {
        struct client_member *m = &c->members[i];
        if (!m->used || m->looked_up || m->host.count > 0) {
            continue;
        }
        struct client_host host = { 0 };
        const uint64_t begun_ms = client_now_ms();
        m->looked_up = true;
        memcpy(address, m->address, sizeof address);
        client_unlock(c);
        client_host_resolve(address, LOOKUP_BRIEF, &host);
        client_lock(c);
        client_update_clock(c);
        client_pool_looked_up(c, client_now_ms() - begun_ms);
        if (m->host.count == 0 && strcmp(m->address, address) == 0) {
            m->host = host;
        }
    }
}

void client_pool_inherit(struct ringkeep_client *c, const struct ringkeep_client *from)
{
    for (const struct client_member *m = from->members; m < from->members + from->member_end; m++) {
        if (m->used && c->config.discovery && (m->mapped || m->remembered)) {
            remember(c, m->address);
        }
        struct client_member *own = find_address(c, m->address);
        if (m->used && own != NULL && own->host.count == 0) {
            own->host = m->host;
        }
    }
}

void client_pool_worked(struct ringkeep_client *c, unsigned member)
{
    struct client_member *m = &c->members[member];
    if (m->failures > 0 || m->backoff_until_ms > 0) {
        if (m->failures > 0) {
            c->down_count--;
        }
        m->failures = 0;
        m->backoff_until_ms = 0;
        c->rated_ms = 0;
    }
}

void client_pool_hold(struct ringkeep_client *c, unsigned member)
{
    client_pool_worked(c, member);
    c->members[member].backoff_until_ms = c->now_ms + HOLD_MS;
    c->rated_ms = 0;
}

void client_pool_record_latency(struct ringkeep_client *c, unsigned member, uint64_t us)
{
    struct client_member *m = &c->members[member];
    uint64_t old = us;
    if (m->requests != 0) {
        old = latency_of(c, m);
    }
    /* Replies that arrive together are one sample. Otherwise a single late batch would replace the
     * mean, and the load would swing between equally fast members. */
    if (m->requests++ > 0 && m->latency_at_ms == c->now_ms) {
        return;
    }
    m->latency_us = old - old / LATENCY_PART + us / LATENCY_PART;
    m->latency_at_ms = c->now_ms;
    c->rated_ms = 0;
}

uint64_t client_pool_hedge_delay_ms(const struct ringkeep_client *c, unsigned member)
{
    const uint64_t usual_ms = HEDGE_TIMES * latency_of(c, &c->members[member]) / 1000;
    if (usual_ms < LIMIT_HEDGE_MS) {
        return LIMIT_HEDGE_MS;
    }
    if (usual_ms > LIMIT_HEDGE_LAST_MS) {
        return LIMIT_HEDGE_LAST_MS;
    }
    return usual_ms;
}

/* -- member status for display ------------------------------------------------------------ */

static void show(const struct ringkeep_client *c,
                 const struct client_member *m,
                 struct ringkeep_member *out)
{
    memcpy(out->name, m->name, sizeof(out->name));
    (void)snprintf(out->address, sizeof(out->address), "%.63s", m->address);
    out->in_map = m->mapped;
    out->authorized = m->authorized;
    out->preferred = m->preferred;
    out->standby = m->standby;
    out->down = m->failures > 0;
    out->requests = m->requests;
    out->latency_us = latency_of(c, m);
    out->cluster = c->index_of_cluster;
}

static void show_all(struct ringkeep_client *c,
                     struct ringkeep_member *out,
                     size_t capacity,
                     size_t *count)
{
    client_lock(c);
    client_update_clock(c);
    for (unsigned i = 0; i < c->member_end; i++) {
        if (is_candidate(&c->members[i])) {
            if (*count < capacity) {
                show(c, &c->members[i], &out[*count]);
            }
            (*count)++;
        }
    }
    client_unlock(c);
}

int ringkeep_members(struct ringkeep_client *c,
                     struct ringkeep_member *out,
                     size_t capacity,
                     size_t *count,
                     char *affinity)
{
    *count = 0;
    if (affinity != NULL) {
        client_lock(c);
        memcpy(affinity, c->affinity, sizeof(c->affinity));
        client_unlock(c);
    }
    for (; c != NULL; c = c->more) {
        show_all(c, out, capacity, count);
    }
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Walks the B+trees of LMDB's data format 1, as a little-endian 64-bit machine writes it.
 *
 * A page begins with its u64 number, a u16 pad and u16 flags. An overflow page continues with a u32
 * page count. The others have the u16 ends of their free space and a u16 offset for each node. A
 * node is a u32 data size, u16 flags, a u16 key size, the key and the data. In a branch, the first
 * two fields hold the child's page number instead. */
#include "keyring/store/pages.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/codec.h"
#include "base/syserr.h"
#include "keyring/store/internal.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "LMDB writes in the machine's order");

#define MAGIC 0xBEEFC0DEu
#define DATA_VERSION 1u
#define NO_ROOT UINT64_MAX
#define META_PAGES 2u
#define META_SIZE 152u
#define HEADER_SIZE 16u
#define PAGE_MIN 512u
#define PAGE_MAX 32768u
#define MAP_MAX (16 * STORE_MAP_SIZE)
#define DEPTH_MAX 32u       /* the size of an LMDB cursor's stack */
#define TREE_FLAGS 0x7fu    /* the free list's other flags are the environment's */
#define UNWRITTEN_MAX 1024u /* leaked pages that may lie beyond the end of the file */

enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_OVERFLOW = 4, PAGE_META = 8 };
enum { NODE_PLAIN = 0, NODE_OVERFLOW = 1, NODE_TABLE = 2 };
enum tree_kind { TREE_FREE, TREE_MAIN, TREE_TABLE };

struct tree {
    enum tree_kind kind;
    uint32_t page_size; /* only in the free list's record */
    unsigned flags, depth;
    uint64_t rows, root;
};

struct meta {
    uint32_t version;
    struct tree free, main;
    uint64_t last_page, transaction;
};

struct node {
    uint32_t size;
    unsigned flags;
    struct bytes key, data;
};

/* The keys that a page may hold: from `low`, and below `high`. An empty key is no bound. */
struct range {
    struct bytes low, high;
};

struct walk {
    int fd;
    bool full;
    struct store_pages *out;
    size_t page_size;
    uint64_t file_pages, pages; /* in the file, and allocated by LMDB */
    uint8_t *claimed;           /* a bit for each page that is in a tree or free */
};

static enum err problem(struct walk *w, uint64_t page, const char *what)
{
    (void)snprintf(w->out->problem, sizeof w->out->problem, "page %llu %s",
                   (unsigned long long)page, what);
    return ERR_CORRUPT;
}

/* LMDB's 16-bit fields come in pairs. */
struct pair {
    unsigned first, second;
};

static struct pair read_pair(struct byte_reader *r)
{
    const uint32_t both = read_u32(r);
    return (struct pair){ both & 0xffffu, both >> 16 };
}

static enum err read_at(struct walk *w, uint64_t page, size_t skip, void *out, size_t size)
{
    const ssize_t n = pread(w->fd, out, size, (off_t)(page * w->page_size + skip));
    REQUIRE(n >= 0, problem(w, page, "cannot be read from the disk"));
    REQUIRE((size_t)n == size, problem(w, page, "is beyond the end of the file"));
    return ERR_OK;
}

static bool is_claimed(const struct walk *w, uint64_t page)
{
    return (w->claimed[page / 8] >> page % 8 & 1) != 0;
}

static enum err claim(struct walk *w, uint64_t page)
{
    REQUIRE(page >= META_PAGES && page < w->pages, problem(w, page, "does not exist"));
    REQUIRE(!is_claimed(w, page), problem(w, page, "is used twice"));
    w->claimed[page / 8] |= (uint8_t)(1u << page % 8);
    return ERR_OK;
}

static struct tree read_tree(struct byte_reader *r, enum tree_kind kind)
{
    struct tree t = { .kind = kind };
    t.page_size = read_u32(r);
    const struct pair shape = read_pair(r);
    t.flags = shape.first;
    t.depth = shape.second;
    (void)read_span(r, 24); /* page counts, which are only statistics */
    t.rows = read_u64(r);
    t.root = read_u64(r);
    return t;
}

/* -- the values in leaves -- */

static enum err check_overflow(struct walk *w, uint64_t first, uint32_t size)
{
    uint8_t header[HEADER_SIZE];
    TRY(claim(w, first));
    TRY(read_at(w, first, 0, header, sizeof header));
    struct byte_reader r = reader_of(bytes_of(header, sizeof header));
    const uint64_t number = read_u64(&r);
    const unsigned flags = read_pair(&r).second;
    const uint64_t count = read_u32(&r);
    REQUIRE(number == first && flags == PAGE_OVERFLOW &&
                count * w->page_size >= (uint64_t)size + HEADER_SIZE,
            problem(w, first, "has a damaged header"));
    REQUIRE(first + count <= w->file_pages, problem(w, first, "runs beyond the end of the file"));
    for (uint64_t i = 1; i < count; i++) {
        TRY(claim(w, first + i));
    }
    return ERR_OK;
}

/* A value of the free list is a u64 count and that many page numbers, in descending order. */
static enum err claim_free(struct walk *w, uint64_t page, struct bytes list)
{
    struct byte_reader r = reader_of(list);
    const uint64_t count = read_u64(&r);
    REQUIRE(!r.bad && count <= r.left / 8, problem(w, page, "has a damaged list of free pages"));
    for (uint64_t i = 0; i < count; i++) {
        TRY(claim(w, read_u64(&r)));
    }
    return ERR_OK;
}

static enum err claim_long_free(struct walk *w, uint64_t first, uint32_t size)
{
    uint8_t *list = malloc((size_t)size + 1);
    REQUIRE(list != NULL, ERR_NOMEM);
    enum err e = read_at(w, first, HEADER_SIZE, list, size);
    if (e == ERR_OK) {
        e = claim_free(w, first, bytes_of(list, size));
    }
    free(list);
    return e;
}

static enum err check_tree(struct walk *w, const struct tree *t);

/* The recursion below is bounded: a table holds no tables, and a tree has at most DEPTH_MAX levels.
 * NOLINTBEGIN(misc-no-recursion) */
static enum err check_table(struct walk *w, uint64_t page, const struct node *n)
{
    struct byte_reader r = reader_of(n->data);
    const struct tree t = read_tree(&r, TREE_TABLE);
    unsigned table = 0;
    REQUIRE(n->flags == NODE_TABLE && reader_done(&r), problem(w, page, "has a damaged table"));
    while (table < STORE_TABLES && !bytes_equal(n->key, bytes_of_text(store_table_name(table)))) {
        table++;
    }
    if (table == STORE_TABLES) {
        w->out->doubtful = true; /* a damaged name, or a table of a later release */
        return ERR_OK;
    }
    if (w->full || table == STORE_META || table == STORE_CLUSTER || table == STORE_MEMBERS) {
        return check_tree(w, &t);
    }
    return ERR_OK;
}

static enum err check_value(struct walk *w,
                            const struct tree *t,
                            uint64_t page,
                            const struct node *n)
{
    if (t->kind == TREE_MAIN) {
        return check_table(w, page, n);
    }
    if (n->flags == NODE_PLAIN) {
        if (t->kind != TREE_FREE) {
            return ERR_OK;
        }
        return claim_free(w, page, n->data);
    }
    REQUIRE(n->flags == NODE_OVERFLOW, problem(w, page, "has a row with unknown flags"));
    const uint64_t first = get_u64(n->data.data);
    TRY(check_overflow(w, first, n->size));
    if (t->kind != TREE_FREE) {
        return ERR_OK;
    }
    return claim_long_free(w, first, n->size);
}

/* -- branches and leaves -- */

struct page {
    uint64_t number;
    const uint8_t *data;
    bool leaf;
    size_t nodes, upper; /* the nodes lie between `upper` and the end of the page */
};

static enum err read_header(struct walk *w, const struct tree *t, struct page *p)
{
    struct byte_reader r = reader_of(bytes_of(p->data, w->page_size));
    const uint64_t number = read_u64(&r);
    const unsigned flags = read_pair(&r).second;
    const struct pair ends = read_pair(&r);
    const size_t lower = ends.first;
    const size_t fewest = p->leaf || t->kind == TREE_FREE ? 1 : 2;
    p->upper = ends.second;
    REQUIRE(number == p->number && flags == (p->leaf ? PAGE_LEAF : PAGE_BRANCH) &&
                lower >= HEADER_SIZE + 2 * fewest && lower % 2 == 0 && lower <= p->upper &&
                p->upper % 2 == 0 && p->upper <= w->page_size,
            problem(w, p->number, "has a damaged header"));
    p->nodes = (lower - HEADER_SIZE) / 2;
    return ERR_OK;
}

/* Reads node i, and subtracts its size from *space. */
static enum err read_node(
    struct walk *w, const struct page *p, size_t i, size_t *space, struct node *out)
{
    const size_t at = get_u16(p->data + HEADER_SIZE + 2 * i);
    REQUIRE(at >= p->upper && at < w->page_size && at % 2 == 0,
            problem(w, p->number, "has a damaged row offset"));
    struct byte_reader r = reader_of(bytes_of(p->data + at, w->page_size - at));
    out->size = read_u32(&r);
    const struct pair head = read_pair(&r);
    out->flags = head.first;
    out->key = read_span(&r, head.second);
    out->data = bytes_of(NULL, 0);
    if (p->leaf) {
        out->data = read_span(&r, out->flags == NODE_OVERFLOW ? 8 : out->size);
    }
    const size_t size = (w->page_size - at - r.left + 1) / 2 * 2;
    REQUIRE(!r.bad && size <= *space, problem(w, p->number, "has a row of the wrong size"));
    *space -= size;
    return ERR_OK;
}

/* The free list's keys are transaction numbers. */
static int compare(const struct tree *t, struct bytes a, struct bytes b)
{
    if (t->kind != TREE_FREE) {
        return store_compare_keys(a, b);
    }
    return (get_u64(a.data) > get_u64(b.data)) - (get_u64(a.data) < get_u64(b.data));
}

/* Only the first key of a leaf may equal the lower bound. */
static bool is_in_range(const struct tree *t, struct bytes key, struct range range, bool first)
{
    if (key.size == 0 || (t->kind == TREE_FREE && key.size != 8)) {
        return false;
    }
    return (range.low.size == 0 || compare(t, key, range.low) >= (first ? 0 : 1)) &&
           (range.high.size == 0 || compare(t, key, range.high) < 0);
}

static enum err check_page(struct walk *w,
                           const struct tree *t,
                           uint64_t number,
                           unsigned level,
                           struct range range,
                           uint64_t *rows);

static enum err check_leaf(struct walk *w,
                           const struct tree *t,
                           const struct page *p,
                           struct range range)
{
    size_t space = w->page_size - p->upper;
    for (size_t i = 0; i < p->nodes; i++) {
        struct node n;
        TRY(read_node(w, p, i, &space, &n));
        REQUIRE(is_in_range(t, n.key, range, i == 0),
                problem(w, p->number, "has a key out of order"));
        TRY(check_value(w, t, p->number, &n));
        range.low = n.key;
    }
    return ERR_OK;
}

static uint64_t child_of(const struct node *n)
{
    return n->size | (uint64_t)n->flags << 32;
}

/* Each key separates a child from the one before it. LMDB ignores the first key. */
static enum err check_branch(struct walk *w,
                             const struct tree *t,
                             const struct page *p,
                             unsigned level,
                             struct range range,
                             uint64_t *rows)
{
    size_t space = w->page_size - p->upper;
    struct node next;
    TRY(read_node(w, p, 0, &space, &next));
    for (size_t i = 1; i < p->nodes; i++) {
        const uint64_t child = child_of(&next);
        TRY(read_node(w, p, i, &space, &next));
        REQUIRE(is_in_range(t, next.key, range, false),
                problem(w, p->number, "has a key out of order"));
        TRY(check_page(w, t, child, level + 1, (struct range){ range.low, next.key }, rows));
        range.low = next.key;
    }
    return check_page(w, t, child_of(&next), level + 1, range, rows);
}

static enum err read_page(struct walk *w, const struct tree *t, uint8_t *data, struct page *p)
{
    TRY(claim(w, p->number));
    TRY(read_at(w, p->number, 0, data, w->page_size));
    return read_header(w, t, p);
}

/* Checks a page and those below it, and adds their rows to *rows. The root has level 1. */
static enum err check_page(struct walk *w,
                           const struct tree *t,
                           uint64_t number,
                           unsigned level,
                           struct range range,
                           uint64_t *rows)
{
    uint8_t *data = malloc(w->page_size);
    struct page p = { .number = number, .data = data, .leaf = level == t->depth };
    REQUIRE(data != NULL, ERR_NOMEM);
    enum err e = read_page(w, t, data, &p);
    if (e == ERR_OK && p.leaf) {
        *rows += p.nodes;
        e = check_leaf(w, t, &p, range);
    } else if (e == ERR_OK) {
        e = check_branch(w, t, &p, level, range, rows);
    }
    free(data);
    return e;
}

static enum err check_tree(struct walk *w, const struct tree *t)
{
    unsigned flags;
    if (t->kind == TREE_FREE) {
        flags = t->flags & TREE_FLAGS;
    } else {
        flags = t->flags;
    }
    const struct range all = { bytes_of(NULL, 0), bytes_of(NULL, 0) };
    const uint64_t shown = t->root == NO_ROOT ? 0 : t->root;
    uint64_t rows = 0;
    REQUIRE(flags == (t->kind == TREE_FREE ? MDB_INTEGERKEY : 0u) && t->depth <= DEPTH_MAX &&
                (t->depth == 0) == (t->root == NO_ROOT),
            problem(w, shown, "is the root of a table with a damaged record"));
    if (t->root != NO_ROOT) {
        TRY(check_page(w, t, t->root, 1, all, &rows));
    }
    REQUIRE(rows == t->rows, problem(w, shown, "is the root of a table with a wrong row count"));
    return ERR_OK;
}
/* NOLINTEND(misc-no-recursion) */

/* -- the file -- */

static enum err read_meta(struct walk *w, unsigned page, struct meta *out)
{
    uint8_t data[META_SIZE];
    TRY(read_at(w, page, 0, data, sizeof data));
    struct byte_reader r = reader_of(bytes_of(data, sizeof data));
    (void)read_u64(&r);
    const unsigned flags = read_pair(&r).second;
    (void)read_u32(&r);
    const uint32_t magic = read_u32(&r);
    out->version = read_u32(&r);
    (void)read_u64(&r); /* the map's address, which is unused */
    const uint64_t map_size = read_u64(&r);
    out->free = read_tree(&r, TREE_FREE);
    out->main = read_tree(&r, TREE_MAIN);
    out->last_page = read_u64(&r);
    out->transaction = read_u64(&r);
    const uint32_t size = out->free.page_size;
    REQUIRE((flags & PAGE_META) != 0 && magic == MAGIC && size >= PAGE_MIN && size <= PAGE_MAX &&
                (size & (size - 1)) == 0 && map_size <= MAP_MAX,
            problem(w, page, "is no valid meta page"));
    return ERR_OK;
}

/* LMDB needs both meta pages to open the file, and writes transaction n to page n % 2. */
static enum err read_newest_meta(struct walk *w, struct meta *out)
{
    struct meta m[META_PAGES];
    TRY(read_meta(w, 0, &m[0]));
    w->page_size = m[0].free.page_size;
    TRY(read_meta(w, 1, &m[1]));
    const unsigned newest = m[0].transaction < m[1].transaction;
    *out = m[newest];
    REQUIRE(m[0].version == m[1].version && m[1].free.page_size == w->page_size &&
                out->transaction % META_PAGES == newest && out->transaction < INT64_MAX &&
                out->last_page >= 1 && out->last_page < STORE_MAP_SIZE / w->page_size,
            problem(w, newest, "is no valid meta page"));
    REQUIRE(out->version == DATA_VERSION, ERR_VERSION);
    return ERR_OK;
}

/* A sound file may end before its last page, since LMDB does not write pages that it frees in the
 * transaction that allocated them. Any other missing page suggests a truncation. */
static enum err check_end(struct walk *w)
{
    uint64_t missing = 0;
    for (uint64_t page = w->file_pages; page < w->pages && missing <= UNWRITTEN_MAX; page++) {
        missing += !is_claimed(w, page);
    }
    w->out->doubtful |= missing > 0;
    REQUIRE(missing <= UNWRITTEN_MAX, problem(w, w->file_pages, "is beyond the end of the file"));
    return ERR_OK;
}

static enum err check_trees(struct walk *w, const struct meta *m)
{
    TRY(check_tree(w, &m->free));
    TRY(check_tree(w, &m->main));
    return check_end(w);
}

enum err store_pages_check(int fd, bool full, struct store_pages *out)
{
    struct walk w = { .fd = fd, .full = full, .out = out };
    struct meta m;
    struct stat st;
    *out = (struct store_pages){ 0 };
    REQUIRE(fstat(fd, &st) == 0, syserr("access the store"));
    TRY(read_newest_meta(&w, &m));
    w.file_pages = (uint64_t)st.st_size / w.page_size;
    w.pages = m.last_page + 1;
    w.claimed = calloc(w.pages / 8 + 1, 1);
    REQUIRE(w.claimed != NULL, ERR_NOMEM);
    if (full) {
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_WILLNEED);
    }
    const enum err e = check_trees(&w, &m);
    free(w.claimed);
    return e;
}

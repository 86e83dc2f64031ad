/* SPDX-License-Identifier: Apache-2.0 */
/* Password rotation in a keyring record. Each role counts its rotations, and a ticket carries the
 * count of its password. The password before the current one may still work, with its tickets.
 *
 * The annex section ROTATIONS has an entry for the KRSO, KRCO, LCO and CU: a u16 count, the salt
 * of the row that succeeded the old password, and the old row; the last two are zero without one.
 * Whatever else gives the role a password changes its salt, and thereby ends the old password.
 * Pure functions; thread-safe. */
#ifndef RINGKEEP_SKS_ROTATION_H
#define RINGKEEP_SKS_ROTATION_H

#include "sks/record.h"

uint16_t rotation_count(const struct record *r, unsigned role);
/* Gets the row of the role's old password, if that still works. */
bool rotation_old_row(const struct record *r, unsigned role, struct record_row *out);
struct blob_rotations rotation_summary(const struct record *r);
/* Checks a ticket's count with blob_rotation_check. */
enum err rotation_check(const struct record *r, unsigned role, uint16_t count) MUST_USE;
/* Replaces an existing role's row, and counts a rotation. With `overlaps`, the replaced row becomes
 * the old password. ERR_FULL: the annex has no space. */
enum err rotation_advance(struct record *r, const struct record_row *next, bool overlaps) MUST_USE;
enum err rotation_end_old(struct record *r, unsigned role) MUST_USE;
/* Erases the rows of ended passwords, since they still wrap the keyring's key. */
enum err rotation_prune(struct record *r) MUST_USE;

#endif

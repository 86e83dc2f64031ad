// SPDX-License-Identifier: Apache-2.0
// The values of proto/table/state.def on which the page decides. Lint compares each with its row there.
export const STATE = Object.freeze({
  MEMBER_SEALED: "sealed",
  MEMBER_AUTHORIZED: "authorized",
  RAFT_NON_VOTING: "reader",
  KEYRING_ACTIVE: "active",
  KEYRING_DELETED: "deleted",
  LOGINS_ACCEPTED: "taken",
  CLIENT_REVOKED: "revoked",
  JOB_RUNNING: "under way",
  JOB_DONE: "done",
  SCHEDULE_FAILING: "FAILING",
  ROLLOVER_DISTRIBUTING: "distributing",
  ROLLOVER_RESEALING: "resealing",
  ROLLOVER_READY: "ready to end",
  APPROVAL_PENDING: "pending",
  HEALTH_HEALTHY: "HEALTHY",
  HEALTH_DEGRADED: "DEGRADED",
  HEALTH_NOT_SET_UP: "NOT SET UP",
});

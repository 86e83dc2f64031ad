// SPDX-License-Identifier: Apache-2.0
// Unsealing, inviting and removing members, and changing whether they vote.
import { actionButton, advice, rowButton } from "../action.js";
import { get, may, rowsOf } from "../api.js";
import { h } from "../dom.js";
import { commandLine, duration, time } from "../format.js";
import { REFRESH_MS, live } from "../live.js";
import { STATE } from "../states.js";
import { list, table } from "../table.js";
import { badge, copyable, heading, section } from "../widgets.js";

/** @param {Json} row */
function state(row) {
  if (row.alive !== "yes") return badge("critical", "not responding");
  return row.serving ? badge("good", "serving") : badge("warning", row.state === STATE.MEMBER_AUTHORIZED || row.lacks_core ? "not serving" : row.state);
}

/** @param {Json} row */
function contact({ self, contact_ms: ms }) {
  if (self) return "this member";
  return typeof ms === "number" ? `${duration(ms)} ago` : ms;
}

/** @type {Table} */
const MEMBERS = {
  name: "Members",
  empty: "This member is not in a cluster.",
  columns: [
    { title: "Member", field: "name" },
    { title: "State", cell: state },
    { title: "Role", cell: ({ role }) => (role === STATE.RAFT_NON_VOTING ? "non-voting" : role) },
    { title: "Address", field: "address" },
    { title: "Lag (entries)", cell: ({ alive, lag }) => alive === "yes" && lag, numeric: true },
    { title: "Last contact", cell: contact, numeric: true },
  ],
};

/** @param {Json[]} members @param {Table["actions"]} [buttons] */
export const memberTable = (members, buttons) =>
  table({ ...MEMBERS, actions: buttons }, [...members].sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true })));

/** @type {Action} */
const INVITE = {
  title: "Invite member",
  label: "Invite",
  command: "member invite",
  about: "The new member needs this invite and the cluster secret.",
  repeat: "It is safe to repeat: an unused invite expires after a day.",
  result: (reply) => [copyable("Invite", reply.token), h("p", {}, `It works once, until ${time(reply.expires)}.`), advice(reply)],
};

/** @type {Action} */
export const UNSEAL = {
  title: "Unseal",
  label: "Unseal",
  command: "cluster authorize",
  about: "A sealed member cannot use the cluster's keys. If the CO password changed while this member was down or sealed, give the previous one.",
  line: () => commandLine("cluster unseal"),
};

/** @type {Action[]} */
export const MEMBER_FORMS = [
  UNSEAL,
  INVITE,
  { title: "Let both members vote", label: "Apply", command: "cluster pair",
    about: "Every write is then stored on both disks, but writes stop when either member is down." },
  { title: "Reset the cluster's time", label: "Reset", command: "cluster clock",
    about: "This sets the cluster's time back to this member's clock. Correct the clocks of all members first." },
];

/** @param {Json} row */
function actions(row) {
  const { name, role, alive } = row;
  if (row.self && row.state === STATE.MEMBER_SEALED) return row.lacks_core ? [] : rowButton(UNSEAL);
  const args = { member: name };
  const remove = { title: `Remove ${name}`, label: "Remove", args, confirm: name };
  if (alive !== "yes") return rowButton({ ...remove, command: "member delete", about: "It does not respond, so it cannot erase its keys." });
  return [
    rowButton(role === STATE.RAFT_NON_VOTING
      ? { title: `Promote ${name} to a voter`, label: "Promote", command: "member promote", args }
      : { title: `Demote ${name} to a non-voting member`, label: "Demote", command: "member demote", args }),
    rowButton({ ...remove, command: "member remove",
      fields: [{ name: "for_cause", type: "checkbox", optional: true, label: "It is compromised: expel it without contacting it" }] }),
  ];
}

/** @type {List} */
const INVITES = {
  name: "Open invites",
  load: rowsOf("invite list"),
  empty: "There are no open invites.",
  columns: [
    { title: "Invite", field: "invite" },
    { title: "Created by", field: "creator" },
    { title: "Expires", field: "expires", cell: ({ expires }) => time(expires) },
  ],
  actions: ({ invite }) => rowButton({ title: `Cancel invite ${invite}`, label: "Cancel invite", command: "invite cancel", args: { invite }, confirm: invite }),
};

export const membersView = () => [
  heading("Members", "Every member stores all keyrings. Writes require a majority of the voters.", actionButton(INVITE, true)),
  live((background) => get("/console/overview", {}, background), ({ members }) => memberTable(members, actions), REFRESH_MS),
  may("invite list") && section("Open invites", list(INVITES)),
];

// SPDX-License-Identifier: Apache-2.0
// Approval requests, their votes and the rules. Approvers sign with their SSH keys, outside the browser.
import { rowButton } from "../action.js";
import { may, read, rowsOf } from "../api.js";
import { Dialog } from "../dialog.js";
import { commandLine, time } from "../format.js";
import { REFRESH_MS } from "../live.js";
import { STATE } from "../states.js";
import { list } from "../table.js";
import { badge, button, copyable, heading, properties, section, shortId } from "../widgets.js";

/** @type {Record<string, Tone>} */
const TONES = { pending: "warning", approved: "good", rejected: "critical" };

/** @param {Json} row */
const state = (row) => badge(TONES[row.state] || "neutral", row.state);

/** @param {Json} row */
const votes = ({ approvals, need }) => `${approvals} of ${need}`;

/** @param {string} request */
async function show(request) {
  const reply = await read("approval show", { request });
  new Dialog(`Request ${request.slice(0, 8)}`).show(
    properties({
      Operation: reply.operation,
      State: state(reply),
      Approvals: votes(reply),
      "Approved by": reply.approved_by || "nobody yet",
      "Rejected by": reply.rejected_by,
      Keyring: reply.keyring,
      Client: reply.client,
    }),
    copyable("The text that approvers sign", reply.text),
    reply.state === STATE.APPROVAL_PENDING && copyable("To approve", commandLine("approval approve", [request], { ssh_key: "KEY" })));
}

/** @type {List} */
const REQUESTS = {
  name: "Requests",
  load: rowsOf("approval list"),
  sort: "expires",
  everyMs: REFRESH_MS,
  empty: "No request is waiting for approval.",
  columns: [
    { title: "Operation", field: "operation" },
    { title: "State", field: "state", cell: state },
    { title: "Approvals", field: "approvals", cell: votes },
    { title: "Expires", field: "expires", cell: ({ expires }) => time(expires) },
    { title: "ID", field: "request", cell: ({ request }) => shortId(request) },
  ],
  actions: ({ request }) => [
    may("approval show") && button("Show votes", () => show(request), { "aria-label": `Show votes on ${request.slice(0, 8)}` }),
    rowButton({ title: `Discard request ${request.slice(0, 8)}`, label: "Discard", command: "approval cancel", args: { request },
      about: "This discards the request and its votes.", confirm: request.slice(0, 8) }),
  ],
};

/** @type {List} */
const RULES = {
  name: "Rules",
  load: rowsOf("approval rules"),
  empty: "No operation requires approval. Add a rule with “ringkeep approval rule”.",
  columns: [
    { title: "Operation", field: "operation" },
    { title: "Keyring", field: "keyring" },
    { title: "Key", field: "key", cell: ({ key }) => key && shortId(key) },
    { title: "Required", field: "need", numeric: true },
    { title: "Approvers", cell: ({ approvers }) => approvers.replace(/=[^,]*/g, "").replace(/, */g, ", ") },
  ],
};

export const approvalsView = () => [
  heading("Approvals", "Operations that wait for the consent of several people."),
  list(REQUESTS),
  may("approval rules") && section("Rules", list(RULES)),
];

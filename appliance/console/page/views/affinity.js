// SPDX-License-Identifier: Apache-2.0
// Affinity groups and their members.
import { actionButton, rowButton } from "../action.js";
import { rowsOf } from "../api.js";
import { list } from "../table.js";
import { heading } from "../widgets.js";

/** @type {Field} */
const MEMBER = { name: "member", label: "Member", suggest: ["member list", "name"] };

/** @param {Json} row */
function actions({ group, members }) {
  const args = { group };
  return [
    rowButton({ title: `Add member to ${group}`, label: "Add member", command: "affinity add", args, fields: [
      MEMBER,
      { name: "standby", label: "Serves", optional: true, choices: { "": "Always", standby: "Only when no other member of the group does" } },
    ] }),
    members && rowButton({ title: `Remove member from ${group}`, label: "Remove member", command: "affinity remove", args, fields: [MEMBER] }),
    rowButton({ title: `Rename ${group}`, label: "Rename", command: "affinity rename", args, fields: [{ name: "name", label: "Name", value: group }] }),
    rowButton({ title: `Delete ${group}`, label: "Delete", command: "affinity delete", args, confirm: group }),
  ];
}

export const affinityView = () => [
  heading("Affinity groups", "A client prefers the members of its group, such as those in its own data center.",
    actionButton({ title: "Create group", label: "Create", command: "affinity create", fields: [{ name: "group", label: "Name" }] }, true)),
  list({
    name: "Groups",
    load: rowsOf("affinity list"),
    empty: "There are no affinity groups, so clients use all members.",
    columns: [{ title: "Group", field: "group" }, { title: "Members", field: "members" }, { title: "Clients", field: "clients", numeric: true }],
    actions,
  }),
];

// SPDX-License-Identifier: Apache-2.0
// The keyrings of one client.
import { actionButton, rowButton } from "../action.js";
import { rowsOf } from "../api.js";
import { list } from "../table.js";
import { heading, link } from "../widgets.js";

/** @param {string} keyring @param {string} client @returns {Action} */
export const unassign = (keyring, client) => ({
  title: `Unassign ${keyring} from ${client}`, label: "Unassign", command: "keyring unassign", args: { keyring, client }, confirm: client,
});

/** @param {string} client */
export const clientView = (client) => [
  heading(client, "The keyrings and partitions that this client may use.", actionButton({
    title: "Assign keyring", label: "Assign", command: "keyring assign", args: { client },
    fields: [{ name: "keyring", label: "Keyring", suggest: ["keyring list", "label"] }],
  }, true)),
  list({
    name: "Keyrings",
    load: rowsOf("client keyrings", { client }),
    empty: "No keyring is assigned to this client.",
    columns: [
      { title: "Keyring", field: "label", cell: ({ label }) => link("keyring", label) },
      { title: "PKCS#11 slot", field: "slot", cell: ({ slot }) => String(slot) },
    ],
    actions: ({ label }) => rowButton(unassign(label, client)),
  }),
];

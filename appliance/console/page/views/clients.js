// SPDX-License-Identifier: Apache-2.0
// Registering and revoking clients.
import { advice, openAction, rowButton } from "../action.js";
import { may, post, rowsOf } from "../api.js";
import { generateClientKey, packBundle } from "../bundle.js";
import { download, h } from "../dom.js";
import { commandLine, fileName } from "../format.js";
import { STATE } from "../states.js";
import { list } from "../table.js";
import { badge, button, copyable, heading, link, notice } from "../widgets.js";

/** @type {Column[]} */
export const CLIENT_COLUMNS = [
  { title: "Name", field: "name", cell: ({ name, state }) => (state === STATE.CLIENT_REVOKED ? name : link("client", name)) },
  { title: "State", field: "state", cell: ({ state }) => badge(state === STATE.CLIENT_REVOKED ? "neutral" : "good", state) },
  { title: "Affinity group", field: "affinity" },
  { title: "Certificate expires", field: "certificate_ends" },
];

/** @type {Field} */
const GROUP = { name: "group", label: "Affinity group", optional: true, suggest: ["affinity list", "group"], errors: ["NOTFOUND"] };

/** @param {string} name @param {string} keyPem @param {Json[]} files */
export function deliver(name, keyPem, files) {
  const directory = fileName(name);
  const save = () => download(`${directory}.tar`, packBundle(directory, keyPem, files));
  save();
  return [
    notice("warning", h("p", {}, `${directory}.tar has the only copy of the client's private key. Check that it was saved before you close this.`),
      button("Download again", save)),
    copyable("On the client's machine", `tar xf ${directory}.tar\nexport RINGKEEP_CONF=$PWD/${directory}/ringkeep.conf`),
  ];
}

async function register() {
  const key = await generateClientKey(); // once per form, so that a repeated attempt registers the same key
  await openAction({
    title: "Register client",
    label: "Register and download",
    command: "client register",
    about: "The client's private key is generated in this browser and is never sent to the cluster.",
    fields: [{ name: "name", label: "Name", errors: ["EXISTS", "USAGE"] }, { ...GROUP, name: "affinity" }],
    repeat: "It is safe to repeat from this form, which holds the private key. If you close it, revoke the client if it is listed.",
    line: ({ name, affinity }) => commandLine("client register", [name], { out: fileName(name), affinity }),
    send: async (values, seal) => post("/console/client", { ...values, spki: key.spki, logins: await seal() }),
    result: ({ files }, { name }) => deliver(name, key.pem, files),
  });
}

/** @param {Json} reply */
export const revoked = (reply) => [
  notice(reply.confirmed < reply.members ? "warning" : "neutral", `${reply.confirmed} of ${reply.members} members confirmed the revocation.`),
  advice(reply),
];

/** @param {Json} row */
const actions = ({ name, state, affinity }) => state !== STATE.CLIENT_REVOKED && [
  rowButton({ title: `Set affinity of ${name}`, label: "Set affinity", command: "client affinity", args: { client: name },
    fields: [{ ...GROUP, value: affinity }] }),
  rowButton({ title: `Revoke ${name}`, label: "Revoke", command: "client revoke", args: { client: name }, confirm: name, result: revoked }),
];

export const clientsView = () => [
  heading("Clients", "A client is an application host with its own certificate.",
    may("client register") && button("Register client", register, { class: "primary" })),
  list({ name: "Clients", load: rowsOf("client list"), empty: "No client is registered yet.", columns: CLIENT_COLUMNS, actions }),
];

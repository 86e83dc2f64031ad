// SPDX-License-Identifier: Apache-2.0
// Partitions: keyrings with separate officers and a quota.
import { actionButton, rowButton } from "../action.js";
import { rowsOf } from "../api.js";
import { count, size } from "../format.js";
import { ROLE } from "../seal.js";
import { list } from "../table.js";
import { heading } from "../widgets.js";
import { KEYRING_COLUMNS, LABEL, createKeyring, keyringActions } from "./keyrings.js";

/** @type {Field} */
const SIZE = { name: "size", label: "Size", hint: "In bytes, or with a unit: 512K, 4M.",
  check: (value) => !/^\d/.test(value) && "Enter a size, such as 512K." };

/** @type {Field} */
const RATE = { name: "rate", label: "Rate limit", type: "number", optional: true, hint: "Operations per second at each member; 0 is unlimited." };

/** @type {Action} */
const CREATE = {
  title: "Create partition",
  label: "Create",
  command: "partition create",
  about: "The initial password is for the partition's Security Officer (KRSO), who creates its other roles.",
  fields: [LABEL, SIZE, RATE, { name: "partition_version", label: "Version", choices: { 0: "V0: cloning only", 1: "V1: also blobs" } }],
  send: (values, seal) => createKeyring("partition create", values, seal, ROLE.krso),
};

/** @param {Json} row */
const actions = (row) => [
  rowButton({
    title: `Resize ${row.label}`, label: "Resize", command: "partition resize", args: { keyring: row.label },
    fields: [{ ...SIZE, value: String(row.size_bytes) }, { ...RATE, value: String(row.rate) }],
  }),
  keyringActions(row, "partition delete"),
];

export const partitionsView = () => [
  heading("Partitions", "A partition is a tenant's keyring with its own officers and a quota. Undelete one under Keyrings.",
    actionButton(CREATE, true)),
  list({
    name: "Partitions",
    load: rowsOf("partition list"),
    empty: "There are no partitions yet.",
    columns: [
      ...KEYRING_COLUMNS,
      { title: "Used", field: "used_bytes", numeric: true, cell: (row) => `${size(row.used_bytes)} of ${size(row.size_bytes)}` },
      { title: "Rate limit", field: "rate", numeric: true, cell: ({ rate }) => rate > 0 && `${count(rate)} / s` },
    ],
    actions,
  }),
];

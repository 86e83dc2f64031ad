// SPDX-License-Identifier: Apache-2.0
// The console sessions of this member.
import { rowButton } from "../action.js";
import { rowsOf, session } from "../api.js";
import { duration, time } from "../format.js";
import { list } from "../table.js";
import { badge, heading } from "../widgets.js";

export const sessionsView = () => [
  heading("Sessions", `Browsers that are signed in to ${session.member}. A session ends after ${duration(session.idle_s * 1000)} without use.`),
  list({
    name: "Sessions",
    load: rowsOf("console sessions"),
    empty: "Nobody is signed in.",
    columns: [
      { title: "Account", field: "account", cell: (row) => [row.account, " ", row.session === session.session && badge("neutral", "you")] },
      { title: "Signed in by", field: "method" },
      { title: "From", field: "origin" },
      { title: "Started", field: "started", cell: ({ started }) => time(started) },
      { title: "Expires", field: "expires", cell: ({ expires }) => time(expires) },
    ],
    actions: (row) => rowButton({ title: `End session of ${row.account}`, label: "End session", command: "console end", args: { session: row.session } }),
  }),
];

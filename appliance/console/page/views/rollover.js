// SPDX-License-Identifier: Apache-2.0
// Starting and following an SMK rollover.
import { actionButton, advice } from "../action.js";
import { read, rowsOf } from "../api.js";
import { h } from "../dom.js";
import { duration, plural, sentence } from "../format.js";
import { REFRESH_MS, live } from "../live.js";
import { STATE } from "../states.js";
import { list } from "../table.js";
import { heading, notice, properties, section } from "../widgets.js";

const PHASES = [STATE.ROLLOVER_DISTRIBUTING, STATE.ROLLOVER_RESEALING, STATE.ROLLOVER_READY];
const PROGRESS_MS = 2000;

/** @type {Action} */
const START = {
  title: "Start rollover",
  label: "Start",
  command: "smk rollover start",
  fields: [
    { name: "without", label: "Members that are down", optional: true, hint: "They fetch the new SMK later. Separate names with commas." },
    { name: "for_cause", type: "checkbox", optional: true, label: "The SMK may be compromised: also end all logins" },
  ],
  result: () => null, // the view shows the next steps as they change
};

/** @type {Action} */
const SCHEDULE = {
  title: "Set schedule",
  label: "Set",
  command: "smk rollover schedule",
  fields: [{ name: "interval", label: "Interval", hint: "For example 90d, or off." }],
};

/** @type {Action} */
const ABORT = { title: "Abort rollover", label: "Abort", command: "smk rollover abort", about: "The current SMK stays in use." };

/** @type {Action} */
const END = {
  title: "End rollover", label: "End", command: "smk rollover end", about: "This erases the previous SMK from every core.", confirm: "previous SMK",
};

export const ROLLOVER_FORMS = [START, ABORT, END];

/** @param {Json} status */
function render(status) {
  const { phase } = status;
  const running = PHASES.includes(phase);
  return h("div", { class: "card stack" },
    status.as_of && notice("warning", `This may be out of date: ${status.as_of}`),
    running && [
      h("ol", { class: "phases" }, PHASES.map((name) => h("li", { "aria-current": name === phase && "step" }, sentence(name)))),
      h("progress", { max: 100, value: status.percent || 0, "aria-label": "Resealed" }),
    ],
    properties({
      Rollover: phase,
      "SMK in use": status.smk_id && h("code", {}, status.smk_id),
      Age: plural(status.smk_age_days || 0, "day"),
      Schedule: status.schedule,
      "Next rollover in": status.due_in_s > 0 && duration(status.due_in_s * 1000),
      Resealed: running && `${status.percent || 0}%`,
      "Keyrings waiting": running && status.keyrings_waiting,
      "Time left": status.seconds_left > 0 && `about ${duration(status.seconds_left * 1000)}`,
    }),
    advice(status),
    h("div", { class: "buttons" },
      !running && actionButton(START, true),
      phase === STATE.ROLLOVER_DISTRIBUTING && actionButton(ABORT),
      phase === STATE.ROLLOVER_READY && actionButton(END, true)));
}

export const rolloverView = () => [
  heading("SMK rollover", "Replace the cluster's master key (SMK) while applications keep running.", actionButton(SCHEDULE)),
  live((background) => read("smk rollover status", {}, background), render, PROGRESS_MS),
  section("Waiting keyrings", list({
    name: "Waiting keyrings",
    load: rowsOf("smk rollover status"),
    everyMs: REFRESH_MS,
    empty: "No keyring is waiting to be resealed.",
    columns: [
      { title: "Keyring", field: "label" },
      { title: "Record", field: "record" },
      { title: "Objects left", field: "objects_left", numeric: true },
      { title: "Requires", field: "needs" },
    ],
  })),
];

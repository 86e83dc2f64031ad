// SPDX-License-Identifier: Apache-2.0
// The backup schedule, the cluster's newest backup and its last drill.
import { actionButton } from "../action.js";
import { read } from "../api.js";
import { h } from "../dom.js";
import { plural, sentence, time } from "../format.js";
import { REFRESH_MS, live } from "../live.js";
import { badge, below, properties, section } from "../widgets.js";

/**
 * Changes the member's own schedule if it has one, and otherwise the cluster's.
 * @param {Json} status @returns {Action}
 */
const changeSchedule = ({ backup_every_hours: hours = 24, backup_keep: keep = 14, backup_schedule_of: owner, cluster_last_backup: known }) => ({
  title: "Change schedule",
  label: "Change",
  command: "backup schedule",
  ...(known && owner !== "member"
    ? { args: { all_members: true }, about: "This schedule applies to every member, including those that join later." }
    : { about: "This schedule applies only to this member." }),
  fields: [
    { name: "hours", label: "Hours between backups", type: "number", value: String(hours), hint: "0 turns the schedule off." },
    { name: "keep", label: "Backups to keep", type: "number", value: String(keep), hint: "The member deletes older scheduled backups." },
  ],
});

/** @param {Json} status */
function schedule({ backup_schedule: state, backup_every_hours: hours, backup_keep: keep, failure }) {
  if (!state) return properties({ State: [badge("warning", "off"), below("This member takes backups only on request.")] });
  return properties({
    State: failure ? [badge("critical", "failing"), below(sentence(failure))] : badge("good", "on"),
    Interval: plural(hours, "hour"),
    Keeps: plural(keep, "scheduled backup"),
  });
}

/** @param {Json} status */
function drill({ last_drill_at: at, last_drill_succeeded: succeeded, last_drill_opened: opened, last_drill_objects: objects, drill_due: due }) {
  if (!at) {
    return properties({
      Result: badge("warning", "no drill yet"),
      "To test a restore": [h("code", {}, "ringkeep backup drill FILE"), below("Run it as root on this member, with the recovery shares.")],
    });
  }
  return properties({
    Result: succeeded === "yes" ? badge("good", "succeeded") : badge("critical", "failed"),
    Time: time(at),
    Tested: objects > 0 && [`${opened} of ${objects} objects opened`, below("A drill opens private objects only with their keyring's password.")],
    "To do": due && sentence(due),
  });
}

/** @param {Json} status */
const cluster = ({ cluster_last_backup: last, cluster_backup_members: members, cluster_backup_stopped: stopped }) => properties({
  "Newest backup": last,
  "Scheduled on": members || "no member",
  Problem: stopped && [badge("critical", "stopped"), below(sentence(stopped))],
});

/**
 * Drops the other fields of `status`, whose counters would redraw the cards at every refresh.
 * @param {boolean} background @returns {Promise<Json>}
 */
async function load(background) {
  const status = await read("status", {}, background);
  const failure = ["repair-schedule", "schedule-failing"].map((id) => status.findings.find((/** @type {Json} */ one) => one.id === id)).find(Boolean);
  return { ...Object.fromEntries(Object.entries(status).filter(([name]) => /backup|drill/.test(name))), failure: failure && failure.detail };
}

export const backupStatus = () => live(load, (status) => status.last_drill && h("div", { class: "columns" },
  section("Last drill", h("div", { class: "card" }, drill(status))),
  section("Schedule", h("div", { class: "card" }, schedule(status)), actionButton(changeSchedule(status))),
  status.cluster_last_backup && section("All members", h("div", { class: "card" }, cluster(status)))), REFRESH_MS);

// SPDX-License-Identifier: Apache-2.0
// The backup schedule, the cluster's newest backup and its last drill.
import { actionButton } from "../action.js";
import { read } from "../api.js";
import { h } from "../dom.js";
import { plural, sentence } from "../format.js";
import { REFRESH_MS, live } from "../live.js";
import { STATE } from "../states.js";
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
function schedule({ backup_schedule: state, backup_every_hours: hours, backup_keep: keep }) {
  if (!state) return properties({ State: [badge("warning", "off"), below("This member takes backups only on request.")] });
  return properties({
    State: state.startsWith(STATE.SCHEDULE_FAILING)
      ? [badge("critical", "failing"), below(sentence(state.slice(`${STATE.SCHEDULE_FAILING}: `.length)))] : badge("good", "on"),
    Interval: plural(hours, "hour"),
    Keeps: plural(keep, "scheduled backup"),
  });
}

/** @param {Json} status its `last_drill` is "none", or a time, a result and optionally a comma and a count */
function drill({ last_drill: text = "", drill_due: due }) {
  const result = [STATE.DRILL_SUCCEEDED, STATE.DRILL_FAILED].find((one) => text.includes(one));
  if (!result) {
    return properties({
      Result: badge("warning", "no drill yet"),
      "To test a restore": [h("code", {}, "ringkeep backup drill FILE"), below("Run it as root on this member, with the recovery shares.")],
    });
  }
  const [when, opened] = text.split(result);
  return properties({
    Result: result === STATE.DRILL_SUCCEEDED ? badge("good", "succeeded") : badge("critical", "failed"),
    Time: when,
    Tested: opened && [opened.replace(/^, /, ""), below("A drill opens private objects only with their keyring's password.")],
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
  return Object.fromEntries(Object.entries(await read("status", {}, background)).filter(([name]) => /backup|drill/.test(name)));
}

export const backupStatus = () => live(load, (status) => status.last_drill && h("div", { class: "columns" },
  section("Last drill", h("div", { class: "card" }, drill(status))),
  section("Schedule", h("div", { class: "card" }, schedule(status)), actionButton(changeSchedule(status))),
  status.cluster_last_backup && section("All members", h("div", { class: "card" }, cluster(status)))), REFRESH_MS);

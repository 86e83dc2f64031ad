// SPDX-License-Identifier: Apache-2.0
// The cluster's verdict, problems, load and members, and standing advice.
import { actionButton } from "../action.js";
import { adviceList } from "../advice.js";
import { get, session } from "../api.js";
import { chart } from "../chart.js";
import { h } from "../dom.js";
import { duration, rounded, sentence } from "../format.js";
import { REFRESH_MS, live } from "../live.js";
import { STATE } from "../states.js";
import { badge, heading, notice, properties, section } from "../widgets.js";
import { UNSEAL, memberTable } from "./members.js";

/** @type {Record<string, Tone>} */
const TONES = { [STATE.HEALTH_HEALTHY]: "good", [STATE.HEALTH_DEGRADED]: "warning", [STATE.HEALTH_NOT_SET_UP]: "neutral" };

/** @param {Json[]} problems @param {Json[]} steps */
function problemList(problems, steps) {
  const ordered = ["critical", "warning"].flatMap((severity) => problems.filter((problem) => problem.severity === severity));
  return h("div", { class: "card stack" },
    h("ul", { class: "problems" }, ordered.map(({ severity, text, detail }) => h("li", {},
      badge(severity, sentence(severity)), h("div", {}, h("p", {}, sentence(text)), h("p", { class: "hint" }, detail))))),
    steps.length > 0 && [h("h3", {}, "What to do"), adviceList(steps)]);
}

/** @param {Json | null} load */
function graphs(load) {
  if (!load) return h("p", { class: "card empty" }, "The cluster's load is not available from this member.");
  return h("div", { class: "stack" },
    h("div", { class: "charts" },
      chart("Operations", load, (row) => row.operations / load.step_s, (value) => `${rounded(value)} / s`),
      chart("Mean latency", load, (row) => (row.operations > 0 ? row.latency_us / 1000 : null), duration),
      chart("Errors", load, (row) => row.errors * 60 / load.step_s, (value) => `${rounded(value)} / min`)),
    load.missing && notice("neutral", `The graphs do not include ${load.missing}.`));
}

/** @param {Json} overview */
function render({ level, verdict, problems, steps, advice, members, status, load }) {
  return [
    h("div", { class: `verdict ${TONES[level] || "critical"}`, role: level === STATE.HEALTH_HEALTHY ? "status" : "alert" },
      h("div", {}, h("h2", {}, sentence(level.toLowerCase())), h("p", {}, verdict.replace(`${level}, `, ""))),
      status.state === STATE.MEMBER_SEALED && !members.some((/** @type {Json} */ m) => m.self && m.lacks_core) && actionButton(UNSEAL, true)),
    problems.length + steps.length > 0 && section("Problems", problemList(problems, steps)),
    section("Load of all members", graphs(load)),
    section("Members", memberTable(members)),
    advice.length > 0 && section("Advice", h("div", { class: "card" }, adviceList(advice))),
    section("This member", h("div", { class: "card" }, properties({
      Cluster: status.label,
      Release: status.version,
      "Core fingerprint": status.fingerprint && h("code", {}, status.fingerprint),
      "Last backup": status.cluster_last_backup || status.last_backup,
      SMK: status.smk,
    }))),
  ];
}

export const overviewView = () => [
  heading("Overview", `The cluster as ${session.member} sees it.`),
  live((background) => get("/console/overview", {}, background), render, REFRESH_MS),
];

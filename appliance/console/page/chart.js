// SPDX-License-Identifier: Apache-2.0
// A graph of one value over the last hour. Minutes without a sample are gaps, not zeros.
import { h, svg } from "./dom.js";
import { time } from "./format.js";

const WIDTH = 300;
const HEIGHT = 80;
const HOUR_S = 3600;
const SPANS_S = [300, 600, 900, 1800]; // shorter time axes, for a cluster that started recently

/**
 * @param {string} title @param {Json} load of /console/overview
 * @param {(row: Json) => number | null} valueOf @param {(value: number) => string} format
 */
export function chart(title, load, valueOf, format) {
  /** @type {Json[]} */
  const rows = load.rows.slice(0, -1); // the current minute is incomplete
  const end = Math.max(...rows.map((row) => row.time));
  const span = SPANS_S.find((seconds) => rows.every((row) => end - row.time < seconds)) || HOUR_S;
  const samples = rows.flatMap((row) => {
    const value = valueOf(row);
    return value === null || end - row.time >= span ? [] : [{ at: row.time, value }];
  });
  const peak = Math.max(0, ...samples.map(({ value }) => value));
  const last = samples.find(({ at }) => at === end);
  const step = WIDTH * load.step_s / span;
  const summary = samples.length > 0 ? `Peak ${format(peak)}` : "No data yet";
  const bars = samples.map(({ at, value }) => {
    const height = Math.max(value > 0 ? 2 : 0.5, HEIGHT * value / (peak || 1));
    return svg("rect", { x: WIDTH * (1 - (end - at) / span) - step, y: HEIGHT - height, width: 0.75 * step, height },
      svg("title", {}, `${time(at)}: ${format(value)}`));
  });
  return h("figure", { class: "card chart" },
    h("figcaption", {}, h("span", {}, title), h("strong", {}, last ? format(last.value) : "–"), h("span", { class: "hint" }, summary)),
    svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": `${title} in the last hour. ${summary}` },
      [0, HEIGHT / 2, HEIGHT].map((y) => svg("line", { x1: 0, x2: WIDTH, y1: y, y2: y })), bars),
    h("div", { class: "axis hint", "aria-hidden": "true" }, [`${span / 60} min ago`, "now"].map((text) => h("span", {}, text))));
}

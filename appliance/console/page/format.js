// SPDX-License-Identifier: Apache-2.0
// Formats values and command lines. Times are in UTC, like those of the command line and the audit log.

/** @param {number} value */
export const count = (value) => value.toLocaleString("en-US");

/** @param {number} value @param {string} noun */
export const plural = (value, noun) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

/** @param {number} value */
export const rounded = (value) => value.toLocaleString("en-US", { maximumSignificantDigits: 3 });

/** @param {number} value @param {[number, string][]} units ascending */
function scaled(value, units) {
  const [factor, unit] = units.filter(([min]) => value >= min).pop() || units[0];
  return `${rounded(value / factor)} ${unit}`;
}

/** @param {number} bytes */
export const size = (bytes) => scaled(bytes, [[1, "B"], [2 ** 10, "KiB"], [2 ** 20, "MiB"], [2 ** 30, "GiB"]]);

/** @param {number} ms */
export const duration = (ms) => scaled(ms, [[1, "ms"], [1e3, "s"], [6e4, "min"], [36e5, "h"], [864e5, "d"]]);

/** @param {number} seconds Unix time */
export const time = (seconds) => `${new Date(seconds * 1000).toISOString().slice(0, 16).replace("T", " ")} UTC`;

/**
 * Capitalizes a message of the member, unless it starts with a command or a name such as m1.
 * @param {string} text
 */
export const sentence = (text) => text.replace(/^(?!ringkeep )[a-z](?=[a-z]*([ :,;]|$))/, (first) => first.toUpperCase());

/** @param {string} name */
export const fileName = (name) => name.replace(/[^\w.@-]|^[.-]/g, "_").slice(0, 64);

/** @param {string} text */
const quoted = (text) => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replace(/'/g, "'\\''")}'`);

/**
 * A command that is safe to paste into a POSIX shell. Empty arguments and options are left out.
 * @param {string} command @param {(string | undefined)[]} positional @param {Json} options `true` is a flag, and an array repeats its option
 */
export function commandLine(command, positional = [], options = {}) {
  const given = positional.filter(Boolean).map(String);
  const named = Object.entries(options).filter(([, value]) => value)
    .flatMap(([name, value]) => [value].flat().map((one) => [name, one]))
    .flatMap(([name, value]) => [`--${name.replace(/_/g, "-")}`, ...(value === true ? [] : [String(value)])]);
  const rest = given.some((text) => text.startsWith("-")) ? [...named, "--", ...given] : [...given, ...named];
  return ["ringkeep", command, ...rest.map(quoted)].join(" ");
}

// SPDX-License-Identifier: Apache-2.0
// Requests to the member, and the session that authorizes them.

const PROOF = "ringkeep.proof";
const READ_MS = 20000;
const WRITE_MS = 70000; // longer than the member's own LIMIT_REST_MS
const THROTTLED_MS = 500;
const THROTTLED_ATTEMPTS = 8;

export class Failure extends Error {
  /** @param {string} error a name from base/err.h, NO_REPLY or SIGNED_OUT @param {string} text @param {string} [field]
   * @param {string} [refused] the purpose of a wrong password */
  constructor(error, text, field, refused) {
    super(text);
    this.error = error;
    this.field = field;
    this.refused = refused;
  }
}

/** @param {unknown} thrown */
export function asFailure(thrown) {
  if (thrown instanceof Failure) return thrown;
  console.error(thrown);
  return new Failure("INTERNAL", `The console failed (${thrown}). Reload the page, or use the command line.`);
}

/**
 * The member's latest description of the session.
 * @type {Json}
 */
export const session = { signed_in: false, may: [], commands: {}, methods: {} };

/** @param {string} command */
export const may = (command) => session.may.includes(command);

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @param {string} url @param {Json | undefined} body @param {boolean} background */
async function exchange(url, body, background) {
  const headers = new Headers();
  const proof = localStorage.getItem(PROOF);
  if (proof) headers.set("X-Ringkeep-Proof", proof);
  if (body) headers.set("Content-Type", "application/json");
  if (background) headers.set("X-Ringkeep-Background", "1");
  const limit = new AbortController();
  const timer = setTimeout(() => limit.abort(), body ? WRITE_MS : READ_MS);
  try {
    const response = await fetch(url, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body), signal: limit.signal });
    return { status: response.status, reply: await response.json() };
  } catch {
    throw new Failure("NO_REPLY",
      `Member ${session.member || location.host} does not respond. Try again when it is back, or use another member's console.`);
  } finally {
    clearTimeout(timer);
  }
}

/** @param {string} url @param {Json | undefined} body @param {boolean} background @returns {Promise<Json>} */
async function request(url, body, background) {
  for (let attempt = 1; ; attempt++) {
    const { status, reply } = await exchange(url, body, background);
    if (status === 200) return reply;
    if (status === 401 && session.signed_in && url !== "/console/sign-in") {
      dispatchEvent(new Event("signedout"));
      throw new Failure("SIGNED_OUT", "Your session has ended. Sign in again in another tab, then continue here.");
    }
    if (status !== 429 || attempt === THROTTLED_ATTEMPTS) throw new Failure(reply.error, reply.text, reply.field, reply.refused);
    await sleep(THROTTLED_MS);
  }
}

/** @param {string} path @param {Json} query @param {boolean} background such a request does not keep the session alive */
export function get(path, query = {}, background = false) {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined && value !== "")
    .map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
  return request(pairs.length > 0 ? `${path}?${pairs.join("&")}` : path, undefined, background);
}

/** @param {string} path @param {Json} body */
export const post = (path, body = {}) => request(path, body, false);

/** @param {string} command */
const route = (command) => command.replace(/ /g, "/");

/** @param {string} command @param {Json} [query] @param {boolean} [background] */
export const read = (command, query, background) => get(`/api/v1/${route(command)}`, query, background);

/** @param {string} command @param {Json} [body] */
export const run = (command, body) => post(`/api/v1/${route(command)}`, body);

/**
 * A command's rows, which the member searches, sorts and pages.
 * @param {string} command @param {Json} args @returns {List["load"]}
 */
export const rowsOf = (command, args = {}) => (query, background) => get(`/console/list/${route(command)}`, { ...args, ...query }, background);

export async function loadSession() {
  Object.assign(session, await get("/console/session"));
}

/** @param {Json} credentials */
export async function signIn(credentials) {
  const { proof, ...reply } = await post("/console/sign-in", credentials);
  localStorage.setItem(PROOF, proof);
  Object.assign(session, reply);
}

export async function signOut() {
  try {
    await post("/console/sign-out");
  } finally {
    localStorage.removeItem(PROOF); // without the proof the cookie is useless, so this signs out even if the member is down
  }
}

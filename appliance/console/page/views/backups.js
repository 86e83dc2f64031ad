// SPDX-License-Identifier: Apache-2.0
// Creating, downloading, checking and deleting backups.
import { actionButton, rowButton } from "../action.js";
import { Failure, may, post, read, rowsOf, run, session, sleep } from "../api.js";
import { fromHex } from "../bytes.js";
import { download } from "../dom.js";
import { commandLine, count, size, time } from "../format.js";
import { STATE } from "../states.js";
import { list } from "../table.js";
import { badge, heading, replyProperties, section } from "../widgets.js";
import { backupStatus } from "./backups_status.js";

const PROGRESS_MS = 500;

/** @type {Action} */
const CREATE = {
  title: "Create backup",
  label: "Create",
  command: "backup create",
  about: "The backup holds the whole cluster. Only the shares of the recovery key open it.",
  async send(_values, _seal, progress) {
    const { job_id: id } = await run("backup create");
    for (;;) {
      const job = await read("backup progress", { job_id: id });
      if (job.state === STATE.JOB_DONE) return job;
      if (job.state !== STATE.JOB_RUNNING) throw new Failure("REFUSED", job.text || "The backup was interrupted. Create it again.");
      if (job.total > 0) progress(`Writing: ${count(job.done)} of ${count(job.total)}`);
      await sleep(PROGRESS_MS);
    }
  },
};

export const BACKUP_FORMS = [CREATE];

/** @param {Json} row @returns {Action} */
const save = ({ backup, bytes }) => ({
  title: `Download ${backup}`,
  label: "Download",
  command: "backup read",
  about: `The file has ${size(bytes)}. The command line saves a new backup instead.`,
  line: () => commandLine("backup create", [], { out: "." }),
  async send(_values, _seal, progress) {
    const chunks = [];
    for (let offset = 0; offset < bytes;) {
      const { data } = await read("backup read", { backup, offset });
      if (!data) throw new Failure("CORRUPT", `The backup ends after ${size(offset)} of ${size(bytes)}. Create a new one.`);
      chunks.push(new Blob([fromHex(data)])); // the browser may move a Blob to disk
      offset += data.length / 2;
      progress(`Received ${size(offset)} of ${size(bytes)}`);
    }
    download(backup, chunks);
    return {};
  },
});

/** @param {string} backup @returns {Action} */
const check = (backup) => ({
  title: `Check ${backup}`,
  label: "Check",
  command: "backup read",
  about: "This checks that the file is complete. To prove that it can be restored, run “ringkeep backup drill” with the recovery shares.",
  line: () => commandLine("backup verify", [backup]),
  send: () => post("/console/backup-check", { backup }),
  result: (reply) => replyProperties({ ...reply, time: time(reply.time) }),
});

export const backupsView = () => [
  heading("Backups", `The backups stored on ${session.member}. Keep a copy on another machine.`, actionButton(CREATE, true)),
  may("status") && backupStatus(),
  section("Stored backups", list({
    name: "Backups",
    load: rowsOf("backup list"),
    sort: "time",
    descending: true,
    empty: "This member has no backups yet.",
    columns: [
      { title: "Backup", field: "backup" },
      { title: "Created", field: "time", cell: (row) => row.time && time(row.time) },
      { title: "Kind", field: "kind", cell: ({ kind, majority }) => [kind, " ", majority === "no" && badge("warning", "made without a majority")] },
      { title: "Objects", field: "objects", numeric: true },
      { title: "Size", field: "bytes", numeric: true, cell: ({ bytes }) => size(bytes) },
    ],
    actions: (row) => [
      rowButton(save(row)),
      rowButton(check(row.backup)),
      rowButton({ title: `Delete ${row.backup}`, label: "Delete", command: "backup delete", args: { backup: row.backup }, confirm: row.backup }),
    ],
  })),
];

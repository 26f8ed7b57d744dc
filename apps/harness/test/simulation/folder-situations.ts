// Fixed scenarios for folders of units.
import { FOLDER_NAME, type Folder, type FolderUnit } from "./folder.js";
import type { Scenario, Step } from "./scenario.js";

const server = (rank: number, fields = {}): FolderUnit => ({
  kind: "server",
  rank,
  version: 1,
  isEnabled: true,
  requires: [],
  wants: [],
  partOf: [],
  ...fields,
});
const write = (folder: Folder): Step => ({ type: "write-folder", folder });
const command = (line: string, succeeds?: boolean): Step => ({
  type: "command",
  directory: FOLDER_NAME,
  line,
  succeeds,
});

const SITE = {
  anchor: server(0),
  db: server(1),
  web: server(2, { requires: ["anchor", "db"] }),
};
const WITH_JOB = { anchor: server(0), job: server(1, { kind: "job" }) };

const WITH_MIGRATION = {
  migrate: server(0, { kind: "job", isEnabled: false }),
  seed: server(1, { kind: "job" }),
  app: server(2, { requires: ["migrate"], wants: ["seed"] }),
  front: server(3, { requires: ["app"] }),
};

export const FOLDER_SITUATIONS: Record<string, Scenario> = {
  "a group with a required and an enabled job is rebooted, and fails over": {
    seed: 1,
    machines: 3,
    isLocal: false,
    projects: {},
    steps: [
      write(WITH_MIGRATION),
      command("deploy ./", true),
      { type: "reboot", machine: "all", seconds: 2 },
      { type: "wait", seconds: 20 },
      ...[0, 1, 2].map((n): Step => ({ type: "reboot", machine: `@machine:${n}`, seconds: 90 })),
      command("deploy ./", true),
    ],
  },
  "a group whose required job has failed is rebooted, and fails over": {
    seed: 1,
    machines: 3,
    isLocal: false,
    projects: {},
    steps: [
      write({ ...WITH_MIGRATION, migrate: { ...WITH_MIGRATION.migrate, crashes: true } }),
      command("list-units", true),
      command("start ./"),
      { type: "reboot", machine: "all", seconds: 2 },
      { type: "wait", seconds: 20 },
      ...[0, 1, 2].map((n): Step => ({ type: "reboot", machine: `@machine:${n}`, seconds: 90 })),
      write(WITH_MIGRATION),
      command("deploy ./", true),
    ],
  },
  "a server has stopped with a crashing dependency, and the folder is rolled back": {
    seed: 1,
    machines: 1,
    isLocal: false,
    projects: {},
    steps: [
      write(SITE),
      command("deploy ./", true),
      command("stop ./", true),
      write({ ...SITE, db: server(1, { version: 2, crashes: true }) }),
      command("deploy ./", false),
      command(`compose -p ${FOLDER_NAME} rollback`, true),
    ],
  },
  "a file that a failed deploy has undone is started singly, and then deleted": {
    seed: 1,
    machines: 3,
    isLocal: false,
    projects: {},
    steps: [
      // The removal of a unit makes the failure undo the whole deployment.
      write({ ...SITE, old: server(4) }),
      command("deploy ./", true),
      write({
        ...SITE,
        db: server(1, { version: 2, crashes: true }),
        extra: server(3, { requires: ["db"] }),
      }),
      command("deploy ./", false),
      command("start extra", true),
      write(SITE),
      command("deploy ./", true),
    ],
  },
  "a deploy is repeated while a server that wants a job keeps crashing": {
    seed: 4,
    machines: 1,
    isLocal: false,
    projects: {},
    steps: [
      write({ ...WITH_JOB, old: server(4) }),
      command("deploy ./", true),
      command(`compose -p ${FOLDER_NAME} stop`, true),
      write({
        ...WITH_JOB,
        extra: server(3, { crashes: true, requires: ["anchor"], wants: ["job"] }),
      }),
      command("deploy ./", false),
      command("deploy ./", false),
    ],
  },
  "a deploy is repeated while an unchanged server keeps crashing": {
    seed: 1,
    machines: 1,
    isLocal: false,
    projects: {},
    steps: [
      write(SITE),
      command("deploy ./", true),
      write({ ...SITE, extra: server(3, { crashes: true }) }),
      command("deploy ./", false),
      command("deploy ./", false),
      command("deploy ./", false),
    ],
  },
};

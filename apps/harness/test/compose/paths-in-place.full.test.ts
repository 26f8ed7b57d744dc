import { randomBytes } from "node:crypto";
import { appendFileSync, chownSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canBackUp, passwordFile } from "../backups/support.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { shellProject } from "./project.js";

/** The large content exceeds the limit for uploads. */
const CONTENT = { small: Buffer.from("x"), large: randomBytes(8_500_000) };
const DIMENSIONS = {
  kind: ["file", "directory"],
  access: ["ro", "rw"],
  owner: [0, 1000],
  size: Object.keys(CONTENT),
  // From another computer, these would count as configuration, as data, and as neither.
  name: ["conf.yml", "data.db", "my-notes"],
};

const PATHS = Object.entries(DIMENSIONS)
  .reduce(
    (rows, [key, values]) =>
      rows.flatMap((row) => values.map((value) => ({ ...row, [key]: value }))),
    [{}],
  )
  .map((row) => {
    const path = Object.values(row).join("-");
    const target = `${row.name === "conf.yml" ? "/etc" : "/srv"}/${path}`;
    const inner = row.kind === "file" ? "" : `/${row.name}`;
    return { ...row, path, target, file: path + inner, inContainer: target + inner };
  });

const model = {
  services: {
    app: {
      image: BUSYBOX,
      command: ["sh", "-c", '[ "$VERSION" != broken ] && exec sleep 9999'],
      environment: ["VERSION"],
      stop_signal: "SIGKILL",
      restart: "unless-stopped",
      volumes: PATHS.map(({ path, target, access }) => `./${path}:${target}:${access}`),
      deploy: { update_config: { monitor: "2s" } },
    },
  },
};

let cluster: NetworkCluster;
let app: ReturnType<typeof shellProject>;
let lastMark = 100;
const inodes = new Map<string, number>();

const onHost = (path: string) => join(app.directory, path);
const inApp = (script: string) => app.ok(`flotilla compose exec -T app sh -ec '${script}'`);

/** Appends a new mark to every path: in the container if that can write, and otherwise on the machine. */
async function mark() {
  const text = `${++lastMark}`;
  const writable = PATHS.filter(({ access }) => access === "rw");
  await inApp(writable.map(({ inContainer }) => `echo ${text} >>${inContainer}`).join(";"));
  for (const { file, access } of PATHS)
    if (access === "ro") appendFileSync(onHost(file), `${text}\n`);
  return text;
}

/** Checks that the container and the machine have the same last marks, and that files are the same files. */
async function expectMarks(marks: { ro: string; rw: string }) {
  const tails = (key: string) =>
    PATHS.map((row) => `echo ${row.path} $(tail -c4 ${row[key]}) $(stat -c%u ${row[key]})`).join(
      ";",
    );
  const expected = PATHS.map(
    ({ path, access, owner }) => `${path} ${marks[access]} ${owner}\n`,
  ).join("");
  expect(await inApp(tails("inContainer"))).toBe(expected);
  expect(await app.ok(tails("file"))).toBe(expected);
  expect(new Map(PATHS.map(({ path }) => [path, statSync(onHost(path)).ino]))).toEqual(inodes);
}

describe.runIf(canBackUp)(
  "every kind of local path on the only machine",
  { timeout: 600_000 },
  () => {
    beforeAll(async () => {
      cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
      await cluster.loadBusybox();
      app = shellProject(cluster, "all", model);
      for (const { path, file, size, owner } of PATHS) {
        mkdirSync(dirname(onHost(file)), { recursive: true });
        writeFileSync(onHost(file), CONTENT[size], { mode: owner === 0 ? 0o644 : 0o600 });
        for (const entry of [path, file]) chownSync(onHost(entry), owner, owner);
        inodes.set(path, statSync(onHost(path)).ino);
      }
      await app.ok("VERSION=1 flotilla compose up");
    }, 600_000);
    afterAll(() => cluster?.[Symbol.asyncDispose]());

    it("is stored as in place, without a copy or an override", async () => {
      const { mounts, storedFiles, overrides } = await cluster.api.volumes.projectPaths("all");
      expect(mounts.map(({ treatment }) => treatment)).toEqual(PATHS.map(() => "in-place"));
      expect(storedFiles.filter((name) => name.startsWith("config:"))).toEqual([]);
      expect(overrides).toEqual([]);
    });

    it.each([
      ["up", "VERSION=2 flotilla compose up"],
      ["a failed up", "! VERSION=broken flotilla compose up"],
      ["a rollback", "flotilla compose rollback 1"],
      ["a restart", "flotilla compose restart"],
      ["down", "flotilla compose down -v; VERSION=3 flotilla compose up"],
    ])("is left alone by %s", async (_, command) => {
      const text = await mark();
      await app.ok(command);
      await expectMarks({ ro: text, rw: text });
    });

    it("returns with rollback --data only if the project can write to it", async () => {
      const before = await mark();
      await app.ok("VERSION=4 flotilla compose up --checkpoint");
      const after = await mark();
      await app.ok("flotilla compose rollback --data --yes");
      await expectMarks({ ro: after, rw: before });
    });

    it("is restored if the project can write to it, and stays in place", async () => {
      const settings = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
      await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...settings);
      const saved = await mark();
      await app.ok("flotilla backup run");
      const edited = await mark();
      await app.ok("flotilla backup restore --project all");
      await untilRunIn(cluster.api, "all-app@1", "true");
      await expectMarks({ ro: edited, rw: saved });

      const later = await mark();
      await expectMarks({ ro: later, rw: later });
    });
  },
);

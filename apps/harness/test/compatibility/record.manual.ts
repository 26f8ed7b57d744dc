// Writes the fixtures. Add a new release to RELEASES, build a checkout of it, and record its surface:
//   RECORD_RELEASE=PATH npx vitest run test/compatibility/record.manual.ts -t surface
// The data directory and the backup are those of the first release, and must stay so.
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { run } from "../run.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { RELEASES } from "./release.js";
import { journalOf, reported, storedKeys } from "./stored-state.js";
import { recordedSurface, surfaceFixture, surfaceOf } from "./surface.js";

const root = process.env["RECORD_RELEASE"] ?? "";
const fixture = (name) => join(import.meta.dirname, "fixtures", name);

it("records the release's public surface", async () => {
  const surface = await surfaceOf(root);
  expect(surface).toContain("command flotilla start");
  const earlier = new Set(RELEASES.slice(0, -1).flatMap(recordedSurface));
  const added = surface.filter((line) => !earlier.has(line));
  writeFileSync(surfaceFixture(RELEASES.at(-1)), `${added.join("\n")}\n`);
});

it("records a data directory and a backup with every kind of record", async () => {
  const directory = temporaryDirectory();
  const options = { directory, members: 1, flags: [LONG_LEASES] };
  const cluster = untilFinished(await FlotillaCluster.create(options));
  const [member] = cluster.members;
  member.executable = join(root, "bin/flotillad");
  await cluster.startAll();
  const { api } = member;
  const flotilla = async (...args) => {
    const env = { FLOTILLA_ENDPOINT: member.socket };
    const result = await run(process.execPath, [join(root, "bin/flotilla"), ...args], { env });
    expect(result.code, result.stderr).toBe(0);
  };

  // A restore writes a Raft snapshot, so the directory gets both a snapshot and a log after it.
  const backup = join(directory, "backup.db");
  await flotilla("kv", "put", "/app/early", "in the snapshot");
  await flotilla("kv", "save", backup);
  await cluster.stopAll();
  rmSync(join(member.directory, "store"), { recursive: true });
  member.start(`--restore=${backup}`);
  expect((await member.process.exited).code).toBe(0);
  rmSync(backup);
  await cluster.startAll();

  const web = (version) => `[Service]\nExecStart=/bin/sh -c 'echo ${version} ü; exec sleep 9999'\n`;
  await api.put("web@.service", { content: web("one"), desired: "inactive" });
  await api.put("web@1.service", { desired: "launched" });
  const job = "[Service]\nType=oneshot\nExecStart=/bin/echo finished\n";
  await api.put("job.service", { content: job, desired: "launched" });
  await api.put("later.service", { content: job, desired: "loaded" });
  const timer = "[Timer]\nOnCalendar=2199-01-01\n";
  await api.put("later.timer", { content: timer, desired: "launched" });
  // The release only warns about these keys and runs the command.
  const stray = "[Service]\nImage=x\nExecStart=/bin/sleep 9999\n[Container]\nImage=x\n";
  await api.put("stray.service", { content: stray, desired: "launched" });
  await flotilla("start", "web@1", "stray");
  await api.putRollout("web@.service", { content: web("two"), healthyMs: 0 });
  await waitFor("the rollout", async () => (await api.rollout("web@.service")).phase === "done");
  await waitFor(
    "the job",
    async () => "/flotilla/finished/job.service" in (await storedKeys(member)),
  );
  const { token } = await api.createToken({ name: "ci", role: "deploy" });
  const patch = [{ op: "add", path: `/${await member.machineId()}/metadata/rack`, value: "a" }];
  const headers = { "content-type": "application/json" };
  const request = { method: "PATCH", headers, body: JSON.stringify(patch) };
  expect((await member.fetch("/fleet/v1/machines", request)).ok).toBe(true);
  await flotilla("kv", "put", "/app/greeting", "grüß dich");

  await flotilla("kv", "save", backup);
  const expected = {
    machine: await member.machineId(),
    token,
    keys: await storedKeys(member),
    reported: await reported(member),
    journal: await journalOf(member, "job.service"),
  };
  // As after a power loss, so that the units keep their places.
  await member.kill();
  const tar = ["-czf", fixture("data-directory.tar.gz"), "--exclude=runtime", "--exclude=lock"];
  expect((await run("tar", [...tar, "-C", directory, member.name])).code).toBe(0);
  writeFileSync(fixture("backup.db.gz"), gzipSync(readFileSync(backup)));
  writeFileSync(fixture("expected.json"), `${JSON.stringify(expected, null, 2)}\n`);
  await cluster.startAll();
});

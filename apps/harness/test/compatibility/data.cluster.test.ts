import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { createClient } from "@flotilla/client";
import { expect, it } from "vitest";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { run } from "../run.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { journalOf, reported, storedKeys } from "./stored-state.js";

const fixture = (name) => join(import.meta.dirname, "fixtures", name);
const expected = JSON.parse(readFileSync(fixture("expected.json"), "utf8"));

async function oneMember() {
  const directory = temporaryDirectory();
  const options = { directory, members: 1, flags: [LONG_LEASES] };
  const cluster = untilFinished(await FlotillaCluster.create(options));
  return { directory, cluster, member: cluster.members[0] };
}

async function expectRecords(member) {
  expect(await storedKeys(member)).toMatchObject(expected.keys);
  const client = createClient({ endpoints: [member.apiUrl], token: expected.token });
  expect(await client.units()).toHaveLength(expected.reported.units.length);
  await waitFor("the units to run", async () => {
    const active = (await member.api.states()).filter(({ active }) => active === "active");
    return ["stray.service", "web@1.service"].every((unit) =>
      active.some(({ name }) => name === unit),
    );
  });
}

it("opens a data directory of the first release", async () => {
  const { directory, cluster, member } = await oneMember();
  const archive = fixture("data-directory.tar.gz");
  expect((await run("tar", ["-xzf", archive, "--no-same-owner", "-C", directory])).code).toBe(0);
  await cluster.startAll();
  expect(await member.machineId()).toBe(expected.machine);
  expect(await reported(member)).toMatchObject(expected.reported);
  await expectRecords(member);
  expect(expected.journal.length).toBeGreaterThan(0);
  const firstLines = async () =>
    (await journalOf(member, "job.service")).slice(0, expected.journal.length);
  await expect.poll(firstLines).toMatchObject(expected.journal);
});

it("restores a backup of the first release", async () => {
  const { directory, cluster, member } = await oneMember();
  const backup = join(directory, "backup.db");
  writeFileSync(backup, gunzipSync(readFileSync(fixture("backup.db.gz"))));
  member.start(`--restore=${backup}`);
  expect((await member.process.exited).code, member.process.output()).toBe(0);
  await cluster.startAll();
  // This is a new machine, which has no metadata.
  expect(await reported(member)).toMatchObject({ ...expected.reported, metadata: {} });
  await expectRecords(member);
});

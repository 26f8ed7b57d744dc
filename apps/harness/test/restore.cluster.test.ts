import { renameSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { FlotillaCluster, type Member, waitFor } from "../src/index.js";
import { cli } from "./run.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "./support.js";

it("a cluster restores from a snapshot, and a restore never overwrites an existing store", async () => {
  const directory = temporaryDirectory();
  const cluster = untilFinished(await FlotillaCluster.start({ directory, flags: [LONG_LEASES] }));
  const { members } = cluster;
  const flotilla = cli(members.map(({ socket }) => socket));
  const saved = join(directory, "saved.db");
  const content = "[Service]\nExecStart=/bin/sleep 1000\n";
  await members[0]!.api.put("kept.service", { content, desired: "launched" });
  await running(members, "kept.service");
  expect((await flotilla("kv", "put", "key", "saved")).code).toBe(0);
  expect(await flotilla("kv", "save", saved)).toMatchObject({ code: 0 });
  const put = JSON.parse((await flotilla("kv", "put", "key", "later", "-o", "json")).stdout);
  await members[0]!.api.put("later.service", { content, desired: "launched" });
  await running(members, "later.service");
  await cluster.stopAll();

  const refused = await restore(members[0]!, saved);
  expect(refused.code).toBe(1);
  expect(refused.output).toMatch(
    /store already exists and will not be overwritten\n {2}hint: .*move/,
  );

  for (const member of members) {
    renameSync(join(member.directory, "store"), join(member.directory, "store.old"));
    expect(await restore(member, saved)).toMatchObject({ code: 0 });
  }
  await cluster.startAll();
  const { revision, kvs } = JSON.parse((await flotilla("kv", "get", "key", "-o", "json")).stdout);
  expect(kvs[0].value).toBe("saved");
  expect(revision, "revisions that were seen do not come again").toBeGreaterThan(put.revision);
  await running(members, "kept.service");
  const units = await members[0]!.api.states();
  expect(units.map(({ name }) => name)).toEqual(["kept.service"]);
});

async function restore(
  member: Member,
  file: string,
): Promise<{ code: number | null; output: string }> {
  member.start(`--restore=${file}`);
  const { code } = await member.process.exited;
  return { code, output: member.process.output() };
}

async function running(members: readonly Member[], unit: string): Promise<void> {
  await waitFor(`${unit} to run`, async () => {
    const states = await members[0]!.api.states();
    return states.some((state) => state.name === unit && state.active === "active");
  });
}

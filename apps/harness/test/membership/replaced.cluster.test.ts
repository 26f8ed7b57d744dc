// The first server of a cluster is replaced.
import { existsSync } from "node:fs";
import { canWriteToRun } from "@flotilla/test-support/abilities";
import { afterAll, beforeAll, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { type Machine, Site } from "./machines.js";

// The tests share one cluster and run in order.
const site = new Site();
let n1: Machine, n2: Machine, job: Machine;
let credential: string;

const argumentsOf = (command: string) => command.trim().split(" ").slice(1);

beforeAll(async () => {
  [n1, n2, job] = [await site.local("n1"), await site.local("n2"), await site.local("job")];
  const token = await n1.init();
  credential = await n1.ok("context", "create", "ci", "--role", "deploy");
  await n2.join(token);
  await n1.sees("voter up", "learner up");
});
afterAll(() => site[Symbol.asyncDispose]());

it("says how to replace a CI credential that knows only the removed machine", async () => {
  const { stderr } = await n2.flotilla("machine", "remove", "n1");
  await n1.daemon.exited;
  await job.ok(...argumentsOf(credential));
  const failed = await job.flotilla("list-units");
  expect(stderr).toContain("warning: the credential ci knows none of the present managers");
  expect(failed.stderr).toMatch(/hint: .* was replaced.* context create ci --role deploy/);

  const [, create, revoke] = /hint: run (flotilla context create [^,]*),.* run (.*)/.exec(stderr);
  await job.ok(...argumentsOf(await n2.ok(...argumentsOf(create))), "--name=ci");
  await n2.ok(...argumentsOf(revoke));
  await job.ok("list-units");
  expect((await n2.api.doctor()).findings).toEqual([]);
});

it.runIf(canWriteToRun)(
  "deletes the credentials of a machine that was removed while its daemon was down",
  async () => {
    const n3 = await site.local("n3", "--metadata=host=n3");
    await n3.join((await n2.api.membership.createJoinToken({ role: "worker" })).token);
    const unit = `keeps-${n3.id}.service`;
    const content =
      "[Service]\nExecStart=/bin/sleep 1000\nSetCredential=key:value\n[X-Fleet]\nMachineMetadata=host=n3\n";
    await n2.api.put(unit, { content, desired: "launched" });
    const { [n3.id]: pid } = await n2.pidsOf(unit, 1);
    expect(existsSync(`/run/credentials/${unit}/key`)).toBe(true);
    process.kill(n3.daemon.pid, "SIGUSR2");
    await n3.daemon.exited;
    await n2.api.membership.remove(n3.id, { force: true });

    expect(await n3.start().exited).toMatchObject({ code: 78 });
    expect(existsSync(`/run/credentials/${unit}`)).toBe(false);
    await waitFor("the unit's process to exit", () => !existsSync(`/proc/${pid}`));
  },
);

// `npm run updates -w @flotilla/harness`
import { writeFile } from "node:fs/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import type { Machine } from "../membership/machines.js";
import { committed, settled, UpdateSite } from "./support.js";

describe("an operator's commands", { timeout: 900_000 }, () => {
  const site = new UpdateSite();
  let machines: Machine[];
  const start = (version, ...flags) =>
    machines[0].ok("update", "start", version, "--no-block", "--rejoin-within=150s", ...flags);

  // n1 is the only voter, so it goes last and answers until then.
  beforeAll(async () => {
    machines = await site.cluster(2);
    await machines[0].sees("voter up", "learner up");
  }, 900_000);
  afterAll(() => site[Symbol.asyncDispose]());

  it("pause lets the current machine finish, and no other begin", async () => {
    const [n1] = machines;
    const states = async () => (await n1.api.updates.status()).machines.map(({ state }) => state);
    const before = committed(n1);
    // The new release does not start until the test allows it.
    const gate = `until [ -e ${site.root}/open ]; do sleep 0.1; done`;
    await site.publish("1.0.0", site.archive("1.0.0", gate));
    await start("1.0.0", "--healthy-for=0s");
    await waitFor("n2 to restart", async () => (await states())[1] === "restarting");
    await n1.ok("update", "pause");
    await writeFile(`${site.root}/open`, "");
    await waitFor("n2 to finish", async () => (await states())[1] === "done");
    expect((await n1.flotilla("doctor")).stdout).toContain("the update to 1.0.0 is paused");
    expect(await states()).toEqual(["waiting", "done"]);
    expect(machines.map(committed)).toEqual([before, "1.0.0"]);

    await n1.ok("update", "resume", "--no-block");
    expect((await settled(n1, "1.0.0")).update.phase).toBe("done");
    expect(machines.map(committed)).toEqual(["1.0.0", "1.0.0"]);
  });

  it("resume continues after a rollback only with --skip-failed", async () => {
    const [n1, n2] = machines;
    await site.publish("2.0.0", site.archive("2.0.0", `case $0 in ${n2.data}/*) exit 1; esac`));
    await start("2.0.0", "--healthy-for=0s");
    expect((await settled(n1, "2.0.0")).update.reason).toMatch(/^n2: rolled back: /);
    const refused = await n1.flotilla("update", "resume", "--no-block");
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("--skip-failed") });

    await n1.ok("update", "resume", "--skip-failed", "--no-block");
    const status = await settled(n1, "2.0.0");
    expect(status.update.phase).toBe("done");
    expect(status.machines.map(({ state }) => state)).toEqual(["done", "skipped"]);
    expect(machines.map(committed)).toEqual(["2.0.0", "1.0.0"]);
  });
});

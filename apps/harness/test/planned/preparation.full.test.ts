import { mkdtempDisposableSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { loadBusybox } from "../images/assemble.js";
import { canRunImages } from "../images/support.js";
import { type Machine, Site } from "../membership/machines.js";

const UNIT = "web.service";
const fileWith = (lines = "") =>
  `[Container]\nImage=localhost/base\nNetwork=none\nStopSignal=KILL\nExec=sleep 1000\n${lines}\n`;

describe.skipIf(!canRunImages)("a container on a worker", () => {
  const site = new Site();
  let manager: Machine;
  let worker: Machine;

  const running = () =>
    waitFor(`${UNIT} to run`, async () => {
      const { states, hash } = await manager.api.unit(UNIT);
      const state = states.find((one) => one.sub === "running" && one.hash === hash);
      return state && { machine: state.machine, mainPid: state.mainPid };
    });
  async function start(lines = "") {
    await manager.api.setAvailability(worker.id, { availability: "active" });
    await manager.api.setAvailability(manager.id, { availability: "cordoned" });
    await manager.api.put(UNIT, { content: fileWith(lines), desired: "launched" });
    return await running();
  }
  async function update(lines: string) {
    await manager.api.putRollout(UNIT, { content: fileWith(lines), healthyMs: 0 });
    return await waitFor("the rollout to end", async () => {
      const rollout = await manager.api.rollout(UNIT);
      return !["running", "reverting"].includes(rollout.phase) && rollout;
    });
  }

  beforeAll(async () => {
    [manager, worker] = [await site.local("manager"), await site.local("worker")];
    await manager.init();
    await worker.join(/flotillad join (\S+)/.exec(await manager.ok("machine", "token"))[1]);
    await loadBusybox(manager.api, "localhost/base");
    await manager.api.secrets.set("secret", "token", "text");
    await manager.api.secrets.set("secret", "binary", "a\0b");
  });
  afterEach(() => manager.ok("destroy", UNIT));
  afterAll(() => site[Symbol.asyncDispose]());

  it("keeps its process if an update could not start", async () => {
    const before = await start();
    for (const [lines, reason] of [
      ["Volume=/opt/no-such-path:/data", "cannot start on worker: cannot mount /opt/no-such-path"],
      ["AddDevice=/dev/no-such-device", "cannot add the device /dev/no-such-device"],
      ["Secret=binary,type=env,target=TOKEN", "cannot put secret binary into $TOKEN"],
      ["[X-Flotilla]\nMemory=9000G", "has no machine"],
    ]) {
      const refused = { phase: "reverted", reason: expect.stringContaining(reason) };
      expect(await update(lines)).toMatchObject(refused);
      expect(await running()).toEqual(before);
    }

    // The worker gets a secret that none of its units uses yet.
    expect(await update("Secret=token")).toMatchObject({ phase: "done" });
    expect(await running()).not.toEqual(before);
  });

  it("is neither restarted nor drained once its bind source is gone", async () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), "flotilla-preparation-"));
    const before = await start(`Volume=${directory.path}:/data:ro`);
    rmSync(directory.path, { recursive: true });

    const restart = await manager.flotilla("restart", UNIT);
    expect(restart.stderr).toContain(`could not start again: cannot mount ${directory.path}`);

    await manager.api.setAvailability(manager.id, { availability: "active" });
    await manager.api.setAvailability(worker.id, { availability: "draining" });
    await waitFor("the manager's refusal", async () => {
      const { machines } = await manager.api.explain(UNIT);
      return machines.some(({ reasons }) => reasons.join().includes("cannot mount"));
    });
    expect(await running()).toEqual(before);
  });
});

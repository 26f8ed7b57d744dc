import { mkdtempDisposableSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { waitFor } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { loadBusybox } from "../images/assemble.js";
import { canRunImages } from "../images/support.js";
import { Site } from "../membership/machines.js";

const UNIT = "web.service";
const fileWith = (lines = "") =>
  `[Container]\nImage=localhost/base\nNetwork=none\nStopSignal=KILL\nExec=sleep 1000\n${lines}\n`;

/** Starts a manager and a worker. Those named in `released` run 0.7.0. */
async function startPair(...released: string[]) {
  const site = new Site();
  onTestFinished(() => site[Symbol.asyncDispose]());
  async function add(name: string) {
    const machine = await site.local(name);
    if (!released.includes(name)) return machine;
    const flags = machine.flags.filter((flag) => !flag.startsWith("--data-dir"));
    return site.add(name, { flags, bin: join(await releasedBuild(), "bin") });
  }
  const [manager, worker] = [await add("manager"), await add("worker")];
  await manager.init();
  await worker.join(/flotillad join (\S+)/.exec(await manager.ok("machine", "token"))[1]);
  await loadBusybox(manager.api, "localhost/base");

  const running = () =>
    waitFor(`${UNIT} to run`, async () => {
      const { states, hash } = await manager.api.unit(UNIT);
      const state = states.find((one) => one.sub === "running" && one.hash === hash);
      return state && { machine: state.machine, mainPid: state.mainPid };
    });
  /** Starts the container on the worker. */
  async function start(lines = "") {
    await manager.api.setAvailability(manager.id, { availability: "cordoned" });
    await manager.api.put(UNIT, { content: fileWith(lines), desired: "launched" });
    const process = await running();
    await manager.api.setAvailability(manager.id, { availability: "active" });
    return process;
  }
  async function update(lines: string) {
    await manager.api.putRollout(UNIT, { content: fileWith(lines), healthyMs: 0 });
    return await waitFor("the rollout to end", async () => {
      const rollout = await manager.api.rollout(UNIT);
      return !["running", "reverting"].includes(rollout.phase) && rollout;
    });
  }
  return { manager, worker, running, start, update };
}

describe.skipIf(!canRunImages)("a container on a worker", { timeout: 600_000 }, () => {
  it("keeps its process if an update could not start", async () => {
    const { manager, start, update, running } = await startPair();
    await manager.api.secrets.set("secret", "token", "text");
    await manager.api.secrets.set("secret", "binary", "a\0b");
    const before = await start();
    for (const [lines, reason] of [
      ["Volume=/opt/no-such-path:/data", "cannot start on worker: cannot mount /opt/no-such-path"],
      ["AddDevice=/dev/no-such-device", "cannot add the device /dev/no-such-device"],
      ["Secret=binary,type=env,target=TOKEN", "cannot put secret binary into $TOKEN"],
      ["[X-Flotilla]\nMemory=9000G", "has no machine"],
      ["User=absent", "user absent is not known in the container"],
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
    const { manager, worker, start, running } = await startPair();
    using directory = mkdtempDisposableSync(join(tmpdir(), "flotilla-preparation-"));
    const before = await start(`Volume=${directory.path}:/data:ro`);
    rmSync(directory.path, { recursive: true });

    const restart = await manager.flotilla("restart", UNIT);
    expect(restart.stderr).toContain(`could not start again: cannot mount ${directory.path}`);

    await manager.api.setAvailability(worker.id, { availability: "draining" });
    await waitFor("the manager's refusal", async () => {
      const { machines } = await manager.api.explain(UNIT);
      return machines.some(({ reasons }) => reasons.join().includes("cannot mount"));
    });
    expect(await running()).toEqual(before);
  });

  it("moves in a shutdown, even if the next machine has refused it", async () => {
    const { manager, worker, start } = await startPair();
    using directory = mkdtempDisposableSync(join(tmpdir(), "flotilla-preparation-"));
    await start(`Volume=${directory.path}:/data:ro`);
    rmSync(directory.path, { recursive: true });

    await worker.stop();
    expect(manager.daemon.output()).toContain("cannot prepare a successor");
    await waitFor("its move", async () => (await manager.api.unit(UNIT)).target === manager.id);
  });

  it.runIf(hasRelease).each(["manager", "worker"])(
    "is updated and drained if the %s runs 0.7.0",
    async (released) => {
      const { manager, worker, start, update, running } = await startPair(released);
      await start();
      expect(await update("Environment=VERSION=2")).toMatchObject({ phase: "done" });
      await manager.api.setAvailability(worker.id, { availability: "draining" });
      await waitFor("its move", async () => (await running()).machine === manager.id);
    },
  );
});

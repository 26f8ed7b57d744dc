import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdir, readFile, readlink } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { isAlive } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { createRuntime, type ProcessSpec } from "../src/index.js";
import { buildSources, HELPER } from "./built.js";
import { busyboxLayer, hasTini, IMAGE_RUNTIMES, stopTini } from "./images.js";
import { editedHelper, featurelessHelper, hasRelease, releasedHelper } from "./other-helpers.js";
import { exists, temporaryDirectory, testRuntime, until } from "./support.js";

const DAEMON = fileURLToPath(new URL("./daemon.mjs", import.meta.url));
const ID = "victim.service";
const SCRIPT = "echo ready; exec sleep 1000";

describe.runIf(IMAGE_RUNTIMES.length > 0)("after a daemon is killed", () => {
  let built: Awaited<ReturnType<typeof buildSources>>;
  beforeAll(async () => {
    built = await buildSources();
  }, 60_000);
  afterAll(() => built.remove());

  /** Runs a daemon until its unit is ready, then kills it. */
  async function killedDaemon(options: object): Promise<{ helper: number; pids: number[] }> {
    const all = { helper: HELPER, module: built.module, script: SCRIPT, ...options };
    const child = spawn(process.execPath, [DAEMON, JSON.stringify(all)], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    const [line] = await once(child.stdout, "data");
    child.kill("SIGKILL");
    await once(child, "exit");
    return JSON.parse(String(line));
  }

  async function containerSpec() {
    const scratch = await temporaryDirectory();
    const [upper, work] = [join(scratch, "upper"), join(scratch, "work")];
    return { root: { layers: [await busyboxLayer()], upper, work }, network: "none" } as const;
  }

  const shell = (
    script: string,
    container: NonNullable<ProcessSpec["container"]>,
  ): ProcessSpec => ({
    path: "sh",
    argv: ["sh", "-c", script],
    environment: {},
    container,
  });

  test.each(IMAGE_RUNTIMES)(
    "the next one adopts, enters and restarts its container on %s",
    async (oci) => {
      const options = { directory: await temporaryDirectory(), adoptMs: 120_000, oci };
      const container = await containerSpec();
      const { pids } = await killedDaemon({ ...options, container });
      const sandbox = await (await testRuntime(options)).adopt(ID);
      const main = sandbox.adopted![0]!;
      expect(pids).toContain(main.pid);
      const check = 'test -S "$NOTIFY_SOCKET" && touch /mark && exit 5';
      const entered = await sandbox.exec(shell(check, "enter"));
      expect(await entered.exited).toEqual({ type: "exited", code: 5 });
      await sandbox.signal(main.pid, "SIGTERM");
      expect(await main.exited).toMatchObject({ signal: "SIGTERM" });
      const restarted = await sandbox.exec(shell("test -e /mark && exit 6", container));
      expect(await restarted.exited).toEqual({ type: "exited", code: 6 });
      await sandbox.delete();
      const bundles = await readlink(join(options.directory, "bundles"));
      expect((await readdir(bundles)).sort()).toEqual(["owner", "stage"]);
    },
  );

  test("with its helper, the next one removes the container and its bundle", async () => {
    const options = { directory: await temporaryDirectory(), adoptMs: 120_000 };
    const { helper, pids } = await killedDaemon({ ...options, container: await containerSpec() });
    const bundles = await readlink(join(options.directory, "bundles"));
    process.kill(helper, "SIGKILL");
    await until(() => !isAlive(helper));
    expect(await readFile("/proc/self/mountinfo", "utf8")).not.toContain(bundles);
    expect((await testRuntime(options)).remains).toBeUndefined();
    expect(pids.filter(isAlive)).toEqual([]);
    expect(await exists(bundles)).toBe(false);
  });

  test.for([
    ["released", releasedHelper],
    ["featureless", featurelessHelper],
  ] as const)(
    "the %s helper keeps its units and starts containers",
    async ([name, helperPath], { skip }) => {
      skip(name === "released" && !hasRelease, "needs the git history");
      const options = { directory: await temporaryDirectory(), adoptMs: 120_000 };
      const left = await killedDaemon({ ...options, helper: await helperPath() });
      const runtime = await testRuntime(options);
      expect(runtime.helperPid).toBe(left.helper);
      const [main] = (await runtime.adopt(ID)).adopted!;
      expect(left.pids).toEqual([main!.pid]);
      const sandbox = await runtime.create({ id: "new.service", notify: false });
      await sandbox.exec(shell("exec sleep 1000", await containerSpec()));
      const entered = await sandbox.exec(shell("exit 4", "enter"));
      expect(await entered.exited).toEqual({ type: "exited", code: 4 });
      expect(isAlive(main!.pid)).toBe(true);
      if (!hasTini) return;
      const other = await runtime.create({ id: "tini.service", notify: false });
      expect(await stopTini(other, await containerSpec())).toEqual({ type: "exited", code: 3 });
    },
  );

  test.each([
    { oldest: 11, isUsable: true },
    { oldest: 99, isUsable: false },
  ])(
    "a newer helper that serves protocol $oldest and later keeps its units",
    async ({ oldest, isUsable }) => {
      const newer = await editedHelper(
        [/(VERSION +=>) \d+/, "$1 99"],
        [/(OLDEST +=>) \d+/, `$1 ${oldest}`],
      );
      const options = { directory: await temporaryDirectory(), adoptMs: 120_000 };
      const args = [`lock=${options.directory}`, `socket=${options.directory}`, "adopt-ms=120000"];
      const helper = spawn("perl", [newer, ...args], { stdio: ["pipe", "pipe", "inherit"] });
      onTestFinished(() => void helper.kill("SIGKILL"));
      await once(helper.stdout, "data");
      helper.stdin.end();
      if (isUsable) {
        expect((await testRuntime(options)).helperPid).toBe(helper.pid);
        return;
      }
      // Twice: the first refusal must not have ended the helper.
      for (let attempt = 0; attempt < 2; attempt++) {
        await expect(createRuntime(options)).rejects.toMatchObject({
          code: "helper-too-new",
          message: expect.stringMatching(/speaks protocol 99.*start the newer release/),
        });
      }
      helper.kill("SIGKILL");
      await testRuntime(options);
    },
  );
});

import { readFile, rm, stat } from "node:fs/promises";
import { describe, expect, test } from "vitest";
import { readLayout } from "../src/cgroup/layout.js";
import {
  assembleDebianRoot,
  type DebianApplication,
  hasDebianApplication,
} from "./debian-roots.js";
import { IMAGE_RUNTIMES, isolatedHost, observeImage } from "./images.js";
import { temporaryDirectory, until } from "./support.js";

const [preferred] = IMAGE_RUNTIMES;
const hasBindHooks = readLayout().unified !== undefined;

/** An application with default container settings on the host's network, as a unit runs it. */
async function application(name: DebianApplication, oci: string) {
  const layer = await temporaryDirectory();
  const config = await assembleDebianRoot(name, layer);
  const observed = await observeImage({ oci, ...(await isolatedHost()) }, { layers: [layer] });
  const { sandbox, root, output } = observed;
  const volume = await temporaryDirectory();
  const mounts = Object.keys(config.Volumes).map(
    (path) => ({ kind: "bind", source: volume, path, populate: true }) as const,
  );
  const argv = [...config.Entrypoint, ...config.Cmd];
  let log = "";
  let mainPid = 0;
  const collect = sandbox.onOutput!;
  sandbox.onOutput = (chunk) => {
    if (chunk.pid === mainPid || mainPid === 0) log += Buffer.from(chunk.data);
    else collect(chunk);
  };
  /** Starts it on a fresh root, waits until `probe` prints `expected` in it, and stops it. */
  const cycle = async (probe: string, expected: RegExp, more?: (pid: number) => Promise<void>) => {
    await rm(root.upper, { recursive: true, force: true });
    mainPid = 0;
    const main = await sandbox.exec({
      path: argv[0]!,
      argv,
      environment: Object.fromEntries(config.Env.map((entry) => entry.split("="))),
      workingDirectory: config.WorkingDir,
      container: { root, network: "host", mounts },
    });
    mainPid = main.pid;
    expect(await main.executed).toBeUndefined();
    await until(async () => expected.test(await observed.enter(probe))).catch((cause) => {
      throw new Error(`${name} does not answer: ${output.stdout}${output.stderr}\n${log}`, {
        cause,
      });
    });
    await more?.(main.pid);
    await sandbox.signal(main.pid, config.StopSignal);
    expect(await main.exited, log).toEqual({ type: "exited", code: 0 });
  };
  return { ...observed, cycle, volume, log: () => log };
}

async function userInContainer(pid: number): Promise<number> {
  const [, first] = (await readFile(`/proc/${pid}/uid_map`, "utf8")).trim().split(/\s+/);
  const [, uid] = /^Uid:\s+(\d+)/m.exec(await readFile(`/proc/${pid}/status`, "utf8"))!;
  expect(Number(first)).toBeGreaterThan(0);
  return Number(uid) - Number(first);
}

describe.runIf(preferred)("Debian's servers start, stop and restart with default settings", () => {
  test.runIf(hasBindHooks && hasDebianApplication("nginx")).each(IMAGE_RUNTIMES)(
    "nginx on port 80 of the host, %s",
    async (oci) => {
      const { cycle, log, shell, output, enter } = await application("nginx", oci);
      const request = "printf 'GET / HTTP/1.0\\r\\n\\r\\n' | busybox nc 127.0.0.1 80";
      await cycle(request, /Welcome to nginx/);
      await cycle(request, /Welcome to nginx/, async (pid) => {
        expect(await userInContainer(pid)).toBe(0);
        expect(await enter("ls /sys/class/net")).toBe("lo\n");
        await shell(request);
        expect(output.stdout).toMatch(/200 OK/);
      });
      expect(log()).toMatch(/"GET \/ HTTP\/1.0" 200/);
    },
  );

  test.runIf(hasDebianApplication("redis"))("Redis keeps its data", async () => {
    const { cycle, volume } = await application("redis", preferred!);
    await cycle("redis-cli set greeting hello", /^OK/);
    await cycle("redis-cli get greeting", /^hello/, async (pid) => {
      expect(await userInContainer(pid)).toBe(999);
    });
    expect((await stat(`${volume}/dump.rdb`)).uid).toBe(999);
  });

  test.runIf(hasDebianApplication("postgres"))(
    "PostgreSQL keeps its data",
    { timeout: 120_000 },
    async () => {
      const { cycle, volume } = await application("postgres", preferred!);
      const psql = (sql: string) => `sleep 0.2; psql -h localhost -U postgres -Atc "${sql}"`;
      await cycle(psql("create table t as select 42"), /^SELECT 1/);
      await cycle(psql("table t"), /^42/, async (pid) => {
        expect(await userInContainer(pid)).toBe(999);
      });
      expect(await stat(volume)).toMatchObject({ uid: 999, mode: 0o40700 });
    },
  );
});

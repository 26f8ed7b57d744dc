import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { canCreateCgroups } from "@flotilla/test-support/abilities";
import { describe, expect, test } from "vitest";
import { readLayout } from "../src/cgroup/layout.js";
import { NOTIFY_BACKLOG_MAX } from "../src/process/notify-gate.js";
import { HELPER } from "./built.js";
import { featurelessHelper } from "./other-helpers.js";
import { observe, PATH, testRuntime } from "./support.js";

const perl = (script: string, environment = {}) => ({
  path: "perl",
  argv: ["perl", "-MSocket", "-e", script],
  environment: { PATH, ...environment },
});

const sending = (count: number, socket = "") =>
  perl(
    "socket(S, AF_UNIX, SOCK_DGRAM, 0); connect(S, pack_sockaddr_un($ENV{SOCKET})) or die $!;" +
      `send(S, "STATUS=$_", 0) or die $! for 1 .. ${count}`,
    { SOCKET: socket },
  );

describe.each([
  ["current", async () => HELPER],
  ["featureless", featurelessHelper],
])("with the %s helper", (_, helperPath) => {
  test("a slow reader gets all output in order, before the exit and the empty sandbox", async () => {
    const { sandbox } = await observe(await testRuntime({ helper: await helperPath() }));
    let [text, isReading, overlaps] = ["", false, 0];
    sandbox.onOutput = async ({ data }) => {
      if (isReading) overlaps++;
      isReading = true;
      // An answer of the helper lets it run ahead and use up its credit.
      await sandbox.pids();
      text += Buffer.from(data).toString();
      isReading = false;
    };
    const emptied = new Promise((resolve) => {
      sandbox.onEmpty = () => resolve(text.length);
    });
    const writer = await sandbox.exec(perl('print "$_\\n" for 1 .. 150000'));
    await writer.exited;
    const expected = Array.from({ length: 150_000 }, (_, i) => `${i + 1}\n`).join("");
    expect(text === expected).toBe(true);
    expect(await emptied).toBe(expected.length);
    expect(overlaps).toBe(0);
  });

  test("a blocked reader delays neither other sandboxes, nor messages, nor a probe", async () => {
    const runtime = await testRuntime({ helper: await helperPath() });
    const noisy = await observe(runtime, { id: "noisy.service", notify: true });
    let [chunks, resume] = [0, () => {}];
    const blocked = new Promise<void>((resolve) => (resume = resolve));
    const reading = new Promise<void>((resolve) => {
      noisy.sandbox.onOutput = () => {
        chunks++;
        resolve();
        return blocked;
      };
    });
    try {
      await noisy.sandbox.exec(perl('print "x" x 1000000'));
      await reading;
      const quiet = await observe(runtime);
      await quiet.shell("echo hello");
      expect(quiet.output.stdout).toBe("hello\n");
      const nowhere = { path: "/dev/null", open: "overwrite" } as const;
      await noisy.run({
        ...sending(1, noisy.sandbox.notifySocket),
        stdout: nowhere,
        stderr: nowhere,
      });
      expect(noisy.notified).toEqual([{ STATUS: "1" }]);
      expect(chunks).toBe(1);
    } finally {
      resume();
    }
  });
});

test("a flood of messages slows its sender: few arrive per turn, and none is lost", async () => {
  const { sandbox, run } = await observe(await testRuntime(), { notify: true });
  const count = NOTIFY_BACKLOG_MAX + 1_000;
  const statuses: number[] = [];
  let [inTurn, mostInTurn] = [0, 0];
  sandbox.onNotify = (message) => {
    statuses.push(Number(message["STATUS"]));
    if (inTurn === 0) void setImmediate().then(() => (inTurn = 0));
    mostInTurn = Math.max(mostInTurn, ++inTurn);
  };
  await run(sending(count, sandbox.notifySocket));
  expect(statuses).toEqual(Array.from({ length: count }, (_, i) => i + 1));
  // This count and the pacer's begin at different points of a turn.
  expect(mostInTurn).toBeLessThanOrEqual(60);
});

const { controllers } = readLayout();

test.runIf(canCreateCgroups && controllers.has("cpu") && controllers.has("pids"))(
  "on cgroup v1, sandboxes share one cpu cgroup and one task limit",
  async () => {
    const cgroupParent = `flotilla/floods-${process.pid}`;
    const { sandbox, output, shell } = await observe(await testRuntime({ cgroupParent }));
    await shell("cat /proc/self/cgroup");
    for (const controller of ["cpu", "pids"]) {
      expect(output.stdout).toMatch(
        RegExp(`\\b${controller}\\b.*:/${cgroupParent}/test.service\n`),
      );
    }
    const read = (...path: string[]) => Number(readFileSync(join(...path), "utf8"));
    const tasksMax = read(controllers.get("pids")!, cgroupParent, "pids.max");
    expect(tasksMax).toBeLessThan(read("/proc/sys/kernel/pid_max"));
    expect(sandbox.ignoredLimits).toEqual([]);
  },
);

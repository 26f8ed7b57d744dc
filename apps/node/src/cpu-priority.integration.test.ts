import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { getPriority, setPriority } from "node:os";
import { describe, expect, it, onTestFinished } from "vitest";
import { raiseCpuPriority } from "./cpu-priority.js";

const mayRaise = Number(spawnSync("nice", ["-n", "-30", "nice"]).stdout) < -10;

/** Starts a shell that waits for a line, and then prints the nice value of a child. */
function startShell(nice: number) {
  const shell = spawn("sh", ["-c", "read line; nice; read line"]);
  onTestFinished(() => void shell.kill());
  setPriority(shell.pid, nice);
  return shell;
}

describe.runIf(mayRaise)("raiseCpuPriority", () => {
  it("favours a process, but not its children", async () => {
    const shell = startShell(0);
    await raiseCpuPriority(shell.pid);
    shell.stdin.write("\n");
    const [output] = await once(shell.stdout, "data");
    expect([getPriority(shell.pid), String(output)]).toEqual([-10, "0\n"]);
  });

  it("keeps the operator's nice value", async () => {
    const shell = startShell(5);
    await raiseCpuPriority(shell.pid);
    expect(getPriority(shell.pid)).toBe(5);
  });
});

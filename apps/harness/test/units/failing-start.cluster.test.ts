import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { doctorNames } from "../operations/support.js";
import { untilReported } from "../run.js";
import { OneMember } from "./one-member.js";

const one = OneMember.forThisFile();

describe("a unit that fails at once", () => {
  it("is reported by start, status and list-units", async () => {
    const path = join(one.directory, "broken.service");
    writeFileSync(path, "[Service]\nExecStart=/bin/sh -c 'echo cannot >&2; exit 7'\n");
    onTestFinished(() => one.destroyed("broken.service"));
    const start = await untilReported(one.flotilla, ["start", path]);
    expect(start.code).toBe(1);
    expect(start.stdout).toBe("");
    expect(start.stderr).toMatch(/^flotilla: broken\.service failed on [0-9a-f]{8}\.\.\./);
    expect(start.stderr).toMatch(/exit-code.*7/);
    expect(start.stderr).toMatch(/hint: .*flotilla status broken\.service/);
    const status = await one.flotilla("status", "broken");
    expect(status.stdout).toMatch(/^× broken\.service/);
    expect(status.stdout).toMatch(/Active: failed \(Result: exit-code\)/);
    expect(status.stdout).toMatch(/Process: exited, status 7/);
    expect(status.stdout).toMatch(/: cannot$/m);
    const restart = await untilReported(one.flotilla, ["restart", "broken"]);
    expect(restart).toMatchObject({ code: 1, stdout: "" });
    expect(restart.stderr).toMatch(/^flotilla: broken\.service failed on/);
    const list = await one.flotilla("list-units");
    expect(list.stdout).toMatch(/^broken\.service\t+\S+\t+failed\t+failed$/m);
    await doctorNames(one.member.api, "unit-failed", "broken.service");
  });

  it("in a restart loop fails the command", async () => {
    const path = join(one.directory, "loop.service");
    writeFileSync(
      path,
      "[Service]\nRestart=always\nRestartSec=10min\nExecStart=/bin/sh -c 'exit 1'\n",
    );
    onTestFinished(() => one.destroyed("loop.service"));
    const start = await untilReported(one.flotilla, ["start", path]);
    expect(start).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^Unit loop\.service launched/),
    });
    expect(start.stderr).toMatch(/^flotilla: unit loop\.service keeps exiting/);
    expect((await one.flotilla("list-units")).stdout).toMatch(
      /^loop\.service\t+\S+\t+activating\t+auto-restart$/m,
    );
    await doctorNames(one.member.api, "unit-restarting", "loop.service");
  });

  it("names the missing program", async () => {
    const path = join(one.directory, "absent.service");
    writeFileSync(path, "[Service]\nType=exec\nExecStart=/no/such/program\n");
    onTestFinished(() => one.destroyed("absent.service"));
    const start = await untilReported(one.flotilla, ["start", path]);
    expect(start.code).toBe(1);
    expect(start.stderr).toMatch(/absent\.service failed/);
    expect(start.stderr).toContain("/no/such/program");
  });
});

describe("a slow start", () => {
  /** A job that runs until the file `end` exists, and then fails. `app` requires it. */
  function writeUnits(name: string) {
    const [job, app] = [`${name}.service`, `${name}-app.service`];
    const end = join(one.directory, `${name}.end`);
    const script = `until test -e ${end}; do sleep 0.1; done; exit 3`;
    const files = {
      [job]: `[Service]\nType=oneshot\nExecStart=/bin/sh -c '${script}'\n`,
      [app]: `[Unit]\nRequires=${job}\nAfter=${job}\n[Service]\nExecStart=/bin/sleep 1000\n`,
    };
    for (const [unit, content] of Object.entries(files)) {
      writeFileSync(join(one.directory, unit), content);
      onTestFinished(() => one.destroyed(unit));
    }
    return { paths: [job, app].map((unit) => join(one.directory, unit)), end };
  }

  it("causes a warning, also for the unit that waits for it", async () => {
    const start = await one.flotilla("start", ...writeUnits("slow").paths);
    expect(start.code).toBe(0);
    expect(start.stderr).toContain("unit slow.service is still starting");
    expect(start.stderr).toContain("unit slow-app.service is still starting");
  });

  it("is awaited with --wait, which reports its failure", async () => {
    const { paths, end } = writeUnits("late");
    const unfinished = await one.flotilla("start", "--wait", "--timeout=5s", ...paths);
    expect(unfinished).toMatchObject({ code: 124, stdout: "" });
    const start = one.flotilla("start", "--wait", ...paths);
    writeFileSync(end, "");
    expect(await start).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/late\.service failed on .*status 3/),
    });
  });
});

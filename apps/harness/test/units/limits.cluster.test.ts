import { canCreateCgroups } from "@flotilla/test-support/abilities";
import { describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { doctorNames } from "../operations/support.js";
import { OneMember } from "./one-member.js";

const one = OneMember.forThisFile();

describe.skipIf(!canCreateCgroups)("limits", () => {
  it("MemoryMax: the kernel kills, and the status says so", async () => {
    await one.launch(
      "memory.service",
      `[Service]
MemoryMax=32M
ExecStart=/usr/bin/perl -e 'my $$x = "x" x (256 << 20); sleep 1000'
`,
    );
    const report = await one.untilSub("memory.service", "failed (failed)");
    expect(report).toMatchObject({ result: "oom-kill", exitSignal: "SIGKILL" });
    await doctorNames(one.member.api, "unit-failed", "memory.service");
  });

  it("TasksMax: the fifth fork fails", async () => {
    const script =
      '$| = 1; my $n = 0; for (1..20) { my $p = fork; last unless defined $p; sleep 1000 unless $p; $n++ } print "forked $n\\\\n"; sleep 1000';
    await one.launch(
      "tasks.service",
      `[Service]\nTasksMax=5\nExecStart=/usr/bin/perl -e '${script.replaceAll("$", "$$$$")}'\n`,
    );
    await one.untilWritten("tasks.service", "forked 4");
    const [report] = await one.member.api.status("tasks.service");
    expect(report?.tasks).toBe(5);
  });

  it("CPUQuota: a busy loop gets about its share", async () => {
    await one.launch(
      "busy.service",
      "[Service]\nCPUQuota=20%\nExecStart=/usr/bin/perl -e '1 while 1'\n",
    );
    const cpuMs = async (): Promise<number> => {
      const { cpuUsec = 0 } = await one.untilSub("busy.service", "active (running)");
      return cpuUsec / 1_000;
    };
    // Responses may be slow, so measure from the first request to the last response.
    const began = performance.now();
    const before = await cpuMs();
    // Twenty periods of the quota, if it gets a processor all the time.
    const used = await waitFor("it to compute for a while", async () => {
      const now = await cpuMs();
      return now - before >= 400 && now - before;
    });
    expect(used / (performance.now() - began)).toBeLessThan(0.3);
  });
});

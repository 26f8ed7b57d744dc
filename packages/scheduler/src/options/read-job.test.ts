import { expect, it } from "vitest";
import { plan } from "../plan.js";
import { readJob } from "./read-job.js";

const SERVICE = "[Service]\nExecStart=/bin/web\n";

it("reads the rules, the options and the requests of an instance", () => {
  const fleet = "[X-Fleet]\nConflicts=%p@*.service\nCPU=2\nPriority=70\n";
  const { job, unit, diagnostics } = readJob("web@1.service", `${SERVICE}MemoryMax=1K\n${fleet}`);
  expect(diagnostics).toEqual([]);
  expect(unit?.name.instance).toBe("1");
  expect(job).toMatchObject({
    name: "web@1.service",
    desired: "launched",
    priority: 70,
    requests: { cpu: 2000, memory: 1024 },
    fleet: { conflicts: ["web@*.service"] },
  });
});

it("returns jobs that a plan keeps apart", () => {
  const text = "[Container]\nImage=web\n[X-Fleet]\nConflicts=web@*.service\n";
  const units = ["web@1.service", "web@2.service"].map((name) => readJob(name, text).job);
  const { actions, unplaced } = plan({ machines: [{ id: "only" }], units });
  expect([actions.length, unplaced.length]).toEqual([1, 1]);
});

it("keeps the job in spite of a warning", () => {
  const { job, diagnostics } = readJob("web.service", `${SERVICE}Restrat=always\n`);
  expect(job).toBeDefined();
  expect(diagnostics).toMatchObject([{ severity: "warning", code: "unknown-key" }]);
});

it.each([
  ["an invalid name", "no name", SERVICE],
  ["no command", "web.service", "[Service]\n"],
  ["an invalid placement option", "web.service", `${SERVICE}[X-Fleet]\nPriority=high\n`],
])("returns an error and no job for %s", (_, name, text) => {
  const { job, unit, diagnostics } = readJob(name, text);
  expect([job, unit]).toEqual([undefined, undefined]);
  expect(diagnostics.map(({ severity }) => severity)).toContain("error");
});

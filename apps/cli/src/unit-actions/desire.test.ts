import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ClientError, type UnitDetail } from "@flotilla/client";
import { Consent } from "@flotilla/client/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { contextOf } from "../../test/context.js";
import type { UnitContext } from "../cluster-units/outcome.js";
import { lowerState, raiseState } from "./desire.js";
import { destroy } from "./destroy.js";

/** A cluster with only web.service, and the captured output. */
function cluster(): { readonly context: UnitContext; readonly printed: string[] } {
  const unit = {
    name: "web.service",
    desired: "launched",
    global: false,
    content: "[Service]\nExecStart=/bin/old\n",
    states: [],
  } as unknown as UnitDetail;
  return contextOf({
    units: async () => [unit],
    findUnit: async (name: string) => (name === unit.name ? unit : undefined),
    unit: async () => ({ ...unit, current: "inactive" }),
    put: async (name: string, { desired }: UnitDetail) => ({
      unit: { ...unit, name, desired },
      warnings: [],
    }),
    destroy: async (name: string) => {
      if (name !== unit.name) throw new ClientError("unknown-unit", `${name} is not there`);
    },
  });
}

it("fails for a mistyped name, and changes the other units", async () => {
  const { context, printed } = cluster();
  await lowerState(context, ["gone", "web"], "loaded", { block: false, verb: "stop" });
  await lowerState(context, ["gone", "web"], "inactive", { block: false, verb: "unload" });
  await destroy(context, ["gone", "web"], { block: false });
  expect(printed).toEqual([
    "Triggered unit web.service stop",
    "Triggered unit web.service unload",
    "Destroyed web.service",
  ]);
  const unknown = { message: "unit gone.service is not in the cluster", exitCode: 1 };
  expect(context.failures).toMatchObject([unknown, unknown, unknown]);
});

it.each([
  ["stop", (context) => lowerState(context, ["db"], "loaded", { block: true, verb: "stop" })],
  ["unload", (context) => lowerState(context, ["db"], "inactive", { block: true, verb: "unload" })],
  ["destroy", (context) => destroy(context, ["db"], { block: true })],
])("%s fails for a unit whose machine is down, unless that is accepted", async (_, run) => {
  const before = { name: "db.service", desired: "launched", mayRunOn: ["m2"] };
  const after = { name: "db.service", desired: "inactive", current: "inactive", states: [] };
  const { context, printed } = contextOf({
    units: async () => [before],
    findUnit: async () => before,
    put: async () => ({ unit: after, warnings: [] }),
    unit: async () => after,
    states: async () => [],
    destroy: async () => undefined,
    downMachines: async () => [{ id: "m2", name: "server2" }],
  });
  await run(context);
  expect(printed).toEqual([]);
  await run({ ...context, consent: new Consent({ accept: ["may-still-run:db.service"] }) });
  expect(context.failures).toMatchObject([
    { message: "cannot confirm the stop of db.service: cannot reach server2" },
  ]);
});

function unitFile(name: string, command: string): string {
  const folder = mkdtempSync(join(tmpdir(), "flotilla-submit-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, name);
  writeFileSync(file, `[Service]\nExecStart=${command}\n`);
  return file;
}

it("prints a summary after waiting for units to stop", async () => {
  const { context, printed } = cluster();
  await lowerState(context, ["web"], "loaded", { block: true, verb: "stop" });
  await lowerState(context, ["web"], "inactive", { block: true, verb: "unload" });
  expect(printed).toEqual([
    ...["Unit web.service inactive", "Successfully stopped units [web.service]."],
    ...["Unit web.service inactive", "Successfully unloaded units [web.service]."],
  ]);
});

it("replaces a running unit's file only on start", async () => {
  const { context, printed } = cluster();
  const file = unitFile("web.service", "/bin/new");
  const put = vi.spyOn(context.api, "put");
  const options = { block: false, replace: true };
  await raiseState(context, [file], "inactive", { ...options, verb: "submit" });
  expect(put).toHaveBeenLastCalledWith("web.service", { desired: "launched" });
  expect(printed).toEqual([]);
  expect(context.failures).toMatchObject([
    {
      message: `unit web.service in the cluster differs from ${file}, which was not applied`,
      hint: "use start --replace to apply the file",
    },
  ]);
  await raiseState(context, [file], "launched", { ...options, verb: "start" });
  expect(put.mock.lastCall?.[1].content).toContain("/bin/new");
});

it("says that there is nothing to replace", async () => {
  const { context, printed } = cluster();
  const options = { block: false, replace: true, verb: "start" };
  await raiseState(context, [unitFile("web.service", "/bin/old")], "launched", options);
  expect(printed[0]).toBe("Found same Unit(web.service) in Registry, nothing to do");
});

it("names the requested command in its output", async () => {
  const { context, printed } = cluster();
  const file = unitFile("new.service", "/bin/true");
  const options = { block: false, replace: false, verb: "submit" };
  await raiseState(context, [file], "inactive", options);
  expect(printed).toEqual(["Triggered unit new.service submit"]);
});

it("hints at stopping the instances when given a template", async () => {
  const findUnit = async () => ({ name: "web@.service", desired: "inactive" });
  const { context } = contextOf({ findUnit });
  await lowerState(context, ["web@"], "loaded", { block: false, verb: "stop" });
  expect(context.failures).toMatchObject([{ hint: expect.stringContaining("stop 'web@*'") }]);
});

it.each([
  ["submit", "inactive"],
  ["load", "loaded"],
] as const)("%s does not stop a unit that its socket has started", async (verb, desired) => {
  const put = vi.fn();
  const unit = { name: "web.service", desired: "loaded", content: "[Service]\n" };
  const { context } = contextOf({ findUnit: async () => unit, units: async () => [unit], put });
  await raiseState(context, ["web"], desired, { block: false, replace: false, verb });
  expect(put).not.toHaveBeenCalled();
  expect(context.failures).toEqual([]);
});

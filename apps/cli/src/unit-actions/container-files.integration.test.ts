import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { UnitInfo } from "@flotilla/client";
import { withPins } from "@flotilla/client/internal";
import { readUnitFile, unitArgument } from "@flotilla/deploy/internal/units";
import { expect, it, onTestFinished } from "vitest";
import { contextOf } from "../../test/context.js";
import { withOutcomes } from "../cluster-units/outcome.js";
import { Selection } from "../cluster-units/selection.js";
import { putRequest } from "./desire.js";
import { reportStarts } from "./report-starts.js";

const TEXT = "[Container]\nImage=localhost/web\n";
const PINNED = withPins(TEXT, { "image:localhost/web:latest": "sha256:1" });

function folder(files: Record<string, string>): string {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-containers-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

function cluster(stored: Record<string, string>) {
  return contextOf({
    units: async () => Object.keys(stored).map((name) => ({ name })),
    findUnit: async (name: string) =>
      name in stored ? { name, content: stored[name], desired: "launched" } : undefined,
  });
}

it("reads NAME.service before NAME.container, unless the argument says .container", () => {
  const directory = folder({ "a.container": TEXT, "b.container": TEXT, "b.service": "service" });
  const read = (arg: string) => readUnitFile(unitArgument(join(directory, arg)));
  expect(["a", "b", "b.container"].map(read)).toEqual([TEXT, "service", TEXT]);
  expect(unitArgument("dir/web@1.container").name.name).toBe("web@1.service");
});

it("matches instances by .container, but never every service", () => {
  expect(new Selection(["web@*.container"]).has("web@1.service")).toBe(true);
  expect(() => new Selection(["*.container"])).toThrow("not containers");
});

it("keeps the pins of a unit whose file is unchanged", async () => {
  const { context, printed } = cluster({ "web.service": PINNED });
  const unit = unitArgument(join(folder({ "web.container": TEXT }), "web"));
  const { body } = await putRequest(context, unit, "launched", { replace: true });
  expect([body.content, printed]).toEqual([PINNED, []]);
});

it.each([
  ["the stored template", { "web@.service": PINNED }, PINNED],
  ["an instance of the same file", { "web@1.service": PINNED }, PINNED],
  ["no instance of another file", { "web@1.service": `# older\n${PINNED}` }, TEXT],
])("gives a new instance the pins of %s", async (_, stored, expected) => {
  const unit = unitArgument(join(folder({ "web@.container": TEXT }), "web@2.container"));
  const { body } = await putRequest(cluster(stored).context, unit, "launched", { replace: false });
  expect(body.content).toBe(expected);
});

it("start waits for a preparation, and reports its failure", async () => {
  const unit = { name: "web.service", hash: "1", target: "113f16a7cafe" } as UnitInfo;
  const base = { name: unit.name, hash: unit.hash, machine: unit.target, restarts: 0 };
  let state = { ...base, active: "activating", sub: "preparing" };
  const journal = [
    { source: "supervisor", event: "start-failed", message: "Failed to prepare: no such tag" },
  ];
  const { context } = contextOf({
    states: async () => [state],
    unit: async () => ({ states: [state] }),
    machines: async () => [],
    status: async () => {
      state = { ...base, active: "failed", sub: "failed" };
      return [{ ...state, result: "resources", journal }];
    },
  });
  await expect(withOutcomes(context, (own) => reportStarts(own, [unit]))).rejects.toMatchObject({
    details: ["Failed to prepare: no such tag"],
  });
});

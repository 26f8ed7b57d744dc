import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { contextOf } from "../../test/context.js";
import { scale } from "./scale.js";

const CONTENT = "[Service]\nExecStart=/bin/web\n";

/** A cluster in which `count` instances are missing, and run as soon as they are written. */
function clusterFor(count: number) {
  const start = Array.from({ length: count }, (_, i) => `web@${i + 1}.service`);
  const info = (name) => ({
    name,
    desired: "launched",
    current: "launched",
    target: "m1",
    hash: "h",
  });
  const api = {
    scaling: {
      plan: async () => ({ start, remove: [] }),
      scale: vi.fn(async () => ({ start, remove: [] })),
    },
    findUnit: vi.fn(async (name) => (name === "web@.service" ? { content: CONTENT } : undefined)),
    put: vi.fn(async (name) => ({ unit: info(name), warnings: [] })),
    units: vi.fn(async () => start.map(info)),
    machines: vi.fn(async () => []),
    states: async () => start.map((name) => ({ name, machine: "m1", hash: "h", active: "active" })),
  };
  return { api, ...contextOf(api) };
}

it("makes no request for each instance", async () => {
  const { api, context, printed } = clusterFor(200);
  await scale(context, "web@", "200", { block: true });
  expect(printed.filter((line) => line.includes("launched"))).toHaveLength(200);
  const calls = [api.scaling.scale, api.findUnit, api.units, api.machines, api.put];
  expect(calls.map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1, 1, 0]);
});

it("gives an instance its own local file", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-scale-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "web@2.service"), `${CONTENT}Nice=5\n`);
  const { api, context } = clusterFor(2);
  await scale(context, join(directory, "web@"), "2", { block: false });
  const contents = Object.fromEntries(
    api.put.mock.calls.map(([name, body]) => [name, body.content]),
  );
  expect(contents).toEqual({ "web@1.service": CONTENT, "web@2.service": `${CONTENT}Nice=5\n` });
});

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Consent } from "@flotilla/client/internal";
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
    rollout: vi.fn(async () => ({ phase: "done", units: [] })),
    put: vi.fn(async (name) => ({ unit: info(name), warnings: [] })),
    units: vi.fn(async () => start.map(info)),
    machines: vi.fn(async () => []),
    states: async () =>
      start.map((name) => ({ name, machine: "m1", hash: "h", active: "active", sub: "running" })),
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

function directoryWith(name: string, content: string): string {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-scale-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, name), content);
  return directory;
}

function localTemplate(volume: string): string {
  const content = `[Container]\nImage=localhost/db\nVolume=${volume}\n`;
  return join(directoryWith("web@.container", content), "web@");
}

it.each(["rows:/data", "/srv/db:/data"])(
  "asks before a template that was never submitted gives %s a second writer",
  async (volume) => {
    const { api, context } = clusterFor(3);
    api.findUnit.mockResolvedValue(undefined);
    const template = localTemplate(volume);
    await expect(scale(context, template, "3", { block: false })).rejects.toMatchObject({
      consequences: [{ name: "second-writer:web@" }],
    });
    expect(api.put).not.toHaveBeenCalled();

    const consent = new Consent({ accept: ["second-writer"] });
    await scale({ ...context, consent }, template, "3", { block: false });
    expect(api.put).toHaveBeenCalledTimes(3);
  },
);

it.each([
  ["rows-%i:/data", 3],
  ["rows:/data:ro", 3],
  ["rows:/data", 1],
])("starts a local template with %s %i times unasked", async (volume, count) => {
  const { api, context } = clusterFor(count);
  api.findUnit.mockResolvedValue(undefined);
  await scale(context, localTemplate(volume), `${count}`, { block: false });
  expect(api.put).toHaveBeenCalledTimes(count);
});

it("gives a new instance the version that a failed update has kept", async () => {
  const { api, context } = clusterFor(2);
  const kept = CONTENT.replace("web", "web2");
  const files = { "web@.service": { content: CONTENT }, "web@a.service": { content: kept } };
  api.findUnit.mockImplementation(async (name) => files[name]);
  api.rollout.mockResolvedValue({
    phase: "failed",
    failure: { newerData: ["/data"] },
    units: [
      { name: "web@.service", updated: false },
      { name: "web@a.service", updated: true },
    ],
  });
  const directory = directoryWith("web@2.service", CONTENT);
  await scale(context, join(directory, "web@"), "2", { block: false });
  expect(api.put).toHaveBeenCalledWith("web@1.service", { content: kept, desired: "launched" });
});

it("gives an instance its own local file", async () => {
  const directory = directoryWith("web@2.service", `${CONTENT}Nice=5\n`);
  const { api, context } = clusterFor(2);
  await scale(context, join(directory, "web@"), "2", { block: false });
  const contents = Object.fromEntries(
    api.put.mock.calls.map(([name, body]) => [name, body.content]),
  );
  expect(contents).toEqual({ "web@1.service": CONTENT, "web@2.service": `${CONTENT}Nice=5\n` });
});

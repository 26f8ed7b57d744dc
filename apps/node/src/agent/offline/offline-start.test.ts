import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { dataConstraint } from "../../features/volumes/placement.js";
import { VOLUME_KINDS } from "../../features/volumes/records.js";
import { registryKeys } from "../../state/keys.js";
import { isElsewhere } from "../../state/ordering/dependencies.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { modelOf } from "../../state/placement/ties.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { unitHash } from "../../state/writes/registry.js";
import { LastStateWriter, readLastState } from "./last-state.js";
import { awaitedOffline, leftOutOffline } from "./offline-plan.js";

const keys = registryKeys("/flotilla", VOLUME_KINDS);
const log = pino({ level: "silent" });
const service = (more = "") => `[Service]\nExecStart=/bin/true\n${more}\n`;
const container = (more: string) => `[Container]\nImage=localhost/db:1\n${more}\n`;
const newView = () => new ClusterView({ store: undefined, keys, constraints: [dataConstraint] });

/** A running machine `own`, with these units and records. Units named `far…` are another machine's. */
function running(units: Record<string, string>, more: Record<string, unknown> = {}) {
  const machine = { id: "own", name: "n1", ip: "", metadata: {}, api: "", version: "" };
  const records = {
    "machines/own": { ...machine, directoryId: "", bootId: "", schedulable: true },
    ...more,
  };
  for (const [name, content] of Object.entries(units)) {
    records[`units/${name}`] = { content, hash: unitHash(content) };
    records[`desired/${name}`] = { state: "launched" };
    records[`schedule/${name}`] = { machine: name.startsWith("far") ? "other" : "own", reason: "" };
  }
  const view = newView();
  view.showSaved(
    Object.entries(records).map(([key, value]) => {
      return { key: keys.prefix + key, value, createRevision: 7, modRevision: 9 };
    }),
  );
  view.listed = true;
  const dataDirectory = mkdtempSync(join(tmpdir(), "flotilla-offline-"));
  const models = new UnitModels();
  const planner = new ClusterPlanner(view, models);
  const known = { view, keys, models, planner, machineId: "own", hasStore: false };
  const writer = new LastStateWriter({ ...known, dataDirectory, log });
  onTestFinished(async () => {
    await writer.close();
    rmSync(dataDirectory, { recursive: true });
  });
  async function reboot() {
    const saved = newView();
    saved.showSaved((await readLastState(dataDirectory, log)) ?? []);
    const here = [...saved.scheduledOn("own")].map((name) => modelOf(name, saved, models)!);
    return { view: saved, here };
  }
  return { view, writer, dataDirectory, reboot };
}

it("leaves out what must not run twice, and what needs it", async () => {
  const move = {
    to: "other",
    units: [],
    volumes: [{ name: "moving", id: "a".repeat(16), fetch: true }],
  };
  const { writer, reboot } = running(
    {
      "web.service": service(),
      "db.service": container("Volume=data:/data"),
      "job.service": service("Type=oneshot"),
      "tick.timer": "[Timer]\nOnCalendar=daily\n",
      "fenced.service": service("[X-Flotilla]\nWhenCutOff=stop"),
      "second.service": service("[Unit]\nRequires=first.service"),
      "first.service": service("[Unit]\nBindsTo=fenced.service"),
      "mirrored.service": container("Volume=pg:/data\n[X-Flotilla]\nVolumePolicy=pg standby=yes"),
      "moved.service": container("Volume=moving:/data"),
    },
    {
      "volumes/data": { machine: "own", machineName: "n1", id: "b".repeat(16) },
      "volume-moves/1": move,
    },
  );
  await writer.save();
  const { view, here } = await reboot();
  expect(here).toHaveLength(9);
  expect(Object.fromEntries(leftOutOffline(here, view, "own"))).toEqual({
    "job.service": "it is a job",
    "tick.timer": "it is a timer",
    "fenced.service": "it has WhenCutOff=stop",
    "first.service": "it needs fenced.service",
    "second.service": "it needs first.service",
    "mirrored.service": "the standby of volume pg may take over",
    "moved.service": "its data is being moved to other",
  });
});

it("saves no file of another machine's unit, and does not wait for that unit", async () => {
  const conditions = "[X-Flotilla]\nWaitFor=far.service healthy\nWaitFor=db.service healthy";
  const { writer, reboot } = running({
    "web.service": service(`[Unit]\nRequires=far.service\n${conditions}`),
    "far.service": service("Environment=PASSWORD=secret"),
  });
  await writer.save();
  const { view, here } = await reboot();
  expect([...view.units]).toMatchObject([["web.service", { createRevision: 7 }]]);
  expect([view.listed, view.connected]).toEqual([false, false]);
  expect(isElsewhere("far.service", "own", view)).toBe(true);
  expect(awaitedOffline(here[0], view, ["web.service"])).toEqual([]);
  expect(awaitedOffline(here[0], view, ["web.service", "db.service"])).toHaveLength(1);
});

it("keeps the units that a shutdown gives away", async () => {
  const { view, writer, reboot } = running({ "web.service": service() });
  await writer.close();
  view.assume(keys.schedule("web.service"), undefined);
  await writer.save();
  expect((await reboot()).here).toHaveLength(1);
});

it("deletes a file that it cannot update, and ignores a damaged one", async () => {
  const { view, writer, dataDirectory } = running({ "web.service": service() });
  const file = join(dataDirectory, "last-state.json");
  await writer.save();
  expect(existsSync(file)).toBe(true);
  mkdirSync(`${file}.new`);
  view.assume(keys.schedule("web.service"), undefined);
  await writer.save();
  expect(existsSync(file)).toBe(false);
  writeFileSync(file, '{"format":1,"records":[{"key"');
  expect(await readLastState(dataDirectory, log)).toBeUndefined();
});

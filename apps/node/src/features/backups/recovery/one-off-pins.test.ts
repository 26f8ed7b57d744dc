import { oneOffSections } from "@flotilla/internal/compose";
import { expect, it } from "vitest";
import { startBackupState } from "../../../../test/support/backup-state.js";
import { UnplacedReasons } from "../../../engine/placement/unplaced-reasons.js";
import { runOf } from "../../../state/runs/run.js";
import { unitHash } from "../../../state/units/unit-hash.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { listItems } from "../items.js";
import { editRecords } from "./rehome.js";

const UNIT = "ng.service";
const [OLD, NEW] = ["a".repeat(32), "b".repeat(32)];

/** Restores a cluster with one pinned container. Of its paths, only /srv/saved returns. */
async function restore(given) {
  const { mount = "/srv/saved:/x", restart = "always", state = "launched", exit } = given;
  const cluster = await startBackupState();
  const record = cluster.value("machine", "m1");
  const origin = { command: "docker", name: "ng" };
  const sections = given.isUnitFile
    ? `[X-Fleet]\nMachineID=${OLD}\n`
    : oneOffSections({ origin, volumes: [mount], machine: OLD });
  const content = `[Container]\nImage=localhost/a\n[Service]\nRestart=${restart}\n${sections}`;
  const hash = unitHash(content);
  const lastRun = exit && { launch: `${hash}/1`, exit };
  await cluster.put("unit", UNIT, { content, hash });
  await cluster.put("desired", UNIT, { state, run: "1", lastRun });
  await cluster.put("schedule", UNIT, { machine: OLD, reason: "" });

  const items = listItems(cluster);
  const saved = items.filter(({ name }) => name === "/srv/saved");
  const notes = await editRecords(cluster.store, {
    machine: { id: NEW, name: "new", directoryId: "d" },
    manifest: { keyPrefix: "/flotilla/", items },
    copies: new Map(saved.map(({ key }) => [key, { id: "f".repeat(16) }])),
    images: [],
    keepsMachines: given.keepsMachines,
  });
  await cluster.remove("schedule", UNIT);
  await cluster.put("machine", NEW, { ...record, id: NEW, name: "new" });

  const file = cluster.value("unit", UNIT);
  expect(file.hash).toBe(unitHash(file.content));
  return {
    notes,
    pin: parseUnit(UNIT, file.content).model.fleet.machineId,
    run: runOf(cluster.view, UNIT).type,
    unplaced: new UnplacedReasons(cluster.view, cluster.planner).reason(UNIT),
  };
}

it.each([
  [{}, "waiting"],
  [{ mount: "/srv/html:/x:ro" }, "waiting"],
  [{ keepsMachines: true }, "waiting"],
  [{ restart: "no", state: "loaded" }, "stopped"],
  [{ restart: "no", exit: { code: 0, failed: false } }, "succeeded"],
  [{ restart: "no", exit: { code: 3, failed: true } }, "failed"],
])("moves a one-off with %j to the new machine, as %s", async (given, run) => {
  expect(await restore(given)).toEqual({ pin: NEW, run, notes: [], unplaced: undefined });
});

it.each([
  ["its data was not restored", { mount: "/srv/lost:/x" }],
  ["its machine may return with the path", { mount: "/srv/html:/x:ro", keepsMachines: true }],
  ["it may have run without a record", { restart: "no" }],
  ["the user has written it", { isUnitFile: true }],
])("keeps a container's pin if %s", async (_reason, given) => {
  expect((await restore(given)).pin).toBe(OLD);
});

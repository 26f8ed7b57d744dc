import type { KeyValue } from "@flotilla/kv";
import type { UnitModel } from "@flotilla/units";
import { hostDataOf } from "../../../state/data/local-data.js";
import { TRIAL } from "../../../state/membership/trial.js";
import { withInputs } from "../../../state/runs/job-inputs.js";
import { decodeRun, encodeCompletion } from "../../../state/runs/stored-run.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { splitName } from "../../data/index.js";
import { declaresHome } from "../../volumes/index.js";
import type { Manifest } from "../cluster-state.js";
import { CLUSTER, type Item, pathKey, volumeKey } from "../items.js";
import type { Snapshot } from "../restic/snapshots.js";
import { resultOf } from "../schedule.js";
import { repinOneOff } from "./one-off-pins.js";
import { moveOverrides, sourceNotes } from "./project-folders.js";
import { RecordEditor } from "./saved-store.js";
import type { OldMachines } from "./survivors.js";

/** The machine that a cluster is restored on. */
export interface NewMachine {
  readonly id: string;
  readonly name: string;
  readonly directoryId: string;
}

/** A restored copy of an item. */
export interface NewCopy {
  readonly id: string;
  readonly isPooled: boolean;
  /** The path of the machine that has its files, unless it is a managed volume. */
  readonly path?: string;
}

/** What a recovery has put on the new machine. */
export interface Restored {
  readonly machine: NewMachine;
  readonly manifest: Manifest;
  /** By the keys of their items. */
  readonly copies: ReadonlyMap<string, NewCopy>;
  readonly images: readonly string[];
  /** The newest good snapshots, by the keys of their items. The store is older than some of them. */
  readonly newest?: ReadonlyMap<string, Snapshot>;
  /** The old machines may return, so none is removed. */
  readonly keepsMachines: boolean;
  readonly isTrial: boolean;
}

/** Returns the IDs of the workers in a saved store. */
export async function listWorkers(store: KeyValue, manifest: Manifest): Promise<Set<string>> {
  const members = await new RecordEditor(store, manifest.keyPrefix).list("member");
  const workers = [...members].filter(([, member]) => member.role === "worker");
  return new Set(workers.map(([id]) => id));
}

/** Reads what a saved store knows about its machines. `time` is when its backup began. */
export async function describeMachines(
  store: KeyValue,
  manifest: Manifest,
  time: number,
): Promise<OldMachines> {
  const records = new RecordEditor(store, manifest.keyPrefix);
  const members = [...(await records.list("member"))].filter(([, member]) => !member.removed);
  const homes = manifest.items.flatMap(({ machine }) => machine || []);
  const ids = new Set([...members.map(([id]) => id), ...homes]);
  const places = [...(await records.list("dataPlaces"))];
  return { time, count: ids.size, links: new Map(places.map(([id, { links }]) => [id, links])) };
}

/** Removes linked volumes from a saved store, so that they keep no lost machine in the cluster. */
export async function forgetLinks(
  store: KeyValue,
  manifest: Manifest,
  links: readonly Item[],
): Promise<void> {
  const records = new RecordEditor(store, manifest.keyPrefix);
  for (const { name, id, machine } of links) {
    await records.delete("volume", name);
    await records.delete("volumeCopy", `${name}@${id}/${machine}`);
  }
}

/**
 * Gives the restored data to the new machine, and returns notes for the user. Data that was not restored
 * stays with its old machine, so its units wait.
 */
export async function editRecords(store: KeyValue, restored: Restored): Promise<string[]> {
  const { machine, manifest, images } = restored;
  const records = new RecordEditor(store, manifest.keyPrefix);
  for (const kind of ["machine", "state", "volumeMove", "backupOperation", "imageCopy"] as const) {
    await records.delete(kind, "", true);
  }
  // A pool would delete its old servers, which may have newer data or still run the original cluster.
  await records.delete("poolMachine", "", true);
  if (restored.isTrial) await records.put("trial", TRIAL, { since: Date.now() });

  const results = await records.list("backupResult");
  const state = { key: CLUSTER, type: CLUSTER, name: CLUSTER };
  for (const { key, type, name } of [state, ...manifest.items]) {
    const snapshot = restored.newest?.get(key);
    if (snapshot !== undefined && type === "path" && restored.copies.has(key)) {
      await records.put("backupResult", pathKey(machine.id, name), resultOf(snapshot));
    }
    if (snapshot === undefined || results.get(key)?.last?.snapshot === snapshot.id) continue;
    const { incomplete } = results.get(key) ?? {};
    await records.put("backupResult", key, {
      ...resultOf(snapshot),
      ...(incomplete && { incomplete }),
    });
  }

  for (const digest of images) await records.put("imageCopy", `${digest}/${machine.id}`, {});
  const awaited = await editVolumes(records, restored);
  await editOneOffs(records, restored);
  const notes = await editUnits(records, restored, awaited);
  notes.push(...(await editJobs(records, restored)));
  await editUnmountedPaths(records, restored);
  const restoredPaths = [...restored.copies.values()].flatMap((copy) => copy.path ?? []);
  await moveOverrides(records, { machine: machine.id, restoredPaths, isTrial: restored.isTrial });
  notes.push(...(await sourceNotes(records, manifest.items)));

  for (const [id, member] of await records.list("member")) {
    if (member.removed || restored.keepsMachines || awaited.has(id)) continue;
    await records.put("member", id, { ...member, removed: true, removedByRestore: true });
    await records.delete("roster", id);
  }
  return notes;
}

/** Returns the old machines that still have data. */
async function editVolumes(
  records: RecordEditor,
  { machine, manifest, copies }: Restored,
): Promise<Set<string>> {
  const here = { machine: machine.id, machineName: machine.name };
  const awaited = new Set<string>();
  const before = [...(await records.list("volumeCopy")).keys()];
  for (const [name, home] of await records.list("volume")) {
    const id = copies.get(volumeKey(name))?.id;
    // A volume that its machine had not created yet has no data to lose.
    const isNew = !before.some((key) => key.startsWith(`${name}@`));
    if (id !== undefined || isNew)
      await records.put("volume", name, {
        ...here,
        id: id ?? home.id,
        origin: home.origin ?? home.id,
        epoch: (home.epoch ?? 0) + 1,
      });
    else awaited.add(home.machine);
  }
  for (const { key, type, name, owner, machine: old } of manifest.items) {
    const { id, isPooled, path } = copies.get(key) ?? {};
    if (id === undefined) awaited.add(old);
    if (id === undefined || type !== "volume" || isPart(name)) continue;
    await records.delete("volumeCopy", `${name}@`, true);
    await records.put("volumeCopy", `${name}@${id}/${machine.id}`, {
      ...owner,
      ...(path && { path }),
      ...(isPooled && { snapshots: true }),
    });
  }
  return awaited;
}

/** Moves the pins of one-off containers to the new machine, unless their data stays with the old one. */
async function editOneOffs(
  records: RecordEditor,
  { machine, manifest, copies, keepsMachines }: Restored,
): Promise<void> {
  const desired = await records.list("desired");
  for (const [unit, { content }] of await records.list("unit")) {
    const own = manifest.items.filter(({ users }) => users.includes(unit));
    const lacksData = own.some(({ key }) => !copies.has(key));
    const awaitsMachine = keepsMachines && own.length === 0;
    if (lacksData || awaitsMachine) continue;

    const { model } = parseUnit(unit, content);
    const writesPaths = model !== undefined && hostDataOf(model, content).length > 0;
    if (writesPaths && !own.some(({ type }) => type === "path")) continue;

    const file = repinOneOff(unit, content, desired.get(unit), machine.id);
    if (file !== undefined) await records.put("unit", unit, file);
  }
}

async function editUnits(
  records: RecordEditor,
  { machine, manifest, copies }: Restored,
  awaited: Set<string>,
): Promise<string[]> {
  const notes: string[] = [];
  const [sticky, desired] = [await records.list("sticky"), await records.list("desired")];
  const schedule = await records.list("schedule");
  const owners = await listDataOwners(records);
  const here = { machine: machine.id, machineName: machine.name, directoryId: machine.directoryId };
  for (const [unit, { content }] of await records.list("unit")) {
    const { model } = parseUnit(unit, content);
    if (model === undefined || model.name.isTemplate || model.fleet.global) continue;
    const own = manifest.items.filter(({ users }) => users.includes(unit));
    const home = sticky.get(unit);
    const hasPaths = hostDataOf(model, content).length > 0;
    // Only the data of containers is known to backups.
    const isForeign =
      (model.pod ?? model.container) === undefined && (hasPaths || home !== undefined);
    const isUnplaced = hasPaths && !own.some(({ type }) => type === "path");
    const missing = own.filter(({ key }) => !copies.has(key));
    const lacksPath =
      isForeign ||
      (isUnplaced && home !== undefined) ||
      missing.some(({ type, name, owner }) => type === "path" || owner || isPart(name));
    const pin = pinOf(model, machine);
    const wanted = desired.get(unit);

    // A saved store may lack a unit's home: 0.7.0 records none for paths, anonymous volumes or uploads.
    // The leader would derive it from the unit's old placement and from the old machines' records.
    if (home === undefined && !lacksPath) {
      if (schedule.has(unit) && declaresHome(model, content))
        await records.put("sticky", unit, here);
      else if (owners.has(unit)) await records.put("sticky", unit, { ...here, anonymous: true });
    }

    if (home !== undefined && !lacksPath) {
      await records.put("sticky", unit, { ...home, ...here });
    } else if (home !== undefined) {
      awaited.add(home.machine);
      notes.push(
        `${unit} waits for its data on ${home.machineName}. To start it here: flotilla volume move --unit --force --no-copy ${unit} ${machine.name}`,
      );
    } else if ((lacksPath || (hasPaths && pin)) && wanted && wanted.state !== "inactive") {
      await records.put("desired", unit, { ...wanted, state: "inactive" });
      // The old placement would become its home. A pod has the placement of its containers.
      if (model.container?.pod === undefined) await records.delete("schedule", unit);
      notes.push(
        `${unit} was unloaded, so that it does not start without its data. To start it: flotilla start ${unit}`,
      );
    }
    if (pin !== undefined && wanted?.state === "launched") {
      notes.push(
        `${unit} runs only on ${pin}. Deploy it without that constraint, or add such a machine and move its data there.`,
      );
    }
  }
  return notes;
}

/** Returns the units that have anonymous volumes or written uploads. The leader drops a home that these do not justify. */
async function listDataOwners(records: RecordEditor): Promise<Set<string>> {
  const [copies, uploads] = [await records.list("volumeCopy"), await records.list("writtenUpload")];
  return new Set([...copies.values(), ...uploads.values()].flatMap(({ unit }) => unit ?? []));
}

/** A job that has completed since the backup of its project's data began may have left no trace in that. */
async function editJobs(
  records: RecordEditor,
  { manifest, copies, newest }: Restored,
): Promise<string[]> {
  const notes = new Set<string>();
  const [units, desired] = [await records.list("unit"), await records.list("desired")];
  for (const [unit, finished] of await records.list("finished")) {
    const run = decodeRun({ desired: desired.get(unit), finished, hash: units.get(unit)?.hash });
    const restored = run && !run.once && encodeCompletion(withInputs(run, { isRestored: true }));
    const { compose, folder } = parseUnit(unit, units.get(unit)?.content ?? "");
    if (compose === undefined || !restored) continue;
    const { project, service } = compose;
    const isNewer = manifest.items
      .filter((item) => item.project === project && copies.has(item.key))
      .some(({ key }) => restored.at > (newest?.get(key)?.time ?? restored.at));
    if (!isNewer) continue;
    await records.put("finished", unit, restored);
    const next = folder ? `deploy of folder ${project}` : `up of project ${project}`;
    notes.add(`The data may lack the work of job ${service}. The next ${next} runs it again.`);
  }
  return [...notes];
}

/** Gives the restored paths of a project that is down to the new machine, so that `up` starts on them. */
async function editUnmountedPaths(
  records: RecordEditor,
  { machine, copies }: Restored,
): Promise<void> {
  const paths = [...(await records.list("backupItem"))].flatMap(([key, record]) =>
    record.path ? { key, record, path: record.path } : [],
  );
  const [units, sticky] = [await records.list("unit"), await records.list("sticky")];
  const lacking = new Set(paths.flatMap(({ key, path }) => (copies.has(key) ? [] : path.units)));
  const { id, name: machineName, directoryId } = machine;
  for (const { key, record, path } of paths.filter((one) => copies.has(one.key))) {
    await records.delete("backupItem", key);
    await records.put("backupItem", pathKey(id, path.name), {
      ...record,
      path: { ...path, machine: id },
    });
    for (const unit of path.units) {
      if (units.has(unit) || !sticky.has(unit) || lacking.has(unit)) continue;
      await records.put("sticky", unit, { machine: id, machineName, directoryId });
    }
  }
}

function isPart(name: string): boolean {
  return splitName(name)[1] !== "";
}

/** Returns the machines that a unit names, unless the new one is among them. */
function pinOf({ flotilla, fleet }: UnitModel, { id, name }: NewMachine): string | undefined {
  if (!id.startsWith(fleet.machineId ?? "")) return `machine ${fleet.machineId}`;
  return flotilla.machines?.includes(name) === false ? flotilla.machines.join(" or ") : undefined;
}

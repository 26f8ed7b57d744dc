import { resolve } from "node:path";
import type { Pins } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import type { MachineUnits } from "../../agent/machine-units.js";
import { PassLoop } from "../../pass-loop.js";
import type { ClusterView } from "../../state/cluster-view.js";
import type { DataAdvice } from "../../state/data-advice.js";
import type { Records } from "../../state/records.js";
import { isSticky } from "../../state/ties.js";
import { parseUnit } from "../../state/unit-models.js";
import type { ResolveRequest } from "../../state/unit-resolver.js";
import { type Contributed, ExtensionPoint } from "../contributions.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { moveClaims } from "./claims.js";
import { conflict } from "./context.js";
import { Binder } from "./controller/binder.js";
import { Converter } from "./controller/converter.js";
import { MoveController } from "./controller/move-controller.js";
import { isWarmingConversion, PRECOPY_CAPABILITY } from "./conversion.js";
import type { CopyName } from "./copies.js";
import { watchEmptyCopies } from "./empty-copies.js";
import { Fetcher } from "./fetcher.js";
import { clusterFindings, machineFindings } from "./findings.js";
import { VOLUME_FOLLOWERS } from "./followers.js";
import { VolumeHook, type VolumeWait } from "./hook.js";
import { LocalVolumes } from "./local-volumes.js";
import { MemoryVolumes } from "./memory-volumes.js";
import { type DataGroup, dataConstraint, refuseSplitUpdate } from "./placement.js";
import { refuseSplitPod } from "./pod-homes.js";
import { checkPolicies, policiesOf, policyOf } from "./policy.js";
import { VOLUME_KINDS } from "./records.js";
import { dataHint, recoveryHint } from "./recovery-hint.js";
import { LINK_CAPABILITY, linkRoutes } from "./routes/link-routes.js";
import { copySource, volumePeerRoutes } from "./routes/peer-routes.js";
import { snapshotRoutes } from "./routes/snapshot-routes.js";
import { type VolumeAnnotation, volumeRoutes } from "./routes/volume-routes.js";
import { VolumeSizes } from "./sizes.js";
import { Capturer, type Frozen } from "./snapshots/capture.js";
import { snapshotFindings } from "./snapshots/findings.js";
import { thaw } from "./snapshots/freezer.js";
import { SNAPSHOT_CAPABILITY, type Snapshot, type SnapshotPool } from "./snapshots/pool.js";
import { UserSnapshots } from "./snapshots/user-snapshots.js";
import { storedVolumes } from "./stored-data.js";
import { VolumeDisk } from "./volume-disk.js";

export { allModels, dataIdOf, findVolume, listVolumes, unknownVolume } from "./catalog.js";
export { moveBlockers } from "./claims.js";
export { attempt, conflict, waitUntil } from "./context.js";
export { stickyRecord } from "./controller/binder.js";
export { chooseHome, isPermanentRefusal } from "./controller/homes.js";
export { checkTarget, planMove } from "./controller/plan-move.js";
export { switchWrites } from "./controller/switch-writes.js";
export {
  anonymousName,
  type CopyName,
  copyKey,
  idBefore,
  keptCopies,
  newCopyId,
  timeOfId,
} from "./copies.js";
export { hasEmptyCopy } from "./empty-copies.js";
export { entriesOf, ifMissing } from "./files.js";
export { homeTopic } from "./followers.js";
export { LiveCopy } from "./live-copy/live-copy.js";
export { canCopyLive, tracksWrites } from "./live-copy/tracks-writes.js";
export { type MountTable, readMountTable } from "./mount-table.js";
export {
  connectedGroup,
  ORPHAN_CAPABILITY,
  refuseLosingStandby,
  usersByVolume,
  type VolumeMove,
} from "./placement.js";
export { homeFromContainers, homeToContainers } from "./pod-homes.js";
export { policiesOf } from "./policy.js";
export { copyOf } from "./routes/peer-routes.js";
export {
  clearMoves,
  removeVolume,
  runMove,
  targetMachine,
  unchangedVolumes,
} from "./routes/volume-changes.js";
export { volumeName } from "./routes/volume-routes.js";
export { runProgram, startProgram } from "./run-program.js";
export { diskUsage } from "./sizes.js";
export { cgroupOf } from "./snapshots/freezer.js";
export { SNAPSHOT_CAPABILITY, type Snapshot, type SnapshotPool } from "./snapshots/pool.js";
export { freeBytes } from "./snapshots/pool-file.js";
export { RESERVE_BYTES } from "./snapshots/pool-size.js";
export { FILE_ENTRY, VolumeDisk } from "./volume-disk.js";
export type { Frozen, LocalVolumes };

/** The fields that other features add to a volume's description. */
export const VOLUME_ANNOTATIONS: ExtensionPoint<VolumeAnnotation> = new ExtensionPoint();
/** The conditions that a unit waits for before it gets its volumes, such as the end of a restore. */
export const VOLUME_WAITS: ExtensionPoint<VolumeWait> = new ExtensionPoint();

/** What other features may do with this machine's volumes. */
export interface Volumes extends Feature {
  readonly local: LocalVolumes;
  readonly pool: SnapshotPool;
  readonly sizes: VolumeSizes;
  /** Returns the hint for units whose data is on a machine that is down. */
  recoveryHint(group: DataGroup): string;
  /** Takes synced snapshots of these copies at one instant. Their units are frozen meanwhile if there are several. */
  capture(copies: readonly CopyName[], group: string, freeBytes?: number): Promise<Snapshot[]>;
  /** Freezes the units that `units` lists. They keep their health, and so their routes. */
  readonly freeze: (units: () => readonly string[]) => Promise<Frozen>;
}

const SNAPSHOT_REPORT_MS = 30_000;

/** Volumes and sticky units. */
export const volumesFeature: FeatureDefinition<Volumes> = {
  name: "volumes",
  kinds: VOLUME_KINDS,
  followers: VOLUME_FOLLOWERS,
  constraint: { ...dataConstraint, storedData: storedVolumes, operations: moveClaims },
  capabilityUsers: {
    volumes: (view) => volumesWith(view, () => true),
    [LINK_CAPABILITY]: (view) => volumesWith(view, ({ path }) => path !== undefined),
    [SNAPSHOT_CAPABILITY]: (view) => volumesWith(view, ({ snapshots }) => snapshots === true),
    [PRECOPY_CAPABILITY]: ({ records }) =>
      [...records.volumeMove.values()]
        .flatMap(({ value }) => (isWarmingConversion(value) ? value.volumes : []))
        .map(({ name }) => `the conversion of volume ${name}`),
  },
  open: openVolumes,
};

function volumesWith(view: ClusterView, test: (copy: Records["volumeCopy"]) => boolean): string[] {
  return [...view.records.volumeCopy].flatMap(([key, { value }]) =>
    test(value) && !value.discard ? `volume ${key.slice(0, key.lastIndexOf("@"))}` : [],
  );
}

async function openVolumes(
  given: FeatureContext,
  _needs: unknown,
  contributed: Contributed,
): Promise<Volumes> {
  const { view, directory } = given;
  const advice: DataAdvice = {};
  const context = { ...given, advice, log: given.log.child({ part: "volumes" }) };
  const closing = new AbortController();
  const disk = new VolumeDisk(
    resolve(directory.path, "volumes"),
    closing.signal,
    (name) => policyOf(context, name).snapshots,
  );
  const { pool } = disk;
  const { log } = context;
  await disk
    .openPool()
    .catch((error: unknown) =>
      log.error({ reason: messageOf(error) }, "volumes with snapshots are unavailable"),
    );
  const local = new LocalVolumes(context, disk);
  let pidOf = (_unit: string): number => 0;
  let suspendProbes: MachineUnits["suspendProbes"];
  const capturer = new Capturer(pool, local, (unit) => pidOf(unit));
  const memory = new MemoryVolumes(resolve(directory.path, "memory-volumes"));
  const hook = new VolumeHook(
    context,
    local,
    memory,
    directory.directoryId,
    contributed.to(VOLUME_WAITS),
  );
  let snapshotReports: PassLoop | undefined;
  let emptyCopies: AsyncDisposable | undefined;
  const binder = new Binder(context);
  const converter = new Converter(context);
  const sizes = new VolumeSizes(disk, closing.signal);
  const annotations = contributed.to(VOLUME_ANNOTATIONS);
  return {
    recoveryHint: (group) => recoveryHint(context, group),
    local,
    pool,
    sizes,
    capture: (copies, group, freeBytes) => capturer.capture(copies, group, freeBytes),
    async freeze(units) {
      const probes = suspendProbes(units());
      const resumeProbes = (): void => probes[Symbol.dispose]();
      const frozen = await capturer.freeze(units).catch((error: unknown) => {
        resumeProbes();
        throw error;
      });
      return { thaw: () => frozen.thaw().finally(resumeProbes) };
    },
    beforePlan: (leadership) => binder.run(leadership),
    rolloutGate: converter,
    capabilities: [
      "volumes",
      LINK_CAPABILITY,
      PRECOPY_CAPABILITY,
      ...(pool.isAvailable ? [SNAPSHOT_CAPABILITY] : []),
    ],
    hooks: [hook],
    unitRoutes: {
      explain({ name }) {
        const hint = dataHint(context, name);
        return hint === undefined ? {} : { dataHint: hint };
      },
    },
    resolver: async (request) => {
      refuseSplitUpdate(request, view);
      refuseSplitPod(request, view);
      checkPolicies(request.model, view);
      return requiredPins(request, view);
    },
    checks: {
      cluster: () => clusterFindings(context),
      machine: async () => [
        ...(await snapshotFindings(context, pool)),
        ...(await machineFindings(context, local)),
      ],
    },
    start(running) {
      const { router } = running;
      Object.assign(advice, running.advice);
      const { supervisor } = running.units;
      for (const { name, mainPid, active } of supervisor.list()) {
        const content = supervisor.content(name) ?? "";
        const isRunning = mainPid > 0 || active === "deactivating";
        const model =
          isRunning && content.includes("[Container]") && parseUnit(name, content).model;
        if (model) hook.noteAdopted(model, content);
        if (model) thaw(name, mainPid).catch(() => undefined);
      }
      suspendProbes = running.units.suspendProbes;
      memory
        .unmountUnused()
        .catch((error: unknown) =>
          log.warn({ reason: messageOf(error) }, "cannot unmount a tmpfs volume"),
        );
      pidOf = (unit) => supervisor.list().find(({ name }) => name === unit)?.mainPid ?? 0;
      const parts = { ...context, local };
      volumePeerRoutes(router, parts);
      volumeRoutes(router, parts, annotations);
      linkRoutes(router, parts);
      const snapshots = new UserSnapshots(context, local, capturer);
      snapshotRoutes(router, parts, snapshots);
      const pass = (): Promise<void> => snapshots.report();
      snapshotReports = new PassLoop({ pass, intervalMs: SNAPSHOT_REPORT_MS, log });
      snapshotReports.wake();
      sizes.serve(router);
      running.engine?.addController("moves", new MoveController(context));
      running.engine?.addController("conversions", converter);
      local.start();
      emptyCopies = watchEmptyCopies(context, local);
      new Fetcher(context, local, copySource(parts)).start(closing.signal);
    },
    async close() {
      closing.abort();
      await snapshotReports?.[Symbol.asyncDispose]();
      await emptyCopies?.[Symbol.asyncDispose]();
      await local[Symbol.asyncDispose]();
      await pool
        .close()
        .catch((error: unknown) =>
          log.warn({ reason: messageOf(error) }, "cannot unmount the snapshot pool"),
        );
    },
  };
}

/** Keeps a unit away from machines whose flotillad would ignore the keys that protect its data. */
function requiredPins({ name, model }: ResolveRequest, view: ClusterView): Pins {
  const hasVolumes = ((model.pod ?? model.container)?.volumes.length ?? 0) > 0;
  if (!hasVolumes && !isSticky(model) && model.flotilla.machines === undefined) return {};
  const [prefix, type] = name.split("@.");
  for (const [unit, { value }] of isSticky(model) ? view.schedule : []) {
    const isAffected = type === undefined ? unit === name : unit.startsWith(`${prefix}@`);
    const machine = isAffected ? view.machines.get(value.machine)?.value : undefined;
    if (machine === undefined || machine.capabilities?.includes("volumes")) continue;
    const message = `${unit} runs on ${machine.name}, whose flotillad does not support Sticky=`;
    throw conflict(message, "upgrade that machine first");
  }
  const hasSnapshots = policiesOf(model).some(({ snapshots }) => snapshots);
  return { "volumes:local": "required", ...(hasSnapshots && { "snapshots:btrfs": "required" }) };
}

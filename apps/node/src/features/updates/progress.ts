import type { MachineUpdate, UpdateStatus } from "@flotilla/client";
import { hasCapability } from "@flotilla/internal";
import { checkRelease, type RolloutMachine, type SlotRelease, UpdateError } from "@flotilla/update";
import { compareVersions, INSTALLED, isSelected } from "@flotilla/update/internal";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { latestUpdate, type Report, storedFormat, type Update } from "./context.js";
import { namesOneBuild } from "./installed-version.js";

/** A machine that is up or down, and has not been removed. */
export interface KnownMachine {
  readonly id: string;
  readonly name: string;
  /** Absent while it is down. */
  readonly record: Records["machine"] | undefined;
  /** Absent if it has no slots. */
  readonly report: Report | undefined;
}

/** A machine's position in an update. */
export interface MachineProgress extends Pick<RolloutMachine, "progress" | "reason"> {
  /** The release that it should have. */
  readonly target?: SlotRelease;
  /** The cause of `excluded`, if the release was refused. */
  readonly refusal?: UpdateError["code"];
}

export function knownMachines({ machines, records }: ClusterView): KnownMachine[] {
  return [...new Set([...machines.keys(), ...records.roster.keys()])]
    .map((id) => {
      const record = machines.get(id)?.value;
      const hasSlots = record === undefined || hasCapability(record, "updates");
      const name = record?.name ?? records.roster.get(id)?.value.name ?? id;
      return {
        id,
        name,
        record,
        report: hasSlots ? records.updateReport.get(id)?.value : undefined,
      };
    })
    .sort((a, b) => a.name.localeCompare(b.name));
}

/** Whether a machine is between two releases, or between two daemons for another reason. */
export function isBusy({ record, report }: KnownMachine): boolean {
  return (
    record?.handedOver === true || report?.step === "restarting" || report?.step === "verifying"
  );
}

export function progressOf(
  machine: KnownMachine,
  update: Update,
  view: ClusterView,
): MachineProgress {
  const { id, report } = machine;
  const excluded = (reason: string): MachineProgress => ({ progress: "excluded", reason });
  if (report === undefined) return excluded("it was not started by the launcher");
  const target = update.restore
    ? rollbackTarget(machine, report, update, view)
    : releaseFor(report, update.version, view);
  if (target === undefined) {
    if (update.restore) return excluded("the update did not change it");
    const release = report.kind === "os" ? "OS release" : "release";
    return excluded(`no ${release} ${update.version} for ${report.architecture} is published`);
  }
  if (hasRelease(report, target) && !isBusy(machine)) return { progress: "done", target };
  const rolledBack = report.failed[target.id];
  if (rolledBack !== undefined) {
    const progress = update.skipped.includes(id) ? "excluded" : "failed";
    return { progress, reason: `rolled back: ${rolledBack}`, target };
  }
  const turn = update.turns[id];
  // A resumed update gives a machine that could not install the release another turn.
  const isOpen = turn !== undefined && (turn.outcome === undefined || update.phase === "failed");
  if (isOpen && report.error?.at === turn.at) {
    return { progress: "failed", reason: report.error.message, target };
  }
  try {
    const { architecture, kind, current } = report;
    const { allowDowngrade } = update;
    const format = storedFormat(view);
    checkRelease(
      { architecture, kind, ...target },
      { architecture, kind, version: current.version, format, allowDowngrade },
    );
    return { progress: "pending", target };
  } catch (error) {
    if (!UpdateError.is(error)) return excluded(`its version ${report.current.version} is invalid`);
    return { ...excluded(error.message), refusal: error.code };
  }
}

/** A machine that was installed with a release's own code needs no update to it. */
function hasRelease({ current }: Report, { id, version }: SlotRelease): boolean {
  const isSameBuild = current.version === version && namesOneBuild(version);
  return current.id === id || (current.id === INSTALLED && isSameBuild);
}

/**
 * A rollback returns a machine to the release that it had. If the machine has missed the update
 * before that, because it joined later or was down, it gets that update's release instead.
 */
function rollbackTarget(
  { id, record }: KnownMachine,
  report: Report,
  { restore, earlier = [], turns }: Update,
  view: ClusterView,
): SlotRelease | undefined {
  const had = restore?.[id];
  const applicable = earlier.find((each) => isSelected(each, record?.metadata ?? {}));
  const release = applicable && releaseFor(report, applicable.version, view);
  if (release === undefined) return had;
  if (turns[id]?.release === release.id) return release;
  const isNewer = compareVersions(release.version, (had ?? report.current).version) > 0;
  return isNewer && !(release.id in report.failed) ? release : had;
}

function releaseFor(report: Report, wanted: string, view: ClusterView): SlotRelease | undefined {
  const found = [...view.records.release.values()].find(
    ({ value: { version, architecture, kind } }) =>
      version === wanted && architecture === report.architecture && kind === report.kind,
  )?.value;
  return found && { id: found.id, version: found.version, format: found.readsFormat };
}

export function updateStatus(view: ClusterView): UpdateStatus {
  const update = latestUpdate(view);
  const { release, updateKey, updateChannel } = view.records;
  return {
    ...(update && {
      update: {
        version: update.version,
        isRollback: update.restore !== undefined,
        phase: update.phase,
        reason: update.reason,
        startedAt: update.startedAt,
        policy: update.policy,
      },
    }),
    machines: knownMachines(view).map((machine) => ({
      id: machine.id,
      name: machine.name,
      version: versionOf(machine),
      ...stateOf(machine, update, view),
    })),
    releases: [...release.values()]
      .map(({ value: { id, version, architecture, size, key, publishedAt } }) => {
        return { id, version, architecture, size, key, publishedAt };
      })
      .sort((a, b) => b.publishedAt - a.publishedAt),
    keys: [...updateKey.keys()].sort(),
    channels: [...updateChannel].map(([name, { value }]) => {
      const { source, intervalMs, policy, error } = value;
      return { name, source, intervalMs, policy, ...(error && { error }) };
    }),
    format: storedFormat(view),
  };
}

/** The report comes first, because a machine that is down has no record. */
function versionOf({ report, record }: KnownMachine): string {
  const running = report?.step === "verifying" ? report.passive : report?.current;
  return running?.version ?? record?.version ?? "";
}

/** An update can stop while the machine that has rolled its release back is still restarting, or is down. */
function rollbackOf(
  machine: KnownMachine,
  update: Update | undefined,
  view: ClusterView,
): Pick<MachineUpdate, "isRolledBack"> {
  if (update?.phase !== "failed" || update.turns[machine.id] === undefined) return {};
  const { progress, target } = progressOf(machine, update, view);
  if (progress !== "failed" || target === undefined) return {};
  return { isRolledBack: machine.report?.failed[target.id] !== undefined };
}

function stateOf(
  machine: KnownMachine,
  update: Update | undefined,
  view: ClusterView,
): Pick<MachineUpdate, "state" | "reason" | "isRolledBack"> {
  const { record, report } = machine;
  if (record === undefined) return { state: "down", ...rollbackOf(machine, update, view) };
  if (report !== undefined && report.step !== "idle") {
    return { state: report.step, ...rollbackOf(machine, update, view) };
  }
  if (update === undefined || !isSelected(update.policy, record.metadata)) return { state: "idle" };
  const { progress, reason, target } = progressOf(machine, update, view);
  const state = progress === "pending" ? "waiting" : progress === "excluded" ? "skipped" : progress;
  const isRolledBack = target !== undefined && report?.failed[target.id] !== undefined;
  return { state, ...(reason && { reason }), ...(state === "failed" && { isRolledBack }) };
}

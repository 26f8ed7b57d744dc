import type { Failover, StandbyInfo, UnitStandby, VolumeEvent } from "@flotilla/client";
import { longTime } from "../output/times.js";

/** Describes a standby in a few words, such as `m2, 1.2 s behind`. */
export function standbyText({ state, machineName, lagMs, lossMs = 0 }: StandbyInfo): string {
  const lag = lagMs === undefined ? [] : `${seconds(lagMs)} behind`;
  // This figure decides the state. It includes the time for which the units may still write.
  const loss = `could lose ${seconds(lossMs)}`;
  const parts = state === "current" ? [lag] : state === "lagging" ? [state, loss] : [state];
  return [machineName ?? [], ...parts].flat().join(", ");
}

/** Describes the writes that a promotion loses. */
export function lossText({ snapshotAt, lossMs }: Pick<Failover, "snapshotAt" | "lossMs">): string {
  if (snapshotAt === undefined) return "no writes";
  return `the writes after ${longTime(snapshotAt)} (at most ${seconds(lossMs)})`;
}

/** Describes an event, without the volume's name. */
export function volumeEventText(event: VolumeEvent): string {
  const { change, failover, machineName, standbyName } = event;
  if (failover !== undefined) return failoverText(failover);
  if (change === "move") return `moved to ${machineName}`;
  return standbyName === undefined ? "has no standby" : `has its standby on ${standbyName}`;
}

/** Returns the lines of `flotilla explain` about a volume's standby. */
export function standbyLines(standby: UnitStandby): string[] {
  const { volume, problem, failovers } = standby;
  return [
    `Standby of volume ${volume}: ${standbyText(standby)}${problem ? `: ${problem}` : ""}`,
    ...failovers.map((one) => `On ${longTime(one.at)}, ${volume} ${failoverText(one)}`),
  ];
}

function failoverText(failover: Failover): string {
  return `failed over from ${failover.from} to ${failover.to}, and lost ${lossText(failover)}`;
}

function seconds(ms: number): string {
  return `${ms < 60_000 ? Math.ceil(ms / 100) / 10 : Math.ceil(ms / 1_000)} s`;
}

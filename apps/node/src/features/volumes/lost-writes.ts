import type { KnownFinding, VolumeInfo } from "@flotilla/client";
import type { News } from "../../state/announcements.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { VolumeCopy } from "./copies.js";

type Failover = NonNullable<Records["volume"]["failovers"]>[number];

const CODE = "volume-writes-lost";
const RECENT_FAILOVERS = 5;
const FAILOVERS_MAX = 100;

/** Returns the failovers that a volume's record keeps: the latest, and those with an unacknowledged loss. */
export function keptFailovers(
  view: ClusterView,
  volume: string,
  newestFirst: readonly Failover[],
): Failover[] {
  const accepted = new Set(view.records.acceptedFinding.values().map(({ value }) => value.id));
  const isUnacknowledged = (failover: Failover): boolean =>
    failover.snapshotAt !== undefined && !accepted.has(findingIdOf(volume, failover));
  return newestFirst
    .filter((failover, index) => index < RECENT_FAILOVERS || isUnacknowledged(failover))
    .slice(0, FAILOVERS_MAX);
}

/** Returns the failover that has replaced a copy, if that copy has writes which the volume lacks. */
export function lossOfCopy(
  view: ClusterView,
  { name, machine, replacedAt }: Pick<VolumeCopy, "name" | "machine" | "replacedAt">,
): Failover | undefined {
  const { failovers = [] } = view.records.volume.get(name)?.value ?? {};
  // The transaction of a failover gives both records the same time.
  return failovers.find(
    ({ at, from, snapshotAt }) => at === replacedAt && from === machine && snapshotAt !== undefined,
  );
}

/** Describes a failover for the receivers of alerts. */
export function failoverNews(view: ClusterView, volume: string, failover: Failover): News {
  const news = {
    code: "volume-failed-over",
    where: volume,
    what: describe(view, failover),
  } as const;
  if (failover.snapshotAt === undefined) return { ...news, severity: "warning" };
  return { ...news, severity: "error", hint: "flotilla doctor says where the lost writes are" };
}

/** Reports each failover that has lost writes. Only an admin's acceptance ends such a finding. */
export function lostWriteFindings(
  view: ClusterView,
  volumes: readonly VolumeInfo[],
): KnownFinding[] {
  return [...view.records.volume].flatMap(([name, { value }]) =>
    (value.failovers ?? []).flatMap((failover): KnownFinding | [] => {
      const { at, from, snapshotAt } = failover;
      if (snapshotAt === undefined) return [];
      const copy = volumes.find(
        (one) => one.name === name && one.machine === from && one.lostWritesAfter === snapshotAt,
      );
      const accept = `flotilla doctor accept ${findingIdOf(name, failover)} acknowledges the loss`;
      const hint = copy ? `${readingHint(copy)}; ${accept}` : accept;
      return {
        severity: "error",
        code: CODE,
        where: name,
        key: `${at}`,
        what: describe(view, failover),
        hint,
      };
    }),
  );
}

/** Describes an orphaned copy that has lost writes. */
export function holderText({ machineName }: VolumeInfo, after: number): string {
  return `${machineName} has the only copy of the writes after ${timeText(after)}, which a failover has lost`;
}

/** Says how to read the lost writes from their copy. */
export function readingHint({ name, id, machineName, machineUp }: VolumeInfo): string {
  const command = `flotilla volume backup ${name}@${id} lost.tar saves the copy that has them`;
  return machineUp ? command : `once ${machineName} is back, ${command}`;
}

function findingIdOf(volume: string, { at }: Failover): string {
  return `${CODE}:${volume}:${at}`;
}

function describe(view: ClusterView, { from, to, snapshotAt, lossMs }: Failover): string {
  const move = `it has failed over from ${nameOfMachine(view, from)} to ${nameOfMachine(view, to)}`;
  if (snapshotAt === undefined) return `${move}, and lost no writes`;
  return `${move}, and lost any writes after ${timeText(snapshotAt)} (at most ${Math.ceil(lossMs / 1_000)} s of them)`;
}

/** Rounds down, so that no lost write is earlier. */
function timeText(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace("T", " ")} UTC`;
}

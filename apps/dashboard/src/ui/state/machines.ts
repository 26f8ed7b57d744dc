import type {
  DownMachine,
  MachineInfo,
  MachineReport,
  MemberInfo,
  Reports,
} from "@flotilla/client";
import { call } from "../api/http.js";
import { bytes, count } from "../format.js";
import { downMachines, isLimited, isSingleServer, machines } from "./cluster.js";
import { type Drain, loadDrains } from "./drains.js";
import { type Condition, compareNames } from "./model.js";
import { useQuery } from "./use-query.js";

/** Everything that is known about one machine, up or down. */
export interface Machine {
  readonly id: string;
  readonly name: string;
  readonly ip: string;
  readonly condition: Condition;
  /** It has a lease, and answers. Without a quorum, even the lease of a dead machine does not end. */
  readonly isUp: boolean;
  /** Absent if it is down. */
  readonly info?: MachineInfo;
  readonly down?: DownMachine;
  readonly report?: MachineReport | undefined;
  /** Absent on a single server, and in a cluster that was not set up with `flotillad init`. */
  readonly member?: MemberInfo | undefined;
  /** Present while it is being drained, and afterwards. */
  readonly drain?: Drain | undefined;
  /** The store would lose its quorum without it. Absent if its role is unknown. */
  readonly holdsQuorum?: boolean | undefined;
}

/** Returns the machines by name. */
export function useMachines(): Machine[] {
  const { data: members } = useQuery(async (signal) => {
    if (isLimited() || isSingleServer.peek()) return undefined;
    const all = await call("GET /flotilla/v1/members", { signal });
    return new Map(all.map((member) => [member.id, member]));
  });
  const reports = useQuery((signal) => call("GET /flotilla/v1/reports", { signal }), {
    intervalMs: 10_000,
    onChange: false,
  }).data;
  const reportOf = new Map(reports?.reports.map((report) => [report.machine, report]));
  // A limited user sees only some of a machine's units, which cannot show that it is empty.
  const draining = machines.value.flatMap(({ id, availability }) =>
    availability === "draining" && !isLimited() ? id : [],
  );
  const drains = useQuery((signal) => loadDrains(draining, signal), {
    key: draining.join(),
    pauseMs: 1_000,
  }).data;

  const silentOf = new Map(reports?.silent.map((silent) => [silent.machine, silent]));
  const answering = new Set(machines.value.flatMap(({ id }) => (silentOf.has(id) ? [] : id)));
  const voters = [...(members?.values() ?? [])].filter(({ store }) => store === "voter");
  const hasSpareVoter = voters.filter(({ id }) => answering.has(id)).length - 1 > voters.length / 2;
  const up = machines.value.map((info): Machine => {
    const { id, name, ip } = info;
    const drain = answering.has(id) ? drains?.get(id) : undefined;
    const member = members?.get(id);
    return {
      id,
      name,
      ip,
      condition: conditionOf(info, silentOf.get(id), drain),
      isUp: answering.has(id),
      info,
      report: reportOf.get(id),
      member,
      drain,
      holdsQuorum: member && member.store === "voter" && !hasSpareVoter,
    };
  });
  const down = downMachines.value.map(
    (one): Machine => ({
      ...one,
      condition: one.joining ? { tone: "busy", label: "joining" } : { tone: "bad", label: "down" },
      isUp: false,
      ...(!one.joining && { down: one }),
      member: members?.get(one.id),
    }),
  );
  return [...down, ...up].sort((a, b) => compareNames(a.name, b.name));
}

function conditionOf(
  { availability }: MachineInfo,
  silent: Reports["silent"][number] | undefined,
  drain: Drain | undefined,
): Condition {
  if (silent?.isStarting) return { tone: "busy", label: "starting" };
  if (silent) return { tone: "bad", label: "not responding", detail: silent.reason };
  if (availability === "active") return { tone: "good", label: "up" };
  if (drain === undefined || drain.moving.length > 0) return { tone: "busy", label: availability };
  return drain.staying.length > 0
    ? { tone: "busy", label: "partly drained" }
    : { tone: "idle", label: "drained" };
}

export function metadataOf({ info }: Machine): string {
  return Object.entries(info?.metadata ?? {})
    .map(([key, value]) => `${key}=${value}`)
    .join(", ");
}

export function capacityOf({ info }: Machine): string {
  const { cpus, memoryBytes } = info?.capacity ?? {};
  return [cpus && count(cpus, "core"), memoryBytes && bytes(memoryBytes)]
    .filter(Boolean)
    .join(", ");
}

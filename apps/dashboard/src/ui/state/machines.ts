import type { DownMachine, MachineInfo, MachineReport, MemberInfo } from "@flotilla/client";
import { call } from "../api/http.js";
import { bytes, count } from "../format.js";
import { downMachines, isLimited, isSingleServer, machines } from "./cluster.js";
import { type Condition, compareNames } from "./model.js";
import { useQuery } from "./use-query.js";

/** Everything that is known about one machine, up or down. */
export interface Machine {
  readonly id: string;
  readonly name: string;
  readonly ip: string;
  readonly condition: Condition;
  /** Absent if it is down. */
  readonly info?: MachineInfo;
  readonly down?: DownMachine;
  readonly report?: MachineReport | undefined;
  /** Absent on a single server, and in a cluster that was not set up with `flotillad init`. */
  readonly member?: MemberInfo | undefined;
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
  const up = machines.value.map((info): Machine => {
    const { id, name, ip, availability } = info;
    const silent = reports?.silent.find(({ machine }) => machine === id);
    const condition: Condition =
      availability !== "active"
        ? { tone: "busy", label: availability }
        : silent
          ? { tone: "busy", label: "not responding", detail: silent.reason }
          : { tone: "good", label: "up" };
    return {
      id,
      name,
      ip,
      condition,
      info,
      report: reportOf.get(id),
      member: members?.get(id),
    };
  });
  const down = downMachines.value.map(
    (one): Machine => ({
      ...one,
      condition: { tone: "bad", label: "down" },
      down: one,
      member: members?.get(one.id),
    }),
  );
  return [...down, ...up].sort((a, b) => compareNames(a.name, b.name));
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

import type { IngressAddress, KnownFinding } from "@flotilla/client";
import type { EventSources } from "../../../api/events/cluster-event.js";
import { nearMachines } from "../../../state/membership/distant.js";
import { isTrial } from "../../../state/membership/trial.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { candidatesOf, holderOf } from "./records.js";

/** A finding names the reasons of this many machines. */
const REASONS_MAX = 3;

/** Describes the cluster's floating addresses. */
export function listAddresses(view: ClusterView): IngressAddress[] {
  const sorted = [...view.records.ingressAddress].sort(([a], [b]) => (a < b ? -1 : 1));
  return sorted.map(([address, { value }]) => {
    const holder = holderOf(view, address)?.value;
    const isPending = value.command !== undefined && holder?.ran !== value.command;
    return {
      address,
      ...(value.interface !== undefined && { interface: value.interface }),
      ...(value.command !== undefined && { command: value.command }),
      state: !holder ? "unheld" : holder.error ? "failing" : isPending ? "pending" : "held",
      ...(holder && { holder: holder.machine }),
      ...(holder?.error && { error: holder.error }),
      candidates: candidatesOf(view, address).map(([machine, { state, reason }]) => ({
        machine,
        ready: state === "ready",
        ...(reason !== undefined && { reason }),
      })),
    };
  });
}

/** The findings of `flotilla doctor` for floating addresses. */
export function addressFindings(view: ClusterView): KnownFinding[] {
  if (isTrial(view)) return [];
  const nameOf = (machine: string): string => view.machines.get(machine)?.value.name ?? machine;
  return listAddresses(view).flatMap(
    ({ address: where, holder, error, candidates }): KnownFinding[] => {
      const reasons = candidates
        .filter(({ ready, machine }) => !ready && machine !== holder)
        .slice(0, REASONS_MAX)
        .map(({ machine, reason }) => `${nameOf(machine)}: ${reason}`);
      const hint =
        reasons.join("; ") ||
        "install the package caddy on another machine, and restart its flotillad as root";
      const hasSpare = candidates.some(({ ready, machine }) => ready && machine !== holder);
      if (holder === undefined) {
        // A ready machine is about to claim it.
        if (hasSpare) return [];
        const what = "no machine can hold this floating address";
        return [{ severity: "error", code: "ingress-address-unheld", where, what, hint }];
      }
      const findings: KnownFinding[] = [];
      if (error !== undefined) {
        findings.push({
          severity: "error",
          code: "ingress-address-command-failing",
          where,
          what: `the command fails on ${nameOf(holder)}: ${error}`,
          hint: "it is retried; to replace it, run flotilla ingress address add with another --command",
        });
      }
      if (!hasSpare && nearMachines(view).length > 1) {
        const what = `no machine is ready to take this floating address over from ${nameOf(holder)}`;
        findings.push({ severity: "warning", code: "ingress-address-no-spare", where, what, hint });
      }
      return findings;
    },
  );
}

/** Reports each change of a holder. */
export const addressEvents: EventSources = {
  ingressHolder({ name, before, after }) {
    const machine = (after ?? before)?.machine;
    if (machine === undefined || (before && after)) return undefined;
    return { type: "ingress-address", address: name, machine, held: after !== undefined };
  },
};

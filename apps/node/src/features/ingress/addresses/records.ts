import * as v from "valibot";
import { fields } from "../../../state/kinds/kind.js";
import type { Records } from "../../../state/records.js";
import type { ClusterView, Versioned } from "../../../state/view/cluster-view.js";
import { proxyFollowers } from "../followers.js";

const FitnessSchema = fields({
  /** A `leaving` or `unhealthy` machine holds an address only while no machine is `ready`. */
  state: v.picklist(["ready", "leaving", "unhealthy", "unable"]),
  reason: v.exactOptional(v.string()),
});

/** Whether a machine can hold a floating address. */
export type Fitness = v.InferOutput<typeof FitnessSchema>;

const schemas = {
  address: fields({ interface: v.exactOptional(v.string()), command: v.exactOptional(v.string()) }),
  holder: fields({
    machine: v.string(),
    /** The user's command, once it has succeeded on this holder. */
    ran: v.exactOptional(v.string()),
    /** The reason why the command's last run failed. */
    error: v.exactOptional(v.string()),
  }),
  candidate: fields({ addresses: v.record(v.string(), FitnessSchema) }),
};

/** Record kinds for floating addresses. */
export const ADDRESS_KINDS = {
  /** By IPv4 address or DNS name. */
  ingressAddress: {
    folder: "ingress-addresses",
    schema: schemas.address,
    writer: "manager",
    followers: proxyFollowers,
  },
  /** `ADDRESS/MACHINE`, under the address's own lease. An address has at most one. */
  ingressHolder: {
    folder: "ingress-holders",
    schema: schemas.holder,
    writer: "machine",
    followers: proxyFollowers,
  },
  /** By machine ID, under its lease, while the cluster has a floating address. */
  ingressCandidate: {
    folder: "ingress-candidates",
    schema: schemas.candidate,
    writer: "machine",
    followers: proxyFollowers,
  },
} as const;

declare module "../../../state/records.js" {
  interface Kinds extends KindsOf<typeof ADDRESS_KINDS> {}
}

/** Returns the holder's record. The machine is taken from the key, which a worker cannot forge. */
export function holderOf(
  view: ClusterView,
  address: string,
): Versioned<Records["ingressHolder"]> | undefined {
  for (const [key, record] of view.records.ingressHolder) {
    if (!key.startsWith(`${address}/`)) continue;
    return { ...record, value: { ...record.value, machine: key.slice(address.length + 1) } };
  }
  return undefined;
}

/** Returns the fitness that each machine reports for an address, by machine ID. */
export function candidatesOf(view: ClusterView, address: string): [string, Fitness][] {
  return [...view.records.ingressCandidate].flatMap(([machine, { value }]): [string, Fitness][] => {
    const fitness = Object.hasOwn(value.addresses, address) ? value.addresses[address] : undefined;
    return fitness === undefined ? [] : [[machine, fitness]];
  });
}

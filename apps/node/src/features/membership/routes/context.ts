import type { MachineRole } from "@flotilla/client";
import type { KeyValue, MemberAdmin } from "@flotilla/kv";
import type { Logger } from "pino";
import type { DataDirectory } from "../../../config/data-directory.js";
import type { Config } from "../../../config/options.js";
import type { Authority } from "../../../pki/authority.js";
import type { Enrollment } from "../../../pki/enrollment.js";
import type { JoinTunnel } from "../../../pki/protocol.js";
import type { RegistryKeys } from "../../../state/keys.js";
import type { Members, MemberTable } from "../../../state/membership/member-table.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { type Seat, seatsOf } from "../controller/seats.js";

/** A machine that has a valid token, and is not a member yet. */
export interface JoiningMachine {
  readonly id: string;
  readonly name: string;
  readonly role: MachineRole;
  readonly tunnel: JoinTunnel | undefined;
}

/** Rejects with a NodeError to refuse a machine. */
export type JoinGuard = (machine: JoiningMachine) => Promise<void>;

/** What the membership routes work with. */
export interface MembershipContext {
  readonly config: Config;
  readonly directory: DataDirectory;
  readonly machineId: string;
  readonly store: KeyValue;
  /** Undefined with an external etcd, whose members are not the cluster's to change. */
  readonly storeMembers: MemberAdmin | undefined;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly table: MemberTable;
  readonly enrollment: Enrollment;
  readonly joinGuards: readonly JoinGuard[];
  readonly log: Logger;
  /** Waits until this manager can serve. Throws on a worker, and in a cluster without a built-in CA. */
  authority(): Promise<Authority>;
}

/** Lists the store's members with their machines. */
export async function listSeats(
  { storeMembers }: MembershipContext,
  members: Members,
  options: { readonly signal: AbortSignal; readonly serializable?: boolean },
): Promise<Seat[]> {
  if (storeMembers === undefined) return [];
  return seatsOf((await storeMembers.list(options)).members, members);
}

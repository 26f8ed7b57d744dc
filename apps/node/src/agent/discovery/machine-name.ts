import { instanceLabel, type Registration, register } from "@flotilla/discovery";
import type { KeyValue } from "@flotilla/kv";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import { overriding } from "../../store/observed-store.js";
import type { MachinePresence } from "../presence/machine-presence.js";

/** Options of {@link publishMachineName}. */
export interface MachineNameOptions {
  readonly store: KeyValue;
  readonly presence: Pick<MachinePresence, "lease">;
  readonly config: Pick<Config, "name" | "public-ip" | "domain" | "machine-ttl">;
  readonly machineId: string;
  /** The port of the machine's API. */
  readonly port: number;
}

/**
 * Publishes `NAME.machines` in discovery. The record is attached to the machine's lease, so it needs
 * no heartbeats of its own and is removed with the machine. It is published again under each new lease.
 */
export function publishMachineName(options: MachineNameOptions): Promise<Registration> {
  const { store, presence, config, machineId, port } = options;
  const ttlSeconds = config["machine-ttl"];
  const onMachineLease = overriding(store, {
    async leaseGrant() {
      const id = presence.lease;
      if (id === undefined) throw new NodeError("failed", "the machine is not registered");
      return { id, ttl: ttlSeconds };
    },
    leaseKeepAlive: async (id) => (id === presence.lease ? ttlSeconds : 0),
    leaseRevoke: async () => undefined,
  });
  return register(onMachineLease, {
    // Machines may share a name, and then both answer to it.
    service: `${instanceLabel(config.name)}.machines`,
    id: machineId,
    targetStrip: 1,
    host: config["public-ip"],
    port,
    domain: config.domain,
    ttlSeconds,
  });
}

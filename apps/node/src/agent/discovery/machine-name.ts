import { instanceKey, instanceLabel } from "@flotilla/discovery";
import { encodeEndpoint } from "@flotilla/discovery/internal";
import type { Config } from "../../config/options.js";
import type { MachineEndpoints } from "./machine-endpoints.js";

/** Options of {@link publishMachineName}. */
export interface MachineNameOptions {
  readonly endpoints: Pick<MachineEndpoints, "set">;
  readonly config: Pick<Config, "name" | "public-ip" | "domain" | "machine-ttl">;
  readonly machineId: string;
  /** The port of the machine's API. */
  readonly port: number;
}

/** Publishes `NAME.machines` in discovery. Resolves after the first attempt. */
export async function publishMachineName(options: MachineNameOptions): Promise<void> {
  const { endpoints, config, machineId: id, port } = options;
  const { domain, "public-ip": host, "machine-ttl": ttlSeconds } = config;
  // Machines may share a name, and then both answer to it.
  const service = `${instanceLabel(config.name)}.machines`;
  const record = encodeEndpoint({ service, id, targetStrip: 1, host, port, domain, ttlSeconds });
  await endpoints.set(instanceKey(service, id, domain), record);
}

import { randomUUID } from "node:crypto";
import { type Address, advertised, formatAddress } from "../../address.js";
import type { DataDirectory } from "../../config/data-directory.js";
import type { Config } from "../../config/options.js";
import type { MachineRecord } from "../../state/records.js";
import { machineCapacity } from "./machine-capacity.js";

/** OCI's names, where they differ from Node's. */
const ARCHITECTURES: Readonly<Record<string, string>> = {
  x64: "amd64",
  ia32: "386",
  ppc64: "ppc64le",
};

/** Builds the record with which a machine registers. */
export function machineRecord(
  config: Config,
  { machineId, directoryId, locationId }: DataDirectory,
  { scheme, address }: { readonly scheme: string; readonly address: Address },
  capabilities: readonly string[],
  version: string,
): MachineRecord {
  const reached = advertised(config["advertise-api"], address, config["public-ip"]);
  return {
    id: machineId,
    name: config.name,
    ip: config["public-ip"],
    metadata: config.metadata,
    capacity: machineCapacity(config.capacity),
    api: `${scheme}://${formatAddress(reached)}`,
    version,
    directoryId,
    locationId,
    bootId: randomUUID(),
    schedulable: true,
    architecture: ARCHITECTURES[process.arch] ?? process.arch,
    capabilities: [...capabilities],
  };
}

import type { Backend } from "@flotilla/network";
import type { Records } from "../../state/records.js";
import { type NetworkView, SETTINGS_NAME } from "./attachments.js";

/** The cluster's address plan and tunnel. */
export interface NetworkSettings {
  /** Contains all subnets and service addresses. */
  readonly range: string;
  /** Set once the range has grown: the service addresses stay where they were. */
  readonly serviceRange?: string | undefined;
  readonly backend: Backend;
  /** The ID of the manager on which an admin has chosen VXLAN. */
  readonly vxlanChosenBy?: string;
}

/** Returns the settings, or undefined until a unit has needed a network. */
export function networkSettings({
  records,
}: Pick<NetworkView, "records">): NetworkSettings | undefined {
  const record = records.networkSettings.get(SETTINGS_NAME)?.value;
  if (record === undefined || "range" in record) return record;
  const { widened, ...others } = record;
  return { ...others, ...widened };
}

/** Returns the record that stores the settings. */
export function settingsRecord(settings: NetworkSettings): Records["networkSettings"] {
  const { range, serviceRange, ...others } = settings;
  return serviceRange === undefined
    ? { range, ...others }
    : { widened: { range, serviceRange }, ...others };
}

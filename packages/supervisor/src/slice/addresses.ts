import type { ResourceControl } from "@flotilla/units";
import type { AddressRules } from "../runtime.js";

/** The named address ranges (systemd.resource-control(5), "IPAddressAllow="). */
const RANGES: Readonly<Record<string, readonly string[]>> = {
  any: ["0.0.0.0/0", "::/0"],
  localhost: ["127.0.0.0/8", "::1/128"],
  "link-local": ["169.254.0.0/16", "fe80::/64"],
  multicast: ["224.0.0.0/4", "ff00::/8"],
};

/** Merges the lists of a unit and its slices, so a unit can allow what its slice denies. */
export function addressesOf(controls: readonly ResourceControl[]): AddressRules | undefined {
  const ranges = (key: "ipAddressAllow" | "ipAddressDeny"): readonly string[] =>
    controls.flatMap((control) => control[key] ?? []).flatMap((one) => RANGES[one] ?? [one]);
  const denied = ranges("ipAddressDeny");
  return denied.length === 0 ? undefined : { allowed: ranges("ipAddressAllow"), denied };
}

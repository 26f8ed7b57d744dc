import { isValidUnitName, parseUnitName } from "@flotilla/units";

/**
 * Returns the name that Quadlet gives a container or pod which chooses none: `systemd-web` for
 * `web.service` and `web-pod.service`, and `systemd-web_1` for `web@1.service`.
 */
export function podmanName(unit: string, { isPod = false } = {}): string | undefined {
  if (!isValidUnitName(unit)) return undefined;
  const { prefix, instance } = parseUnitName(unit);
  const stem = isPod ? prefix.replace(/-pod$/, "") : prefix;
  return instance ? `systemd-${stem}_${instance}` : `systemd-${stem}`;
}

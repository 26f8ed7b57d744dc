import { INGRESS_UNIT } from "@flotilla/client/internal";
import { NodeError } from "../../errors.js";

/** The unit that declares the dashboard's host name. */
export const DASHBOARD_UNIT = "flotilla-ingress-dashboard.service";

/** Releases up to 0.7.0 store this unit, which never runs. Ingress ignores it, and a migration deletes it. */
export const GUARD_UNIT = "flotilla-ingress-guard.service";

/** The units that Flotilla makes itself. No project may own their names. */
export const RESERVED_UNITS: readonly string[] = [INGRESS_UNIT, GUARD_UNIT, DASHBOARD_UNIT];

/** Throws NodeError `not-allowed` for {@link DASHBOARD_UNIT}, which has its own routes for admins. */
export function refuseDashboardUnit(operation: "write" | "destroy", name: string): void {
  if (name !== DASHBOARD_UNIT) return;
  throw new NodeError("not-allowed", `cannot ${operation} ${name}: its name is reserved`, {
    hint:
      operation === "write"
        ? "choose another name; an admin creates this unit with flotilla dashboard expose HOST"
        : "an admin removes it with flotilla dashboard unexpose",
  });
}

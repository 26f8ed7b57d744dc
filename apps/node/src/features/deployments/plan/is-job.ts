import type { UnitModel } from "@flotilla/units";

/** Tells whether a service runs to completion. One with RemainAfterExit= stays active, like a server. */
export function isJob({ model }: { readonly model: UnitModel }): boolean {
  const { service, pod } = model;
  return service?.type === "oneshot" && !service.remainAfterExit && pod === undefined;
}

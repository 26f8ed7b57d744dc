/**
 * Releases up to 0.7.0 store a unit that closes protected routes on the proxies of a release without route
 * options. It never runs, so it has no other records. The proxies of 0.7.0 ignore it.
 */
import { GUARD_UNIT } from "../../state/units/reserved-units.js";
import type { Edit, Migration } from "./migration.js";

export const ingressGuard: Migration = {
  task: "delete the guard unit of ingress",
  async *changes(source) {
    const records = [
      await source.record("unit", GUARD_UNIT),
      await source.record("desired", GUARD_UNIT),
    ];
    yield records
      .filter((record) => record !== undefined)
      .map(({ key, modRevision }): Edit => ({ type: "delete", key, modRevision }));
  },
};

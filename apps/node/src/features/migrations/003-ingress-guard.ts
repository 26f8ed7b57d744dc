/**
 * Releases up to 0.7.0 store a unit that closes protected routes on the proxies of a release without route
 * options. It never runs, so it has no other records. The proxies of 0.7.0 ignore it.
 *
 * The unit stays while a machine of such a release may return. A later repetition deletes it.
 */
import { GUARD_UNIT } from "../../state/units/reserved-units.js";
import type { Edit, Migration, MigrationSource } from "./migration.js";

export const ingressGuard: Migration = {
  task: "delete the guard unit of ingress",
  async *changes(source) {
    const records = [
      await source.record("unit", GUARD_UNIT),
      await source.record("desired", GUARD_UNIT),
    ].filter((record) => record !== undefined);
    if (records.length === 0 || (await mayNeedGuard(source))) return;
    yield records.map(({ key, modRevision }): Edit => ({ type: "delete", key, modRevision }));
  },
};

/** Every release with `inPlace` has route options. */
async function mayNeedGuard(source: MigrationSource): Promise<boolean> {
  for (const kind of ["member", "roster", "machine"] as const) {
    for await (const { name: id } of source.records(kind)) {
      if ((await source.record("roster", id))?.value.inPlace) continue;
      if (!(await source.record("member", id))?.value.removed) return true;
    }
  }
  return false;
}

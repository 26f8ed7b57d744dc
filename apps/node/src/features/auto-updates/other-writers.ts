import { messageOf } from "@flotilla/internal";
import { commit } from "../../engine/commit.js";
import { encodeRecord } from "../../state/records.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import type { Attempt } from "./records.js";
import { type Recourse, recourseOf } from "./recourse.js";
import type { UpdaterOptions } from "./updater.js";

type Options = Pick<UpdaterOptions, "store" | "keys" | "view" | "deploymentsOf" | "dataOf">;

/**
 * Returns the engine's `beforePlan` step that records in an update's attempt that something else
 * can write to its data. A container such as that of `compose run --rm` may be gone by the time the
 * update fails. It runs only once the engine has placed it, so the record comes first.
 */
export function otherWritersRecorder(options: Options): (leadership: number) => Promise<void> {
  const { view, keys } = options;
  let checkedVersion = -1;

  return async (leadership) => {
    const version = view.versionOf("unit", "desired", "deployment", "autoUpdate");
    if (version === checkedVersion) return;

    for (const [project, { value: record, modRevision }] of [...view.records.autoUpdate]) {
      const { attempt } = record;
      if (attempt?.recourse?.type !== "data") continue;
      const recourse = recourseNow(project, attempt, options);
      if (recourse.type !== "none") continue;

      const key = keys.of("autoUpdate", project);
      const value = encodeRecord("autoUpdate", { ...record, attempt: { ...attempt, recourse } });
      const write = { compare: [unchanged(key, modRevision)], success: [putOp(key, value)] };
      if (!(await commit(options, leadership, write)).succeeded) return;
    }
    checkedVersion = version;
  };
}

function recourseNow(
  project: string,
  { id, updated = [], at = 0 }: Attempt,
  { deploymentsOf, dataOf }: Options,
): Recourse {
  const { services = [] } = deploymentsOf(project).find((deployment) => deployment.id === id) ?? {};
  const started = services
    .filter(({ state }) => state !== "waiting" && state !== "skipped")
    .map(({ service }) => service);
  try {
    return recourseOf(updated, dataOf(project), at, started);
  } catch (error) {
    // One project's records must not keep the engine from planning.
    return { type: "none", why: `the users of its data are unknown: ${messageOf(error)}` };
  }
}

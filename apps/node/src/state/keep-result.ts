import type { Compare, RequestOp } from "@flotilla/kv";
import type { ClusterView } from "./cluster-view.js";
import type { RegistryKeys } from "./keys.js";
import { launchOf } from "./launch.js";
import { encodeRecord } from "./records.js";
import { putOp, unchanged, unitHash } from "./registry.js";
import { holdsNothing, isCompletedJob, runOf } from "./run.js";
import { parseUnit } from "./unit-models.js";

/**
 * Returns the write that gives a finished container of `compose` or `run` another file, and keeps its
 * result so that it does not run again. Returns undefined for any other unit.
 */
export function rewriteFinished(
  { keys, view }: { readonly keys: RegistryKeys; readonly view: ClusterView },
  name: string,
  content: string,
): { readonly compare: Compare[]; readonly success: RequestOp[] } | undefined {
  const [unit, desired] = [view.units.get(name), view.desired.get(name)];
  const run = runOf(view, name);
  const finished = isCompletedJob(run) ? view.finished.get(name)?.value : undefined;
  const { lastRun } = desired?.value ?? {};
  const exit = lastRun?.launch === launchOf(view, name) ? lastRun?.exit : undefined;
  const hash = unitHash(content);
  const launch = launchOf(view, name, hash);
  if (!unit || !desired || !launch || !(holdsNothing(run) || exit)) return undefined;
  const { compose, isOneOff } = parseUnit(name, content);
  if (!compose && !isOneOff) return undefined;
  const record = {
    ...desired.value,
    ...(run.type === "succeeded" && run.as === "container" && { exited: launch }),
    ...(exit && { lastRun: { launch, exit } }),
  };
  return {
    compare: [
      unchanged(keys.unit(name), unit.modRevision),
      unchanged(keys.desired(name), desired.modRevision),
    ],
    success: [
      putOp(keys.unit(name), encodeRecord("unit", { ...unit.value, content, hash })),
      putOp(keys.desired(name), encodeRecord("desired", record)),
      ...(finished
        ? [putOp(keys.finished(name), encodeRecord("finished", { ...finished, launch }))]
        : []),
    ],
  };
}

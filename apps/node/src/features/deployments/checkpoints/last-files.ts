import type { DownRequest } from "@flotilla/client";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp } from "../../../state/registry.js";
import type { FeatureContext } from "../../feature.js";
import { lastFilesKey, type Projects, retainedBy } from "../../projects/index.js";
import { type PlanOptions, selectData } from "./plan/select-data.js";

/**
 * Keeps the generated secrets and config files of a project's last revision through a `down` that keeps
 * its data. The next `up` may take a checkpoint of that data, which needs them to be restored.
 */
export async function keepLastFiles(
  project: string,
  { volumes, services }: DownRequest,
  options: PlanOptions & Pick<FeatureContext, "keys"> & Pick<Projects, "writer">,
): Promise<void> {
  const { keys, writer, revisions } = options;
  const last = (await revisions.known(project)).slice(-1);
  const references = retainedBy(last).references.filter((one) =>
    ["secret", "config"].some((kind) => one.startsWith(`${kind}:compose.${project}.`)),
  );
  const deletesData = volumes !== undefined && services === undefined;
  // The selection comes last, because it parses the file of every replica.
  const isNeeded =
    references.length > 0 &&
    !deletesData &&
    selectData(project, { last: last[0] }, options).parts.length > 0;
  const key = lastFilesKey(keys, project);
  const write = isNeeded
    ? putOp(key, encodeRecord("retained", { units: [], always: true, references }))
    : deleteOp(key);
  await writer.commit([{ compare: [], success: [write] }]);
}

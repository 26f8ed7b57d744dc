import type { Client, ProjectRefusal } from "@flotilla/client";
import { serviceNameOf } from "@flotilla/units";
import { DeployError } from "../errors.js";
import type { PreparedFolder } from "./plan/prepare.js";

/**
 * Throws, before anything changes, if the caller is limited to the project and may not run the folder's
 * units. The cluster decides; this finds each refused line in the user's files. Returns whether the caller
 * is limited.
 */
export async function checkConfinement(
  api: Client,
  directory: string,
  prepared: PreparedFolder,
): Promise<boolean> {
  const units = prepared.units.map(({ name, content }) => ({ name, content }));
  const { limited, refusals } = await api.projects.check(prepared.name, { units });
  if (refusals.length === 0) return limited;

  const problems = new Map(
    refusals.map((refusal) => [
      `${placeOf(refusal, prepared)}: ${refusal.key}: ${refusal.reason}`,
      refusal.hint,
    ]),
  );
  throw new DeployError("not-allowed", `cannot run ${directory} with this credential`, {
    details: [...problems].flatMap(([text, hint]) => [text, `  hint: ${hint}`]),
  });
}

/** The cluster counts the lines of one text, which has the drop-ins and the added lines too. */
function placeOf({ file, key, value }: ProjectRefusal, { drafts }: PreparedFolder): string {
  const draft = drafts.get(serviceNameOf(file));
  if (draft === undefined) return file;
  const line = draft.findLine((one) => `${one.key}=` === key && one.value === value);
  if (line?.origin === undefined) return draft.path;
  const place = draft.placeOf(line);
  return `${place.file}:${place.span.start.line}`;
}

import { isVolumeName } from "@flotilla/units/internal";
import type { Call } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";

/** Returns the volume that the path of a call names. */
export function volumeName({ parameters: { name = "" } }: Call): string {
  if (isVolumeName(name)) return name;
  throw new NodeError("bad-request", `invalid volume name ${JSON.stringify(name)}`, {
    hint: "use up to 128 letters, digits, _, . and -",
  });
}

import type { Records } from "../../state/records.js";
import type { Report } from "./context.js";

type Previous = Report["previous"];
type Capabilities = Pick<Records["machine"], "capabilities"> | undefined;

/**
 * Returns the next report's `previous`. The two releases are compared once, right after the update,
 * because capabilities also change later when programs are installed.
 */
export function nextPrevious(
  known: Previous,
  { step, current }: Pick<Report, "step" | "current">,
  machine: Capabilities,
): Previous {
  const capabilities = machine?.capabilities;
  if (capabilities === undefined) return known;
  if (step === "restarting") return { id: current.id, capabilities };
  if (step !== "idle" || known === undefined || known.id === current.id || known.lacks)
    return known;
  return { ...known, lacks: capabilities.filter((name) => !known.capabilities.includes(name)) };
}

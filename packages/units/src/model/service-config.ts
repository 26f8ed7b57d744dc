import { serviceConfigEntries } from "../keys/service-config-key.js";
import type { FlotillaSection } from "../types.js";
import type { Settings } from "./settings.js";

const ENTRIES_MAX = 32;
/** Half of discovery's limit, which leaves room for the addresses that are filled in later. */
const BYTES_MAX = 2_048;

/** Reads ServiceConfig= of [X-Flotilla]. Of entries with the same name, the last applies. */
export function readServiceConfig(
  settings: Settings,
  hasEndpoint: boolean,
): Pick<FlotillaSection, "serviceConfig"> {
  const entries = [...new Map(settings.list(serviceConfigEntries, "X-Flotilla", "ServiceConfig"))];
  if (entries.length === 0) return {};
  const refuse = (code: string, message: string, hint: string): void =>
    settings.reportProblem({ code, severity: "error", message, hint }, [
      "X-Flotilla.ServiceConfig",
    ]);
  const bytes = new TextEncoder().encode(entries.flat().join("")).length;
  if (!hasEndpoint) {
    const message = "ServiceConfig= is published with an endpoint, and the unit has none.";
    refuse("missing-setting", message, "Add Service= and Port= to [X-Flotilla].");
  } else if (entries.length > ENTRIES_MAX || bytes > BYTES_MAX) {
    const message = `ServiceConfig= can have at most ${ENTRIES_MAX} entries and ${BYTES_MAX} bytes.`;
    refuse("bad-value", message, "Use Config= for a file.");
  }
  return { serviceConfig: Object.fromEntries(entries) };
}

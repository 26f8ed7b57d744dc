// Every warning has one of two classes. A harm that fits neither is a consequence: see consequences.ts.
import type { Warning } from "./api/warnings.js";

/** Classes a warning after which no data is lost, no access is opened and no requested work is undone. */
export function harmless(text: string): Warning {
  return text as Warning;
}

/** Classes a warning about a harm that the request itself names, as `down -v` or `ports:` do. */
export function requested(text: string): Warning {
  return text as Warning;
}

/** Changes the text of a warning, which keeps its class. */
export function reworded(warning: Warning, reword: (text: string) => string): Warning {
  return reword(warning) as Warning;
}

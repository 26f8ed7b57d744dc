import type { Client } from "@flotilla/client";
import { Consent } from "@flotilla/client/internal";
import type { UnitContext } from "../src/cluster-units/outcome.js";
import type { Format } from "../src/output/format-option.js";
import { Output } from "../src/output/output.js";

/** A command context whose API has only these calls, and the captured stdout and stderr. */
export function contextOf(
  api: { readonly [K in keyof Client]?: unknown },
  format: Format = "table",
  terminal = false,
): { readonly context: UnitContext; readonly printed: string[] } {
  const printed: string[] = [];
  const output = new Output({
    format,
    terminal,
    write: async (text) => void printed.push(text.trimEnd()),
  });
  const context = {
    consent: new Consent(),
    api: {
      downMachines: async () => [],
      machines: async () => [],
      projects: { list: async () => [] },
      rollout: async () => undefined,
      ...api,
    },
    output,
    outcomes: output.outcomes(),
    failures: [],
    paint: (_: unknown, text: string) => text,
    note: (line: string) => void printed.push(line),
    warn: (line: string) => void printed.push(line),
  } as unknown as UnitContext;
  return { context, printed };
}

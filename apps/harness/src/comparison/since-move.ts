// A move keeps neither a container's own files nor its ID, log and last exit. The manual says so.
import type { Facts } from "./observe/facts.js";

type Aspects = Facts[string];

const lastLine = (text: string): string => text.trimEnd().split("\n").at(-1)!;
const lastWord = (text: string): string => text.split(" ").at(-1)!;

function after(prefix: string, text: string): string {
  return text.startsWith(prefix) ? text.slice(prefix.length) : `(without its beginning) ${text}`;
}

/** Returns a container that has not run since the move. It may be a new one, which has never exited. */
function asIdle(now: Aspects): Aspects {
  const { "socket exit code": _code, "socket log": _log, ...aspects } = now;
  aspects["socket state"] = aspects["socket state"]!.replace(/^(created|exited)$/, "stopped");
  return aspects;
}

/** Returns a container right after the move, with only its latest start. */
function asMoved(now: Aspects): Aspects {
  const { container: _identity, "socket ID": _id, ...aspects } = now;
  if (aspects["starts"] === undefined) return "socket state" in now ? asIdle(aspects) : aspects;
  aspects["starts"] = lastWord(aspects["starts"]);
  aspects["socket log"] = lastLine(aspects["socket log"] ?? "");
  return aspects;
}

/** Returns a container that has outlasted the move, with only the starts since then. */
function asSurvivor(now: Aspects, atMove: Aspects): Aspects {
  const log = after(atMove["socket log"] ?? "", now["socket log"] ?? "");
  const aspects: Aspects = { ...now, "socket log": log };
  if (atMove["starts"] !== undefined) {
    if (now["starts"] !== undefined) aspects["starts"] = after(atMove["starts"], now["starts"]);
    return aspects;
  }

  // It was stopped, so nothing has seen its files at the move. Its log still counts the starts.
  if (now["starts"] === undefined) return log === "" ? asIdle(aspects) : aspects;
  aspects["starts"] = lastWord(now["starts"]);
  delete aspects["container"];
  return aspects;
}

/**
 * Returns the latest observation without the past that the last move has not kept. `observations`
 * has one for each step, and begins with that move's.
 */
export function sinceMove(observations: readonly Facts[]): Facts {
  const [atMove = {}, ...later] = observations;
  const facts: Facts = {};
  for (const [name, now] of Object.entries(observations.at(-1) ?? {})) {
    const isKept = later.every((step) => step[name]?.["socket ID"] === "kept");
    if (later.length === 0) facts[name] = asMoved(now);
    else facts[name] = isKept ? asSurvivor(now, atMove[name] ?? {}) : now;
  }
  return facts;
}

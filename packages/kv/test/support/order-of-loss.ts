import type { KeyValue } from "@flotilla/kv-client";
import type { Session } from "../../src/recipes/index.js";
import { overdueTimers } from "./own-time.js";

/**
 * What came first: `lost`, which a session tells, or `ended`, the end of a key that was put on its lease
 * at `revision`. Both are seen by this process in the order of their happening, however busy the machine.
 */
export async function orderOfLoss(
  { lost }: Session,
  kv: KeyValue,
  key: string,
  revision: number,
): Promise<readonly string[]> {
  const order: string[] = lost.aborted ? ["lost"] : [];
  lost.addEventListener("abort", () => order.push("lost"));
  for await (const { events } of kv.watch(key, { startRevision: revision + 1 })) {
    if (events.some(({ type }) => type === "delete")) break;
  }
  await overdueTimers();
  return [...order, "ended"];
}

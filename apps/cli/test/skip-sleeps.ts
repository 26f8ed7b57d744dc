import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers/promises";
import { beforeEach, vi } from "vitest";

/**
 * Makes `setTimeout` of node:timers/promises resolve at once in this file's tests. Test files share a
 * process and its modules, so `vi.mock` would affect other files too.
 */
export function skipSleeps(): void {
  beforeEach(() => {
    const sleep = vi.spyOn(timers, "setTimeout").mockResolvedValue(undefined);
    syncBuiltinESMExports();
    return () => {
      sleep.mockRestore();
      syncBuiltinESMExports();
    };
  });
}

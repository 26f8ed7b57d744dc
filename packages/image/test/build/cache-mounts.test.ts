import { expect, test } from "vitest";
import { withCacheMounts } from "../../src/build/cache-mounts.js";

test("a locked cache waits for other users, shared ones do not, and waiting can be aborted", async () => {
  const events: string[] = [];
  const use = (name: string, exclusive: boolean, signal?: AbortSignal) =>
    withCacheMounts([{ directory: "a", exclusive }], signal, async () => void events.push(name));
  let locked: Promise<void> | undefined;
  await withCacheMounts([{ directory: "a", exclusive: false }], undefined, async () => {
    locked = use("locked", true);
    await use("shared", false);
    const abort = new AbortController();
    const aborted = use("aborted", true, abort.signal);
    abort.abort(new Error("cancelled"));
    await expect(aborted).rejects.toThrow("cancelled");
    events.push("first ends");
  });
  await locked;
  expect(events).toEqual(["shared", "first ends", "locked"]);
});

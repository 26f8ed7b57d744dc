import { KvError } from "@flotilla/kv";
import { expect, it } from "vitest";
import { errorText } from "./errors.js";

it.each([
  'certificate "ro" (role read) may use only application keys',
  "machine 0acb is a worker and may write only its own records",
])("suggests a sufficient role if the store answers that %s", (reason) => {
  const error = new Error(`etcdserver: permission denied: ${reason}`);
  error.name = "KvError";
  expect(errorText(error)).toContain("on a manager, or with an admin context");
});

it("points to the store's majority only if the store does not answer", () => {
  expect(errorText(new KvError("no-leader"))).toContain("majority");
  expect(errorText(new KvError("compacted"))).not.toContain("hint");
});

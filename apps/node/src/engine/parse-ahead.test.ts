import { afterEach, expect, it, vi } from "vitest";
import { registryKeys } from "../state/keys.js";
import { ClusterView } from "../state/view/cluster-view.js";
import { parseAhead } from "./parse-ahead.js";

const keys = registryKeys("/flotilla");

afterEach(() => vi.restoreAllMocks());

it("lets other work run between turns, and also parses the files that arrive meanwhile", async () => {
  const view = new ClusterView({ store: undefined, keys });
  view.showSaved([]);
  const put = (name: string) =>
    view.assume(keys.unit(name), JSON.stringify({ content: "", hash: "" }));
  const done: string[] = [];
  // Each file takes 10 ms.
  vi.spyOn(performance, "now").mockImplementation(() => 10 * done.length);
  const prepare = parseAhead(view, { get: (name) => done.push(name) });
  for (const name of ["a", "b", "c"]) put(name);
  setImmediate(() => {
    done.push("heartbeat");
    put("d");
  });
  await prepare();
  await prepare();
  expect(done).toEqual(["a", "b", "heartbeat", "c", "d"]);
});

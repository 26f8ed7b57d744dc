import { expect, it } from "vitest";
import { planReplicas } from "./replicas.js";

const machine = (id, more = {}) => ({
  id,
  architecture: "amd64",
  capabilities: ["containers"],
  ...more,
});
const plan = (machines, holders, more = {}) =>
  planReplicas({ digest: "d", platforms: ["linux/amd64"], machines, holders, failed: [], ...more });

it("asks for a second copy only if there is a machine for it", () => {
  expect(plan([machine("a")], ["a"]).missing).toBe(0);
  expect(plan([machine("a"), machine("b")], ["a"])).toEqual({ missing: 1, candidates: ["b"] });
  expect(plan([machine("a"), machine("b"), machine("c")], ["a", "b"]).missing).toBe(0);
});

it("replaces the copy of a draining machine", () => {
  const machines = [machine("a", { availability: "draining" }), machine("b"), machine("c")];
  expect(plan(machines, ["a", "b"])).toEqual({ missing: 1, candidates: ["c"] });
});

it("prefers machines that can run the image, and tries those that failed last", () => {
  const machines = ["a", "full", "fit"].map((id) => machine(id));
  machines.push(machine("arm", { architecture: "arm64" }));
  for (const digest of "0123456789") {
    const { candidates } = plan(machines, ["a"], { digest, failed: ["full"] });
    expect(candidates).toEqual(["fit", "arm", "full"]);
  }
});

it("spreads images over the machines, whatever order they are listed in", () => {
  const machines = [..."abcd"].map((id) => machine(id));
  const firsts = (list) =>
    Array.from({ length: 30 }, (_, i) => plan(list, ["a"], { digest: `${i}` }).candidates[0]);
  expect(new Set(firsts(machines))).toEqual(new Set("bcd"));
  expect(firsts(machines.toReversed())).toEqual(firsts(machines));
});

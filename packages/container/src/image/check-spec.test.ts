import { expect, test } from "vitest";
import type { ContainerSpec } from "../runtime.js";
import { capabilitiesOf } from "./capabilities.js";
import { checkContainerSpec } from "./check-spec.js";
import { ID_COUNT, IdRanges } from "./id-ranges.js";

const root = { layers: ["/l/1"], upper: "/c/upper", work: "/c/work" };
const base: ContainerSpec = { root, network: "host" };

test.each<[Partial<ContainerSpec>, RegExp]>([
  [{ root: { ...root, layers: ["layer"] } }, /"layer" is not an absolute path/],
  [{ root: { ...root, work: "/c" } }, /overlap/],
  [{ root: { ...root, layers: Array(500).fill("/l") } }, /500 layers; the limit is 499/],
  [{ hostname: "a\nb" }, /host name/],
  [{ hosts: [{ name: "a\n1.2.3.4 b", address: "::1" }] }, /not a valid host name/],
  [{ dns: { servers: ["example.test"] } }, /not an IP address/],
  [{ sysctls: { "kernel.core_pattern": "x" } }, /not namespaced/],
  [{ sysctls: { "net.ipv4.ip_forward": "1" } }, /host's network/],
  [{ network: "none", sysctls: { "net./../kernel/x": "1" } }, /not namespaced/],
  [{ mounts: [{ kind: "tmpfs", path: "/t", options: ["bind"] }] }, /option bind is not supported/],
  [{ mounts: ["/t", "/t/"].map((path) => ({ kind: "tmpfs", path })) }, /more than one mount/],
  [{ shmSizeBytes: 0 }, /positive/],
])("refuses bad input %#", (change, message) => {
  expect(() => checkContainerSpec({ ...base, ...change })).toThrow(message);
});

test("refuses an unknown capability", () => {
  expect(() => capabilitiesOf({ ...base, capabilities: { add: ["FLY"] } })).toThrow(/FLY/);
});

test("containers get disjoint ID ranges below 2^31", () => {
  const ranges = new IdRanges();
  const firsts = Array.from({ length: 500 }, () => ranges.allocate("same")).sort((a, b) => a - b);
  expect(
    firsts.filter((first, index) => first + ID_COUNT > (firsts[index + 1] ?? 2 ** 31)),
  ).toEqual([]);
});

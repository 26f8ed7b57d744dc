import { expect, it } from "vitest";
import { exposedTcpPorts, opennessOf } from "./client-ports.js";
import { FirstChecks } from "./first-checks.js";

const UNKNOWN = { routed: [], published: [], exposed: [], former: [] };
const DEFAULTS = { startPeriodMs: 0, startIntervalMs: 5_000, intervalMs: 30_000 };

it.each([
  ["a database that only its neighbours use", { exposed: [5432] }, [5432], "all"],
  ["a temporary server on a Unix socket", { exposed: [5432] }, [], "none"],
  ["InfluxDB's temporary server", { exposed: [8086] }, [9999], "none"],
  ["the same in an update", { exposed: [8086], former: [8086] }, [9999], "none"],
  ["RabbitMQ's name service", { exposed: [4369, 5671, 5672] }, [4369], "some"],
  ["an image that names no port", {}, [3000], "all"],
  ["a port that the kernel has picked", {}, [41_000], "none"],
  ["a route, among unused ports", { routed: [80], exposed: [80, 443] }, [80], "all"],
  ["SSH before the route's port", { routed: [3000], exposed: [22, 3000] }, [22], "none"],
  ["a published port", { published: [80], exposed: [80, 443] }, [80], "all"],
  ["a debugger's unused port", { published: [9229], exposed: [3000] }, [3000], "some"],
  ["the predecessor's ports", { published: [80, 443], former: [80, 41_000] }, [80], "all"],
  ["a changed port", { routed: [8080], former: [80] }, [8080], "all"],
])("judges %s", (_, ports, listening, openness) => {
  expect(opennessOf({ ...UNKNOWN, ...ports }, listening)).toBe(openness);
});

it("reads the TCP ports of an image", () => {
  expect(exposedTcpPorts(["80/tcp", "53/udp", "8080", "http"])).toEqual([80, 8080]);
});

it("keeps Docker's checks, and adds early ones while the container serves", () => {
  const checks = new FirstChecks(DEFAULTS, 0);
  expect([checks.next(29_999), checks.next(30_000)]).toEqual([undefined, "due"]);
  checks.endDueCheck(31_000);
  checks.observe("all", 32_000);
  expect([checks.next(32_000), checks.next(61_000)]).toEqual(["early", "due"]);
  checks.observe("none", 33_000);
  expect(checks.next(34_000)).toBeUndefined();
});

it("gives a container that has opened some ports 2 s for the rest", () => {
  const checks = new FirstChecks(DEFAULTS, 0);
  checks.observe("some", 1_000);
  checks.observe("some", 2_000);
  expect([checks.next(2_999), checks.next(3_000)]).toEqual([undefined, "early"]);
});

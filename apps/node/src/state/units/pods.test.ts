import { splitPins } from "@flotilla/client/internal";
import { plan } from "@flotilla/scheduler";
import { withPodContainers } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { jobFrom, machineOf } from "../placement/cluster-state.js";
import { parseUnit } from "./unit-models.js";
import { resolveUnit } from "./unit-resolver.js";

const GIB = 2 ** 30;
const POD = withPodContainers(
  "[Pod]\n",
  ["a", "b"].map((name) => ({
    file: `${name}.container`,
    content: `[Container]\nImage=${name}\nPod=web.pod\nMemory=1g\n`,
  })),
);

/** Pins each image to these architectures. */
const resolve = (architectures: Record<string, string>) =>
  resolveUnit(
    [
      async ({ model: { container } }) =>
        container ? { [`architectures:${container.image}`]: architectures[container.image] } : {},
    ],
    "web-pod.service",
    POD,
  );

it("places a pod only where all of its containers fit and can run", async () => {
  const parsed = parseUnit("web-pod.service", await resolve({ a: "amd64,arm64", b: "amd64" }));
  const units = [
    jobFrom("web-pod.service", "launched", parsed),
    ...parsed.model.pod.containers.map(({ model: { name }, content }) =>
      jobFrom(name.name, "launched", parseUnit(name.name, content)),
    ),
  ];
  const placed = (differences: object) => {
    const machine = machineOf({
      id: "m",
      name: "m",
      metadata: {},
      schedulable: true,
      architecture: "amd64",
      capabilities: ["containers", "pods"],
      capacity: { memory: 2 * GIB },
      ...differences,
    });
    return plan({ machines: [machine], units, placements: new Map() }).actions.length;
  };
  expect(placed({})).toBe(3);
  expect(placed({ capacity: { memory: 1.5 * GIB } })).toBe(0);
  expect(placed({ capabilities: ["containers"] })).toBe(0);
  expect(placed({ architecture: "arm64" })).toBe(0);
});

it("refuses a pod whose images cannot run on one machine", async () => {
  expect(splitPins(await resolve({ a: "arm64", b: "arm64" })).source).toBe(POD);
  await expect(resolve({ a: "amd64", b: "arm64" })).rejects.toThrow("no architecture in common");
});

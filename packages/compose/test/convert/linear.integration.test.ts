import { expect, it } from "vitest";
import { convertProject } from "../../src/convert/index.js";
import { convert, load, memoryFiles, web } from "./support.js";

const lines = (count: number, line: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => line(i)).join("\n");

it.each([
  ["plain", () => ""],
  ["chained by network_mode", (i) => (i ? `network_mode: "service:s${i - 1}"` : "")],
  ["chained by volumes_from", (i) => (i ? `volumes_from: [s${i - 1}]` : "volumes: ['./a:/a']")],
])("reads each service a constant number of times: %s", async (_, keys) => {
  const reads = async (count: number) => {
    const project = await load(
      `services:\n${lines(count, (i) => `  s${i}: { image: a, ${keys(i)} }`)}`,
    );
    let sum = 0;
    const get = (target, key) => {
      sum++;
      return target[key];
    };
    const services = new Proxy(project.services, { get });
    await convertProject({ ...project, services }, { files: memoryFiles({}) });
    return sum;
  };
  expect(await reads(100)).toBeLessThan(2.1 * (await reads(50)));
});

// In quadratic time, this takes minutes and exceeds the test's timeout.
it("converts 15,000 variables", async () => {
  const { model } = await convert(web(`environment:\n${lines(15_000, (i) => `  V${i}: x`)}`));
  expect(Object.keys(model("web").container.environment)).toHaveLength(15_000);
});

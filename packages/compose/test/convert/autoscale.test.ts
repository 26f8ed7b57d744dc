import { expect, it } from "vitest";
import { convert, web } from "./support.js";

const scaled = (policy: string, more = "cpus: 0.5") =>
  web(`x-flotilla:\n  autoscale: { ${policy} }\n${more}`);

it("converts a policy, and starts within its bounds", async () => {
  const { of, model } = await convert(scaled("min: 2, max: 9, cpu: 60%, down_window: 1m30s"));
  expect(model("web").flotilla.autoscale).toEqual({
    min: 2,
    max: 9,
    cpu: 60,
    downWindowMs: 90_000,
  });
  expect(of("web").autoscale).toEqual({ min: 2, max: 9 });
  expect(of("web").instances).toHaveLength(2);
});

it.each([
  [scaled("max: 3, memory: 70"), /autoscale\.memory.*percentage of a reservation or limit/s],
  [scaled("cpu: 60"), /max is missing/],
  [scaled("max: 3"), /a target is missing/],
  [scaled("max: 3, cpu: 60, mim: 1"), /unknown key/],
  [scaled("max: many, cpu: 60"), /autoscale\.max.*not a number of instances/s],
  [scaled("min: 4, max: 3, cpu: 60"), /autoscale\.min.*exceeds/s],
  [scaled("max: 3, cpu: 60", "cpus: 1\ndeploy: { mode: global }"), /cannot be autoscaled/],
])("refuses %j", async (text, message) => {
  await expect(convert(text)).rejects.toThrow(message);
});

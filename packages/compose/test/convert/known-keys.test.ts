import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { convert, unknownKeys, web } from "./support.js";

const SOURCES = join(import.meta.dirname, "../../src/convert");
const KEY = /"(Unit|Pod|Container|Service|Timer|X-[A-Za-z]+)\.(\w+)"/g;

it("names only keys that the unit checker knows", () => {
  const keys = readdirSync(SOURCES)
    .filter((name) => !name.endsWith(".test.ts"))
    .flatMap((name) => [...readFileSync(join(SOURCES, name), "utf8").matchAll(KEY)]);
  expect(keys.length).toBeGreaterThan(80);
  const unknown = keys.flatMap(([, section, key]) =>
    unknownKeys(section === "Timer" ? "a.timer" : "a.service", `[${section}]\n${key}=1\n`),
  );
  expect(unknown).toEqual([]);
});

it("writes only known keys where it derives their names", async () => {
  const { of } = await convert(
    web(`dns: [10.0.0.1]
dns_search: [example.com]
dns_opt: [rotate]
restart: always
healthcheck: { test: [CMD, "true"], interval: 1s, timeout: 1s, start_period: 1s }
deploy: { resources: { reservations: { cpus: "0.5", memory: 64M } } }
x-flotilla:
  autoscale: { min: 1, max: 3, cpu: 60, memory: 60, interval: 30s, up_window: 1m, down_window: 5m }`),
  );
  const { instances, content } = of("web");
  expect(content).toMatch(/DNSOption=.*HealthStartPeriod=|HealthStartPeriod=.*DNSOption=/s);
  expect(unknownKeys(instances[0], content)).toEqual([]);
});

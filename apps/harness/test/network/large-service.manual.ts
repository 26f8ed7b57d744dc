// Figures for docs/reference/benchmarks.md: npm run bench:containers. Needs root and an idle host.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { it } from "vitest";
import { LargeService } from "./large-service.js";

const MACHINES = Number(process.env["MACHINES"] ?? 30);

/** The whole host's, so that it includes the kernel's work and programs that have exited. */
function cpuMs(): number {
  const [, user, nice, system, , , irq, softIrq] = readFileSync("/proc/stat", "utf8")
    .split(/\s+/)
    .map(Number);
  return (user + nice + system + irq + softIrq) * 10;
}

async function measure<T>(step: string, work: () => Promise<T>): Promise<T> {
  const before = { wallMs: performance.now(), cpuMs: cpuMs() };
  const result = await work();
  const seconds = (ms: number) => (ms / 1_000).toFixed(1);
  const wall = seconds(performance.now() - before.wallMs);
  console.log(`${step}: ${wall} s, ${seconds(cpuMs() - before.cpuMs)} CPU s`);
  return result;
}

it(`runs one service on ${MACHINES} machines`, { timeout: 3_600_000 }, async () => {
  await using service = await measure("Set-up", () => LargeService.prepare(MACHINES));
  await sleep(15_000);

  await measure(`${service.replicas} containers`, () => service.up());
  await sleep(25_000);
  await measure("Idle", () => sleep(20_000));
  await measure("Three more containers", () => service.up("small", 3));
  await service.expectReachable();
  await service.expectUndisturbed();

  await measure("Failover of one machine", () => service.failOver());
  await service.expectUndisturbed();
});

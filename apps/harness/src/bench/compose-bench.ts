// Times an unchanged `flotilla compose up` of 20 services, and `flotilla list-units` as the floor.
import { execFile } from "node:child_process";
import { copyFileSync, cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { TestNetwork } from "@flotilla/test-support";
import { FLOTILLA, REPOSITORY } from "../cluster/executables.js";
import { IsolatedMachine } from "../demo/isolated-machine.js";

const SERVICES = 20;
const ROUNDS = Number(process.env["ROUNDS"] ?? 11);

/** Each service has a secret and an uploaded directory, and depends on an earlier one. */
function composeFile(): string {
  const services = Array.from({ length: SERVICES }, (_, i) => {
    const own = i === 0 ? { build: "." } : { depends_on: [`s${Math.floor((i - 1) / 4)}`] };
    const common = { image: "localhost/bench", secrets: ["token"], volumes: ["./web:/www:ro"] };
    return [
      `s${i}`,
      { ...common, ...own, working_dir: "/srv/web", healthcheck: { interval: "30s" } },
    ];
  });
  const secrets = { token: { file: "Dockerfile" } };
  return JSON.stringify({ name: "bench", services: Object.fromEntries(services), secrets });
}

const directory = mkdtempSync(join(tmpdir(), "flotilla-bench-"));
const cwd = join(directory, "app");
const machine = new IsolatedMachine(directory, "n1");
const network = await TestNetwork.create();

async function timed(...args: string[]): Promise<{ ms: number; stdout: string }> {
  const env = { ...process.env, FLOTILLA_ENDPOINT: machine.socket };
  const start = performance.now();
  const { stdout } = await promisify(execFile)(process.execPath, [FLOTILLA, ...args], { cwd, env });
  return { ms: performance.now() - start, stdout };
}

function report(name: string, times: number[]): void {
  const sorted = times.sort((a, b) => a - b).map(Math.round);
  const range = `${sorted[0]} to ${sorted.at(-1)}`;
  console.log(`${name.padEnd(32)} median ${sorted[sorted.length >> 1]} ms (${range})`);
}

try {
  cpSync(join(REPOSITORY, "examples/compose"), cwd, { recursive: true });
  copyFileSync("/bin/busybox", join(cwd, "busybox"));
  writeFileSync(join(cwd, "compose.yaml"), composeFile());
  await machine.powerOn(await network.addHost("n1"), ["init", "--machine-ttl=30"]);
  await machine.ready();
  report("first up, with the build", [(await timed("compose", "up")).ms]);
  const unchanged: number[] = [];
  const floor: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const { ms, stdout } = await timed("compose", "up");
    if (!stdout.includes("is up to date")) throw new Error(`up changed something:\n${stdout}`);
    unchanged.push(ms);
    floor.push((await timed("list-units")).ms);
  }
  report(`unchanged up, ${SERVICES} services`, unchanged);
  report("list-units", floor);
} finally {
  await machine.powerOff();
  await network[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
}

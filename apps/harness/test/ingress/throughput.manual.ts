import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { INGRESS_UNIT } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { cpuSeconds } from "../../src/bench/cpu.js";
import { findRelease } from "../../src/bench/release.js";
import { median, RELEASE } from "../../src/bench/table.js";
import { freePorts, RealProcess } from "../../src/index.js";
import { Site } from "../membership/machines.js";
import { run } from "../run.js";
import { untilFinished } from "../support.js";
import { installedProxies, nginxArguments } from "./other-proxies.js";
import { canRunIngress, isInstalled } from "./pebble.js";
import { served } from "./requests.js";

const ROUNDS = Number(process.env.ROUNDS ?? 9);
/** As many routes as the home server of `bench:docker` has. The requests go to the middle one. */
const HOSTS = Array.from({ length: 13 }, (_, i) => `site${i + 10}.test`);
const TARGET = `http://${HOSTS[6]}/shop/articles/4711/reviews?page=2&order=newest`;
/** The table gives each proxy's CPU time as a multiple of theirs. */
const BASELINES = ["Traefik without a log", "Traefik"];

interface Contender {
  readonly name: string;
  readonly port: number;
  readonly pid: number;
}

/** Starts a program in a directory of its own, and returns its process ID. */
function start(site: Site, command: string, configure: (directory: string) => string[]): number {
  const directory = mkdtempSync(join(site.root, "proxy-"));
  const log = join(directory, "output.log");
  const args = configure(directory);
  const started = new RealProcess({ command, args, log, env: { HOME: directory } });
  untilFinished({ [Symbol.asyncDispose]: async () => void (await started.kill()) });
  return started.pid;
}

/** Starts a cluster of one machine whose routes all lead to a port. */
async function startIngress(site: Site, name: string, backend: number, { bin, settings } = {}) {
  const [port, https] = await freePorts(2);
  const listen = [`--ingress-http=127.0.0.1:${port}`, `--ingress-https=127.0.0.1:${https}`];
  const { flags } = await site.local("n1", ...listen);
  const machine = site.add("n1", { bin, flags: flags.slice(1) });
  await machine.init();
  if (settings) await machine.api.ingress.setSettings(settings);
  const routes = HOSTS.map((host) => `Ingress=${host} ${backend} tls=off\n`).join("");
  const content = `[Service]\nExecStart=/bin/sleep 1000\n[X-Flotilla]\n${routes}`;
  await machine.api.put("web.service", { content, desired: "launched" });
  return { name, port, pid: (await machine.pidsOf(INGRESS_UNIT, 1))[machine.id] };
}

/** Sends requests over 16 connections for two seconds. */
async function measure({ port, pid }: Contender) {
  await served({ ip: "127.0.0.1", http: port }, TARGET);
  const before = cpuSeconds([pid]);
  const load = ["--h1", "-c16", "-D2", `--connect-to=127.0.0.1:${port}`];
  const { stdout } = await run("h2load", [...load, TARGET]);
  expect(stdout).toMatch(/ 0 failed.* 0 3xx, 0 4xx, 0 5xx/s);
  const requests = Number(/(\d+) succeeded/.exec(stdout)[1]);
  return {
    perSecond: Number(/([\d.]+) req\/s/.exec(stdout)[1]),
    cpuMicros: ((cpuSeconds([pid]) - before) * 1e6) / requests,
  };
}

function summary(values: number[]): string {
  const [middle, least, most] = [median(values), Math.min(...values), Math.max(...values)];
  return `${middle.toFixed(0)} (${least.toFixed(0)} to ${most.toFixed(0)})`;
}

// `npm run bench:ingress` runs it, with the Caddy on PATH. On a busy host, CPU time varies less than the rate.
it.runIf(canRunIngress && isInstalled("nginx"))(
  "prints the cost of a request through ingress, through RELEASE and through other proxies",
  { timeout: 900_000 },
  async () => {
    const site = untilFinished(new Site());
    const [backend] = await freePorts(1);
    const answer = `access_log off; server { listen 127.0.0.1:${backend}; return 200 "hello\\n"; }`;
    start(site, "nginx", (directory) => nginxArguments(directory, answer));

    const bin = RELEASE && join(await findRelease(RELEASE), "bin");
    const contenders: Contender[] = await Promise.all([
      startIngress(site, "ingress", backend),
      startIngress(site, "ingress without a log", backend, { settings: { accessLog: false } }),
      ...(bin ? [startIngress(site, RELEASE, backend, { bin })] : []),
    ]);
    for (const { name, program, configure } of installedProxies()) {
      const [port] = await freePorts(1);
      const setting = { port, hosts: HOSTS, backend: `127.0.0.1:${backend}` };
      const pid = start(site, program, (directory) => configure({ ...setting, directory }));
      contenders.push({ name, port, pid });
    }

    const samples = new Map(contenders.map(({ name }) => [name, []]));
    for (let round = 0; round < ROUNDS; round++) {
      for (const contender of contenders)
        samples.get(contender.name).push(await measure(contender));
    }

    const valuesOf = (name, figure) => samples.get(name).map((sample) => sample[figure]);
    const cpuOf = (name) => median(valuesOf(name, "cpuMicros"));
    const table = {};
    for (const { name } of contenders) {
      table[name] = {
        "requests/s": summary(valuesOf(name, "perSecond")),
        "CPU µs/request": summary(valuesOf(name, "cpuMicros")),
      };
      for (const baseline of BASELINES.filter((one) => samples.has(one))) {
        table[name][`CPU / ${baseline}`] = (cpuOf(name) / cpuOf(baseline)).toFixed(2);
      }
    }
    console.log(`Caddy ${(await run("caddy", ["version"])).stdout.trim()}`);
    console.table(table);
  },
);

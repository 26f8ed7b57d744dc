import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { INGRESS_UNIT } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { findRelease } from "../../src/bench/release.js";
import { RELEASE } from "../../src/bench/table.js";
import { freePorts, RealProcess } from "../../src/index.js";
import { Site } from "../membership/machines.js";
import { run } from "../run.js";
import { untilFinished } from "../support.js";
import { canRunIngress } from "./pebble.js";
import { served } from "./requests.js";

const ROUNDS = 9;

/** Returns the CPU time of a process in microseconds. */
function cpuOf(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
  return (Number(fields[11]) + Number(fields[12])) * 10_000;
}

// `npm run bench:ingress` runs it. On a busy host, Caddy's CPU time varies less than the rate.
it.runIf(canRunIngress)(
  "prints the throughput of ingress, of RELEASE, and of a Caddy with a fixed backend",
  { timeout: 480_000 },
  async () => {
    const site = untilFinished(new Site());
    const start = (command: string, ...args: string[]): RealProcess => {
      const started = new RealProcess({
        command,
        args,
        log: join(site.root, `${args.length}.log`),
      });
      untilFinished({ [Symbol.asyncDispose]: async () => void (await started.kill()) });
      return started;
    };
    const [plain, backend] = await freePorts(2);
    start(process.execPath, `${import.meta.dirname}/backend.mjs`, `${backend}`, "v1");

    const ingress = async (name: string, { bin, settings } = {}) => {
      const [port, https] = await freePorts(2);
      const listen = [`--ingress-http=127.0.0.1:${port}`, `--ingress-https=127.0.0.1:${https}`];
      const { flags } = await site.local("n1", ...listen);
      const machine = site.add("n1", { bin, flags: flags.slice(1) });
      await machine.init();
      if (settings) await machine.api.ingress.setSettings(settings);
      const content = `[Service]\nExecStart=/bin/sleep 1000\n[X-Flotilla]\nIngress=bench.test ${backend} tls=off\n`;
      await machine.api.put("web.service", { content, desired: "launched" });
      return { name, port, pid: (await machine.pidsOf(INGRESS_UNIT, 1))[machine.id] };
    };
    const config = join(site.root, "Caddyfile");
    const block = `:${plain} {\nbind 127.0.0.1\nreverse_proxy 127.0.0.1:${backend}\n}`;
    writeFileSync(config, `{\nadmin off\nauto_https off\n}\n${block}\n`);
    const peer = start("env", `HOME=${site.root}`, "caddy", "run", "--config", config);
    const bin = RELEASE && join(await findRelease(RELEASE), "bin");
    const proxies = await Promise.all([
      ingress("ingress"),
      ingress("ingress without a log", { settings: { accessLog: false } }),
      ...(bin ? [ingress(RELEASE, { bin })] : []),
      { name: "caddy", port: plain, pid: peer.pid },
    ]);

    const results = {};
    for (let round = 0; round < ROUNDS; round++) {
      for (const { name, port, pid } of proxies) {
        await served({ ip: "127.0.0.1", http: port }, "http://bench.test");
        const before = cpuOf(pid);
        const load = ["--h1", "-c16", "-D2", `--connect-to=127.0.0.1:${port}`];
        const { stdout } = await run("h2load", [...load, "http://bench.test/"]);
        expect(stdout).toMatch(/ 0 failed.* 0 3xx, 0 4xx, 0 5xx/s);
        const requests = Number(/(\d+) succeeded/.exec(stdout)[1]);
        results[name] ??= { "requests/s": [], "CPU µs/request": [] };
        results[name]["requests/s"].push(Math.round(Number(/([\d.]+) req\/s/.exec(stdout)[1])));
        results[name]["CPU µs/request"].push(Math.round((cpuOf(pid) - before) / requests));
      }
    }
    const median = (values: number[]) => values.sort((a, b) => a - b)[(ROUNDS - 1) / 2];
    for (const row of Object.values(results)) {
      for (const [key, all] of Object.entries(row))
        row[key] = `${median(all)} (${all[0]} to ${all.at(-1)})`;
    }
    console.table(results);
  },
);

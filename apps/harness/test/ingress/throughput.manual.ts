import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { FlotillaCluster, freePorts, RealProcess } from "../../src/index.js";
import { run } from "../run.js";
import { LONG_LEASES, temporaryDirectory, untilFinished } from "../support.js";
import { canRunIngress } from "./pebble.js";
import { served } from "./requests.js";

const ROUNDS = 3;

// `npm run bench:ingress` runs it.
it.runIf(canRunIngress)(
  "prints the requests per second of ingress and of a Caddy with a fixed backend",
  async () => {
    const directory = temporaryDirectory();
    const [http, https, plain, backend] = await freePorts(4);
    const listen = [`--ingress-http=127.0.0.1:${http}`, `--ingress-https=127.0.0.1:${https}`];
    const flags = [LONG_LEASES, ...listen];
    const cluster = untilFinished(await FlotillaCluster.start({ directory, members: 1, flags }));
    const content = `[Service]
ExecStart=${process.execPath} ${import.meta.dirname}/backend.mjs ${backend} v1
[X-Flotilla]
Ingress=bench.test ${backend} tls=off
`;
    await cluster.other().api.put("web.service", { content, desired: "launched" });

    const config = join(directory, "Caddyfile");
    const site = `:${plain} {\nbind 127.0.0.1\nreverse_proxy 127.0.0.1:${backend}\n}`;
    writeFileSync(config, `{\nadmin off\nauto_https off\n}\n${site}\n`);
    const args = [`HOME=${directory}`, "caddy", "run", "--config", config];
    const peer = new RealProcess({ command: "env", args, log: join(directory, "caddy.log") });
    untilFinished({ [Symbol.asyncDispose]: async () => void (await peer.kill()) });

    const rates = { ingress: [], caddy: [] };
    for (let round = 0; round < ROUNDS; round++) {
      for (const [name, port] of Object.entries({ ingress: http, caddy: plain })) {
        await served({ ip: "127.0.0.1", http: port }, "http://bench.test");
        const load = [
          "--h1",
          "-c16",
          "-D2",
          `--connect-to=127.0.0.1:${port}`,
          "http://bench.test/",
        ];
        const { stdout } = await run("h2load", load);
        expect(stdout).toMatch(/ 0 failed.* 0 3xx, 0 4xx, 0 5xx/s);
        rates[name].push(Math.round(Number(/([\d.]+) req\/s/.exec(stdout)[1])));
      }
    }
    console.table(rates);
  },
);

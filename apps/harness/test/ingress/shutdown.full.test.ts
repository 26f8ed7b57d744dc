import { once } from "node:events";
import { createServer } from "node:http";
import { expect, it, onTestFinished } from "vitest";
import { freePorts, waitFor } from "../../src/index.js";
import { Site } from "../membership/machines.js";
import { untilFinished } from "../support.js";
import { canRunIngress } from "./pebble.js";
import { request, served } from "./requests.js";

it.runIf(canRunIngress)(
  "refuses new connections in a shutdown, and finishes its requests",
  async () => {
    const [http, https, port] = await freePorts(3);
    const proxy = { ip: "127.0.0.1", http, https };
    // Like a backend on another machine, it outlives the shutdown.
    const backend = createServer(({ url }, response) => url === "/slow" || response.end());
    backend.listen(port, proxy.ip);
    onTestFinished(() => void backend.close());

    const listen = [`--ingress-http=${proxy.ip}:${http}`, `--ingress-https=${proxy.ip}:${https}`];
    const machine = await untilFinished(new Site()).local("n1", ...listen);
    await machine.init();
    const content = `[Service]\nExecStart=/bin/sleep 1000\n[X-Flotilla]\nIngress=shop.test ${port} tls=off\n`;
    await machine.api.put("web.service", { content, desired: "launched" });
    await served(proxy, "http://shop.test");

    const slow = request(proxy, "http://shop.test/slow", { body: "order" }).catch(String);
    const [, response] = await once(backend, "request");
    const stopped = machine.stop();
    await waitFor("a refusal", async () => {
      const { code } = await request(proxy, "http://other.test").catch((error) => error);
      return code === "ECONNREFUSED";
    });
    // This outlasts the stop timeout of Caddy's unit.
    setTimeout(() => response.end("done"), 6_000);
    expect(await slow).toMatchObject({ status: 200, text: "done" });
    await stopped;
  },
);

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { Connection, readText } from "@flotilla/client/internal";
import { RealProcess } from "../../src/index.js";
import type { NetworkCluster } from "../network/cluster.js";

const RELAY = `
const [path, url] = process.argv.slice(1), net = require("node:net");
net.createServer((near) => {
  const far = net.connect(new URL(url).port, new URL(url).hostname);
  for (const one of [near, far]) one.on("error", () => [near, far].forEach((s) => s.destroy()));
  near.pipe(far).pipe(near);
}).listen(path);`;

/** Lets the test's process call the first machine's API with tokens, which its unix socket ignores. */
export function tokenRelay(cluster: NetworkCluster) {
  const [{ addresses, tls, ip }] = cluster.machines;
  const path = join(cluster.root, "relay.sock");
  const [command, ...args] = [...cluster.client.enter, process.execPath, "-e", RELAY];
  const log = join(cluster.root, "relay.log");
  const relay = new RealProcess({ command, args: [...args, path, addresses.api], log });
  return {
    close: () => relay.kill(),
    as(token: string) {
      const options = {
        token,
        endpoints: [addresses.api],
        tls: { ca: readFileSync(tls.caFile) },
        reach: async ({ text }) => ({ type: "unix", path, tlsHost: ip, text }) as const,
        timeoutMs: 120_000,
      };
      const connection = new Connection(options);
      return {
        api: createClient(options),
        /** Returns the whole answer as text, also that of a refusal. */
        get: (path: string): Promise<string> =>
          connection.open({ method: "GET", path }).then(readText, (error) => {
            if (error.status === undefined) throw error;
            return JSON.stringify([error.message, error.hint, error.details]);
          }),
      };
    },
  };
}

import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { canRunIngress, startPebble } from "./pebble.js";

const HOST = "shop.example.com";

const web = (network: string, port: number, rule: string) => `[Container]
Image=${BUSYBOX}
Network=${network}
StopSignal=KILL
Exec=sh -c "mkdir -p /www && echo %n > /www/index.html && exec httpd -f -p ${port} -h /www"
[X-Health]
ReadyTCP=${port}
[X-Flotilla]
Ingress=${rule}
[X-Fleet]
Conflicts=%p@*
`;

// `npm run ingress` runs it: the renewal alone takes 40 s.
it.runIf(canRunNetworkCluster && canRunIngress)(
  "serves containers on three machines, renews the certificate, and survives the leader's power loss",
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ flags: ["--machine-ttl=10"] }));
    const { root, client, api, machines } = cluster;
    const leader = await waitFor("a leader", async () => {
      const { engine } = await api.cluster();
      return machines.find(({ id }) => id === engine);
    });
    const [survivor] = machines.filter((machine) => machine !== leader);
    const pebble = untilFinished(
      await startPebble({ root, host: client, resolveTo: survivor.ip, validitySeconds: 60 }),
    );
    await Promise.all([
      cluster.ok(...pebble.acmeArguments, "--email", "ops@example.com"),
      cluster.loadBusybox(),
    ]);
    const bridged = web("shop", 8080, `${HOST} 8080`);
    for (const i of [1, 2, 3]) {
      await api.put(`web@${i}.service`, { content: bridged, desired: "launched" });
    }
    const onHost = web("host", 8081, `${HOST}/host 8081 strip=yes`);
    await api.put("host@1.service", { content: onHost, desired: "launched" });

    /** The bodies of `count` requests, or undefined if one fails. */
    const get = async ({ ip }, path = "/", count = 1) => {
      const { code, stdout } = await cluster.onClient(
        ...["curl", "-sf", "--fail-early", "-m", "20", "--cacert", pebble.rootFile],
        ...["--resolve", `${HOST}:443:${ip}`, `https://${HOST}${path}?[1-${count}]`],
      );
      return code === 0 ? stdout.trim().split("\n") : undefined;
    };
    for (const machine of machines) {
      await waitFor("all instances", async () => new Set(await get(machine, "/", 20)).size === 3);
      expect(await waitFor("the host network", () => get(machine, "/host/"))).toEqual([
        "host@1.service",
      ]);
    }
    const expiry = async () => (await survivor.api.ingress.info()).routes[0].certificate.expiresAt;
    const first = await expiry();

    // These requests start before any machine has noticed the loss.
    await leader.powerOff();
    const answers = await get(survivor, "/", 30);
    expect(answers).toHaveLength(30);
    expect(new Set(answers).size).toBe(2);

    await waitFor("the new leader to renew", async () => (await expiry()) > first);
    await waitFor("an answer", () => get(survivor));
  },
);

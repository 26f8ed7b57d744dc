// flotillad's part in forwarding. The tests of @flotilla/network have the kinds of gateways.
import { join } from "node:path";
import { dockerUnavailable, PATIENCE, waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { startDockerd } from "../../../src/comparison/both-engines.js";
import { canRunNetworkCluster } from "../cluster.js";
import { PRIVATE, PROBE, PUBLIC } from "./plan.js";
import { FLOTILLA, startSite } from "./site.js";

const SETTINGS = "/proc/sys/net/ipv4";

it.skipIf(dockerUnavailable() || !canRunNetworkCluster)(
  "forwards for its containers, and for a gateway or a Docker that comes later",
  async () => {
    await using site = await startSite(FLOTILLA);
    const { directory, server, outer, docker, ask } = site;
    const sh = (script) => server.run(["sh", "-ec", script], directory);
    const answers = (target, name) =>
      waitFor(
        `${name} to answer at ${target}`,
        async () => (await ask(outer, `from tcp/${target}\n`)) === `from ${name}\n`,
      );
    const routed = `${PRIVATE.neighbour}/80`;
    async function expectOnlyContainers() {
      await answers(`${PUBLIC.server}/8001`, "web");
      expect(await ask(outer, `from tcp/${routed}\n`)).toBe("from nobody\n");
    }

    await docker("compose", "up", "-d", "web");
    await expectOnlyContainers();

    await sh(`echo 1 >${SETTINGS}/ip_forward`);
    await answers(routed, "private-neighbour");
    await sh(`echo 0 >${SETTINGS}/ip_forward`);
    await expectOnlyContainers();

    await server.stopDaemon();
    expect(await sh(`sort -u ${SETTINGS}/conf/*/forwarding`)).toBe("0\n");
    await FLOTILLA.resume(server);
    await expectOnlyContainers();

    await startDockerd(server);
    await waitFor("dockerd", () => sh("docker version"), { intervalMs: 1_000 });
    await sh(`docker build -t localhost/probe ${join(directory, "probe")}
      docker run -d -p 8100:80 localhost/probe ${PROBE.join(" ")} serve docker tcp/0.0.0.0/80`);
    await answers(`${PUBLIC.server}/8100`, "docker");
    await expectOnlyContainers();
  },
  300_000 * PATIENCE,
);

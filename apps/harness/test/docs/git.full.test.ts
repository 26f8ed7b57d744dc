// Follows the guide "Deploy from Git". A server of the test stands in for GitHub, and busybox for nginx.
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { canServeGit, Forge, settled } from "../git/servers.js";
import { grant } from "../git/site.js";
import { canRunIngress } from "../ingress/pebble.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { linePattern, readPage, stepsOf } from "./steps.js";

const [compose, ...commands] = stepsOf(readPage("docs/applications/git.md"));

function served(text: string): Record<string, string> {
  const command = `[sh, -c, "mkdir /www; echo ${text} >/www/index.html; exec httpd -f -h /www"]`;
  const standIn = `image: ${BUSYBOX}\n    command: ${command}\n    stop_signal: SIGKILL`;
  return { [compose.file]: compose.text.replace(/image: nginx.*/, standIn) };
}

it.runIf(canRunNetworkCluster && canRunIngress && canServeGit)(
  "three commands make a private repository's pushes serve",
  { timeout: 600_000 },
  async () => {
    expect(commands).toHaveLength(3);
    const cluster = untilFinished(await startNetworkCluster({ machines: 1 }));
    const [server] = cluster.machines;
    await cluster.loadBusybox();
    await grant(cluster, "shop");
    const forge = untilFinished(await Forge.start(cluster.root, cluster.client));
    const repository = forge.repository("shop");
    repository.push(served("first"), "Add the shop");

    const localize = (text: string) =>
      text.replace("git@github.com:example/shop.git", repository.sshUrl);
    for (const { command, output } of commands) {
      const printed = await server.ok(...localize(command).split(" ").slice(1));
      for (const line of output) expect(printed).toMatch(linePattern(localize(line)));
      const key = /^ssh-ed25519 .*/m.exec(printed)?.[0];
      if (key !== undefined) forge.authorize(key);
    }

    const resolve = ["--noproxy", "*", "--resolve", `shop.example.com:443:${server.ip}`];
    const serves = (text: string) =>
      waitFor(`the page ${text}`, async () => {
        const page = await cluster.onClient("curl", "-sk", ...resolve, "https://shop.example.com/");
        return page.stdout === `${text}\n`;
      });
    await serves("first");
    await settled(server.api, "shop", repository.push(served("second")));
    await serves("second");
  },
);

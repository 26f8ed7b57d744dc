// Following continues after the loss of the leader, and after a restore of the cluster.
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { canBackUp, passwordFile } from "../backups/support.js";
import { script } from "../compose/test-project.js";
import { writeFiles } from "../images/support.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { untilFinished } from "../support.js";
import { hinted } from "./commands.js";
import { canServeGit, Forge, settled } from "./servers.js";
import { grant } from "./site.js";

const FLAGS = ["--ingress=false"];

const app = (version: number, more = {}) => ({
  "compose.yaml": {
    services: {
      web: script("exec sleep 9999", {
        environment: { VERSION: `${version}`, KEY: `\${KEY}` },
        deploy: { update_config: { monitor: "0s" } },
        ...more,
      }),
    },
    volumes: { data: {} },
  },
});

/** Makes the project shop follow a private repository over SSH, with a variable. */
async function followPrivately(cluster, files: object) {
  await cluster.loadBusybox();
  const forge = untilFinished(await Forge.start(cluster.root, cluster.client));
  const repository = forge.repository("shop");
  repository.push(files);
  await grant(cluster, "shop");
  const variables = join(writeFiles(cluster.root, { env: "KEY=hunter2\n" }), "env");
  const options = ["--interval=5s", "--env-file", variables];
  const printed = await cluster.ok("git", "follow", "shop", repository.sshUrl, ...options);
  forge.authorize(/^ssh-ed25519 .*/m.exec(printed)[0]);
  await cluster.ok("git", "check", "shop");
  return repository;
}

it.runIf(canRunNetworkCluster && canServeGit)(
  "the next leader finishes the commit that a lost one was deploying, and deploys the one after",
  { timeout: 600_000 },
  async () => {
    const flags = [...FLAGS, "--machine-ttl=10"];
    const cluster = untilFinished(await startNetworkCluster({ machines: 3, flags }));
    const repository = await followPrivately(cluster, app(1));
    const { engine } = await cluster.api.cluster();
    const leader = cluster.machines.find(({ id }) => id === engine);
    const other = cluster.machines.find((machine) => machine !== leader);

    // The new version becomes healthy only once the test lets it.
    const gated = {
      healthcheck: { test: "test -e /go", start_period: "5m", start_interval: "200ms" },
    };
    const second = repository.push(app(2, gated));
    await waitFor("the deployment", async () => {
      const { phase, services } = (await other.api.deployments.list("shop")).at(-1);
      return phase === "running" && services.length > 0;
    });
    await leader.powerOff();

    const result = await waitFor(
      "the commit",
      async () => {
        await untilRunIn(other.api, "shop-web@1", "touch /go");
        const followed = await other.api.git.get("shop").catch(() => undefined);
        return followed && !["pending", "deploying"].includes(followed.state) && followed;
      },
      { timeoutMs: 240_000 },
    );
    expect(result).toMatchObject({ state: "current", deployed: { id: second } });

    await settled(other.api, "shop", repository.push(app(3)));
    expect(await other.ok("git", "ls")).toMatch(/^shop\s+current\s/m);
    expect(await untilRunIn(other.api, "shop-web@1", "echo $VERSION $KEY")).toBe("3 hunter2\n");
  },
);

it.runIf(canBackUp && canServeGit)(
  "a restored cluster deploys nothing until it is resumed, and has its key and variables",
  { timeout: 600_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ machines: 1, flags: FLAGS }));
    const withData = { volumes: ["data:/data"] };
    const repository = await followPrivately(cluster, app(1, withData));
    await untilRunIn(cluster.api, "shop-web@1", "echo rows >/data/rows");
    const backups = [join(cluster.root, "backups"), "--password-file", passwordFile(cluster)];
    await cluster.ok("backup", "configure", ...backups, "--schedule=2099-01-01");
    await cluster.ok("backup", "run");
    await cluster.powerOff();

    const commit = repository.push(app(2, withData));
    const restored = await cluster.addMachine("n2", FLAGS);
    await restored.init("--restore-from", ...backups);
    const read = () =>
      untilRunIn(restored.api, "shop-web@1", "echo $VERSION $KEY $(cat /data/rows)");
    expect(await read()).toBe("1 hunter2 rows\n");
    expect(await restored.ok("git", "status", "shop")).toMatch(/^State: +paused\n.*restored/m);

    const { stdout } = await restored.flotilla("doctor");
    expect(await restored.ok(...hinted(stdout, "git resume"))).toContain(commit.slice(0, 12));
    expect(await read()).toBe("2 hunter2 rows\n");
  },
);

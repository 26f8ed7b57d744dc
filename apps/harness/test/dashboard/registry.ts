// An image registry on the loopback address of a cluster's first machine.
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { RealProcess } from "../../src/index.js";
import { loadBusybox, MANIFEST } from "../images/assemble.js";
import { writeFiles } from "../images/support.js";
import { type NetworkCluster, runOn } from "../network/cluster.js";

export const REGISTRY = "localhost:5000";

function curl({ machines: [{ host }] }: NetworkCluster, ...args: string[]) {
  return runOn(host, "curl", "-fsSm30", "--noproxy", "*", ...args);
}

export async function startRegistry(cluster: NetworkCluster): Promise<RealProcess> {
  const storage = { filesystem: { rootdirectory: writeFiles(cluster.root, {}) } };
  const settings = JSON.stringify({ version: "0.1", storage, http: { addr: REGISTRY } });
  const file = join(writeFiles(cluster.root, { "registry.yml": settings }), "registry.yml");
  const [command, ...enter] = cluster.machines[0].host.enter;
  const args = [...enter, "docker-registry", "serve", file];
  const registry = new RealProcess({ command, args, log: join(cluster.root, "registry.log") });
  await waitFor("the registry", async () => (await curl(cluster, `${REGISTRY}/v2/`)).code === 0);
  return registry;
}

/** Points a tag at a new image. It does so in the registry only, as a publisher does. */
export async function publish(cluster: NetworkCluster, image: string, version: number) {
  const [name, tag] = image.slice(REGISTRY.length + 1).split(":");
  const own = `${image}.${version}`;
  await loadBusybox(cluster.api, own, {
    Env: ["PATH=/bin", `VERSION=${version}`],
    Labels: { "org.opencontainers.image.version": `1.${version}.0`, name },
  });
  await cluster.ok("image", "push", own);

  const url = `${REGISTRY}/v2/${name}/manifests/${tag}`;
  const { stdout } = await curl(cluster, "-H", `Accept: ${MANIFEST}`, `${url}.${version}`);
  await curl(cluster, "-XPUT", "-H", `Content-Type: ${MANIFEST}`, "--data-binary", stdout, url);
  await cluster.ok("image", "rm", own);
}

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  assembleDebianRoot,
  hasDebianApplication,
} from "../../../../packages/container/test/debian-roots.js";
import { loadImage } from "../images/assemble.js";
import type { NetworkCluster } from "../network/cluster.js";

export const hasServers = hasDebianApplication("postgres") && hasDebianApplication("redis");
if (!hasServers) console.warn("skipped: needs postgresql and redis-server");

/** Loads the shop's base images, localhost/postgres and localhost/redis, made of Debian's packages. */
export async function loadBases(cluster: NetworkCluster): Promise<void> {
  // Assembling an image blocks this process, which would let the other one's request time out.
  await loadBase(cluster, "postgres");
  await loadBase(cluster, "redis");
}

/** Loads one of them. */
export function loadBase(cluster: NetworkCluster, name: "postgres" | "redis"): Promise<void> {
  return loadImage(cluster.api, `localhost/${name}`, async (root) => {
    const { Env, WorkingDir, StopSignal, Entrypoint } = await assembleDebianRoot(name, root);
    return { Env, WorkingDir, StopSignal, Entrypoint };
  });
}

/** Writes a build context that gives the same image. */
export async function writeBaseContext(context: string, name: "postgres" | "redis"): Promise<void> {
  mkdirSync(context, { recursive: true });
  const config = await assembleDebianRoot(name, join(context, "root"));
  const lines = [
    ...["FROM scratch", "COPY root /", `ENV ${config.Env.join(" ")}`],
    ...[`WORKDIR ${config.WorkingDir}`, `STOPSIGNAL ${config.StopSignal}`],
    `ENTRYPOINT ${JSON.stringify(config.Entrypoint)}`,
  ];
  writeFileSync(join(context, "Dockerfile"), lines.join("\n"));
}

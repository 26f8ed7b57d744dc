import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  assembleDebianRoot,
  hasDebianApplication,
} from "../../../../packages/container/test/debian-roots.js";
import type { NetworkCluster } from "../network/cluster.js";

export const hasServers = hasDebianApplication("postgres") && hasDebianApplication("redis");
if (!hasServers) console.warn("skipped: needs postgresql and redis-server");

/** Builds the shop's base images, localhost/postgres and localhost/redis, from Debian's packages. */
export async function buildBases(cluster: NetworkCluster): Promise<void> {
  await Promise.all([buildBase(cluster, "postgres"), buildBase(cluster, "redis")]);
}

/** Builds one of them. */
export async function buildBase(
  cluster: NetworkCluster,
  name: "postgres" | "redis",
): Promise<void> {
  const context = mkdtempSync(join(cluster.root, `${name}-`));
  await writeBaseContext(context, name);
  await cluster.ok("image", "build", "-t", `localhost/${name}`, context);
}

/** Writes the build context of one of them. */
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

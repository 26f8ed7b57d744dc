// A small web site as a followed project.
import { chmodSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { GitFollow } from "@flotilla/client";
import { expect } from "vitest";
import { updatedWhen } from "../compose/project.js";
import { BUSYBOX, type NetworkCluster } from "../network/cluster.js";
import type { Forge } from "./servers.js";

/** A service that serves /www. It is healthy unless its page says `broken`. */
export const web = (more: object = {}) => ({
  image: BUSYBOX,
  command: ["sh", "-c", "! grep -q broken /www/index.html && exec httpd -f -p 80 -h /www"],
  stop_signal: "SIGKILL",
  ...updatedWhen("wget -q -O /dev/null http://127.0.0.1/"),
  ...more,
});

/** Creates a project that may use {@link BUSYBOX}, and publish a port. */
export async function grant(cluster: NetworkCluster, project: string, port?: number) {
  await cluster.api.projects.create(project);
  const grant = { images: ["localhost/busybox"], ports: port ? [`${port}`] : [] };
  await cluster.api.projects.changeGrants(project, { grant });
}

/** Returns a page of the first machine, as a client gets it. */
export async function page(cluster: NetworkCluster, port: number, path = ""): Promise<string> {
  const url = `http://${cluster.machines[0].ip}:${port}/${path}`;
  return (await cluster.onClient("curl", "-sS", "--retry", "5", "--retry-all-errors", url)).stdout;
}

/** Lists a project's findings about Git. */
export async function findingsOf(cluster: NetworkCluster, project: string) {
  const { findings } = await cluster.api.doctor();
  return findings.filter(
    ({ code, where }) => code?.startsWith("git-") && where === `project ${project}`,
  );
}

/** Checks the state of a followed project. A failure shows its obstacle. */
export function expectFollow(follow: GitFollow, expected: object): void {
  expect(follow, JSON.stringify(follow.obstacle)).toMatchObject(expected);
}

/** Makes the forge's certificate one among the system's, in the first machine's own mounts. */
export async function trustOnMachine(cluster: NetworkCluster, forge: Forge): Promise<void> {
  const [system, bundle] = ["/etc/ssl/certs", "ca-certificates.crt"];
  const own = mkdtempSync(join(cluster.root, "certs-"));
  chmodSync(own, 0o755);
  writeFileSync(join(own, bundle), readFileSync(join(system, bundle)) + forge.ca);
  expect(await cluster.machines[0].exec("mount", "--bind", own, system)).toMatchObject({ code: 0 });
}

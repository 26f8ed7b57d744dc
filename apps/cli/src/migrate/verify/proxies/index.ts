// Finds the sites that users have entered in their proxies. It only reads the files of running processes.
import type { ServerProcess } from "../processes.js";
import { distinctSites, type Site } from "../sites.js";
import { caddySites } from "./caddy.js";
import { nginxSites } from "./nginx.js";
import { RunningProxy } from "./running-proxy.js";
import { traefikSites } from "./traefik.js";

const READERS = new Map<string, (proxy: RunningProxy) => Promise<Site[]>>([
  ["caddy", caddySites],
  ["nginx", nginxSites],
  ["openresty", nginxSites],
  ["traefik", traefikSites],
]);

/** The sites of one proxy that are compared. */
const SITES_MAX = 500;

/** Selects the main processes of known proxies. Their workers have the same files. */
export function proxiesAmong(processes: readonly ServerProcess[]): ServerProcess[] {
  const all = processes.filter(({ name }) => READERS.has(name));
  return all.filter(({ parent }) => !all.some(({ pid }) => pid === parent));
}

/** Returns the sites of a process that {@link proxiesAmong} has selected. */
export async function configuredSites({ pid, name }: ServerProcess): Promise<Site[]> {
  const sites = (await READERS.get(name)?.(await RunningProxy.of(pid))) ?? [];
  // Wildcards, patterns and placeholders name nothing that could be asked.
  const plain = sites.filter(
    ({ host, path }) =>
      (host === undefined || /^\w[\w.-]*$/.test(host)) && /^\/[\w./~-]*$/.test(path),
  );
  return distinctSites(plain).slice(0, SITES_MAX);
}

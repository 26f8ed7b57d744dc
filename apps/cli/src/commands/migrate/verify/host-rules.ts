import type { ProcessConfig } from "../docker/types.js";

/** A site that a proxy routes to a container. */
export interface HostRule {
  readonly host: string;
  readonly path: string;
}

/** Reads the sites that a container declares for Traefik, caddy-docker-proxy or nginx-proxy. */
export function hostRulesOf({ Labels, Env }: ProcessConfig): HostRule[] {
  const rules = Object.entries(Labels ?? {}).flatMap(([label, value]) => {
    if (/^traefik\.http\.routers\..+\.rule$/i.test(label)) return traefikRules(value);
    return /^caddy(?:_\d+)?$/.test(label) ? listedSites(value) : [];
  });
  const virtualHosts = (Env ?? []).flatMap((entry) => /^VIRTUAL_HOST=(.*)/.exec(entry)?.[1] ?? []);
  // Wildcards and patterns name no site that could be asked.
  return [...rules, ...virtualHosts.flatMap(listedSites)].filter(({ host }) =>
    /^\w[\w.-]*$/.test(host),
  );
}

function traefikRules(rule: string): HostRule[] {
  const [, path = "/"] = /(?<!!)PathPrefix\([`"](\/[\w./-]*)[`"]/.exec(rule) ?? [];
  const lists = [...rule.matchAll(/\bHost\(([^)]*)\)/g)].map(([, list = ""]) => list);
  return lists.flatMap((list) => list.split(/[\s,`"]+/)).map((host) => ({ host, path }));
}

function listedSites(list: string): HostRule[] {
  const hosts = list.split(/[\s,]+/).map((site) => site.replaceAll(/^https?:\/\/|:\d+$/g, ""));
  return hosts.map((host) => ({ host, path: "/" }));
}

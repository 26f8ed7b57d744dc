// Caddy saves its active configuration as JSON, with a Caddyfile's imports, snippets and variables resolved.
import type { Site } from "../sites.js";
import type { RunningProxy } from "./running-proxy.js";

interface Route {
  readonly match?: readonly { readonly host?: string[]; readonly path?: string[] }[];
  readonly handle?: readonly ({ readonly handler?: string } & Routes)[];
}

interface Routes {
  readonly routes?: readonly Route[];
}

interface Config {
  readonly apps?: { readonly http?: { readonly servers?: Record<string, Routes> } };
}

/** Returns each host with `/`, and with each prefix that it passes to another server. */
export async function caddySites(proxy: RunningProxy): Promise<Site[]> {
  const home = proxy.variables.get("HOME");
  const directory = proxy.variables.get("XDG_CONFIG_HOME") || (home ? `${home}/.config` : ".");
  const text = await proxy.read(`${directory}/caddy/autosave.json`);
  try {
    const servers = (JSON.parse(text) as Config).apps?.http?.servers ?? {};
    return Object.values(servers).flatMap((server) => sitesOfRoutes(server, []));
  } catch {
    // There is no such file under `persist_config off`.
    return [];
  }
}

function sitesOfRoutes({ routes = [] }: Routes, outerHosts: readonly string[]): Site[] {
  return routes.flatMap((route) =>
    (route.match ?? [{}]).flatMap(({ host: hosts = outerHosts, path: patterns = [] }) => {
      const prefixes = isProxied(route) ? patterns.filter((pattern) => pattern.endsWith("*")) : [];
      const own = ["/", ...prefixes.map((prefix) => prefix.slice(0, -1))].flatMap((path): Site[] =>
        hosts.length > 0 ? hosts.map((host) => ({ host, path })) : [{ path }],
      );
      return [...own, ...(route.handle ?? []).flatMap((inner) => sitesOfRoutes(inner, hosts))];
    }),
  );
}

function isProxied({ handle = [] }: Route): boolean {
  return handle.some(
    ({ handler, routes }) => handler === "reverse_proxy" || routes?.some(isProxied),
  );
}

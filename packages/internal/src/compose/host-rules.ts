/** A site that a proxy routes to a container. */
export interface HostRule {
  readonly host: string;
  readonly path: string;
  /** The container asks for HTTPS. Otherwise the proxy may still redirect to it. */
  readonly isSecure: boolean;
}

type Settings = Readonly<Record<string, string | undefined>>;

/** Entry points have any name, but these are the usual ones for HTTPS. */
const SECURE_ENTRY_POINT = /(?<!in)secure|https/i;

/** Reads the sites that a container declares for Traefik, caddy-docker-proxy or nginx-proxy. */
export function hostRulesOf(labels: Settings, environment: Settings): HostRule[] {
  const rules = [...traefikSites(labels), ...caddySites(labels), ...nginxSites(environment)];
  // Wildcards and patterns name no site that could be asked.
  return rules.filter(({ host }) => /^\w[\w.-]*$/.test(host));
}

/** Returns the address of a site, on the usual port. */
export function urlOf({ host, path, isSecure }: HostRule): string {
  return `${isSecure ? "https" : "http"}://${host}${path === "/" ? "" : path}`;
}

function traefikSites(labels: Settings): HostRule[] {
  // Traefik ignores the case of a label's name.
  const settings = new Map(
    Object.entries(labels).map(([name, value = ""]) => [name.toLowerCase(), value]),
  );
  if (settings.get("traefik.enable")?.toLowerCase() === "false") return [];

  return [...settings].flatMap(([name, rule]) => {
    const router = /^(traefik\.http\.routers\..+)\.rule$/.exec(name)?.[1];
    if (router === undefined) return [];
    const isSecure = hasTls(router, settings);
    return alternativesOf(rule).flatMap((alternative) => sitesOfRule(alternative, isSecure));
  });
}

function hasTls(router: string, settings: ReadonlyMap<string, string>): boolean {
  const tls = settings.get(`${router}.tls`);
  if (tls !== undefined) return tls.toLowerCase() !== "false";
  const hasTlsOption = [...settings.keys()].some((name) => name.startsWith(`${router}.tls.`));
  return hasTlsOption || SECURE_ENTRY_POINT.test(settings.get(`${router}.entrypoints`) ?? "");
}

/** Splits a rule at each `||` outside parentheses, because each side has a path of its own. */
function alternativesOf(rule: string): string[] {
  const alternatives = [""];
  let depth = 0;
  for (const token of rule.split(/(\|\||[()])/)) {
    if (token === "(") depth += 1;
    if (token === ")") depth -= 1;
    if (token === "||" && depth === 0) alternatives.push("");
    else alternatives[alternatives.length - 1] += token;
  }
  return alternatives;
}

function sitesOfRule(rule: string, isSecure: boolean): HostRule[] {
  const [, path = "/"] = /(?<!!)\bPath(?:Prefix)?\([`"](\/[\w./-]*)[`"]/.exec(rule) ?? [];
  const lists = [...rule.matchAll(/(?<!!)\bHost\(([^()]*)\)/g)].map(([, list = ""]) => list);
  const hosts = lists.flatMap((list) => list.split(/[\s,`"]+/));
  return hosts.map((host) => ({ host, path, isSecure }));
}

/** Caddy serves HTTPS unless a site's address says otherwise. */
function caddySites(labels: Settings): HostRule[] {
  const lists = Object.entries(labels).filter(([name]) => /^caddy(?:_\d+)?$/.test(name));
  const addresses = lists.flatMap(([, list]) => listed(list));
  return addresses.map((address) => ({
    host: hostOf(address),
    path: "/",
    isSecure: !/^http:|:80$/.test(address),
  }));
}

function nginxSites(environment: Settings): HostRule[] {
  const certified = listed(environment["LETSENCRYPT_HOST"]);
  const hosts = listed(environment["VIRTUAL_HOST"]).map(hostOf);
  return hosts.map((host) => ({ host, path: "/", isSecure: certified.includes(host) }));
}

function listed(list = ""): string[] {
  return list.split(/[\s,]+/);
}

function hostOf(address: string): string {
  return address.replaceAll(/^https?:\/\/|:\d+$/g, "");
}

// Finds the sites of nginx, and so those of Nginx Proxy Manager, SWAG and nginx-proxy.
import { posix } from "node:path";
import type { Site } from "../sites.js";
import type { RunningProxy } from "./running-proxy.js";

/** A statement, with those of its block. */
interface Directive {
  readonly words: readonly string[];
  readonly block: Directive[];
}

const USUAL_FILES = [
  "/etc/nginx/nginx.conf",
  "/usr/local/openresty/nginx/conf/nginx.conf",
  "/usr/local/nginx/conf/nginx.conf",
  "/opt/bitnami/nginx/conf/nginx.conf",
];
/** A comment, a quoted word, punctuation, or a plain word, which may have `${VARIABLE}`. */
const TOKEN =
  /#.*|"(?:\\[\s\S]|[^"\\])*"|'(?:\\[\s\S]|[^'\\])*'|[;{}]|(?:\$\{\w+\}|\\[\s\S]|[^\s;{])+/g;
const PASSES = /^(?:proxy|fastcgi|uwsgi|scgi)_pass$/;

/** Returns each `server_name` with `/`, and with each prefix that it passes to another server. */
export async function nginxSites(proxy: RunningProxy): Promise<Site[]> {
  const given = proxy.option("-c");
  for (const path of given === undefined ? USUAL_FILES : [given]) {
    const directives = await load(proxy, path, posix.dirname(path));
    if (directives.length === 0) continue;
    const servers = named(directives, "http").flatMap(({ block }) => named(block, "server"));
    return servers.flatMap(sitesOfServer);
  }
  return [];
}

/** Parses a file, with the content of those that it includes. Their paths are relative to `base`. */
async function load(proxy: RunningProxy, path: string, base: string): Promise<Directive[]> {
  const top: Directive[] = [];
  const open = [top];
  let words: string[] = [];
  for (const [token] of (await proxy.read(path)).matchAll(TOKEN)) {
    if (token.startsWith("#")) continue;
    if (!/^[;{}]$/.test(token)) {
      words.push(token.replace(/^(["'])(.*)\1$/s, "$2"));
      continue;
    }

    const current = open.at(-1) ?? top;
    const directive = { words, block: [] };
    const [name, argument = ""] = words;
    words = [];
    if (token === "}") {
      open.pop();
    } else if (name === "include") {
      const pattern = posix.isAbsolute(argument) ? argument : posix.join(base, argument);
      for (const file of await proxy.expand(pattern)) {
        // A blocklist can have more lines than a call takes arguments.
        for (const included of await load(proxy, file, base)) current.push(included);
      }
    } else {
      current.push(directive);
      if (token === "{") open.push(directive.block);
    }
  }
  return top;
}

function sitesOfServer({ block }: Directive): Site[] {
  const names = named(block, "server_name").flatMap(({ words }) => words.slice(1));
  const prefixes = named(block, "location")
    .filter((location) => location.block.some(({ words: [name = ""] }) => PASSES.test(name)))
    .flatMap(({ words: [, first = "", second = ""] }) => (first === "^~" ? second : first))
    .filter((prefix) => prefix.startsWith("/"));
  return (names.length > 0 ? names : ["_"]).flatMap((name) =>
    ["/", ...prefixes].map((path) => (name === "_" ? { path } : { host: hostOf(name), path })),
  );
}

/** Returns a host that a name stands for. SWAG's names, such as `sonarr.*`, match any domain. */
function hostOf(name: string): string {
  return name.replace(/^\./, "").replace(/\.\*$/, ".invalid");
}

function named(directives: readonly Directive[], name: string): Directive[] {
  return directives.filter(({ words }) => words[0] === name);
}

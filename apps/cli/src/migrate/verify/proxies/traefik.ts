// Finds the routers of Traefik's file provider. Rules look the same in YAML and TOML, so both are read by lines.
import { hostRulesOf } from "@flotilla/internal/compose";
import type { Site } from "../sites.js";
import type { RunningProxy } from "./running-proxy.js";

const STATIC_FILES = ["/etc/traefik/traefik", "traefik"].flatMap((stem) =>
  ["toml", "yaml", "yml"].map((extension) => `${stem}.${extension}`),
);
/** The provider also reads subdirectories. */
const LEVELS = ["*", "*/*", "*/*/*"];

/** Returns the hosts and paths of the rules in the files of the provider. */
export async function traefikSites(proxy: RunningProxy): Promise<Site[]> {
  const settings = await readStaticFile(proxy);
  const settingOf = (key: string): string | undefined =>
    new RegExp(`\\b${key}["']?\\s*[:=]\\s*["']?([^\\s"',}]+)`, "i").exec(settings)?.[1] ??
    proxy.option(`--providers.file.${key}`) ??
    proxy.variables.get(`TRAEFIK_PROVIDERS_FILE_${key.toUpperCase()}`);

  const [directory, filename] = [settingOf("directory"), settingOf("filename")];
  const files = filename === undefined ? [] : [filename];
  for (const level of directory === undefined ? [] : LEVELS) {
    const paths = await proxy.expand(`${directory}/${level}`);
    files.push(...paths.filter((path) => /\.(?:toml|ya?ml)$/i.test(path)));
  }

  const sites: Site[] = [];
  for (const file of files) {
    // A line with a template has no host until Traefik has filled it in.
    const lines = withoutComments(await proxy.read(file)).split("\n");
    for (const line of lines.filter((one) => one.includes("Host(") && !one.includes("{{"))) {
      const rules = hostRulesOf({ "traefik.http.routers.file.rule": line }, {});
      sites.push(...rules.map(({ host, path }) => ({ host, path })));
    }
  }
  return sites;
}

async function readStaticFile(proxy: RunningProxy): Promise<string> {
  const given = proxy.option("--configfile");
  for (const path of given === undefined ? STATIC_FILES : [given, ...STATIC_FILES]) {
    const text = await proxy.read(path);
    if (text !== "") return withoutComments(text);
  }
  return "";
}

function withoutComments(text: string): string {
  return text.replaceAll(/(?:^|[ \t])#.*/gm, "");
}

// Values from env_file and variables are secrets, which Docker's socket shows only with a grant. But
// nginx-proxy and acme-companion take a site's settings from there, among them its access rule.
import type { Client, Consequence, DockerSocketUser } from "@flotilla/client";
import { consequence, type SocketReader, socketReaders } from "@flotilla/client/internal";
import type { ConvertedService } from "@flotilla/compose/convert";
import { ifAbsent } from "../project/ownership.js";
import type { ReadProject } from "./read-project.js";

/** A service with one of these variables is a site of such a proxy. */
const SITE_NAME = /^(VIRTUAL_HOST(_MULTIPORTS)?|ACME_HOST|LETSENCRYPT_HOST)$/;

/** Without this setting, nginx-proxy serves a site to everyone. */
const ACCESS_RULE = "NETWORK_ACCESS";

/** The settings that the two programs are known to read. A custom template can read any variable. */
const SITE_SETTINGS = [
  /^(VIRTUAL|ACME|ACMESH|LETSENCRYPT|ZEROSSL|EXTERNAL_HTTPS?)_/,
  /^(NETWORK_ACCESS|HTTPS_METHOD|HSTS|SSL_POLICY|CERT_NAME|SERVER_TOKENS|ENABLE_HTTP_ON_MISSING_CERT)$/,
];

/** Stands in a hint for a proxy whose name is not known. */
const UNNAMED = "PROJECT/SERVICE";

/** The variables that a project's sites hide from Docker's socket. */
export interface HiddenVariables {
  readonly sites: readonly { readonly service: string; readonly names: readonly string[] }[];
  /** The deployed and planned readers, and services that have a grant ahead of their deployment. */
  readonly readers: readonly SocketReader[];
}

type Sources = Pick<ReadProject, "project" | "services">;

/** Lists the sites that have hidden variables. It asks the cluster only if there are some. */
export async function findHiddenVariables(api: Client, read: Sources): Promise<HiddenVariables> {
  const isSite = ({ service }: ConvertedService): boolean =>
    Object.keys(read.project.services[service]?.environment ?? {}).some((name) =>
      SITE_NAME.test(name),
    );
  const sites = read.services
    .filter(isSite)
    .map((site) => ({ service: site.service, names: hiddenNames(site) }))
    .filter(({ names }) => names.length > 0);
  return { sites, readers: sites.length === 0 ? [] : await findReaders(api, read) };
}

/** Returns a consequence for each changing site whose proxy would serve it without its settings. */
export function hiddenSettings(
  { sites, readers }: HiddenVariables,
  changing: readonly string[],
): Consequence[] {
  // If no image is known, the reader that an admin has given the grant is taken for the proxy.
  const proxies = readers.filter(({ isProxy }) => isProxy);
  const isShown =
    proxies.length > 0
      ? proxies.every(({ isGranted }) => isGranted)
      : readers.some(({ isGranted }) => isGranted);
  if (isShown) return [];

  const lacking = (proxies.length > 0 ? proxies : readers).filter(({ isGranted }) => !isGranted);
  const grantees = lacking.length > 0 ? lacking.map(({ name = UNNAMED }) => name) : [UNNAMED];
  const commands = [...new Set(grantees)].map(
    (name) => `flotilla docker socket ${name} --grant variables`,
  );
  const hint = `write the values in the Compose file, or have an admin show all variables to the proxy: ${commands.join("; ")}`;
  return sites.flatMap(({ service, names }) => {
    const settings = names.filter((name) => SITE_SETTINGS.some((pattern) => pattern.test(name)));
    const opens = settings.includes(ACCESS_RULE);
    // A proxy that is deployed later would open the site too.
    const matters = opens || (settings.length > 0 && readers.length > 0);
    if (!matters || !changing.includes(service)) return [];
    const cause = `a proxy cannot read ${settings.join(", ")} of ${service}, because values from env_file and variables are secrets`;
    const message = opens ? `${cause}; it would serve the site to everyone` : cause;
    return consequence("hidden-setting", service, message, hint);
  });
}

function hiddenNames({ files }: ConvertedService): string[] {
  const secret = files.find(({ isEnvironment }) => isEnvironment);
  return secret ? Object.keys(JSON.parse(Buffer.from(secret.value).toString())) : [];
}

async function findReaders(api: Client, { project, services }: Sources): Promise<SocketReader[]> {
  const units = services
    .filter(({ facts }) => facts.mountsDockerSocket)
    .map(({ unit: name, content }) => ({ name, content }));
  const [{ users, grants = [], otherReaders = [] }, planned] = await Promise.all([
    api.dockerSocket.get(),
    api.dockerSocket.plan({ units }),
  ]);
  async function imageOf(user: DockerSocketUser): Promise<string> {
    if (planned.includes(user)) return project.services[user.service ?? ""]?.image ?? "";
    // The unit may have been removed since the listing.
    return (await api.unit(user.unit).catch(ifAbsent))?.image ?? "";
  }

  const known = await socketReaders(project.name, [...users, ...planned], grants, imageOf);
  return [...known, ...otherReaders];
}

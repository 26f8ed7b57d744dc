// Values from env_file and variables are secrets, which Docker's socket shows only with a grant. But
// nginx-proxy and acme-companion take a site's settings from there, among them its access rule.

import type { DockerSocketUser } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Project } from "@flotilla/compose";
import type { ConvertedService } from "@flotilla/compose/convert";
import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";

/** A service with one of these variables is a site of such a proxy. */
const SITE_NAME = /^(VIRTUAL_HOST(_MULTIPORTS)?|ACME_HOST|LETSENCRYPT_HOST)$/;

/** The settings that the two programs are known to read. A custom template can read any variable. */
const SITE_SETTINGS = [
  /^(VIRTUAL|ACME|ACMESH|LETSENCRYPT|ZEROSSL|EXTERNAL_HTTPS?)_/,
  /^(NETWORK_ACCESS|HTTPS_METHOD|HSTS|SSL_POLICY|CERT_NAME|SERVER_TOKENS|ENABLE_HTTP_ON_MISSING_CERT)$/,
];

/** A service that has Flotilla's socket. */
interface Reader {
  /** `PROJECT/SERVICE`. */
  readonly name: string;
  readonly isGranted: boolean;
}

/**
 * Returns a row of the plan for each site that has hidden variables. It also warns of the proxy's known
 * settings among them, unless some service may read them.
 */
export async function hiddenVariableRows(
  context: Context,
  project: Project,
  services: readonly ConvertedService[],
): Promise<string[][]> {
  const sites = services
    .filter(({ service }) => isSite(project, service))
    .map((site) => ({ service: site.service, names: hiddenNames(site) }))
    .filter(({ names }) => names.length > 0);
  if (sites.length === 0) return [];

  const readers = await findReaders(context, project.name, services);
  const excluded = readers.filter(({ isGranted }) => !isGranted).map(({ name }) => name);
  if (excluded.length === readers.length) {
    for (const line of warningsOf(sites, excluded)) context.warn(harmless(printable(line)));
  }

  if (readers.length > 0 && excluded.length === 0) return [];
  const from = excluded.join(", ") || "the users of Docker's socket";
  return sites.map(({ service, names }) => [
    "hidden",
    service,
    printable(`${names.join(", ")}: not shown to ${from}`),
  ]);
}

function isSite(project: Project, service: string): boolean {
  const names = Object.keys(project.services[service]?.environment ?? {});
  return names.some((name) => SITE_NAME.test(name));
}

function hiddenNames({ files }: ConvertedService): string[] {
  const secret = files.find(({ isEnvironment }) => isEnvironment);
  return secret ? Object.keys(JSON.parse(Buffer.from(secret.value).toString())) : [];
}

/** Lists the deployed and the planned services that see this project. */
async function findReaders(
  { api }: Context,
  project: string,
  services: readonly ConvertedService[],
): Promise<Reader[]> {
  const units = services
    .filter(({ facts }) => facts.mountsDockerSocket)
    .map(({ unit: name, content }) => ({ name, content }));
  const [{ users }, planned] = await Promise.all([
    api.dockerSocket.get(),
    api.dockerSocket.plan({ units }),
  ]);

  const seesProject = (user: DockerSocketUser): boolean =>
    user.access !== "host" && (user.scope !== "project" || user.project === project);
  const readers = new Map<string, Reader>();
  for (const user of [...users, ...planned].filter(seesProject)) {
    if (user.project === undefined) continue;
    const name = `${user.project}/${user.service}`;
    readers.set(name, { name, isGranted: user.granted?.includes("variables") === true });
  }
  return [...readers.values()];
}

function warningsOf(
  sites: readonly { readonly service: string; readonly names: readonly string[] }[],
  readers: readonly string[],
): string[] {
  const warnings = sites.flatMap(({ service, names }) => {
    const settings = names.filter((name) => SITE_SETTINGS.some((pattern) => pattern.test(name)));
    if (settings.length === 0) return [];
    return `warning: a proxy cannot read ${settings.join(", ")} of ${service}, because values from env_file and variables are secrets`;
  });
  if (warnings.length === 0) return [];

  const candidates = readers.length > 0 ? readers : ["PROJECT/SERVICE"];
  return [
    ...warnings,
    "  hint: write the values in the Compose file, or have an admin show all variables to the services that need them:",
    ...candidates.map((name) => `    flotilla docker socket ${name} --grant variables`),
  ];
}

// The description of a project's directory, and the files that it stands for.
import { SCRIPT } from "./application.js";

export const REGISTRY = "registry.lab:5000";
/** The standbys' bound, in seconds. */
export const MAX_LOSS_SECONDS = 30;
/** The bcrypt hash of "secret". */
const USERS = "admin:$2b$04$Hai7qQL/f5l.x3b.C90/kOhyX2l97pp0zelcVzlkC9omQG28BOq.i\n";

/**
 * `unready` never passes its health check, but stores the requests of the server that it `uses`.
 * `late-crash` serves for some seconds after each start. An `oversized` image fits only on the first
 * machine that fetches it, so its pull succeeds and the preparation of another machine fails.
 */
export type Fault = "crash" | "late-crash" | "hang" | "exit-137" | "unready" | "oversized";
export type DataKind =
  | "plain"
  | "named"
  | "derived"
  | "snapshots"
  | "standby"
  | "anonymous"
  | "bind"
  /** An absolute path, which each machine has its own of. */
  | "host"
  | "unkept";

/** The content of an image. */
export interface Release {
  readonly version: number;
  readonly fault?: Fault | undefined;
  readonly buildSeconds?: number;
}

export interface Route {
  readonly host: string;
  readonly path?: string;
  readonly hasPassword?: boolean;
  /** A URL. The route then has no backend. */
  readonly redirect?: string;
}

export interface Service {
  readonly role: "server" | "job";
  /** `named` is built under a name of its own. `pulled` has a moving tag. The default never changes. */
  readonly image?: "built" | "named" | "pulled";
  /** A service whose moving tag it uses instead. */
  readonly imageOf?: string;
  /** Changes with each edit that should replace the containers. */
  readonly setting: number;
  readonly fault?: Fault;
  /** How long a server takes to start, or a job to run. */
  readonly seconds?: number;
  /** The `start_period` of its health check. The default is six seconds. */
  readonly startPeriod?: string;
  /** A deployment then ends while the server is still starting. */
  readonly hasNoHealthCheck?: boolean;
  readonly replicas?: number;
  readonly data?: DataKind;
  /** Its named volume has `backup: false`. */
  readonly isExcluded?: boolean;
  readonly isLarge?: boolean;
  /** It files its rows under its host name. */
  readonly byHost?: boolean;
  /** A service whose volume it writes to as well. */
  readonly shares?: string;
  /** A service whose network it joins, so that they form a pod. */
  readonly joins?: string;
  /** A volume of another project, which it mounts read-only. */
  readonly reads?: string;
  /** A server that it needs at every moment of its run. */
  readonly uses?: string;
  /** A container that must run before it serves again, as in a cluster of databases. It needs `data`. */
  readonly rejoins?: string;
  readonly dependsOn?: Readonly<Record<string, "started" | "healthy" | "completed_successfully">>;
  readonly routes?: readonly Route[];
  readonly hasEnvFile?: boolean;
  readonly profile?: string;
  readonly restart?: string;
  readonly autoUpdate?: boolean;
  readonly schedule?: string;
  readonly sticky?: boolean;
  readonly isRemoved?: boolean;
  /** Further keys of its Compose service, which take the place of the generated ones. */
  readonly compose?: object;
}

export interface Project {
  readonly services: Readonly<Record<string, Service>>;
  readonly release: Release;
  readonly checkpoints?: number;
}

export const tagOf = (service: string) => `${REGISTRY}/${service}:stable`;
export const isBuilt = ({ image }: Service) => image === "built" || image === "named";

/** Returns the services that the Compose file defines. */
export function servicesOf({ services }: Project): [string, Service][] {
  return Object.entries(services).filter(([, { isRemoved }]) => !isRemoved);
}

/** Returns the cluster's name of a service's volume. An anonymous one has none that a user would type. */
export function volumeOf(project: string, service: string, kind: DataKind | undefined) {
  if (kind === undefined || kind === "anonymous" || kind === "host") return undefined;
  if (kind === "bind") return `${project}.bind.${service}`;
  return kind === "named" || kind === "derived"
    ? `${project}-${service}-data`
    : `${project}_${service}`;
}

export function dockerfileOf({ version, fault, buildSeconds }: Release): string {
  const build = buildSeconds ? `RUN sleep ${buildSeconds}\n` : "";
  return `FROM busybox\nENV VERSION=${version}${fault ? ` IMAGE_FAULT=${fault}` : ""}\n${build}`;
}

const isEmpty = (value) =>
  value === undefined || (typeof value === "object" && !Object.keys(value).length);
const compact = (object) =>
  Object.fromEntries(Object.entries(object).filter(([, one]) => !isEmpty(one)));

function definitionOf(project: string, name: string, services: Record<string, Service>) {
  const service = services[name];
  const { role, image, data, shares, uses, reads, routes = [] } = service;
  const canShare = ![undefined, "anonymous"].includes(services[shares]?.data);
  const owners = [...(data ? [name] : []), ...(canShare ? [shares] : [])];
  const sourceOf = (owner: string) =>
    ({ anonymous: "", bind: `./${owner}:`, host: `/var/lib/${project}/${owner}:` })[
      services[owner].data
    ] ?? `${owner}:`;
  const dependencies = Object.entries(service.dependsOn ?? {}).filter(([other]) => services[other]);
  return compact({
    image: {
      built: undefined,
      named: `${project}-${name}-image`,
      pulled: tagOf(name),
      none: service.imageOf ? tagOf(service.imageOf) : "busybox",
    }[image ?? "none"],
    build: isBuilt(service) ? { context: "./app", labels: { service: name } } : undefined,
    environment: compact({
      SERVICE: name,
      ROLE: role,
      SETTING: service.hasEnvFile ? undefined : service.setting,
      DURATION: service.seconds ?? 0,
      FAULT: service.fault,
      USES: services[uses] && uses,
      REJOINS: service.rejoins,
      RESTART: service.restart === "no" ? "no" : undefined,
      DATA: owners.map((owner) => `/data/${owner}`).join(" ") || undefined,
      BY_HOST: service.byHost && !canShare ? 1 : undefined,
      LARGE: service.isLarge ? 1 : undefined,
    }),
    env_file: service.hasEnvFile ? `${name}.env` : undefined,
    volumes: [
      ...owners.map((owner) => `${sourceOf(owner)}/data/${owner}`),
      ...(reads ? ["other:/other:ro"] : []),
    ],
    depends_on: Object.fromEntries(
      dependencies.map(([other, condition]) => [other, { condition: `service_${condition}` }]),
    ),
    healthcheck:
      role === "server" && !service.hasNoHealthCheck
        ? {
            test: "test -e /ready",
            interval: "10s",
            retries: 2,
            start_period: service.startPeriod ?? "6s",
            start_interval: "1s",
          }
        : undefined,
    network_mode: services[service.joins] && `service:${service.joins}`,
    scale: service.replicas,
    restart: service.restart,
    profiles: service.profile && [service.profile],
    "x-flotilla": compact({
      ingress: routes.map(({ host, path, hasPassword, redirect }) =>
        compact({
          host,
          path,
          port: 8080,
          tls: "off",
          redirect,
          "basic-auth": hasPassword ? "users" : undefined,
        }),
      ),
      "auto-update": service.autoUpdate && image === "pulled" ? "*:*:0/30" : undefined,
      schedule: service.schedule,
      sticky: service.sticky,
    }),
    ...service.compose,
  });
}

/** Returns the contents of a project's files, by their paths. */
export function filesOf(name: string, project: Project): Record<string, string> {
  const services = Object.fromEntries(servicesOf(project));
  const files: Record<string, string> = {};
  const lines = ["x-app: &app", "  command:", "    - sh", "    - -c", "    - |"];
  lines.push(...SCRIPT.trimEnd().replaceAll("$", "$$$$").replace(/^/gm, "      ").split("\n"));
  lines.push("services:");
  const volumes = {};
  const others = {};
  for (const [key, service] of Object.entries(services)) {
    const { data, reads, routes } = service;
    const entries = Object.entries(definitionOf(name, key, services));
    lines.push(`  ${key}:`, "    <<: *app");
    lines.push(...entries.map(([field, value]) => `    ${field}: ${JSON.stringify(value)}`));
    volumes[key] = {
      plain: {},
      named: { name: volumeOf(name, key, data) },
      derived: { name: volumeOf("$COMPOSE_PROJECT_NAME", key, data) },
      snapshots: { "x-flotilla": { snapshots: true } },
      standby: { "x-flotilla": { standby: { "max-loss": `${MAX_LOSS_SECONDS}s` } } },
      unkept: { "x-flotilla": { checkpoint: false } },
    }[data];
    if (service.isExcluded && volumes[key])
      volumes[key]["x-flotilla"] = { ...volumes[key]["x-flotilla"], backup: false };
    if (reads) volumes.other = { name: reads, external: true };
    if (data === "bind") files[`${key}/README`] = "data\n";
    if (service.hasEnvFile) files[`${key}.env`] = `SETTING=${service.setting}\n`;
    if (isBuilt(service)) files["app/Dockerfile"] = dockerfileOf(project.release);
    if (routes?.some(({ hasPassword }) => hasPassword)) {
      others.secrets = { users: { file: "users.txt" } };
      files["users.txt"] = USERS;
    }
  }
  if (project.checkpoints) others["x-flotilla"] = { checkpoints: project.checkpoints };
  for (const [field, value] of Object.entries({ volumes, ...others })) {
    lines.push(`${field}: ${JSON.stringify(value)}`);
  }
  return { ...files, "compose.yaml": `${lines.join("\n")}\n` };
}

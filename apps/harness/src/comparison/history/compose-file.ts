import { containerOf, type Fault, type Project, type Service, type Target } from "./history.js";

/** The repository of the image in ../image. */
export const IMAGE = "localhost/server";
/** A program on the machine listens here. */
export const TAKEN_PORT = 8999;

const FAULTY_KEYS: Record<Fault, object> = {
  "missing image": { image: `${IMAGE}:missing` },
  "missing program": { command: "/missing" },
  "taken port": { ports: [`${TAKEN_PORT}:80`] },
};

function mountsOf(name: string, { config, data, socket }: Service): string[] {
  const mounts: string[] = [];
  if (config === "file") mounts.push(`./${name}-conf/app.conf:/conf/app.conf:ro`);
  if (config === "directory") mounts.push(`./${name}-conf:/conf:ro`);
  if (data === "bind") mounts.push(`./${name}-data:/data`);
  if (data === "volume") mounts.push(`${name}:/data`);
  if (socket) mounts.push(`/var/run/docker.sock:/docker.sock:${socket}`);
  return mounts;
}

function keysOf(target: Target, { services }: Project): object {
  const service = services[target.service]!;
  const { access, label, restart, port, dependency } = service;
  const volumes = mountsOf(target.service, service);
  return {
    image: `${IMAGE}:${service.release ?? 1}`,
    command: `/serve ${containerOf(target)}`,
    environment: [
      `VERSION=${service.version ?? 1}`,
      ...(access ? ["VIRTUAL_HOST=site.example"] : []),
    ],
    ...(access && { env_file: `${target.service}.env` }),
    ...(label && { labels: { rule: label } }),
    ...(restart && { restart }),
    ...(port && { ports: [`${service.isLoopbackOnly ? "127.0.0.1:" : ""}${port}:80`] }),
    ...(service.isShared && { networks: ["default", "shared"] }),
    ...(service.hasHealthCheck && { healthcheck: { test: "pidof httpd" } }),
    ...(dependency && "db" in services && { depends_on: { db: { condition: dependency } } }),
    ...(volumes.length > 0 && { volumes }),
  };
}

function networksOf({ services, subnet, hasIpv6 }: Project, shared: string): object {
  const own = {
    ...(subnet && { ipam: { config: [{ subnet }] } }),
    ...(hasIpv6 && { enable_ipv6: true }),
  };
  const isShared = Object.values(services).some((service) => service.isShared);
  return {
    ...((subnet || hasIpv6) && { default: own }),
    ...(isShared && { shared: { name: shared, external: true } }),
  };
}

/** Returns the lines of a YAML mapping, or none if it is empty. */
function mapping(name: string, entries: object, indent = ""): string[] {
  const lines = Object.entries(entries).map(
    ([key, value]) => `${indent}  ${key}: ${JSON.stringify(value)}`,
  );
  return lines.length > 0 ? [`${indent}${name}:`, ...lines] : [];
}

/** Returns the text of a project's Compose file. `shared` is the name of the shared network. */
export function composeFile(
  name: string,
  project: Project,
  shared: string,
  broken?: { readonly service: string; readonly fault: Fault },
): string {
  const lines = ["services:"];
  const volumes: Record<string, object> = {};
  for (const [service, { data }] of Object.entries(project.services)) {
    const keys = keysOf({ project: name, service }, project);
    const faulty = broken?.service === service ? FAULTY_KEYS[broken.fault] : {};
    lines.push(...mapping(service, { ...keys, ...faulty }, "  "));
    if (data === "volume") volumes[service] = {};
  }
  lines.push(...mapping("networks", networksOf(project, shared)), ...mapping("volumes", volumes));
  return lines.join("\n");
}

// Makes Docker's Compose samples run without a registry, and side by side on one machine.
import { cpSync, existsSync, readdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { conformanceFolder } from "@flotilla/test-support/conformance";
import { loadProject } from "../../../../packages/compose/src/index.js";
import { shellProject } from "../compose/project.js";
import { writeFolder } from "../folders/support.js";
import { BUSYBOX, type NetworkCluster } from "../network/cluster.js";

const FOLDER = conformanceFolder("compose");
const DOCKER_SOCKET = "/var/run/docker.sock";

/** The names of all samples but those for Wasm, which Flotilla refuses. Empty without the conformance data. */
export const SAMPLES = existsSync(FOLDER)
  ? readdirSync(FOLDER).filter((name) => /^(?!wasm)[a-z]/.test(name))
  : [];

let nextPort = 20_000;

/** Returns the keys that replace a service's program with `sleep`. */
function idleProgram({ build, user, healthcheck }): object {
  const check = { test: ["CMD", "true"], start_period: "5m", start_interval: "500ms" };
  return {
    entrypoint: ["sh", "-c", "exec sleep 9999"],
    ...(!build && { image: BUSYBOX }),
    ...(user && { user: "70" }),
    ...(healthcheck && { healthcheck: check }),
  };
}

/** Returns the files that a sample names, because they do not come with it. A name with an extension stands for a file. */
function missingFiles({ directory, services, secrets }): Record<string, string> {
  const files = {};
  for (const { file } of Object.values(secrets)) files[relative(directory, file)] = "password\n";
  for (const { build, volumes = [] } of Object.values(services)) {
    if (build) {
      const dockerfile = join(relative(directory, build.context), build.dockerfile);
      files[dockerfile] = `FROM ${BUSYBOX} AS ${build.target ?? "last"}\n`;
    }
    for (const { source } of volumes.filter(({ source }) => source?.startsWith(directory))) {
      const path = relative(directory, source);
      files[/\.\w+$/.test(path) ? path : join(path, "file")] = "text\n";
    }
  }
  return files;
}

/** Returns the override file that gives a sample its programs, unused ports, and host paths below `hostRoot`. */
function overrideOf({ directory, services }, hostRoot: string): string {
  const isOfHost = ({ type, source }) =>
    type === "bind" && !source.startsWith(directory) && source !== DOCKER_SOCKET;
  const lines = ["services:"];
  for (const [name, service] of Object.entries(services)) {
    const volumes = (service.volumes ?? [])
      .filter(isOfHost)
      .map(({ source, target }) => `${join(hostRoot, source)}:${target}`);
    const ports = (service.ports ?? []).map((port) => ({ ...port, published: `${nextPort++}` }));
    lines.push(`  ${name}:`, `    ports: !override ${JSON.stringify(ports)}`);
    for (const [key, value] of Object.entries({ ...idleProgram(service), volumes })) {
      lines.push(`    ${key}: ${JSON.stringify(value)}`);
    }
  }
  return lines.join("\n");
}

/** Returns a project directory with a sample's own Compose file, and all else that it needs to run. */
export async function sampleProject(cluster: NetworkCluster, sample: string, isRemote: boolean) {
  const name = sample.toLowerCase();
  const project = shellProject(cluster, name, {}, {}, { isRemote });
  const { directory } = project;
  cpSync(join(FOLDER, sample), directory, { recursive: true });
  const model = await loadProject({ cwd: directory, name, environment: { HOME: "/home/anna" } });
  writeFolder(directory, missingFiles(model));
  const override = overrideOf(model, join(cluster.root, `host-${name}`));
  writeFileSync(join(directory, "compose.override.yaml"), `name: ${name}\n${override}\n`);
  return { ...project, name, services: Object.keys(model.services) };
}

import { createRequire } from "node:module";
import type { Client, ProcessInfo, ProjectInfo } from "@flotilla/client";
import { containerName, isServiceContainer } from "@flotilla/client/internal/status";
import { replicaOf } from "@flotilla/deploy/internal";
import { readPorts, readSnapshot } from "@flotilla/deploy/internal/light";
import { definitionOf } from "@flotilla/deploy/internal/units";
import { CliError } from "../../errors.js";
import { numberOption } from "../../options/number-option.js";
import { printable } from "../../output/printable.js";
import { shortDigest } from "../../output/short-digest.js";
import { table } from "../../output/table.js";
import { ago, bytes, longTime } from "../../output/times.js";
import {
  type ChoiceOptions,
  chooseContainers,
  containersOf,
  hasProcess,
  isStopped,
  machineOf,
  oneOffsOf,
  readTargets,
} from "../../projects/containers.js";
import { selectDeployed } from "../../projects/deployed.js";
import { portsText } from "../../projects/endpoints.js";
import { type Invocation, isAsDocker } from "../../projects/invocation.js";
import { containerOf } from "./unit-details.js";

interface ListOptions {
  readonly format?: string;
  readonly quiet?: boolean;
}

/** The release of Docker Compose whose command line these verbs follow. Scripts compare it. */
const DOCKER_COMPOSE = "2.40.0";

const lines = (values: readonly string[]): string =>
  [...new Set(values)].map((value) => `${value}\n`).join("");

/** `flotilla compose ls`. The files are on the computer that has deployed the project. */
export async function ls(
  { context: { api, output } }: Invocation,
  _: readonly string[],
  options: ListOptions & { readonly all?: boolean; readonly filter?: string },
): Promise<void> {
  const { all = false, filter = "name=" } = options;
  if (!filter.startsWith("name=")) {
    throw new CliError(`cannot filter by "${filter}"`, { hint: "use name=TEXT", exitCode: 2 });
  }
  const [snapshot, known] = await Promise.all([readSnapshot(api), api.projects.list()]);
  const filesByProject = await configFiles(api, known);
  const names = new Set(snapshot.units.flatMap(({ compose }) => compose?.project ?? []));
  const projects = [...names].sort().flatMap((name) => {
    const containers = containersOf(selectDeployed(snapshot.units, name, []), snapshot);
    const exited = containers.filter(isStopped).length;
    const restarting = containers.filter(({ status }) => status === "restarting").length;
    const counts = Object.entries({
      exited: all ? exited : 0,
      restarting,
      running: containers.length - exited - restarting,
    });
    const status = counts.flatMap(([state, count]) => (count > 0 ? `${state}(${count})` : []));
    if (status.length === 0 || !name.includes(filter.slice("name=".length))) return [];
    const files = filesByProject.get(name) ?? [];
    return { Name: name, Status: status.join(", "), ConfigFiles: files.join(",") };
  });
  if (options.quiet) return output.write(lines(projects.map(({ Name }) => Name)));
  if (options.format === "json") return output.write(`${JSON.stringify(projects)}\n`);
  const rows = projects.map((row) => [row.Name, row.Status, printable(row.ConfigFiles) || "-"]);
  await output.write(table([["NAME", "STATUS", "CONFIG FILES"], ...rows]));
}

/** Returns the Compose files of each project. Those that exist only in Git are named `URL#BRANCH:PATH`. */
async function configFiles(
  api: Client,
  projects: readonly ProjectInfo[],
): Promise<Map<string, readonly string[]>> {
  const files = new Map(projects.map(({ name, source }) => [name, source?.composeFiles ?? []]));
  // A commit is checked out below this path, which exists only while it is deployed.
  const checkoutOf = (project: string): string => `/git/${project}/`;
  const hasCheckout = files
    .entries()
    .some(([project, paths]) => paths.some((path) => path.startsWith(checkoutOf(project))));
  for (const { project, url, branch = "" } of hasCheckout ? await api.git.list() : []) {
    const checkout = checkoutOf(project);
    const inGit = (path: string): string =>
      path.startsWith(checkout) ? `${url}#${branch}:${path.slice(checkout.length)}` : path;
    files.set(project, files.get(project)?.map(inGit) ?? []);
  }
  return files;
}

/** `flotilla compose images`. It shows what the containers have, even if a tag has moved since. */
export async function images(
  invocation: Invocation,
  names: readonly string[],
  { format, quiet }: ListOptions,
): Promise<void> {
  const { api, output } = invocation.context;
  const { services } = await readTargets(invocation, names);
  const known = await api.images.list();
  const rows = [];
  for (const unit of services.flatMap(({ instances }) => instances).filter(isServiceContainer)) {
    const { name } = unit;
    const { content = "" } = (await api.findUnit(name)) ?? {};
    const { pins } = definitionOf({ unit: name, content });
    const digest = Object.entries(pins).find(([key]) => key.startsWith("image:"))?.[1] ?? "";
    const image = known.find((one) => one.digest === digest);
    const reference = containerOf(name, content)?.image ?? "";
    const [, repository = "", tag = "latest"] =
      /^(.*?)(?::([\w.-]+))?(?:@.*)?$/.exec(reference) ?? [];
    rows.push({
      ID: digest,
      ContainerName: containerName({ unit, state: undefined }),
      Repository: repository,
      Tag: tag,
      Platform: image?.platforms.join(",") ?? "",
      Size: image?.size ?? 0,
      Created: image?.createdAt === undefined ? undefined : new Date(image.createdAt),
    });
  }
  if (quiet) return output.write(lines(rows.map(({ ID }) => ID.replace(/^\w+:/, ""))));
  if (format === "json") return output.write(`${JSON.stringify(rows)}\n`);
  const cells = rows.map((row) => [
    row.ContainerName,
    row.Repository,
    row.Tag,
    row.Platform,
    shortDigest(row.ID),
    bytes(row.Size),
    row.Created ? `${ago(Date.now() - row.Created.getTime())} ago` : "N/A",
  ]);
  const heading = ["CONTAINER", "REPOSITORY", "TAG", "PLATFORM", "IMAGE ID", "SIZE", "CREATED"];
  await output.write(table([heading, ...cells]));
}

/** `flotilla compose top`. */
export async function top(invocation: Invocation, names: readonly string[]): Promise<void> {
  const { api, output } = invocation.context;
  const targets = await readTargets(invocation, names);
  const containers = [
    ...containersOf(targets.services, targets.snapshot),
    ...oneOffsOf(targets, names),
  ];
  const rows: string[][] = [];
  // Only a container's processes can be listed, and a folder also has other units.
  const listed = containers.filter(({ unit, isOneOff }) => isOneOff || isServiceContainer(unit));
  for (const container of listed.filter(hasProcess)) {
    const { service, unit } = container;
    for (const process of await api.containers.processes(unit.name, machineOf(container))) {
      rows.push([service, `${replicaOf(unit.name) ?? "-"}`, ...processCells(process)]);
    }
  }
  const heading = ["SERVICE", "#", "UID", "PID", "PPID", "C", "STIME", "TTY", "TIME", "CMD"];
  if (rows.length > 0) await output.write(table([heading, ...rows]));
}

/** Returns the columns of `ps -ef`. */
function processCells({
  uid,
  pid,
  parentPid,
  startedAt,
  cpuMs,
  terminal,
  argv,
}: ProcessInfo): string[] {
  const seconds = Math.floor(cpuMs / 1_000);
  const time = [seconds / 3_600, (seconds / 60) % 60, seconds % 60];
  const ageMs = Math.max(1_000, Date.now() - startedAt);
  return [
    ...[uid === 0 ? "root" : uid, pid, parentPid, Math.floor((100 * cpuMs) / ageMs)].map(String),
    ageMs < 86_400_000 ? longTime(startedAt).slice(15, 20) : longTime(startedAt).slice(4, 14),
    terminal === undefined ? "?" : `pts/${terminal}`,
    time.map((part) => `${Math.floor(part)}`.padStart(2, "0")).join(":"),
    argv.join(" "),
  ];
}

/** `flotilla compose port`. The address is that of the container's machine. */
export async function port(
  invocation: Invocation,
  [service = "", text = ""]: readonly string[],
  options: ChoiceOptions & { readonly protocol: string },
): Promise<void> {
  const { api, output } = invocation.context;
  const number = numberOption("port", text, 1);
  const protocol = options.protocol.toLowerCase();
  const [{ name, unit, state }] = await chooseContainers(invocation, service, options);
  const ports = (await readPorts(api))(unit.pod ?? unit.name, state?.machine);
  const found = ports.find(
    (one) =>
      one.protocol === protocol && number >= one.container && number < one.container + one.count,
  );
  if (found !== undefined)
    return output.write(`${found.ip}:${found.host + number - found.container}\n`);
  throw new CliError(`no port ${number}/${protocol} for container ${name}`, {
    code: "not-found",
    hint: `it publishes ${ports.map(portsText).join(", ") || "no port now"}`,
  });
}

/** `flotilla compose version`. */
export function version(
  invocation: Invocation,
  _: readonly string[],
  { short, format }: { readonly short?: boolean; readonly format?: string },
): Promise<void> {
  const { output } = invocation.context;
  if (isAsDocker(invocation) && format !== "json") {
    return output.write(`${short ? "" : "Docker Compose version v"}${DOCKER_COMPOSE}+flotilla\n`);
  }
  const own = createRequire(import.meta.url)("@flotilla/cli/package.json") as { version: string };
  if (short) return output.write(`${DOCKER_COMPOSE}\n`);
  const data = { version: `v${DOCKER_COMPOSE}`, flotilla: own.version };
  if (format === "json") return output.write(`${JSON.stringify(data)}\n`);
  return output.write(`Compose version ${data.version} compatible (flotilla ${own.version})\n`);
}

import { readFileSync, realpathSync } from "node:fs";
import { conformanceFolder } from "@flotilla/test-support/conformance";
import { type Facts, mountFact, networkFact, sorted } from "./facts.js";
import { generate, type PodmanCommand } from "./generator.js";

type Find = (kind: "network" | "volume", name: string) => PodmanCommand | undefined;

/** Returns the facts of a folder's containers and pods, as podman-run(1) reads the generator's output. */
export function podmanFacts(directory: string): Map<string, Facts> {
  const commands = generate(directory);
  const find: Find = (kind, name) =>
    commands.find((command) => command.kind === kind && command.operand === name);
  const units = commands.filter(({ kind }) => kind === "run" || kind === "pod");
  return new Map(units.map((command) => [command.file, sorted(factsOf(command, find))]));
}

function factsOf(command: PodmanCommand, find: Find): Facts {
  const { operand, all } = command;
  const isLocal = (path: string) => path.startsWith(realpathSync(conformanceFolder("quadlet")));
  const assignments = [
    ...all("--env-file").filter(isLocal).flatMap(linesOf),
    ...all("--env", "-e"),
  ];
  return {
    image: operand,
    mounts: mountsOf(command, find),
    ports: all("--publish", "-p").map(portOf),
    variables: Object.fromEntries(assignments.map((one) => one.split(/=(.*)/s))),
    envFiles: all("--env-file").filter((path) => !isLocal(path)),
    secrets: all("--secret").map((secret) => secret.split(",")[0]),
    user: userOf(command),
    // Root has no further groups to keep.
    groups: all("--group-add").filter((group) => group !== "keep-groups"),
    networks: networksOf(command, find),
  };
}

function linesOf(path: string): string[] {
  const lines = readFileSync(path, "utf8").split(/\r?\n/);
  return lines.map((line) => line.trimStart()).filter((line) => /^[^#]/.test(line));
}

/** Flotilla says `web` for the networks and volumes that Podman calls `systemd-web` or `web.network`. */
function shortName(name: string): string {
  return name.replace(/^systemd-|\.network$/g, "");
}

function fieldsOf(entries: string[]): Record<string, string> {
  const pairs = entries.map((entry) => entry.split(/=(.*)/s));
  return Object.fromEntries(pairs.map(([name, value = "true"]) => [name, value]));
}

function mountsOf({ all }: PodmanCommand, find: Find): string[] {
  const fact = (source: string, target: string, readOnly: boolean): string => {
    const { device = source } = fieldsOf(find("volume", source)?.all("--opt") ?? []);
    const kind = /^[/%]/.test(device) ? "bind" : "volume";
    return mountFact(kind, shortName(device), target, readOnly);
  };
  const volumes = all("-v", "--volume").map((value) => {
    const [source, target, options = ""] = value.includes(":") ? value.split(":") : ["", value];
    return fact(source, target, options.split(",").includes("ro"));
  });
  const tmpfs = all("--tmpfs").map((value) => {
    const [target, ...options] = value.split(/[:,]/);
    return mountFact("tmpfs", "", target, options.includes("ro"));
  });
  const mounts = all("--mount").map((value) => {
    const fields = fieldsOf(value.split(","));
    const target = fields.destination ?? fields.dst ?? fields.target;
    const readOnly = (fields.ro ?? fields.readonly) === "true";
    if (fields.type === "tmpfs") return mountFact("tmpfs", "", target, readOnly);
    return fact(fields.source ?? fields.src ?? "", target, readOnly);
  });
  return [...volumes, ...tmpfs, ...mounts];
}

function portOf(value: string): string {
  const [mapping, protocol = "tcp"] = value.split("/");
  const parts = mapping.split(":");
  const [container, host = ""] = [parts.pop(), parts.pop()];
  return `${parts.join(":").replace(/[[\]]/g, "")}:${host}:${container}/${protocol}`;
}

function userOf({ kind, all }: PodmanCommand): string {
  const [mode, options = ""] = all("--userns").at(-1)?.split(":") ?? [];
  const { uid, gid = "0" } = fieldsOf(options.split(","));
  const kept = kind === "run" && mode === "keep-id" && uid ? `${uid}:${gid}` : "";
  return all("--user", "-u").at(-1) ?? kept;
}

function networksOf({ kind, all }: PodmanCommand, find: Find): string[] {
  if (kind === "run" && all("--pod-id-file").length > 0) return ["pod"];
  const names = all("--network", "--net").map((value) => value.split(":")[0]);
  return (names.length > 0 ? names : ["bridge"]).map((name) => {
    const created = find("network", name);
    const isInternal = created?.all("--internal").includes("true") ?? false;
    const own = name === "bridge" ? "default" : shortName(name);
    return networkFact(own, isInternal, created?.all("--subnet")[0]);
  });
}

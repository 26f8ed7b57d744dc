import type { ProjectDetail, ProjectGrants, ProjectInfo, ProjectLimits } from "@flotilla/client";
import { parseSize } from "@flotilla/units";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { bytes, longTime } from "../../output/times.js";

const KINDS = ["host", "port", "volume", "secret", "config", "network", "image"] as const;

/** Options of `flotilla project grant` and `revoke`. A limit is `true` in the latter. */
export type GrantOptions = { readonly [K in (typeof KINDS)[number]]?: readonly string[] } & {
  readonly copyOf?: readonly string[];
  readonly imagesFrom?: readonly string[];
  readonly cpu?: string | true;
  readonly memory?: string | true;
};

const cpuText = ({ cpu }: ProjectLimits): string => (cpu === undefined ? "" : `${cpu / 1_000}`);
const memoryText = ({ memory }: ProjectLimits): string => (memory ? bytes(memory) : "");

const COLUMNS: Columns<ProjectInfo> = {
  project: ({ name }) => name,
  services: ({ services }) => `${services.length}`,
  revision: ({ revision }) => `${revision ?? ""}`,
  cpu: ({ limits }) => cpuText(limits),
  memory: ({ limits }) => memoryText(limits),
};

/** `flotilla project ls`. */
export async function list({ api, output }: Context): Promise<void> {
  const projects = await api.projects.list({ folders: true });
  await output.show(projects, (all) => rowsText(all, COLUMNS, Object.keys(COLUMNS), output));
}

/** `flotilla project show`. */
export async function show({ api, output }: Context, name: string): Promise<void> {
  await output.show(await api.projects.get(name), detailText);
}

/** `flotilla project create`. */
export async function create({ api, output }: Context, name: string): Promise<void> {
  await output.show(await api.projects.create(name), detailText);
}

/** `flotilla project rm`. */
export async function remove({ api, output }: Context, name: string): Promise<void> {
  const { owns } = await api.projects.get(name);
  await api.projects.remove(name);
  const existing = new Set((await api.volumes.list()).map((volume) => volume.name));
  const kept = (owns.volume ?? []).filter((volume) => existing.has(volume));
  const note = kept.length === 0 ? "" : ` Its volumes are kept: ${kept.join(", ")}`;
  await output.show({ name, result: "removed" }, () => `Removed project ${name}.${note}\n`);
}

/** `flotilla project grant` and `flotilla project revoke`. */
export async function changeGrants(
  { api, output }: Context,
  verb: "grant" | "revoke",
  name: string,
  options: GrantOptions,
): Promise<void> {
  const grants: Partial<ProjectGrants> = Object.fromEntries([
    ...KINDS.flatMap((kind) => (options[kind] ? [[`${kind}s`, options[kind]]] : [])),
    ...(options.copyOf ? [["copies", options.copyOf]] : []),
    ...(options.imagesFrom ? [["imagesFrom", options.imagesFrom]] : []),
  ]);
  const { cpu, memory } = options;
  const limits = {
    ...(cpu !== undefined && { cpu: cpu === true ? null : cpuOption(cpu) }),
    ...(memory !== undefined && { memory: memory === true ? null : memoryOption(memory) }),
  };
  if (Object.keys({ ...grants, ...limits }).length === 0) {
    throw new CliError(`nothing to ${verb}`, {
      hint: `for example: flotilla project ${verb} ${name} --host shop.example.com --port 8080`,
      exitCode: 2,
    });
  }
  const changed = await api.projects.changeGrants(name, { [verb]: grants, limits });
  await output.show(changed, detailText);
}

function cpuOption(text: string): number {
  const thousandths = /^\d*\.?\d+$/.test(text) ? Math.round(Number(text) * 1_000) : 0;
  if (thousandths > 0) return thousandths;
  throw new CliError(`--cpu: "${text}" is not a number of CPUs`, {
    hint: "write it like 2 or 0.5",
    exitCode: 2,
  });
}

/** Accepts the spellings of systemd (4G) and of Compose (4g, 4gb). */
function memoryOption(text: string): number {
  const size = parseSize(text.toUpperCase().replace(/(?<=[KMGT])I?B$/, ""));
  if (size !== undefined && size >= 2 ** 20) return Number(size);
  throw new CliError(`--memory: "${text}" is not a size of at least 1M`, {
    hint: "write it like 512M or 4G",
    exitCode: 2,
  });
}

function detailText(project: ProjectDetail): string {
  const { name, createdAt, revision, services, limits, grants, owns, copy, revoked = [] } = project;
  const listed = (kind: string, names: readonly string[]): string =>
    names
      // Each one-off container leaves such a name behind.
      .filter((one) => kind !== "unit" || !project.reserved?.includes(`unit/${one}`))
      .map((one) => {
        const owner = project.grantOwners?.[`${kind}/${one}`];
        if (owner !== undefined) return `${one} (of project ${owner})`;
        return project.reserved?.includes(`${kind}/${one}`) ? `${one} (unused name)` : one;
      })
      .join(", ");
  const rows = [
    ["Project", name],
    ["Created", longTime(createdAt)],
    ["Copy of", copy && `${copy.from}, ${copy.allowEgress ? "with" : "without"} egress`],
    ["Expires", copy?.expiresAt ? longTime(copy.expiresAt) : ""],
    ["Revision", `${revision ?? ""}`],
    ["Services", services.join(", ")],
    ["CPU limit", cpuText(limits)],
    ["Memory limit", memoryText(limits)],
    ...KINDS.map((kind) => [`Granted ${kind}s`, listed(kind, grants[`${kind}s`])]),
    ["May copy", grants.copies?.join(", ")],
    ["May deploy images of", grants.imagesFrom?.join(", ")],
    ...Object.entries(owns).map(([kind, names]) => [`Own ${kind}s`, listed(kind, names)]),
    ...revoked.map(({ kind, name, units, stops }) => [
      `Revoked ${kind}`,
      `${name}: ${stops ? "stops" : "the old version stays in"} ${units.join(", ")}`,
    ]),
  ];
  return rows
    .flatMap(([label, value]) => (value ? `${`${label}:`.padEnd(18)}${printable(value)}\n` : []))
    .join("");
}

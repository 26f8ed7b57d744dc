import { existsSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import type { Client, MachineInfo } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import {
  isPath,
  type MountPlan,
  parseRunMount,
  planMounts,
  type RunMount,
  refuseMissing,
} from "../../one-off/run-mounts.js";
import { ownMachine } from "../../projects/own-machine.js";
import type { RunOptions } from "./run-unit.js";
import type { Inherited } from "./volumes-from.js";

/** These always mean the container's machine, although the caller's computer has them too. */
const OF_MACHINE =
  /^\/($|(bin|boot|dev|etc|lib|lib64|proc|run|sbin|sys|usr|var\/run|var\/lib\/docker)(\/|$))/;

/** Parses `--volume` and `--mount`. A path is local if it exists here, or is in the user's directories. */
export function mountsOf({ volume = [], mount = [] }: RunOptions): RunMount[] {
  const parse = (text: string): RunMount => parseRunMount(text, process.cwd());
  const strict = mount.map((text) => ({ ...parse(shortForm(text)), mustExist: true }));
  return [...volume.map(parse), ...strict].map((parsed): RunMount => {
    const { kind, source = "" } = parsed;
    if (kind !== "host" || OF_MACHINE.test(source)) return parsed;
    const isOwn = [homedir(), tmpdir()].some((parent) => source.startsWith(`${parent}/`));
    return isOwn || existsSync(source) ? { ...parsed, kind: "local" } : parsed;
  });
}

function shortForm(text: string): string {
  const fields = text.split(",");
  const known =
    /^(type=(volume|bind)$|(source|src|target|destination|dst)=|(readonly|ro)(=true|=1)?$)/;
  const unknown = fields.find((one) => !known.test(one));
  if (unknown !== undefined) throw new CliError(`--mount does not support ${unknown}`);
  const field = (key: RegExp) => fields.find((one) => key.test(one))?.replace(/^\w+=/, "");
  const [source, target] = [field(/^s/), field(/^(target|d)/)];
  // In the short form, such a source would be the name of a volume.
  if (fields.includes("type=bind") && /^[\w-][\w.-]*$|^$/.test(source ?? "")) {
    const hint = "write src=/PATH or src=./PATH";
    throw new CliError(`--mount: the source of a bind mount must be a path`, { hint });
  }
  return [source, target, source && field(/^r/) && "ro"].filter(Boolean).join(":");
}

/** Decides where the container runs, and which local paths are copied to it. */
export async function planRunMounts(
  context: Context,
  mounts: readonly RunMount[],
  inherited: Inherited,
  { isAttached, project }: { readonly isAttached: boolean; readonly project: string | undefined },
): Promise<MountPlan> {
  const hasPaths = mounts.some(isPath);
  // A limited caller may not mount a machine's paths.
  const own = hasPaths && project === undefined ? await ownMachine(context) : undefined;
  const home = await homeOf(context.api, mounts);
  const required = inherited.machine ?? (isAttached ? home : undefined);
  const plan = await planMounts(context, mounts, {
    own,
    required,
    targets: [...inherited.volumes.keys()],
  });
  if (!isAttached && plan.copies.length > 0) {
    const hint = "use a named volume, or a Compose file, whose paths flotilla compose up sends";
    throw new CliError(`cannot mount ${plan.copies[0]?.source} on another computer`, { hint });
  }
  const remote = plan.machine !== undefined && plan.machine === own ? [] : mounts;
  await refuseMissingOnMachines(context.api, remote, plan.machine);
  const taken = new Set(mounts.map(({ target }) => target));
  const others = [...inherited.volumes].flatMap(([target, line]) =>
    taken.has(target) ? [] : line,
  );
  return { ...plan, volumes: [...others, ...plan.volumes] };
}

/** Tells whether a machine accepts a container that has not asked for it. */
function acceptsAny({ availability, distant }: MachineInfo): boolean {
  return availability === "active" && !distant;
}

/** Without a chosen machine, the container may run on any, so each must have the path. */
async function refuseMissingOnMachines(
  api: Client,
  mounts: readonly RunMount[],
  chosen: string | undefined,
): Promise<void> {
  const paths = mounts.flatMap((one) => (one.kind === "host" && one.mustExist && one.source) || []);
  if (paths.length === 0) return;
  const machines = (await api.machines()).filter((machine) =>
    chosen === undefined ? acceptsAny(machine) : machine.id === chosen,
  );
  for (const { id, name } of machines) {
    for (const path of paths) {
      // A limited caller may not ask, and a machine may have gone down.
      const answer = await api.volumes.identify({ machine: id, path }).catch(() => undefined);
      if (answer && answer.identity === undefined) refuseMissing(`${path} on ${name}`);
    }
  }
}

/**
 * Returns the machine for new volumes. Scripts fill volumes one by one, and a container that mounts
 * two needs both on one machine. So they join those whose names start alike, or else the most others.
 */
async function homeOf(api: Client, mounts: readonly RunMount[]): Promise<string | undefined> {
  const names = mounts.flatMap(({ kind, source }) => (kind === "volume" && source) || []);
  if (names.length === 0) return undefined;
  const [volumes, machines] = await Promise.all([api.volumes.list(), api.machines()]);
  const placed = volumes.filter(
    (one) => !one.anonymous && one.machine && isOneOf(one.state, ["ready", "pending"]),
  );
  const [first, ...rest] = placed.filter(({ name }) => names.includes(name));
  const apart = rest.find(({ machine }) => machine !== first?.machine);
  if (first && apart) {
    const places = [first, apart]
      .map((one) => `${one.name} is on ${one.machineName}`)
      .join(", and ");
    const hint = `run one container for each, or flotilla volume move ${apart.name} ${first.machineName}`;
    throw new CliError(`cannot mount both volumes: ${places}`, { hint });
  }
  if (first) return undefined;
  const firstWord = (name = ""): string => name.replace(/[_.-].*/, "");
  const alike = placed.filter(({ name }) => firstWord(name) === firstWord(names[0]));
  const count = (id: string): number =>
    (alike[0] ? alike : placed).filter(({ machine }) => machine === id).length;
  return machines
    .filter((machine) => acceptsAny(machine) && count(machine.id) > 0)
    .sort((a, b) => count(b.id) - count(a.id))[0]?.id;
}

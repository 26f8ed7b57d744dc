import { ClientError } from "@flotilla/client";
import { DeployError } from "@flotilla/deploy/internal";
import type { Context } from "../../command-context.js";
import { CliError, Exit, errorText } from "../../errors.js";
import { toCliError } from "../../output/printable-errors.js";
import type { Invocation } from "../../projects/invocation.js";

/** The action of a `flotilla docker` command. */
export type Verb<Options = object> = (
  invocation: Invocation,
  operands: readonly string[],
  options: Readonly<Options>,
) => Promise<void>;

/** Acts on each name. As in Docker, a failure does not stop the others, and gives the code 1. */
export async function forEach(
  { warn }: Context,
  names: readonly string[],
  action: (name: string) => unknown,
): Promise<void> {
  let hasFailed = false;
  for (const name of names) {
    try {
      await action(name);
    } catch (error) {
      const isRefusal = ClientError.is(error) ? error.status : DeployError.is(error);
      if (!(error instanceof CliError || isRefusal)) throw error;
      warn(errorText(toCliError(error)));
      hasFailed = true;
    }
  }
  if (hasFailed) throw new Exit(1);
}

/** Returns the project that the caller is limited to, if it is limited. */
export async function ownProject({ api }: Context): Promise<string | undefined> {
  const [only, ...others] = await api.projects.list();
  if (only === undefined || others.length > 0) return undefined;
  return (await api.projects.check(only.name, { units: [] })).limited ? only.name : undefined;
}

/** Explains why a limited caller cannot create a volume or a network. Other errors are rethrown. */
export async function refuseName(
  context: Context,
  kind: string,
  name: string,
  error: unknown,
): Promise<never> {
  const project = ClientError.is(error) && error.status === 403 && (await ownProject(context));
  if (!project) throw error;
  const hint = `choose an unused name that starts with ${project}_`;
  throw new CliError(`cannot create ${kind} ${name}: project ${project} may not use it`, { hint });
}

/** Formats a size as Docker does, such as `4.26MB`, or `4.063MiB` if it is `binary`. */
export function dockerSize(bytes: number, binary = false): string {
  const base = binary ? 1_024 : 1_000;
  const units = binary ? ["B", "KiB", "MiB", "GiB", "TiB"] : ["B", "kB", "MB", "GB", "TB"];
  const power = units.findLastIndex((_, index) => index === 0 || bytes >= base ** index);
  return `${Number((bytes / base ** power).toPrecision(binary ? 4 : 3))}${units[power]}`;
}

/** Creates a map that a template visits in Go's order. */
export function sortedMap<T>(record: Readonly<Record<string, T>> | null = {}): Map<string, T> {
  return new Map(Object.entries(record ?? {}).sort(([a], [b]) => (a < b ? -1 : 1)));
}

import { ClientError, type JournalLine, type JournalQuery, type UnitInfo } from "@flotilla/client";
import { batchesInOrder, harmless } from "@flotilla/client/internal";
import { withContainerArguments } from "../cluster-units/pod-arguments.js";
import { Selection } from "../cluster-units/selection.js";
import type { Context } from "../command-context.js";
import { containerInPlaceOf } from "../containers/names.js";
import { CliError } from "../errors.js";
import { timeOption } from "../options/span-option.js";
import { hostNames } from "../output/machine-names.js";
import { followUnits } from "./follow.js";
import { type JournalFormat, journalText } from "./line-text.js";

/** The default number of lines, as in fleetctl. */
const LINES = "10";

export interface JournalCommandOptions {
  readonly lines?: string;
  readonly tail?: string;
  readonly since?: string;
  readonly follow: boolean;
  readonly output: JournalFormat;
}

/**
 * `flotilla journal`: prints the last lines of units and, with --follow, new ones. A template
 * selects its instances, and a pattern all matching units. With --follow, that includes units
 * created later.
 */
export async function journal(
  context: Context,
  args: readonly string[],
  options: JournalCommandOptions,
): Promise<void> {
  const { follow, output: format } = options;
  const { api, output } = context;
  const query = queryOf(options);
  const names = await Promise.all(
    args.map(async (arg) => (await containerInPlaceOf(api, arg))?.unit.name ?? arg),
  );
  const selection = new Selection(await withContainerArguments(api, names));
  const known = selection.isOpen ? await api.units() : [];
  const instances = selection.among(known);
  const serving = instances.length === 0 ? servingTemplates(selection, known) : [];
  const units = [...instances, ...serving];
  const [only, ...others] = units;
  const isOne = others.length === 0 && (!selection.isOpen || serving.length > 0);
  const hostOf = hostNames(context);
  const hosts = new Map<string, string>();
  // JSON and YAML need no text; the check only narrows the type.
  const textFormat = format === "json" || format === "yaml" ? "short" : format;
  async function show(batch: readonly JournalLine[]): Promise<void> {
    for (const machine of new Set(output.isData ? [] : batch.map((line) => line.machine))) {
      hosts.set(machine, await hostOf(machine));
    }
    await output.nextAll(batch, (line) => {
      const host = hosts.get(line.machine) ?? line.machine;
      return `${journalText(line, textFormat, { host, unit: isOne ? undefined : line.unit })}\n`;
    });
  }
  if (follow && !isOne) return followUnits(context, selection, query, show);
  if (only === undefined) throw selection.nothing();
  if (isOne) await warnOfDownMachines(context, only);
  const readers = units.map((unit) =>
    isOne ? api.journalBatches(unit, query) : linesOf(context, unit, query),
  );
  for await (const batch of batchesInOrder(readers)) await show(batch);
}

/**
 * Returns the selected templates that a socket with Accept=yes instantiates. Those instances are
 * not cluster units, so their lines are in the template's journal.
 */
function servingTemplates(
  selection: Selection,
  known: readonly Pick<UnitInfo, "name">[],
): readonly string[] {
  const names = known.map(({ name }) => name);
  return names.filter((name) => {
    const socket = name.replace(/@\.service$/, ".socket");
    return socket !== name && names.includes(socket) && selection.concerns(name);
  });
}

/** A journal stays on the machine that wrote it. */
async function warnOfDownMachines({ api, warn }: Context, unit: string): Promise<void> {
  // The journal request reports any error.
  const down = await api.downMachines().catch(() => []);
  if (down.length === 0) return;
  const departures = (await api.explain(unit).catch(() => undefined))?.departures ?? [];
  for (const { id, name } of down) {
    if (!departures.some(({ machine }) => machine === id)) continue;
    warn(harmless(`WARNING: earlier lines of ${unit} are on ${name}, which is down`));
  }
}

/** Converts the options that select lines. */
export function queryOf({
  follow,
  since,
  tail,
  lines = tail,
}: JournalCommandOptions): JournalQuery {
  const last = lines ?? (since === undefined ? LINES : "all");
  if (last !== "all" && !/^\d+$/.test(last)) {
    throw new CliError(`--lines: "${last}" is neither a number nor "all"`, { exitCode: 2 });
  }
  return {
    follow,
    ...(last === "all" ? {} : { lines: Number(last) }),
    ...(since === undefined ? {} : { since: timeOption("--since", since) }),
  };
}

/**
 * Yields a unit's journal in batches. An API error, as for a unit without a reachable machine, is only a
 * warning, so that other units are still shown.
 */
export async function* linesOf(
  { api, warn }: Context,
  unit: string,
  query: JournalQuery,
): AsyncGenerator<JournalLine[]> {
  try {
    yield* api.journalBatches(unit, query);
  } catch (error) {
    if (!ClientError.is(error)) throw error;
    warn(harmless(`WARNING: ${error.message}`));
  }
}

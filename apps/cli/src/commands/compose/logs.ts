import type { JournalLine, JournalQuery } from "@flotilla/client";
import { batchesInOrder, requested } from "@flotilla/client/internal";
import { UNREADABLE_LOG } from "@flotilla/client/internal/docker";
import { PlainLog } from "@flotilla/client/internal/status";
import { serviceOfFolderUnit, serviceOfUnitName } from "@flotilla/internal/compose";
import { Selection } from "../../cluster-units/selection.js";
import { CliError } from "../../errors.js";
import { followUnits } from "../../journal/follow.js";
import { linesOf, queryOf } from "../../journal/journal.js";
import { printableOutput } from "../../output/printable.js";
import { selectDeployed, shortNameOf } from "../../projects/deployed.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { plainLines, shownLines, TAIL_MARGIN, withHiddenLines } from "../../projects/log-lines.js";

/** Options of `flotilla compose logs`. */
export interface LogsOptions {
  readonly follow?: boolean;
  readonly tail: string;
  readonly since?: string;
  readonly timestamps?: boolean;
  readonly logPrefix: boolean;
}

/** `flotilla compose logs`. Following includes replicas that are added or moved later. */
export async function logs(
  invocation: Invocation,
  names: readonly string[],
  { follow = false, timestamps, logPrefix, ...range }: LogsOptions,
): Promise<void> {
  const { context } = invocation;
  const query = queryOf({ ...range, follow, output: "cat" });
  const project = await projectNameOf(invocation);
  const services = selectDeployed(await context.api.units(), project, names);
  if (services.length === 0) {
    throw new CliError(`project ${project} is not deployed`, { code: "not-found" });
  }
  const instances = services.flatMap((service) => service.instances);
  // As in Docker, a prefix leaves out the project, unless the service has a `container_name`.
  // A folder's user knows its units.
  const givenNames = new Map(
    instances.map(({ name, folder, containerName }) => [
      name,
      folder === undefined ? containerName : serviceOfFolderUnit(name),
    ]),
  );
  const nameOf = (unit: string): string =>
    givenNames.get(unit) ?? shortNameOf(serviceOfUnitName(project, unit), unit);
  // As in Docker, the other containers' logs follow, and the command succeeds.
  for (const { name } of instances.filter(({ discardsOutput }) => discardsOutput)) {
    context.warn(requested(`warning: cannot read the logs of ${nameOf(name)}: ${UNREADABLE_LOG}`));
  }
  const width = Math.max(...instances.map(({ name }) => nameOf(name).length));
  const prefixes = new Map<string, string>();
  function textOf({ unit, timestamp, source, message }: JournalLine): string {
    if (!prefixes.has(unit))
      prefixes.set(unit, logPrefix ? `${nameOf(unit).padEnd(width)} | ` : "");
    const time = timestamps ? `${new Date(timestamp).toISOString()} ` : "";
    const prefix = `${prefixes.get(unit)}${time}${source === "supervisor" ? "flotilla: " : ""}`;
    const text = printableOutput(message);
    const parts = text.includes("\n")
      ? text.replace(/\n$/, "").split("\n").join(`\n${prefix}`)
      : text;
    return `${prefix}${parts}\n`;
  }
  const show = (batch: readonly JournalLine[]): Promise<void> =>
    context.output.nextAll(batch, textOf);
  if (follow) {
    const roots = services.flatMap(({ units }) =>
      units.map(({ name }) => name.replace(/@.*/, "@")),
    );
    const plain = new PlainLog();
    const queryFor = (unit: string): Promise<JournalQuery> =>
      withHiddenLines(query, (past) => context.api.journalBatches(unit, past));
    return followUnits(context, new Selection([...new Set(roots)]), queryFor, (batch) =>
      show(plainLines(batch, plain)),
    );
  }
  const { lines } = query;
  const wider = lines === undefined ? query : { ...query, lines: lines + TAIL_MARGIN };
  // A container without a machine, such as a finished job, may have lines on an earlier one.
  const readers = instances.map(({ name }) =>
    shownLines(() => linesOf(context, name, wider), lines),
  );
  for await (const batch of batchesInOrder(readers)) await show(batch);
}

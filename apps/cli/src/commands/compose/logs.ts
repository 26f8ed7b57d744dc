import { inOrder, type JournalLine } from "@flotilla/client";
import { CliError } from "../../errors.js";
import { printableOutput } from "../../output/printable.js";
import { Selection } from "../../units/selection.js";
import { followUnits } from "../journal/follow.js";
import { linesOf, queryOf } from "../journal/index.js";
import { containerName, selectDeployed } from "./deployed.js";
import { type Invocation, projectNameOf } from "./invocation.js";
import { isRoutine, shownLines, TAIL_MARGIN } from "./log-lines.js";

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
  const nameOf = (unit: string): string =>
    containerName(unit.slice(project.length + 1).replace(/(@.*)?\.service$/, ""), unit);
  const instances = services.flatMap((service) => service.instances);
  const width = Math.max(...instances.map(({ name }) => nameOf(name).length));
  const show = (line: JournalLine): Promise<void> =>
    context.output.next(line, () => {
      const name = logPrefix ? `${nameOf(line.unit).padEnd(width)} | ` : "";
      const time = timestamps ? `${new Date(line.timestamp).toISOString()} ` : "";
      const origin = line.source === "supervisor" ? "flotilla: " : "";
      const parts = printableOutput(line.message).replace(/\n$/, "").split("\n");
      return parts.map((part) => `${name}${time}${origin}${part}\n`).join("");
    });
  if (follow) {
    const roots = services.flatMap(({ units }) =>
      units.map(({ name }) => name.replace(/@.*/, "@")),
    );
    return followUnits(context, new Selection([...new Set(roots)]), query, async (line) => {
      if (!isRoutine(line)) await show(line);
    });
  }
  const { lines } = query;
  const wider = lines === undefined ? query : { ...query, lines: lines + TAIL_MARGIN };
  // A container without a machine, such as a finished job, may have lines on an earlier one.
  const readers = instances.map(({ name }) => shownLines(linesOf(context, name, wider), lines));
  for await (const line of inOrder(readers)) await show(line);
}

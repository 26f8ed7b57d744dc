import type { AcceptedFinding, Finding } from "@flotilla/client";
import { isAcceptable, isPast } from "@flotilla/client/internal";
import type { Command } from "commander";
import type { Context } from "../../command-context.js";
import { formatOption } from "../../output/format-option.js";
import { type Columns, rowsText } from "../../output/rows.js";

type Row = Finding & Partial<AcceptedFinding>;

/** `flotilla doctor accept`: silences warnings, and acknowledges lost writes. */
export function addAccept(doctor: Command, context: (command: Command) => Context): void {
  doctor
    .command("accept")
    .description(
      "accept warnings until they change, or acknowledge lost writes, for the whole cluster",
    )
    .argument("[id...]", "the findings; without any, it lists those that can be accepted")
    .option("--undo", "make accepted findings count again")
    .addOption(formatOption())
    .action((ids: string[], { undo = false }: { readonly undo?: boolean }, command: Command) => {
      if (ids.length === 0) return list(context(command));
      return undo ? reopen(context(command), ids) : accept(context(command), ids);
    });
}

async function list({ api, output }: Context): Promise<void> {
  const { findings, accepted = [] } = await api.doctor();
  const columns: Columns<Row> = {
    id: ({ id = "" }) => id,
    accepted: ({ acceptedBy }) => (acceptedBy === undefined ? "no" : `by ${acceptedBy}`),
    finding: ({ what }) => what,
  };
  const rows: Row[] = [...findings.filter(isAcceptable), ...accepted];
  await output.show(rows, () => rowsText(rows, columns, Object.keys(columns), output));
}

async function accept({ api, output }: Context, ids: readonly string[]): Promise<void> {
  await using outcomes = output.outcomes<AcceptedFinding>();
  for (const id of ids) {
    const finding = await api.acceptFinding(id);
    const text = isPast(finding) ? `Acknowledged ${id}\n` : `Accepted ${id} until it changes\n`;
    await outcomes.add(finding, text);
  }
}

async function reopen({ api, output }: Context, ids: readonly string[]): Promise<void> {
  await using outcomes = output.outcomes<{ id: string }>();
  for (const id of ids) {
    await api.reopenFinding(id);
    await outcomes.add({ id }, `${id} counts again\n`);
  }
}

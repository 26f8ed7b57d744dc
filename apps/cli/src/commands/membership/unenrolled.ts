import type { Client, DownMachine } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { machineId } from "../../output/machine-names.js";
import { type Columns, rowsText } from "../../output/rows.js";

const ID_PREFIX_MIN = 3;

interface Row extends DownMachine {
  readonly state: "up" | "down";
  readonly version?: string;
}

const COLUMNS: Columns<Row> = {
  name: ({ name }) => name,
  state: ({ state }) => state,
  ip: ({ ip }) => ip,
  machine: ({ id }, full) => machineId(id, full),
  version: ({ version }) => version ?? "",
};

async function machineRows(api: Client): Promise<Row[]> {
  const [up, down] = await Promise.all([api.machines(), api.downMachines()]);
  return [
    ...up.map(({ id, name, ip, version }): Row => ({ id, name, ip, state: "up", version })),
    ...down.map((machine): Row => ({ ...machine, state: "down" })),
  ].sort((a, b) => a.name.localeCompare(b.name));
}

/** `flotilla machine ls` in a cluster that `flotillad init` did not create. Its machines have no roles. */
export async function listUnenrolled({
  api,
  output,
}: Pick<Context, "api" | "output">): Promise<void> {
  const rows = await machineRows(api);
  await output.show(rows, () => rowsText(rows, COLUMNS, Object.keys(COLUMNS), output));
}

/** `flotilla machine remove` in such a cluster. It cannot lock a machine out, but it forgets one that is down. */
export async function forgetMachines(context: Context, names: readonly string[]): Promise<void> {
  const { api, output, note } = context;
  const [rows, { store }] = await Promise.all([machineRows(api), api.cluster()]);
  const targets = new Set(names.flatMap((name) => downMachinesCalled(name, rows)));
  await using outcomes = output.outcomes<{ id: string; name: string; result: "removed" }>();
  for (const { id, name } of targets) {
    await api.forgetMachine(id);
    await outcomes.add({ id, name, result: "removed" }, `Machine ${name} is removed\n`);
    const isReplaced = rows.some((row) => row.name === name && row.state === "up");
    if (isReplaced || !store.members.some((member) => member.name === name)) continue;
    note(`${name} is still a member of the store. Remove it with: flotilla member remove ${name}`);
  }
}

/** A replacement often has the name of the machine that it replaces, so a name selects the down ones. */
function downMachinesCalled(text: string, rows: readonly Row[]): Row[] {
  const prefix = text.replace(/\.\.\.$/, "").toLowerCase();
  const named = rows.filter(({ name }) => name === text);
  const begun = rows.filter(({ id }) => prefix.length >= ID_PREFIX_MIN && id.startsWith(prefix));
  const found = named.length > 0 ? named : begun.length === 1 ? begun : [];
  const down = found.filter(({ state }) => state === "down");
  if (down.length > 0) return down;
  if (found.length > 0) {
    throw new CliError(`cannot remove ${text}: it is running`, {
      hint: "stop flotillad there first; only a cluster created by flotillad init can lock a machine out",
    });
  }
  const message =
    begun.length > 1
      ? `"${text}" matches ${begun.length} machines`
      : `there is no machine "${text}"`;
  throw new CliError(message, { hint: "flotilla machine ls lists their names and IDs" });
}

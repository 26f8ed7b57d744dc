import type { MachineInfo, UnitInfo, UnitStateInfo } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Command } from "commander";
import { Selection } from "../cluster-units/selection.js";
import type { Context, ContextOf } from "../command-context.js";
import { formatOption } from "../output/format-option.js";
import { machineId, machineLegends } from "../output/machine-names.js";
import { type Columns, rowsText } from "../output/rows.js";
import { bytes } from "../output/times.js";

/** Adds `list-units`, `list-unit-files`, `list-machines` and `services`. */
export function addLists(program: Command, context: ContextOf): void {
  const list = (
    verb: string,
    what: string,
    fields: string,
    wide: string,
    show: (context: Context, options: ListOptions) => Promise<void>,
  ): void => {
    program
      .command(verb)
      .description(what)
      .addOption(formatOption())
      .option("--fields <names>", "comma-separated columns", fields)
      .option("-l, --full", "do not shorten IDs and hashes", false)
      .option("--no-legend", "omit the heading")
      .action((...given: unknown[]) => {
        // Commander passes the command last, after any arguments and the options.
        const command = given.at(-1) as Command;
        const { fields: chosen, output } = command.opts<{ fields: string; output: string }>();
        const isWide = output === "wide" && command.getOptionValueSource("fields") !== "cli";
        const isDefault = !isWide && command.getOptionValueSource("fields") !== "cli";
        return show(context(command), {
          fields: isWide ? wide : chosen,
          isDefault,
          units: command.args,
        });
      });
  };
  list(
    "list-units [units...]",
    "list units with their machines and states",
    "unit,machine,active,sub",
    "unit,machine,load,active,sub,hash",
    listUnits,
  );
  list(
    "list-unit-files [units...]",
    "list the cluster's unit files",
    "unit,hash,dstate,state,target",
    "unit,hash,dstate,state,target,global,desc",
    listUnitFiles,
  );
  list(
    "list-machines",
    "list live machines; on a terminal, also those that are down",
    "machine,ip,metadata",
    "machine,name,ip,availability,cpus,memory,version,api,metadata",
    listMachines,
  );
  const columns = "service,address,instance";
  list(
    "services",
    "list the endpoints registered in service discovery",
    columns,
    columns,
    listServices,
  );
}

interface ListOptions {
  readonly fields: string;
  /** Neither `--fields` nor `-o wide` was given. */
  readonly isDefault: boolean;
  /** The units to list. Empty means all. */
  readonly units: readonly string[];
}

/** Filters rows by the named units, and warns about names that match no row. */
function ofUnits<Row extends { readonly name: string }>(
  { warn }: Context,
  rows: readonly Row[],
  units: readonly string[],
): readonly Row[] {
  if (units.length === 0) return rows;
  const selections = units.map((unit) => new Selection([unit]));
  for (const [i, selection] of selections.entries()) {
    if (!rows.some(({ name }) => selection.concerns(name)))
      warn(harmless(`WARNING: unit ${units[i]} does not exist`));
  }
  return rows.filter(({ name }) => selections.some((each) => each.concerns(name)));
}

const hash = (full: boolean, text: string): string => (full ? text : text.slice(0, 7));

/** list-units: the state of every unit on every machine that has it. */
async function listUnits(context: Context, { fields, units }: ListOptions): Promise<void> {
  const [states, legend] = await Promise.all([context.api.states(), legends(context)]);
  const columns: Columns<UnitStateInfo> = {
    unit: ({ name }) => name,
    machine: ({ machine }) => legend(machine),
    load: ({ load }) => load,
    active: ({ active }) => active,
    sub: ({ sub, progress }) => (progress ? `${sub} (${progress})` : sub),
    health: ({ health }) => health ?? "",
    hash: (state, full) => hash(full, state.hash),
  };
  await show(context, ofUnits(context, states, units), columns, fields);
}

/** `list-unit-files`: every unit of the cluster, with its desired and current state. */
async function listUnitFiles(context: Context, options: ListOptions): Promise<void> {
  const [units, legend] = await Promise.all([context.api.units(), legends(context)]);
  const target = ({ target, global }: UnitInfo): string => {
    if (global) return "global";
    return target === undefined ? "" : legend(target);
  };
  const columns: Columns<UnitInfo> = {
    unit: ({ name }) => name,
    hash: (unit, full) => hash(full, unit.hash),
    dstate: ({ desired }) => desired,
    desired: ({ desired }) => desired,
    state: ({ current }) => current ?? "",
    target,
    tmachine: target,
    desc: ({ description }) => description,
    global: ({ global }) => String(global),
  };
  await show(context, ofUnits(context, units, options.units), columns, options.fields);
}

type MachineRow = MachineInfo & { readonly down?: true };

/** The default columns of list-machines on a terminal. */
const TERMINAL_FIELDS = "name,state,machine,ip,metadata";

/** list-machines: scripts get the live machines, as from fleetctl. A terminal also shows those that are down. */
async function listMachines(context: Context, { fields, isDefault }: ListOptions): Promise<void> {
  const { api, output } = context;
  const columns: Columns<MachineRow> = {
    state: ({ down, availability }) =>
      down ? "down" : availability === "active" ? "up" : availability,
    machine: ({ id }, full) => machineId(id, full),
    ip: ({ ip }) => ip,
    metadata: ({ metadata }) =>
      Object.entries(metadata)
        .map(([key, value]) => `${key}=${value}`)
        .sort()
        .join(","),
    name: ({ name }) => name,
    api: ({ api }) => api,
    version: ({ version }) => version,
    availability: ({ availability }) => availability,
    cpus: ({ capacity }) => String(capacity.cpus ?? ""),
    memory: ({ capacity }) =>
      capacity.memoryBytes === undefined ? "" : bytes(capacity.memoryBytes),
  };
  const live = await api.machines();
  if (!output.terminal || output.isData || !isDefault) return show(context, live, columns, fields);
  const down = (await api.downMachines()).map(
    (machine) => ({ ...machine, metadata: {}, capacity: {}, down: true }) as MachineRow,
  );
  const rows = [...live, ...down].sort((a, b) => a.name.localeCompare(b.name));
  await show(context, rows, columns, TERMINAL_FIELDS);
}

/** `services`: the services registered in discovery, one endpoint per line. */
async function listServices(context: Context, { fields }: ListOptions): Promise<void> {
  const columns: Columns<{ service: string; id: string; host: string; port: number }> = {
    service: ({ service }) => service,
    address: ({ host, port }) => `${host}:${port}`,
    instance: ({ id }) => id,
  };
  await context.output.show(await context.api.services(), (services) => {
    const rows = services.flatMap(({ service, endpoints }) =>
      endpoints.map(({ id, host, port }) => ({ service, id, host, port })),
    );
    return rowsText(rows, columns, split(fields), context.output);
  });
}

async function show<Row>(
  { output }: Context,
  rows: readonly Row[],
  columns: Columns<Row>,
  fields: string,
): Promise<void> {
  await output.show(rows, (all) => rowsText(all, columns, split(fields), output));
}

async function legends(context: Context): Promise<(id: string) => string> {
  const [machines, legend] = await Promise.all([context.api.machines(), machineLegends(context)]);
  const ips = new Map(machines.map(({ id, ip }) => [id, ip]));
  return (id) => legend(id, ips.get(id));
}

function split(fields: string): string[] {
  return fields.split(",").map((field) => field.trim().toLowerCase());
}

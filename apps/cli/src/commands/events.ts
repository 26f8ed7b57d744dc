import type { ClusterEvent } from "@flotilla/client";
import type { Command } from "commander";
import { Selection } from "../cluster-units/selection.js";
import type { Context } from "../command-context.js";
import { decisionText } from "../descriptions/autoscaling.js";
import { volumeEventText } from "../descriptions/standby.js";
import { CliError } from "../errors.js";
import { formatOption } from "../output/format-option.js";
import { type MachineNamer, machineId, nameText } from "../output/machine-names.js";
import { shortTime } from "../output/times.js";

/** The number of store revisions searched for recent events. */
const BACK = 20_000;

/** Adds `flotilla events`, which prints recent cluster events and, with --follow, new ones. */
export function addEvents(program: Command, context: (command: Command) => Context): void {
  program
    .command("events [units...]")
    .description("show cluster events: units, placements, states, machines and leaders")
    .option("-f, --follow", "keep printing new events", false)
    .option("-n, --lines <n>", "number of recent events to show", "20")
    .addOption(formatOption())
    .action((units: string[], options: EventsOptions, command: Command) =>
      events(context(command), units, options),
    );
}

interface EventsOptions {
  readonly follow: boolean;
  readonly lines: string;
}

async function events(
  { api, output }: Context,
  args: readonly string[],
  { follow, lines }: EventsOptions,
): Promise<void> {
  if (!/^\d{1,5}$/.test(lines)) {
    throw new CliError(`--lines: "${lines}" is not a number`, { exitCode: 2 });
  }
  const names = new Map<string, string>();
  const nameOf = (id: string): string => nameText(id, names.get(id), output);
  const show = (event: ClusterEvent): Promise<void> => {
    const revision = output.wide ? `${event.revision} ` : "";
    return output.next(event, () => `${revision}${eventText(event, nameOf)}\n`);
  };
  if (!output.isData) for (const { id, name } of await api.machines()) names.set(id, name);
  const selection = new Selection(args);
  const [only, ...others] = selection.among([]);
  // The node can filter by only one unit.
  const isOne = only !== undefined && others.length === 0 && !selection.isOpen;
  const query = { follow, back: BACK, ...(isOne ? { unit: only } : {}) };
  const isMeant = (event: ClusterEvent): boolean =>
    args.length === 0 || ("unit" in event && selection.concerns(event.unit));
  let past: ClusterEvent[] | undefined = [];
  for await (const event of api.events(query)) {
    // Remember names, so that a machine that has left is still shown by name.
    if ("name" in event) names.set(event.machine, event.name);
    if (event.type !== "ready" && !isMeant(event)) continue;
    if (event.type === "ready") {
      for (const each of past ?? []) await show(each);
      past = undefined;
    } else if (past === undefined) await show(event);
    else {
      past.push(event);
      if (past.length > Number(lines)) past.shift();
    }
  }
}

/** The placeholder for an unknown time, padded to the width of a timestamp. */
const NO_TIME = "-".padEnd(shortTime(0).length);

function eventText(event: ClusterEvent, nameOf: MachineNamer): string {
  const time = event.time === undefined ? NO_TIME : shortTime(event.time);
  return `${time} ${what(event, nameOf)}`;
}

function what(event: ClusterEvent, on: MachineNamer): string {
  switch (event.type) {
    case "unit-created":
    case "unit-changed":
    case "unit-removed":
      return `${event.unit} ${event.type.slice(5)}`;
    case "unit-wanted":
      return `${event.unit} has the desired state ${event.desired}`;
    case "unit-scheduled":
      return `${event.unit} scheduled to ${on(event.machine)}: ${event.reason}`;
    case "unit-unscheduled":
      return `${event.unit} unscheduled from ${on(event.machine)}`;
    case "unit-state": {
      const health = event.health === undefined ? "" : `, ${event.health}`;
      return `${event.unit} is ${event.active} (${event.sub}${health}) on ${on(event.machine)}`;
    }
    case "unit-gone":
      return `${event.unit} was unloaded from ${on(event.machine)}`;
    case "machine-joined":
    case "machine-changed":
    case "machine-left":
      return `machine ${event.name} (${machineId(event.machine, false)}) ${event.type.slice(8)}`;
    case "machine-availability":
      return `machine ${on(event.machine)} is ${event.availability}`;
    case "rollout":
      return `rollout of ${event.unit} is ${event.phase}${event.reason ? `: ${event.reason}` : ""}`;
    case "ingress-address":
      return `${on(event.machine)} ${event.held ? "holds" : "no longer holds"} ${event.address}`;
    case "autoscale":
      return `autoscaling of ${event.unit} ${decisionText(event)}`;
    case "pool": {
      const machine = event.machineName && `${event.machineName} is ${event.state}: `;
      return `pool ${event.pool}: ${machine ?? ""}${event.reason}`;
    }
    case "volume":
      return `volume ${event.volume} ${volumeEventText(event)}`;
    case "engine":
      return event.machine === undefined
        ? "the engine has no leader"
        : `${on(event.machine)} is the engine leader`;
    case "ready":
      return "ready";
  }
}

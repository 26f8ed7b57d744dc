// Finds and reports the containers that a command has missed, because their machines are down.

import type { Client, DownMachine, ReachedContainer } from "@flotilla/client";
import { requireUpdated } from "@flotilla/deploy/internal/light";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { printable } from "../output/printable.js";
import type { Container } from "./containers.js";
import { shownName } from "./deployed.js";

/** A container that a machine may still run. A machine that counts as down may only be partitioned. */
export interface Unconfirmed {
  readonly container: ReachedContainer;
  readonly machine: DownMachine;
}

/** Returns the containers that are unconfirmed at this moment. */
export type FindUnconfirmed = () => Promise<Unconfirmed[]>;

/**
 * Returns the check to run after a change. Read `reaches` before it, because the change can delete the
 * containers' records. A machine can go down meanwhile.
 */
export function track(api: Client, reaches: readonly ReachedContainer[] = []): FindUnconfirmed {
  return async () => {
    const down = await api.downMachines();
    return reaches.flatMap((container) =>
      down
        .filter(({ id }) => container.machines.includes(id))
        .map((machine) => ({ container, machine })),
    );
  };
}

/** Returns the machines that may run containers which the client has listed itself. */
export async function reachOf(
  api: Client,
  containers: readonly Container[],
): Promise<ReachedContainer[]> {
  const unknown = containers.find(({ unit }) => unit.mayRunOn === undefined);
  if (unknown) await requireUpdated(api, `change container ${unknown.name}`);
  return containers.map(({ name, unit, state }) => ({
    name,
    unit: unit.name,
    machines: unit.mayRunOn ?? [],
    isReported: state !== undefined && !unit.global,
  }));
}

/**
 * Returns the containers that no machine is known to run. A restart or a signal misses them if their
 * machine is down, and is not stored for later. A replica that has failed over is not among them.
 */
export function withoutReport(reaches: readonly ReachedContainer[] = []): ReachedContainer[] {
  return reaches.filter(({ isReported }) => !isReported);
}

/** Returns the progress line for a unit whose stop has been carried out as far as the cluster knows. */
export async function stopLine(
  stopped: Pick<ReachedContainer, "name" | "containerName" | "unit">,
  findUnconfirmed: FindUnconfirmed | undefined,
): Promise<string> {
  const unconfirmed = (await findUnconfirmed?.()) ?? [];
  const mayRun = unconfirmed.some(({ container }) => container.unit === stopped.unit);
  return `${shownName(stopped)}: ${mayRun ? "stop requested" : "stopped"}`;
}

/** Throws if any container may not have stopped. */
export function requireStopped(unconfirmed: readonly Unconfirmed[]): void {
  if (unconfirmed.length === 0) return;
  const operation = `cannot confirm the stop of ${namesIn(unconfirmed, "container")}`;
  throw unreachableError(operation, unconfirmed, "the stop takes effect when the machine returns");
}

/** Throws if `verb`, which the cluster does not store for later, has missed any container. */
export function requireReached(verb: string, unconfirmed: readonly Unconfirmed[]): void {
  if (unconfirmed.length === 0) return;
  const operation = `cannot ${verb} ${namesIn(unconfirmed, "container")}`;
  throw unreachableError(operation, unconfirmed, "repeat this command when the machine returns");
}

/** Warns of unconfirmed containers, for commands that must be able to finish with a dead machine. */
export function warnOfUnconfirmed({ warn }: Context, unconfirmed: readonly Unconfirmed[]): void {
  const lines = unconfirmed.map(({ container, machine }) => {
    const effect = `${shownName(container)} may still run there until that machine returns`;
    return printable(`warning: cannot reach ${machine.name}, so ${effect}`);
  });
  for (const line of new Set(lines)) warn(line);
}

function unreachableError(
  operation: string,
  unconfirmed: readonly Unconfirmed[],
  advice: string,
): CliError {
  const machines = new Set(unconfirmed.map(({ machine }) => machine.name));
  const remove = `flotilla machine remove ${[...machines].join(" ")}`;
  return new CliError(`${operation}: cannot reach ${namesIn(unconfirmed, "machine")}`, {
    code: "machine-down",
    hint: `${advice}; if it is gone permanently, an admin can run ${remove}`,
  });
}

function namesIn(unconfirmed: readonly Unconfirmed[], part: keyof Unconfirmed): string {
  return [...new Set(unconfirmed.map((entry) => shownName(entry[part])))].join(", ");
}

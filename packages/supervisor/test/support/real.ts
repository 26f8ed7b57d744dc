import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createRuntime, type LocalRuntime, type RuntimeOptions } from "@flotilla/container";
import { canCreateCgroups, canMount } from "@flotilla/test-support/abilities";
import {
  type Clock,
  createSupervisor,
  type LocalSupervisor,
  type UnitStatus,
} from "../../src/index.js";
import { collect, endAfterTest, reached, temporaryDirectory } from "./harness.js";

/** Why tests over `@flotilla/container` cannot run here; undefined when they can. */
export const CANNOT_RUN: string | undefined = existsSync("/usr/bin/perl")
  ? undefined
  : "needs /usr/bin/perl (Debian package perl-base)";

const hasCgroups =
  canCreateCgroups && /^\S+ \S+ cgroup2? /m.test(readFileSync("/proc/self/mounts", "utf8"));

/** Why tests cannot run that need one helper for all units, as for sockets; undefined when they can. */
export const CANNOT_SHARE: string | undefined =
  CANNOT_RUN ??
  (hasCgroups && canMount ? undefined : "needs the right to create cgroups and namespaces");

export interface RealHarness {
  readonly supervisor: LocalSupervisor;
  readonly runtime: LocalRuntime;
  readonly changes: UnitStatus[];
  states(unit: string): string[];
  output(unit: string): Promise<string[]>;
  notes(unit: string): Promise<string[]>;
  reached(unit: string, wanted: (status: UnitStatus) => boolean): Promise<UnitStatus>;
  /** Resolves when the unit has written the line. */
  logged(unit: string, line: string): Promise<void>;
}

/** A supervisor over the process runtime of `@flotilla/container`. */
export async function startReal(
  given?: string,
  options: Partial<RuntimeOptions> = {},
  clock?: Clock,
): Promise<RealHarness> {
  const directory = given ?? (await temporaryDirectory());
  const runtime = await createRuntime({ ...options, directory: join(directory, "runtime") });
  const supervisor = await createSupervisor({
    runtime,
    directory: join(directory, "state"),
    ...(clock && { clock }),
  });
  endAfterTest(supervisor, clock);
  const changes: UnitStatus[] = [];
  supervisor.onChange((status) => changes.push(status));
  return {
    supervisor,
    runtime,
    changes,
    states: (unit) => changes.filter(({ name }) => name === unit).map(({ sub }) => sub),
    output: async (unit) => messages(supervisor, unit, false),
    notes: async (unit) => messages(supervisor, unit, true),
    reached: (unit, wanted) => reached(supervisor, changes, unit, wanted),
    logged: (unit, line) => logged(supervisor, unit, line),
  };
}

async function messages(s: LocalSupervisor, unit: string, own: boolean): Promise<string[]> {
  const entries = await collect(s.journal(unit));
  return entries.filter(({ source }) => (source === "supervisor") === own).map((e) => e.message);
}

async function logged(supervisor: LocalSupervisor, unit: string, line: string): Promise<void> {
  const stop = new AbortController();
  const { signal } = stop;
  for await (const { message } of supervisor.journal(unit, { follow: true, signal })) {
    if (message === line) stop.abort();
  }
}

// Observes containers through /proc, so that these facts do not depend on what an engine reports.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Machine } from "../../bench/docker/machine.js";
import type { Facts } from "./facts.js";

/** The main process of a container. */
export interface Running {
  readonly name: string;
  /** Its ID on the machine. */
  readonly pid: string;
  /** Its directory in /proc. */
  readonly path: string;
  readonly isReady: boolean;
  /** A random value in the container's own files. A replacement has another. */
  readonly identity: string;
}

function read(...path: string[]): string {
  try {
    return readFileSync(join(...path), "utf8")
      .trim()
      .replaceAll("\n", " ");
  } catch (error) {
    return `(${(error as NodeJS.ErrnoException).code})`;
  }
}

/** Lists the containers that run image/serve.sh. */
export function runningOn(machine: Machine): Running[] {
  const processes = machine.processes();
  const ready = processes.filter(({ argv }) => argv[3] === "ready").map(({ argv }) => argv[4]);
  return processes
    .filter(
      ({ argv, path }) => argv[1] === "/serve" && /NSpid:[\t\d]*\t1 /.test(read(path, "status")),
    )
    .map(({ pid, path, argv: [, , name = ""] }) => ({
      name,
      pid,
      path,
      isReady: ready.includes(name),
      identity: read(path, "root/identity"),
    }));
}

/** Whether a process of the machine computes, or waits for a processor or a disk. */
export function isBusy(machine: Machine): boolean {
  return machine.processes().some(({ path }) => /\) [RD] /.test(read(path, "stat")));
}

/** Returns the value of a variable in a list of `NAME=VALUE`. */
export function variableIn(variables: readonly string[], name: string): string {
  return variables.find((one) => one.startsWith(`${name}=`))?.slice(name.length + 1) ?? "(unset)";
}

/** Describes the running containers. `known` has the identities that earlier steps have seen. */
export function processFacts(running: readonly Running[], known: ReadonlySet<string>): Facts {
  const facts: Facts = {};
  for (const { name, path, isReady, identity } of running) {
    const variables = read(path, "environ").split("\0");
    const state = isReady ? "running" : "starting";
    facts[name] = {
      process: name in facts ? "duplicated" : state,
      container: known.has(identity) ? "kept" : "new",
      starts: read(path, "root/starts"),
      variables: ["VERSION", "RELEASE", "ACCESS"]
        .map((one) => variableIn(variables, one))
        .join(" "),
      "mounted config": read(path, "root/conf/app.conf"),
      "mounted data": read(path, "root/data/starts"),
    };
  }
  return facts;
}

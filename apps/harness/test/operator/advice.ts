// Follows doctor's hints, as an operator would.
import type { Finding } from "@flotilla/client";
import { broken } from "../simulation/promises/wording.js";
import { isRestorable, type Service, type Volume } from "./model.js";
import type { Site } from "./site.js";

/** A hint's commands follow "run" or "then", and end at punctuation or where prose continues. */
const COMMAND = /(?:run|then) (flotilla [^,;(]+?)(?= to | or | and | *[,;(]|$)/g;

/** Returns the commands of the first error that doctor reports for a service or its volumes. */
export function adviceFor(service: Service, findings: readonly Finding[]): string[] {
  const places = [service.unit, ...service.volumes.map(({ name }) => name)];
  const advice = findings
    .filter(({ severity, where }) => severity === "error" && places.includes(where))
    .filter(({ code }) => !code.startsWith("backup-"))
    .map(({ hint }) => [...hint.matchAll(COMMAND)].map(([, command]) => command));
  return advice.find((commands) => commands.length > 0) ?? [];
}

/** Returns the volumes whose data a command says it replaces, and with what. */
function effectOf(site: Site, command: string) {
  const words = command.split(" ");
  const volumes = (...namesOf: ((volume: Volume) => string)[]) =>
    site.volumes.filter((volume) => namesOf.some((nameOf) => words.includes(nameOf(volume))));
  if (command.startsWith("flotilla backup restore")) {
    const named = volumes(
      ({ name }) => name,
      ({ service }) => service.project.name,
    );
    return { source: "backup", volumes: named.filter(isRestorable) };
  }
  if (/^flotilla volume (move .*--no-copy|rm --force)/.test(command)) {
    return {
      source: "nothing",
      volumes: volumes(
        ({ name }) => name,
        ({ service }) => service.unit,
      ),
    };
  }
  const [, orphan] = /^flotilla volume move (\S+)@[0-9a-z]{16} /.exec(command) ?? [];
  const switched = site.volumes.find(({ name }) => name === orphan)?.service.volumes;
  return { source: "orphan", volumes: switched ?? [] };
}

/** Runs doctor's commands, each of which must succeed, and applies what they say to the model. */
export async function follow(site: Site, service: Service, commands: readonly string[]) {
  site.note(`${service.name} waits, and doctor advises:`);
  for (const command of commands) {
    const { source, volumes } = effectOf(site, command);
    if (volumes.length > 0 && !site.hasLostMachine) {
      throw new Error(`no machine was lost, but doctor gives up data: ${command}`);
    }
    const saved = source === "nothing" && volumes.find(isRestorable);
    if (saved) throw new Error(`${saved.name} has a backup, but doctor starts empty: ${command}`);
    const since = Date.now();
    await site.ok(command).catch((cause: Error) => {
      throw new Error(broken(8, cause.message));
    });
    for (const one of volumes) one.replace(since, source === "backup" ? one.backup : undefined);
  }
}

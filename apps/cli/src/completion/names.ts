import type { Client } from "@flotilla/client";
import { readContexts } from "@flotilla/client/internal/context";
import type { Environment } from "../options/global-options.js";
import { type CompletedCommand, serviceNames } from "./services.js";

/**
 * The time limit for fetching names. After it they are omitted, so that the shell does not seem to
 * hang.
 */
const TIMEOUT_MS = 2_000;

/** Looks up resource names by the placeholder of an argument or option value, such as `unit`. */
export interface Names {
  of(what: string, place: CompletedCommand): Promise<readonly string[]>;
}

/**
 * Provides the names of units, machines, projects, services and contexts. The cluster is queried only for its own
 * resources.
 */
export function namesOf(api: () => Client, environment: Environment): Names {
  const call = () => ({ signal: AbortSignal.timeout(TIMEOUT_MS) });
  const units = async () => (await api().units(call())).map(({ name }) => name);
  const machines = async () => (await api().machines(call())).flatMap(({ id, name }) => [name, id]);
  const contexts = async () => Object.keys(readContexts(environment).contexts);
  const members = async () => (await api().cluster(call())).store.members.map(({ name }) => name);
  const projects = async () =>
    (await api().projects.list({ ...call(), folders: true })).map(({ name }) => name);
  const services = (place: CompletedCommand) =>
    serviceNames(place, environment, () => api().units(call()));
  const names: Readonly<Record<string, (place: CompletedCommand) => Promise<string[]>>> = {
    unit: units,
    units,
    template: async () => (await units()).filter((name) => /@\.\w+$/.test(name)),
    machine: machines,
    member: members,
    context: contexts,
    project: projects,
    service: services,
    services,
    "--project": projects,
    "--project-name": projects,
    "--from": async (place) => (place.command.name() === "up" ? projects() : []),
    "--copy-of": projects,
    "--unit": units,
    "--machine": machines,
    "--context": contexts,
  };
  return { of: async (what, place) => (await names[what]?.(place).catch(() => [])) ?? [] };
}

import { isValidUnitName, NEEDS, namedBy, parseUnitName, type UnitModel } from "@flotilla/units";
import type { Audience, FollowedRecord, Link } from "../kinds/kind.js";

// A worker's view has the records of the topics that it follows. It follows EVERYONE, its own
// machine's topic, those that it asks for, and every topic that a link leads to from these.

/** Every worker follows this topic. */
export const EVERYONE = "everyone";

/** Only this machine follows the topic. */
export const machineTopic = (id: string): string => `machine:${id}`;

/** The record of a live machine, and its overrides. */
export const peerTopic = (id: string): string => `peer:${id}`;

/** All that machines report about themselves. */
export const ALL_MACHINES = "machines";

/** Returns the links that make the followers of some topics follow these machines. */
export function peerLinks(topics: readonly string[], machines: readonly string[]): Link[] {
  return topics.map((topic) => [topic, machines.map(peerTopic)]);
}

/** For a record whose key ends with a machine's ID. */
export function peerFollowers({ name }: FollowedRecord<unknown>): Audience {
  return { topics: [peerTopic(name.split("/").at(-1)!), ALL_MACHINES] };
}

/** Everyone follows the managers, and machines that have no member record to stand in for theirs. */
export function machineFollowers(record: FollowedRecord<{ readonly worker?: boolean }>): Audience {
  const links = record.value.worker ? [] : peerLinks([EVERYONE], [record.name]);
  return { ...peerFollowers(record), links };
}

/** The file, desired state and placement of a unit, or of a template and its instances. */
export const unitTopic = (name: string): string => `unit:${name}`;

/** The states of a unit, or of a template's instances, on all machines. */
export const statesTopic = (name: string): string => `states:${name}`;

/** The machines that run a unit follow this topic. Links lead from it to what the unit needs. */
export const hostTopic = (name: string): string => `host:${name}`;

/** Returns the topics of a machine that depends on a unit, wherever that runs. */
export const observerTopics = (name: string): string[] => [unitTopic(name), statesTopic(name)];

/** Returns the link that makes a machine follow a unit as its own. */
export function hostLink(from: string, name: string): Link {
  return [from, [unitTopic(name), hostTopic(name)]];
}

/** Returns a unit's name, followed by its template's if it is an instance. */
export function withTemplate(name: string): string[] {
  const template = isValidUnitName(name) ? parseUnitName(name).template : undefined;
  return template === undefined || template === name ? [name] : [name, template];
}

/** The keys that can make a machine look at another unit. Other files need not be parsed. */
const MAY_LINK = /\[Unit\]|\[Socket\]|\[Path\]|\[Timer\]|\[Pod\]|\[Container\]|WaitFor|Global/;

/** A global unit runs everywhere, and a unit's machines follow the units that it names. */
export function unitFollowers({
  name,
  value,
  models,
}: FollowedRecord<{ readonly content: string; readonly hash: string }>): Audience {
  const topics = withTemplate(name).map(unitTopic);
  if (!MAY_LINK.test(value.content)) return { topics };
  const { model } = models.get(name, value);
  // A file that this version cannot parse may still be a global unit that is running.
  const isGlobal = model?.fleet.global ?? value.content.includes("Global");
  const links = isGlobal ? [hostLink(EVERYONE, name)] : [];
  if (model === undefined) return { topics, links };
  const needed = neededTopics(model);
  if (needed.length > 0) links.push([hostTopic(name), needed]);
  if (!model.name.isTemplate) links.push(...awaiterLinks(model));
  // A service's machine must know that a socket activates it, even if that is not loaded.
  if (model.socket) topics.push(hostTopic(model.socket.service));
  return { topics, links };
}

/**
 * Returns the links for the machines that wait for a unit. They must know that a pod is about to start a
 * container, and the states of the units that the unit itself waits for.
 */
function awaiterLinks(model: UnitModel): Link[] {
  const from = (awaited: UnitModel, topics: readonly string[]): Link[] =>
    withTemplate(awaited.name.name).map((name) => [statesTopic(name), topics]);
  if (model.pod) {
    return model.pod.containers.flatMap((each) => from(each.model, [unitTopic(model.name.name)]));
  }

  const conditions = model.flotilla.waitFor ?? [];
  const topics = conditions.flatMap(({ unit }) => observerTopics(unit));
  return topics.length > 0 ? from(model, topics) : [];
}

/** Returns the topics of the units that a unit names. It waits only for the states of some. */
export function neededTopics(model: UnitModel): string[] {
  const { unit, flotilla, socket, path, timer, container, pod } = model;
  const conditions = (flotilla.waitFor ?? []).map((condition) => condition.unit);
  const awaited = [...namedBy(model, NEEDS), ...unit.after, ...conditions];
  const named = [
    [unit.wants, unit.partOf, unit.upholds, unit.conflicts, unit.before],
    [unit.onFailure, unit.onSuccess],
    [socket?.service, path?.unit, timer?.unit, container?.pod?.unit],
    pod?.containers.map((each) => each.model.name.name),
  ].flat(2);
  return [
    ...awaited.flatMap(observerTopics),
    ...named.flatMap((name) => (name === undefined ? [] : unitTopic(name))),
  ];
}

/** A machine follows the units that are scheduled to it. Those that wait for one follow the machine. */
export function scheduleFollowers({
  name,
  value,
}: FollowedRecord<{ readonly machine: string }>): Audience {
  const topics = withTemplate(name).map(unitTopic);
  const awaiters = peerLinks(withTemplate(name).map(statesTopic), [value.machine]);
  return { topics, links: [hostLink(machineTopic(value.machine), name), ...awaiters] };
}

/** A machine follows a unit until it has reported that the unit is gone. */
export function stateFollowers({ name }: FollowedRecord<unknown>): Audience {
  const [unit = "", machine = ""] = name.split("/");
  const own = machineTopic(machine);
  const topics = withTemplate(unit).map(statesTopic);
  const links = [hostLink(own, unit), ...peerLinks(topics, [machine])];
  return { topics: [own, ...topics], links };
}

/** A unit's journal includes the lines from its earlier machines. */
export function departureFollowers({
  name,
  value,
}: FollowedRecord<{ readonly from: readonly { readonly machine: string }[] }>): Audience {
  const machines = value.from.map(({ machine }) => machine);
  return {
    topics: withTemplate(name).map(unitTopic),
    links: peerLinks([hostTopic(name)], machines),
  };
}

/** The machines of a rollout's units follow it. A global unit's machines may get any of its files. */
export function rolloutFollowers({
  name,
  value,
  models,
}: FollowedRecord<{
  readonly units: readonly string[];
  readonly contents: Readonly<Record<string, string>>;
  readonly given?: unknown;
}>): Audience {
  const topics = [unitTopic(name), ...value.units.map(hostTopic)];
  const needed = givenModels({ name, value, models }).flatMap(neededTopics);
  return { topics, links: needed.length === 0 ? [] : [[hostTopic(name), needed]] };
}

/** Returns the models of the files that the rollout of a global unit can give to machines. */
export function givenModels({
  name,
  value,
  models,
}: FollowedRecord<{
  readonly contents: Readonly<Record<string, string>>;
  readonly given?: unknown;
}>): UnitModel[] {
  const files = value.given === undefined ? [] : Object.entries(value.contents);
  return files.flatMap(([hash, content]) => models.get(name, { hash, content }).model ?? []);
}

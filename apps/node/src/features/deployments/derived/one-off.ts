// Derives a one-off container from a deployed service, for a `compose run` without files.

import type { OneOffUnit, PostOneOff } from "@flotilla/client";
import { oneOffSections } from "@flotilla/internal/compose";
import { quoteArgument, quoteWord } from "@flotilla/units";
import {
  addSetting,
  containersIn,
  mapSettings,
  optionIn,
  readDefinition,
  renderDefinition,
  type Setting,
  type SettingPlace,
  settingsIn,
  type UnitDefinition,
  unescaped,
} from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { templateOf } from "../plan/names.js";
import { conditionsOf } from "../plan/project-state.js";
import { requireDeployed } from "../update/deployed.js";
import { isOfFolder, type Member, membersOf } from "../update/members.js";
import { type DerivedOptions, memberNamed } from "./stored-services.js";

/** The keys that make a container a replica: its membership, supervision and place among the others. */
const OF_REPLICAS: Readonly<Record<string, RegExp>> = {
  Unit: /./,
  Install: /./,
  Container: /^(Pod|ExitPolicy|ContainerName|Health.*)$/,
  Service: /^(Type|Restart.*)$/,
  "X-Compose": /^(Project|Service|AutoUpdate|PostStart|PreStartOf|PreStop|Tty|StdinOpen)$/,
  "X-Fleet": /^(Global|Conflicts)$/,
  "X-Flotilla": /^(WaitFor|Spread|Rebalance|Sticky|Autoscale.*)$/,
};
/** The options of Network= that give a container its identity. */
const OF_IDENTITY = ["alias", "ip", "ip6", "mac"];

/** Returns a one-off container of a deployed service. Throws NodeError if the project has no such service. */
export function oneOffOf(
  project: string,
  request: PostOneOff,
  options: DerivedOptions,
): OneOffUnit {
  const { service, volumes = [], hasCopies = false } = request;
  const members = membersOf(requireDeployed(project, options), options.view);
  const member = memberNamed(project, service, members);
  if (isOfFolder(member)) {
    throw new NodeError("project-conflict", `${project} is a folder of units`, {
      hint: "flotilla exec runs a command in one of its containers",
    });
  }

  const deployed = outsidePod(member);
  const isPodOwner = member.group.service === service;
  const kept = mapSettings(deployed, (setting, place) =>
    keptOf(setting, place, {
      ...request,
      servicePorts: request.servicePorts === true && isPodOwner,
    }),
  );
  const changed = additionsOf(request).reduce(
    (definition, [section, key, value]) =>
      addSetting(definition, { section }, { type: "other", key, value }),
    kept,
  );

  const machine = request.machine ?? machineOfData(member, deployed, options.view);
  const origin = { command: "compose", project, service, hasCopies } as const;
  const marks = oneOffSections({
    origin,
    runsOnce: true,
    hasImageVolumes: false,
    volumes,
    machine,
  });
  const sections = [...changed.sections, ...readDefinition(changed.name, marks).sections];
  return {
    content: renderDefinition({ name: changed.name, sections, pins: deployed.pins }),
    image: member.reference ?? "",
    ...(machine !== undefined && { machine }),
    mountTargets: settingsIn(deployed, "mount").map(({ destination }) => unescaped(destination)),
    dependencies: dependenciesOf(member, members),
  };
}

/** Returns a service's definition. One in a pod gets the pod's networks and placement as its own. */
function outsidePod({ group, model }: Member): UnitDefinition {
  const whole = group.definition;
  const own = containersIn(whole)
    .values()
    .find(({ name }) => name === model.name.name);
  if (own === undefined) return whole;

  const ofPod = whole.sections
    .filter(({ container }) => container === undefined)
    .map(({ section, entries }) => ({
      section: section === "Pod" ? "Container" : section,
      entries,
    }));
  return { ...own, sections: [...ofPod, ...own.sections], pins: whole.pins };
}

/** Returns what a one-off container keeps of one of its service's settings. */
function keptOf(setting: Setting, { section }: SettingPlace, request: PostOneOff): Setting[] {
  const { unmounted = [], useAliases, servicePorts } = request;
  const unless = (isDropped: boolean): Setting[] => (isDropped ? [] : [setting]);
  switch (setting.type) {
    case "description":
    case "route":
      return [];
    case "port":
      return unless(!servicePorts);
    case "mount":
      return unless(unmounted.includes(unescaped(setting.destination)));
    case "config":
      return unless(unmounted.includes(unescaped(optionIn(setting.options, "target") ?? "")));
    case "network": {
      const dropped = useAliases ? ["mac"] : OF_IDENTITY;
      const options = setting.options.filter(({ name }) => !dropped.includes(name));
      return [{ ...setting, options }];
    }
    case "other": {
      if (OF_REPLICAS[section]?.test(setting.key)) return [];
      return section === "Container" ? keptOfContainer(setting, request) : [setting];
    }
    default:
      return [setting];
  }
}

function keptOfContainer(
  setting: Extract<Setting, { type: "other" }>,
  { command = [], entrypoint, useAliases, capAdd = [], capDrop = [] }: PostOneOff,
): Setting[] {
  const { key, value } = setting;
  if (key === "NetworkAlias" && !useAliases) return [];
  if (key === "Exec" && (command.length > 0 || entrypoint !== undefined)) return [];

  // A capability that the command adds is no longer dropped, and the reverse.
  const overridden = { AddCapability: capDrop, DropCapability: capAdd }[key];
  if (overridden === undefined) return [setting];
  const names = value.split(" ").filter((name) => !overridden.includes(name));
  return names.length === 0 ? [] : [{ ...setting, value: names.join(" ") }];
}

type Addition = readonly [section: string, key: string, value: string];

/** Returns the settings that a request adds. Each overrides an earlier one that has a single value. */
function additionsOf(request: PostOneOff): Addition[] {
  const { command = [], entrypoint, variables, user, workingDirectory } = request;
  const { labels = {}, capAdd = [], capDrop = [], publish = [] } = request;
  const plain = (text: string): string => text.replaceAll("%", "%%");
  const values: Record<string, readonly string[]> = {
    HealthCmd: ["none"],
    Entrypoint: entrypoint ? [JSON.stringify(entrypoint).replace(/[%$]/g, "$&$&")] : [],
    Exec: command.length > 0 ? [command.map(quoteArgument).join(" ")] : [],
    User: user ? [plain(user)] : [],
    WorkingDir: workingDirectory ? [plain(workingDirectory)] : [],
    Label: Object.entries(labels).map(([name, value]) => quoteWord(`${name}=${value}`)),
    AddCapability: capAdd.map(plain),
    DropCapability: capDrop.map(plain),
    PublishPort: publish.map(plain),
  };
  const additions = Object.entries(values).flatMap(([key, list]) =>
    list.map((value): Addition => ["Container", key, value]),
  );
  if (variables) additions.push(["X-Flotilla", "Secret", `${plain(variables)},type=variables`]);
  return additions;
}

/** Returns the machine of a service's first replica, if its mounts may be only there. */
function machineOfData(
  { group }: Member,
  definition: UnitDefinition,
  view: ClusterView,
): string | undefined {
  const [first = ""] = Object.keys(group.units);
  const sticky = view.records.sticky.get(first)?.value.machine;
  if (sticky !== undefined || settingsIn(definition, "mount").length === 0) return sticky;
  return view.schedule.get(first)?.value.machine;
}

/** Returns the deployed services that a service waits for, and the owner of its network. */
function dependenciesOf(member: Member, members: readonly Member[]): OneOffUnit["dependencies"] {
  const awaited = conditionsOf(member.model).flatMap(({ unit, state }) =>
    members
      .filter(({ model }) => model.name.name === templateOf(unit))
      .map(({ service }) => ({ service, isAwaited: state !== "started" })),
  );
  const owner = member.group.service;
  const hasOwner = owner === member.service || awaited.some(({ service }) => service === owner);
  return hasOwner ? awaited : [...awaited, { service: owner, isAwaited: false }];
}

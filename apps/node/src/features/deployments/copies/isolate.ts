import {
  appendSection,
  attachmentOf,
  containerHostName,
  mapSettings,
  type Setting,
  type UnitDefinition,
  valuesIn,
} from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import { factsOf } from "../../../state/units/definitions.js";
import { type CopyRules, type Isolation, isolateSetting } from "./setting-rules.js";

/** The only time of a copy's timers. A timer needs one, and this one has passed. */
const NEVER: Setting = { type: "other", key: "OnCalendar", value: "2000-01-01 00:00:00 UTC" };

const HOST_NAME_MAX = 63;

/**
 * Returns a definition that cannot act as the copy's source. One that it has returned comes back
 * unchanged. Throws NodeError `not-allowed` if the unit cannot be made harmless.
 */
export function isolate(
  definition: UnitDefinition,
  rules: CopyRules,
  note: Isolation["note"] = () => undefined,
): UnitDefinition {
  const refuse = (cause: string, hint: string): never => {
    const message = `cannot run ${definition.name} in a copy of ${rules.from}: ${cause}`;
    throw new NodeError("not-allowed", message, { hint });
  };
  const copy = { rules, note, refuse };

  const isolated = mapSettings(definition, (setting, place) =>
    isolateSetting(setting, place, copy),
  );
  return withHostName(withOwnNetwork(withPastTime(isolated, copy), copy), rules);
}

/** Gives a timer that has lost its schedule the time that it needs to be valid. */
function withPastTime(definition: UnitDefinition, { note }: Isolation): UnitDefinition {
  if (!definition.sections.some(({ section }) => section === "Timer")) return definition;

  const explanation = "a copy has none; flotilla compose run starts the job";
  note("omit", `schedule ${definition.name}`, explanation);
  const sections = definition.sections.map((own) =>
    own.section === "Timer" ? { ...own, entries: [{ setting: NEVER }, ...own.entries] } : own,
  );
  return { ...definition, sections };
}

/** Adds the copy's default network to a unit without one, which would join the one that all projects share. */
function withOwnNetwork(definition: UnitDefinition, { rules, refuse }: Isolation): UnitDefinition {
  const { model } = factsOf(definition);
  // An invalid unit is refused later, with its diagnostics.
  if (model === undefined || model.timer) return definition;
  const attachment = attachmentOf(model) ?? refuse("it is not a container", "use a container");
  if (attachment.network !== "default" || model.container?.pod) return definition;

  const options = rules.allowEgress ? [] : [{ name: "internal", value: "true" }];
  const network: Setting = { type: "network", name: rules.networkFor("default"), options };
  return appendSection(definition, model.pod ? "Pod" : "Container", network);
}

/**
 * Gives a container without a name of its own the host name that it has in the source. Programs
 * such as RabbitMQ file their data under it.
 */
function withHostName(definition: UnitDefinition, { project, origin }: CopyRules): UnitDefinition {
  const { model, composeSection } = factsOf(definition);
  if (model === undefined || composeSection?.project !== project) return definition;
  if (!attachmentOf(model) || model.container?.pod) return definition;

  const section = model.pod ? "Pod" : "Container";
  const keys = ["HostName", "ContainerName", "PodName"];
  if (keys.some((key) => valuesIn(definition, section, key).length > 0)) return definition;

  const prefix = origin + model.name.prefix.slice(project.length);
  const name = containerHostName(model.name, {
    name: model.pod ? prefix.replace(/-pod$/, "") : prefix,
  });
  // The default is cut off at this length, with the replica's number.
  const number = definition.name.includes("@") && name.length <= HOST_NAME_MAX - 2 ? "-%i" : "";
  const hostName: Setting = { type: "other", key: "HostName", value: name + number };
  return appendSection(definition, section, hostName);
}

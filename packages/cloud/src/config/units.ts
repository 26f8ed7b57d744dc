import { isValidUnitName } from "@flotilla/units";
import type { PlannedUnit } from "../plan.js";
import type { Field } from "./field.js";

const COMMANDS = [
  "start",
  "stop",
  "restart",
  "reload",
  "try-restart",
  "reload-or-restart",
  "reload-or-try-restart",
] as const;

/** The services of CoreOS whose work flotillad does. */
const REPLACED = /^(etcd2?|etcd-member|fleet|flanneld|locksmithd|update-engine)\.(service|socket)$/;

/** Whether systemd-networkd, not systemd, reads a file of this name. */
export function isNetworkFile(name: string): boolean {
  return /^[\w:.@-]{1,240}\.(network|netdev|link)$/.test(name);
}

/** Reads `coreos.units`. A name may repeat, as it does in many CoreOS configurations. */
export function readUnits(list: Field): PlannedUnit[] {
  return list.list().flatMap((item) => readUnit(item) ?? []);
}

function readUnit(item: Field): PlannedUnit | undefined {
  const unit = item.keys(["name", "content", "drop_ins", "runtime", "enable", "mask", "command"]);
  const name = unit.name
    .required()
    .matching(
      { test: (text) => isValidUnitName(text) || isNetworkFile(text) },
      "a unit name, such as web.service",
    );
  const rest = {
    content: unit.content.text() || undefined,
    dropIns: unit.drop_ins.list().flatMap(readDropIn),
    runtime: unit.runtime.flag(),
    enable: unit.enable.flag(),
    mask: unit.mask.flag(),
    command: unit.command.oneOf(COMMANDS),
  };
  if (name === undefined) return undefined;
  if (REPLACED.test(name) && rest.content === undefined) {
    return unit.name.warn(`Flotilla has no ${name}; the entry is ignored`);
  }
  const runs = rest.command !== undefined && rest.command !== "stop";
  if (rest.mask && (rest.enable || runs)) unit.mask.error("a masked unit cannot be enabled or run");
  return { name, ...rest };
}

function readDropIn(item: Field): PlannedUnit["dropIns"] {
  const dropIn = item.keys(["name", "content"]);
  const name = dropIn.name
    .required()
    .matching(/^[^/\p{Cc}]{1,240}\.conf$/u, "a file name that ends in .conf");
  const content = dropIn.content.text() ?? "";
  return name === undefined ? [] : [{ name, content }];
}

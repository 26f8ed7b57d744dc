import { isNetworkFile } from "../config/units.js";
import type { Plan, PlannedFile, PlannedUnit } from "../plan.js";
import type { Root } from "./root.js";

const UPDATE_CONF = "/etc/coreos/update.conf";
const HOSTS_MARK = "# cloud-config";

/** Returns the path of a unit's file. */
export function unitPath({ name, runtime }: PlannedUnit): string {
  return `/${runtime ? "run" : "etc"}/systemd/${isNetworkFile(name) ? "network" : "system"}/${name}`;
}

/** Returns every file that a plan writes, each path once. It only reads the root. */
export function filesOf(plan: Plan, root: Root): PlannedFile[] {
  const files = new Map(plan.files.map((file) => [file.path, file]));
  const set = (path: string, text: string): void => {
    files.set(path, { mode: 0o644, ...files.get(path), path, content: Buffer.from(text) });
  };
  /** Replaces some lines of a file, which `write_files` may also give, and keeps the others. */
  const edit = (path: string, isOurs: (line: string) => boolean, lines: string[]): void => {
    const given = files.get(path);
    const old = (given ? Buffer.from(given.content).toString() : root.read(path)).trimEnd();
    const kept = old === "" ? [] : old.split("\n").filter((line) => !isOurs(line));
    set(path, `${[...kept, ...lines].join("\n")}\n`);
  };

  if (plan.hostname !== undefined) set("/etc/hostname", `${plan.hostname}\n`);
  if (plan.manageEtcHosts) {
    const name = plan.hostname ?? root.read("/etc/hostname").trim();
    const line = `127.0.0.1 localhost ${name} ${HOSTS_MARK}`;
    edit("/etc/hosts", (each) => each.endsWith(HOSTS_MARK), [line]);
  }
  const { rebootStrategy, group, server } = plan.update;
  for (const [key, value] of [
    ["REBOOT_STRATEGY", rebootStrategy],
    ["GROUP", group],
    ["SERVER", server],
  ]) {
    if (value) edit(UPDATE_CONF, (line) => line.startsWith(`${key}=`), [`${key}=${value}`]);
  }
  for (const unit of plan.units) {
    if (unit.content !== undefined) set(unitPath(unit), unit.content);
    for (const { name, content } of unit.dropIns) set(`${unitPath(unit)}.d/${name}`, content);
  }
  for (const unit of plan.units) if (unit.mask) files.delete(unitPath(unit));
  return [...files.values()];
}

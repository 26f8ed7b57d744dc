import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { addAssignment, parseUnitFile, serializeUnitFile, setAssignment } from "@flotilla/units";
import { REPOSITORY } from "../cluster/executables.js";
import { type Site, withSitePorts } from "./site.js";

export const TEMPLATE = "web@.service";

/**
 * Writes the example's unit file to the site, with this checkout's path and the absolute path of
 * Node, which may not be in a service's PATH.
 */
export function prepareWebUnit(site: Site): {
  readonly path: string;
  readonly content: string;
} {
  const example = join(REPOSITORY, "examples/web");
  let file = parseUnitFile(readFileSync(join(example, TEMPLATE), "utf8"), { file: TEMPLATE });
  file = setAssignment(file, "Service", "WorkingDirectory", example);
  file = setAssignment(file, "Service", "ExecStart", `${process.execPath} server.mjs`);
  // All demo machines run on this host, so listen only on loopback.
  file = addAssignment(file, "Service", "Environment", "HOST=127.0.0.1");
  const content = withSitePorts(serializeUnitFile(file), site);
  const path = join(site.directory, "units", TEMPLATE);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return { path, content };
}

import { readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import {
  isValidUnitName,
  type PodContainerFile,
  parseUnitFile,
  parseUnitName,
  serviceNameOf,
} from "@flotilla/units";
import { DeployError } from "../errors.js";
import { dropInsOf, dropInsOfInstances, withDropIns } from "./local-drop-ins.js";
import { readUnitText } from "./unit-file-limit.js";

/** Returns the file that Pod= names. `web@%i.pod` is `web@.pod`. */
export function podFileOf(text: string): string | undefined {
  if (!text.includes("Pod")) return undefined;
  const value = parseUnitFile(text).values("Container", "Pod").at(-1);
  return value?.replace(/@%[iI]\.pod$/, "@.pod") || undefined;
}

/** Reads the `.container` files beside a `.pod` file that name it, with their drop-ins. */
export function readPodContainers(path: string): PodContainerFile[] {
  const folder = dirname(path);
  const names = [basename(path), basename(path).replace(/@.*/, "@.pod")];
  const files = readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const isContainer = entry.name.endsWith(".container") && !entry.isDirectory();
    return isContainer && isValidUnitName(serviceNameOf(entry.name)) ? entry.name : [];
  });
  return files.sort().flatMap((file) => {
    const owner = { name: parseUnitName(serviceNameOf(file)), folder, isContainer: true };
    const dropIns = dropInsOf(owner);
    const texts = [join(folder, file), ...dropIns].map(readUnitText);
    const pod = texts.map(podFileOf).findLast((one) => one !== undefined);
    if (pod === undefined || !names.includes(pod)) return [];
    const [lost] = dropInsOfInstances(owner);
    if (lost !== undefined) {
      throw new DeployError(
        "bad-unit",
        `cannot add ${file} to ${pod}: ${lost} applies to only one instance`,
        {
          hint: "move the setting to the template's drop-ins, where %i is the instance",
        },
      );
    }
    return { file, content: withDropIns(owner.name.name, texts[0] ?? "", dropIns) };
  });
}

import { existsSync } from "node:fs";
import { basename } from "node:path";
import type { Client } from "@flotilla/client";
import { isDirectory, unitFilesIn } from "@flotilla/deploy/internal/units";
import { isValidUnitName } from "@flotilla/units";
import { CliError } from "../../errors.js";

const FOLDER_VERBS = ["start", "deploy", "stop", "destroy"];

/** Returns the directory that a command's arguments name, or undefined if they name units. */
export async function folderArgument(
  api: Client,
  verb: string,
  args: readonly string[],
): Promise<string | undefined> {
  for (const arg of args) {
    if (!(await isFolder(api, arg, FOLDER_VERBS.includes(verb)))) continue;
    if (!FOLDER_VERBS.includes(verb)) {
      const hint = `name its units, or use ${FOLDER_VERBS.join(", ")}`;
      throw new CliError(`cannot ${verb} the folder ${arg}`, { hint, exitCode: 2 });
    }
    if (args.length === 1) return arg;
    throw new CliError(`cannot ${verb} the folder ${arg} together with other arguments`, {
      hint: "run the command once for each folder",
      exitCode: 2,
    });
  }
  return undefined;
}

/** Without a final slash, `web` still means web.service if there is one, even beside a directory `web`. */
async function isFolder(api: Client, arg: string, takesFolder: boolean): Promise<boolean> {
  const isExplicit = /(?:^|[/\\])\.{1,2}$|[/\\]$/.test(arg);
  if (isExplicit && !isDirectory(arg)) {
    throw new CliError(`there is no directory ${arg}`, { code: "unknown-unit" });
  }
  if (isExplicit) return true;
  if (!isDirectory(arg) || ["service", "container"].some((type) => existsSync(`${arg}.${type}`))) {
    return false;
  }

  const name = `${basename(arg)}.service`;
  const unit = isValidUnitName(name) ? await api.findUnit(name) : undefined;
  if (unit === undefined) return unitFilesIn(arg).length > 0;
  if (unit.folder === undefined || !takesFolder) return false;
  if (basename(arg) !== arg) return true;
  throw new CliError(`${arg} is both a folder and a unit`, {
    hint: `write ${arg}/ or ${name}`,
    exitCode: 2,
  });
}

// Installs the script of script/ in place of each `docker` and Compose that scripts find.
import { chmod, link, lstat, readFile, rename } from "node:fs/promises";
import { basename, dirname } from "node:path";
import {
  divertPackage,
  type GuardedProjects,
  originalOf,
  readWrapper,
  type Wrapper,
} from "@flotilla/internal/docker-guard";
import { makeDirectories, replaceFile } from "@flotilla/internal/node";
import { quoted } from "../../local-process/own-program.js";
import { newMoveId } from "../journal/records.js";
import COMMON from "./script/common.sh?raw";
import COMPOSE from "./script/compose.sh?raw";
import DOCKER from "./script/docker.sh?raw";
import HTTP_GET from "./script/http-get.pl?raw";
import MAIN from "./script/main.sh?raw";

/** One file has all parts, so that it works without anything else of Flotilla. */
const TEMPLATE = [COMMON, COMPOSE, DOCKER, MAIN].join("\n");

/** The settings that are written into a wrapper. */
export interface WrapperSettings extends Wrapper {
  /** The words that run `flotilla`. */
  readonly program: readonly string[];
}

/** Writes the wrapper at a path. A program that is there is kept beside it. */
export async function writeWrapper(path: string, settings: WrapperSettings): Promise<void> {
  const directory = dirname(path);
  const firstCreated = await makeDirectories(directory);
  // Root's umask must not hide the plug-in from other users.
  for (let made = directory; firstCreated && made.startsWith(firstCreated); made = dirname(made))
    await chmod(made, 0o755);

  if ((await readWrapper(path)) === undefined) await keepOriginal(path);
  await divertPackage(path);
  await replaceScript(path, wrapperText(path, settings));
}

/** Replaces only the projects of the wrapper at a path. It leaves any other file alone. */
export async function updateWrapper(path: string, guarded: GuardedProjects): Promise<void> {
  if ((await readWrapper(path)) === undefined) return;
  await replaceScript(path, withProjects(await readFile(path, "utf8"), guarded));
}

/** Tells whether a path has this release's wrapper, with these settings. */
export async function hasWrapper(path: string, settings: WrapperSettings): Promise<boolean> {
  if ((await readWrapper(path)) === undefined) return false;
  return (await readFile(path, "utf8")) === wrapperText(path, settings);
}

function replaceScript(path: string, text: string): Promise<void> {
  // Docker would take docker-compose.new for a plug-in.
  const temporary = `${dirname(path)}/.${basename(path)}.new`;
  return replaceFile(path, text, { exactMode: 0o755, temporary });
}

/** Gives a program its second name, so that its path always has one. */
async function keepOriginal(path: string): Promise<void> {
  const original = originalOf(path);
  const present = await lstat(path).catch(() => undefined);
  const earlier = await lstat(original).catch(() => undefined);
  if (present === undefined || present.ino === earlier?.ino) return;

  // An upgrade has replaced an earlier wrapper.
  if (earlier !== undefined) await rename(original, `${original}.before-${newMoveId()}`);
  await link(path, original);
}

function wrapperText(path: string, settings: WrapperSettings): string {
  const values: Readonly<Record<string, string>> = {
    original: originalOf(path),
    role: roleAt(path),
    docker_socket: settings.dockerSocket,
    docker_group: settings.dockerGroup,
    sockets: settings.sockets,
    flotilla: settings.program.map(quoted).join(" "),
    node_directory: dirname(process.execPath),
    endpoint: settings.endpoint,
    http_get: HTTP_GET,
  };
  const text = TEMPLATE.replace(
    /^_(\w+)=''$/gm,
    (_, name: string) => `_${name}=${quoted(values[name] ?? "")}`,
  );
  return withProjects(text, settings);
}

function roleAt(path: string): string {
  if (basename(path) === "docker") return "docker";
  return path.includes("/cli-plugins/") ? "plugin" : "standalone";
}

function withProjects(text: string, { moved, moving, names }: GuardedProjects): string {
  const words = new Set(names.map(({ kind, name, project }) => `${kind}:${name}=${project}`));
  return text
    .replace(/^_names=.*/m, () => `_names=${quoted([...words].sort().join(" "))}`)
    .replace(/^_moved=.*/m, () => `_moved=${quoted(moved.join(" "))}`)
    .replace(/^_moving=.*/m, () => `_moving=${quoted(moving.join(" "))}`);
}

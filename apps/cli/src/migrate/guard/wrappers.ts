// Installs compose-wrapper.sh in place of each Compose that scripts find.
import { chmod, link, lstat, readFile, rename } from "node:fs/promises";
import { dirname } from "node:path";
import {
  divertPackage,
  type GuardedProjects,
  originalOf,
  readWrapper,
} from "@flotilla/internal/docker-guard";
import { makeDirectories, replaceFile } from "@flotilla/internal/node";
import { quoted } from "../../local-process/own-program.js";
import { newMoveId } from "../journal/records.js";
import TEMPLATE from "./compose-wrapper.sh?raw";

/** The settings that are written into a wrapper. */
export interface WrapperSettings extends GuardedProjects {
  readonly dockerSocket: string;
  /** The words that run `flotilla`. */
  readonly program: readonly string[];
  /** The daemon's socket as `unix://PATH`. Without it, the caller's context applies. */
  readonly endpoint: string | undefined;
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
  const temporary = `${dirname(path)}/.docker-compose.new`;
  return replaceFile(path, text, { exactMode: 0o755, temporary });
}

/** Gives a program its second name, so that its path always has a Compose. */
async function keepOriginal(path: string): Promise<void> {
  const original = originalOf(path);
  const present = await lstat(path).catch(() => undefined);
  const earlier = await lstat(original).catch(() => undefined);
  if (present === undefined || present.ino === earlier?.ino) return;

  // An upgrade of Compose has replaced an earlier wrapper.
  if (earlier !== undefined) await rename(original, `${original}.before-${newMoveId()}`);
  await link(path, original);
}

function wrapperText(path: string, settings: WrapperSettings): string {
  const values: Readonly<Record<string, string>> = {
    original: originalOf(path),
    is_plugin: path.includes("/cli-plugins/") ? "1" : "",
    docker_socket: settings.dockerSocket,
    flotilla: settings.program.map(quoted).join(" "),
    node_directory: dirname(process.execPath),
    endpoint: settings.endpoint ?? "",
  };
  const text = TEMPLATE.replace(
    /^_(\w+)=''$/gm,
    (_, name: string) => `_${name}=${quoted(values[name] ?? "")}`,
  );
  return withProjects(text, settings);
}

function withProjects(text: string, { moved, moving }: GuardedProjects): string {
  return text
    .replace(/^_moved=.*/m, () => `_moved=${quoted(moved.join(" "))}`)
    .replace(/^_moving=.*/m, () => `_moving=${quoted(moving.join(" "))}`);
}

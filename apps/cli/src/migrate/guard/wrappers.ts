// Installs compose-wrapper.sh in place of each Compose that scripts find.
import { chmod, link, lstat, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { type GuardedProjects, originalOf, readWrapper } from "@flotilla/internal/docker-guard";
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

/** Writes or updates the wrapper at a path. A program that is there is kept beside it. */
export async function writeWrapper(path: string, settings: WrapperSettings): Promise<void> {
  const directory = dirname(path);
  const firstCreated = await makeDirectories(directory);
  // Root's umask must not hide the plug-in from other users.
  for (let made = directory; firstCreated && made.startsWith(firstCreated); made = dirname(made))
    await chmod(made, 0o755);

  if ((await readWrapper(path)) === undefined) await keepOriginal(path);
  // Docker would take docker-compose.new for a plug-in.
  const temporary = `${directory}/.docker-compose.new`;
  await replaceFile(path, wrapperText(path, settings), { exactMode: 0o755, temporary });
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
    moved: settings.moved.join(" "),
    moving: settings.moving.join(" "),
    original: originalOf(path),
    is_plugin: path.includes("/cli-plugins/") ? "1" : "",
    docker_socket: settings.dockerSocket,
    flotilla: settings.program.map(quoted).join(" "),
    node_directory: dirname(process.execPath),
    endpoint: settings.endpoint ?? "",
  };
  return TEMPLATE.replace(
    /^_(\w+)=''$/gm,
    (_, name: string) => `_${name}=${quoted(values[name] ?? "")}`,
  );
}

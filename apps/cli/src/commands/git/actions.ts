import type { GitAccess, GitFollow, PutGitFollow } from "@flotilla/client";
import { ifAbsent } from "@flotilla/deploy/internal/light";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { spanOption } from "../../options/span-option.js";
import { rowsText } from "../../output/rows.js";
import { readText, readToken, readVariables } from "./input.js";
import { awaitResult, reportResult } from "./result.js";
import { COLUMNS, deployKeyText, followingText, statusText } from "./text.js";

/** Options of the commands that start a check. */
export interface WaitOptions {
  readonly block: boolean;
}

/** Options of `flotilla git env`. */
export interface EnvOptions extends WaitOptions {
  readonly envFile?: string;
  readonly unset?: readonly string[];
}

/** Options of `flotilla git follow`. */
export interface FollowOptions extends WaitOptions {
  readonly branch?: string;
  readonly directory?: string;
  readonly interval?: string;
  readonly envFile?: string;
  readonly tokenFile?: string;
  readonly gitCaFile?: string;
  readonly hostKey?: string;
  readonly access?: GitAccess;
}

/** `flotilla git follow`. */
export async function follow(
  context: Context,
  name: string,
  url: string | undefined,
  options: FollowOptions,
): Promise<void> {
  const { api, output } = context;
  const settings = await settingsOf(context, url, options);
  const before = await api.git.get(name).catch(ifAbsent);
  const started = await api.git.follow(name, settings);
  const result = options.block ? await awaitResult(context, started) : started;
  await output.say(followingText(result));

  // A private repository cannot know a new key yet, so that is a step of the setup and no failure.
  const hasNewKey = result.deployKey !== undefined && result.deployKey !== before?.deployKey;
  const mayLackKey = result.state === "pending" || result.obstacle?.reason === "no-access";
  if (hasNewKey && mayLackKey) return await output.show(result, deployKeyText);
  await reportResult(context, result);
}

async function settingsOf(
  context: Context,
  url: string | undefined,
  options: FollowOptions,
): Promise<PutGitFollow> {
  const { branch, directory, interval, envFile, tokenFile, gitCaFile, hostKey, access } = options;
  if ([envFile, tokenFile, gitCaFile].filter((file) => file === "-").length > 1) {
    throw new CliError("only one option can read standard input", {
      hint: "give the others the path of a file",
      exitCode: 2,
    });
  }
  return {
    ...(url !== undefined && { url }),
    ...(branch !== undefined && { branch }),
    ...(directory !== undefined && { directory }),
    ...(interval !== undefined && { intervalMs: spanOption("--interval", interval) }),
    ...(hostKey !== undefined && { hostKey }),
    ...(access !== undefined && { access }),
    ...(envFile !== undefined && { variables: await readVariables(context, envFile) }),
    ...(tokenFile !== undefined && { token: await readToken(context, tokenFile) }),
    ...(gitCaFile !== undefined && { ca: await readText(context, "--git-ca-file", gitCaFile) }),
  };
}

/** `flotilla git ls`. */
export async function list({ api, output }: Context): Promise<void> {
  const all = await api.git.list();
  await output.show(all, () => rowsText(all, COLUMNS, Object.keys(COLUMNS), output));
}

/** `flotilla git status`. */
export async function status({ api, output }: Context, name: string): Promise<void> {
  await output.show(await api.git.get(name), statusText);
}

/** `flotilla git pause`. */
export async function pause({ api, output }: Context, name: string): Promise<void> {
  const text = `Paused ${name}. To continue, run flotilla git resume ${name}\n`;
  await output.show(await api.git.pause(name), () => text);
}

/** `flotilla git unfollow`. */
export async function unfollow({ api, output }: Context, name: string): Promise<void> {
  const { deployKey } = await api.git.get(name);
  await api.git.unfollow(name);
  const key = deployKey === undefined ? "" : " You can remove its deploy key from the repository.";
  const text = `${name} no longer follows Git. Its containers and data are unchanged.${key}\n`;
  await output.show({ name, result: "removed" }, () => text);
}

/** `flotilla git check`. */
export async function check(context: Context, name: string, options: WaitOptions): Promise<void> {
  await conclude(context, await context.api.git.check(name), options);
}

/** `flotilla git resume`. */
export async function resume(context: Context, name: string, options: WaitOptions): Promise<void> {
  await conclude(context, await context.api.git.resume(name), options);
}

/** `flotilla git accept`. At a terminal, it asks about the consequences that `--accept` does not name. */
export async function accept(
  context: Context,
  name: string,
  commit: string,
  options: WaitOptions,
): Promise<void> {
  const { api, consent } = context;
  const { newest, obstacle } = await api.git.get(name);
  if (newest?.id.startsWith(commit)) await consent.require(obstacle?.consequences);
  const request = { commit, accept: consent.acceptance.accept ?? [] };
  await conclude(context, await api.git.accept(name, request), options);
}

/** `flotilla git env`. */
export async function env(context: Context, name: string, options: EnvOptions): Promise<void> {
  const { api, output } = context;
  const { envFile, unset = [] } = options;
  const { variables: names } = await api.git.get(name);
  if (envFile === undefined && unset.length === 0) {
    return await output.show(names, () => names.map((one) => `${one}\n`).join(""));
  }

  const unknown = unset.find((one) => !names.includes(one));
  if (unknown !== undefined) {
    throw new CliError(`cannot unset ${unknown}: project ${name} has no such variable`, {
      hint: `flotilla git env ${name} lists them`,
    });
  }
  const variables = {
    ...(envFile !== undefined && (await readVariables(context, envFile))),
    ...Object.fromEntries(unset.map((one) => [one, null])),
  };
  const changed = await api.git.follow(name, { variables });
  await output.say(`Variables of ${name}: ${changed.variables.join(", ") || "none"}\n`);
  await conclude(context, changed, options);
}

async function conclude(context: Context, started: GitFollow, options: WaitOptions): Promise<void> {
  await reportResult(context, options.block ? await awaitResult(context, started) : started);
}

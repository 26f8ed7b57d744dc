import type { PutPool } from "@flotilla/client";
import { CloudError, readSource } from "@flotilla/cloud";
import { ProviderError } from "@flotilla/cloud/providers";
import { requireKeptSettings } from "../../cluster/kept-settings.js";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { numberOption } from "../../options/number-option.js";
import { spanOption } from "../../options/span-option.js";
import { userText } from "../../user-text.js";
import { limitsText } from "./actions.js";
import { type Flags, PROVIDERS } from "./providers.js";

/** The options of `flotilla pool create`, and those of its providers. */
export type CreateFlags = Flags & {
  readonly provider: string;
  readonly min?: string;
  readonly max?: string;
  readonly metadata?: string;
  readonly sshKeys?: string;
  readonly archiveUrl?: string;
  readonly archiveSha256?: string;
  readonly addDelay?: string;
  readonly idleTime?: string;
  readonly joinTimeout?: string;
  readonly downTimeout?: string;
  readonly replace?: boolean;
};

export async function createPool(
  { api, output }: Context,
  name: string,
  flags: CreateFlags,
  environment: Environment,
): Promise<void> {
  const exists =
    flags.replace === true && (await api.pools.list()).some((pool) => pool.name === name);
  if (exists) await requireKeptSettings(api, () => true);
  const request = await requestOf(flags, environment, exists).catch((cause: unknown) => {
    if (!CloudError.is(cause) && !ProviderError.is(cause)) throw cause;
    throw new CliError(cause.message, { hint: cause.hint, cause });
  });
  await output.show(
    await api.pools.create(name, request),
    (pool) => `Pool ${name} scales to ${limitsText(pool)}; see flotilla pool ls ${name}\n`,
  );
}

/** Returns the settings that the options name. */
async function requestOf(
  flags: CreateFlags,
  environment: Environment,
  exists: boolean,
): Promise<PutPool> {
  const { provider, min, max, metadata, sshKeys, archiveUrl: url, archiveSha256: sha256 } = flags;
  const { addDelay, idleTime, joinTimeout, downTimeout } = flags;
  refuseOtherProviders(flags);
  if (!url !== !sha256) {
    throw new CliError("--archive-url and --archive-sha256 go together", { exitCode: 2 });
  }
  return {
    provider,
    ...(min !== undefined && { min: numberOption("--min", min) }),
    ...(max !== undefined && { max: numberOption("--max", max) }),
    ...(metadata !== undefined && { metadata: labelsOf(metadata) }),
    ...(url !== undefined && { archive: url && sha256 ? { url, sha256 } : null }),
    ...(addDelay !== undefined && { addDelayMs: spanOption("--add-delay", addDelay) }),
    ...(idleTime !== undefined && { idleMs: spanOption("--idle-time", idleTime) }),
    ...(joinTimeout !== undefined && { joinTimeoutMs: spanOption("--join-timeout", joinTimeout) }),
    ...(downTimeout !== undefined && { downTimeoutMs: spanOption("--down-timeout", downTimeout) }),
    ...(sshKeys !== undefined && { sshKeys: sshKeys === "" ? [] : await keysOf(sshKeys) }),
    replace: flags.replace === true,
    ...(await PROVIDERS[provider]?.read(flags, environment, exists)),
  };
}

function refuseOtherProviders(flags: CreateFlags): void {
  for (const [name, { options }] of Object.entries(PROVIDERS)) {
    const stray = options().find((option) => flags[option.attributeName()] !== undefined);
    if (name === flags.provider || stray === undefined) continue;
    throw new CliError(`${stray.long} needs --provider ${name}`, { exitCode: 2 });
  }
}

function labelsOf(text: string): Record<string, string> {
  const pairs = text.split(",").flatMap((part) => {
    const pair = part.split("=").map((each) => each.trim());
    if (pair.length === 2) return [pair];
    if (part.trim() === "") return [];
    throw new CliError(`--metadata: "${part}" is not KEY=VALUE`, { exitCode: 2 });
  });
  return Object.fromEntries(pairs);
}

async function keysOf(path: string): Promise<string[]> {
  const text = userText((await readSource({ type: "file", path })).content, path);
  const lines = text.split("\n").map((line) => line.trim());
  return lines.filter((line) => line !== "" && !line.startsWith("#"));
}

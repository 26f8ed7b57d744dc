import { existsSync, realpathSync } from "node:fs";
import { isIP } from "node:net";
import { dirname, resolve } from "node:path";
import type { Client, JoinRole } from "@flotilla/client";
import {
  type Addresses,
  applyPlan,
  createProcessHost,
  type Diagnostic,
  type GenerateOptions,
  generateUserData,
  parseCloudConfig,
  readSource,
  type Source,
  validateCloudConfig,
} from "@flotilla/cloud";
import { checkGenerateOptions } from "@flotilla/cloud/internal";
import { CliError, Exit } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { spanOption } from "../../options/span-option.js";
import type { Output } from "../../output/output.js";
import { printable } from "../../output/printable.js";
import { userText } from "../../user-text.js";

export interface GenerateFlags {
  readonly image: "flotilla" | "cloud-init";
  readonly archiveUrl?: string;
  readonly archiveSha256?: string;
  readonly role: JoinRole;
  readonly expires: string;
  readonly joinToken?: string;
  readonly metadata?: string;
  readonly sshKeys?: string;
}

export interface ApplyFlags {
  readonly configDrive?: string;
  readonly metadataUrl?: string;
  readonly root: string;
  readonly privateIpv4?: string;
  readonly publicIpv4?: string;
  readonly privateIpv6?: string;
  readonly publicIpv6?: string;
}

export async function validate(path: string, strict: boolean, output: Output): Promise<void> {
  const diagnostics = validateCloudConfig((await readSource({ type: "file", path })).content);
  const valid = !diagnostics.some(({ severity }) => strict || severity === "error");
  const verdict = valid ? `${printable(path)} is valid\n` : "";
  await output.show({ valid, diagnostics }, () => report(path, diagnostics) + verdict);
  if (!valid) throw new Exit(1);
}

export async function generate(
  flags: GenerateFlags,
  output: Output,
  api: () => Client,
): Promise<void> {
  const options = { image: imageOf(flags), metadata: flags.metadata, sshKeys: await keysOf(flags) };
  checkGenerateOptions(options);
  const request = { role: flags.role, ttlMs: spanOption("--expires", flags.expires) };
  const joinToken = flags.joinToken ?? (await api().membership.createJoinToken(request)).token;
  const userData = generateUserData({ ...options, joinToken });
  await output.show({ userData }, () => userData);
}

export async function apply(
  file: string | undefined,
  flags: ApplyFlags,
  output: Output,
  environment: Environment,
): Promise<void> {
  const given = addressesOf(flags);
  // An unset shell variable must not select the current directory.
  if (flags.root === "") throw new CliError("--root is empty", { exitCode: 2 });
  const { name, content, metadata } = await readSource(sourceOf(file, flags));
  const addresses = { ...metadata.addresses, ...given };
  const { plan, diagnostics } = parseCloudConfig(content, { ...metadata, addresses });
  process.stderr.write(report(name, diagnostics));
  if (plan === undefined) throw new CliError(`${name} is invalid; nothing was changed`);
  const changes: string[] = [];
  const text = (): string => changes.map((change) => `${printable(change)}\n`).join("");
  try {
    await applyPlan(plan, {
      root: flags.root,
      host: createProcessHost(environment),
      flotillad: flotilladCommand(),
      onChange: (change) => changes.push(change),
    });
  } catch (error) {
    await output.show({ changes }, text);
    throw error;
  }
  await output.show({ changes }, () => text() || "nothing to change\n");
}

function report(name: string, diagnostics: readonly Diagnostic[]): string {
  const lines = diagnostics.flatMap(({ line, column, severity, message, hint }) => [
    `${name}:${line}:${column}: ${severity}: ${message}`,
    ...(hint === undefined ? [] : [`  hint: ${hint}`]),
  ]);
  return lines.map((line) => `${printable(line)}\n`).join("");
}

function imageOf({ image, archiveUrl, archiveSha256 }: GenerateFlags): GenerateOptions["image"] {
  if (image === "flotilla" && !archiveUrl && !archiveSha256) return { type: image };
  if (image === "cloud-init" && archiveUrl && archiveSha256) {
    return { type: image, archiveUrl, archiveSha256 };
  }
  throw new CliError("--image cloud-init, --archive-url and --archive-sha256 go together", {
    hint: "build the archive with npm run package -- --with-node, and serve it over HTTP",
    exitCode: 2,
  });
}

async function keysOf({ sshKeys: path }: GenerateFlags): Promise<string[]> {
  if (path === undefined) return [];
  const text = userText((await readSource({ type: "file", path })).content, path);
  const keys = text.split("\n").map((line) => line.trim());
  return keys.filter((line) => line !== "" && !line.startsWith("#"));
}

function sourceOf(file: string | undefined, { configDrive, metadataUrl }: ApplyFlags): Source {
  const sources: Source[] = [];
  if (file) sources.push({ type: "file", path: file });
  if (configDrive) sources.push({ type: "config-drive", path: configDrive });
  if (metadataUrl) sources.push({ type: "metadata", url: metadataUrl });
  if (sources.length === 1) return sources[0]!;
  throw new CliError("give exactly one of FILE, --config-drive and --metadata-url", {
    exitCode: 2,
  });
}

function addressesOf(flags: ApplyFlags): Addresses {
  const addresses: Record<string, string> = {};
  for (const scope of ["private", "public"] as const) {
    for (const version of [4, 6] as const) {
      const address = flags[`${scope}Ipv${version}`];
      if (address === undefined) continue;
      if (isIP(address) !== version) {
        const message = `--${scope}-ipv${version} must be an IPv${version} address`;
        throw new CliError(message, { exitCode: 2 });
      }
      addresses[`${scope}_ipv${version}`] = address;
    }
  }
  return addresses;
}

/** Prefers the flotillad that was installed with this command, since PATH is short at boot. */
function flotilladCommand(): string[] {
  const sibling = resolve(dirname(realpathSync(process.argv[1] ?? ".")), "flotillad");
  return existsSync(sibling) ? [process.execPath, sibling] : ["flotillad"];
}

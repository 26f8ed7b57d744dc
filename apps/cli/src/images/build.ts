import { readFile } from "node:fs/promises";
import { text } from "node:stream/consumers";
import type { BuildSettings } from "@flotilla/client";
import {
  implicitBuildArgs,
  sentContexts,
  type TransferObserver,
} from "@flotilla/deploy/internal/light";
import type { LocalContextOptions } from "@flotilla/image/build/context";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import type { Environment } from "../options/global-options.js";
import { assignments } from "../options/repeatable-options.js";
import { TransferProgress } from "../output/transfer-progress.js";
import { warningPrinter } from "../output/warnings.js";
import { standardInput } from "../standard-streams.js";
import { credentialsFor } from "./credentials.js";
import { showImages } from "./image-names.js";

/** Options of `image build`. */
export interface BuildOptions {
  readonly tag?: readonly string[];
  readonly file?: string;
  readonly buildArg?: readonly string[];
  readonly buildContext?: readonly string[];
  readonly label?: readonly string[];
  readonly secret?: readonly string[];
  readonly target?: string;
  readonly platform?: string;
  readonly network?: BuildSettings["network"] | "default";
  readonly cache: boolean;
  readonly pull?: boolean;
  readonly quiet?: boolean;
}

/** BuildKit's limit. */
const SECRET_BYTES_MAX = 500 * 1024;

/** `flotilla image build`. */
export async function build(
  context: Context,
  environment: Environment,
  directory: string,
  options: BuildOptions,
): Promise<void> {
  const { tag: tags = [], file, target, platform, network, pull, quiet = false } = options;
  const buildArgs = {
    ...(await implicitBuildArgs(warningPrinter(context), environment)),
    ...assignments(options.buildArg, environment),
  };
  const contexts = parseContexts(options.buildContext);
  const secrets = await Promise.all((options.secret ?? []).map((s) => readSecret(s, environment)));
  const { source, images } = await openContext(directory, { file, target, buildArgs, contexts });
  const body = {
    tags,
    buildArgs,
    labels: assignments(options.label?.map((label) => (label.includes("=") ? label : `${label}=`))),
    secrets: Object.fromEntries(secrets),
    noCache: !options.cache,
    ...sentContexts(contexts),
    credentials: await credentialsFor(images, environment, context),
    ...(directory === "-" && file !== undefined && { dockerfile: file }),
    ...(target !== undefined && { target }),
    ...(platform !== undefined && { platform }),
    ...(network !== undefined && network !== "default" && { network }),
    ...(pull !== undefined && { pull }),
  };
  using progress = new TransferProgress(process.stderr, { quiet });
  const { api } = context;
  const observer: TransferObserver = {
    onProgress: progress.onProgress,
    count: (upload) => progress.count("sending the context", upload),
  };
  const built = source
    ? (await import("./send-build.js")).sendBuild(api, {
        body,
        source,
        environment,
        progress: observer,
      })
    : api.images.build(body, observer.count(standardInput()), progress);
  await showImages(context, "Built", await built, quiet);
}

/** `flotilla image build-settings`. */
export async function buildSettings(
  { api, output }: Context,
  { network }: Partial<BuildSettings>,
): Promise<void> {
  if (network !== undefined) await api.images.setBuildSettings({ network });
  const settings = await api.images.buildSettings();
  await output.show(settings, () => `network: ${settings.network}\n`);
}

function parseContexts(options: readonly string[] = []): Record<string, string> {
  const invalid = options.find((option) => !/^[^=]+=./.test(option));
  if (invalid === undefined) return assignments(options);
  const hint = "write NAME=DIRECTORY or NAME=docker-image://IMAGE";
  throw new CliError(`--build-context ${invalid}: expected NAME=VALUE`, { hint, exitCode: 2 });
}

/** Returns the context and the images that its Dockerfile names. `-`, a tar on stdin, has neither. */
async function openContext(
  directory: string,
  options: {
    readonly file: string | undefined;
    readonly target: string | undefined;
    readonly buildArgs: Record<string, string>;
    readonly contexts: Record<string, string>;
  },
): Promise<{ readonly source?: LocalContextOptions; readonly images: readonly string[] }> {
  const { file, target, buildArgs, contexts } = options;
  if (directory === "-") {
    if (file !== "-") return { images: [] };
    throw new CliError("cannot read both the context and the Dockerfile from stdin", {
      exitCode: 2,
    });
  }
  const { contextImages } = await import("@flotilla/image/internal/build-context");
  const dockerfile = file === "-" ? { content: await text(process.stdin) } : file;
  const images = await contextImages({ directory, dockerfile, target, buildArgs, contexts });
  return { images, source: { directory, dockerfile, contexts } };
}

/** Reads `id=ID[,src=FILE|,env=NAME]`, and returns the ID and the value in base64. */
async function readSecret(option: string, environment: Environment): Promise<[string, string]> {
  const fail = (reason: string): never => {
    const hint = "write --secret id=ID,src=FILE or --secret id=ID,env=VARIABLE";
    throw new CliError(`--secret ${option}: ${reason}`, { hint, exitCode: 2 });
  };
  const parts = option.split(",");
  if (parts.some((part) => !part.includes("="))) fail("expected KEY=VALUE pairs");
  const { id, type, env, src, source = src, ...unknown } = assignments(parts);
  if (!id) return fail("it has no id");
  if (Object.keys(unknown).length > 0) fail(`unknown key ${Object.keys(unknown).join(", ")}`);
  // As in Docker, a bare ID names a variable if there is one, and a file otherwise.
  const isBare = type === undefined && source === undefined && environment[id] !== undefined;
  const variable = env ?? (type === "env" || isBare ? (source ?? id) : undefined);
  const value =
    variable === undefined
      ? await readFile(source ?? id).catch((error: unknown) => fail(messageOf(error)))
      : Buffer.from(environment[variable] ?? fail(`the variable ${variable} is not set`));
  if (value.length > SECRET_BYTES_MAX) fail("it is larger than 500 KiB");
  return [id, value.toString("base64")];
}

import { chmod, mkdir, mkdtemp, writeFile } from "node:fs/promises";
import { join, posix } from "node:path";
import { StringDecoder } from "node:string_decoder";
import type { Layer } from "../../api/image.js";
import { ImageError } from "../../errors.js";
import { withCacheMounts } from "../cache-mounts.js";
import { quote, syntaxError } from "../dockerfile/errors.js";
import { formatInstruction, type InstructionOf } from "../dockerfile/instructions.js";
import { splitHeredocWords, withHeredocs } from "../dockerfile/statements.js";
import type { BuildNetwork, RunMount, RunRequest } from "../executor.js";
import { extract } from "../files/extract.js";
import { removeTree } from "../scratch.js";
import {
  cachedLayer,
  layerOptionsOf,
  lowerDirectoriesOf,
  type StepContext,
  type StepLayer,
} from "../session.js";
import { argvOf, expanderOf, variablesOf } from "../stage-state.js";
import { missingWorkingDirectory } from "./copy.js";
import { type PlannedMount, planMount } from "./mounts.js";

type Run = InstructionOf<"RUN">;
type Process = Pick<RunRequest, "argv" | "environment" | "workingDirectory" | "user" | "network">;

/** Where BuildKit also puts a heredoc that starts with `#!`. */
const SCRIPTS = "/dev/pipes";

/** Build arguments that RUN sees without an ARG instruction, and that cache keys ignore. */
export const PROXY_ARGUMENT: RegExp = /^(?:https?|ftp|no|all)_proxy$/i;

function scriptMount(path: string, content: string): PlannedMount {
  return {
    key: content,
    async create(scratch) {
      const source = join(scratch, "script");
      await writeFile(source, content);
      await chmod(source, 0o755);
      return { kind: "bind", source, path, readOnly: true };
    },
  };
}

/** A heredoc alone is the script. Otherwise the shell receives the heredocs as they were written. */
function commandOf({ command, heredocs }: Run): { command: Run["command"]; script?: PlannedMount } {
  const [first] = heredocs;
  if (typeof command !== "string" || first === undefined) return { command };
  if (splitHeredocWords(command).length > 1) return { command: withHeredocs(command, heredocs) };
  if (!first.content.startsWith("#!")) return { command: first.content };
  const path = `${SCRIPTS}/${/^\w[\w.-]*$/.test(first.name) ? first.name : "script"}`;
  return { command: path, script: scriptMount(path, first.content) };
}

function networkOf({ options }: StepContext, { flags, isTrigger }: Run): BuildNetwork {
  const value = flags.get("network")?.[0] ?? "default";
  if (!["default", "host", "none"].includes(value)) {
    throw syntaxError(`invalid network ${quote(value)}`, "use default, host or none");
  }
  const { network = "host" } = options;
  if (value === "host" && typeof network === "object") {
    if (options.allowsHostNetwork && !isTrigger) return "host";
    throw new ImageError("build-failed", "RUN --network=host is not allowed on a private network", {
      hint: "remove the flag, or give the whole build the host's network with --network host",
    });
  }
  return value === "none" ? "none" : network;
}

/** As in BuildKit, each proxy argument sets both spellings, and overrides ENV. */
function proxyVariables({ buildArgs }: StepContext): Record<string, string> {
  const given = [...buildArgs].filter(([name, value]) => PROXY_ARGUMENT.test(name) && value !== "");
  const spellings = given.flatMap(([name, value]) => [
    [name.toUpperCase(), value],
    [name.toLowerCase(), value],
  ]);
  return Object.fromEntries([...spellings, ...given]);
}

async function execute(
  step: StepContext,
  instruction: Run,
  request: Omit<RunRequest, "onOutput" | "signal">,
): Promise<void> {
  const { executor, signal } = step.options;
  if (executor === undefined) {
    throw new ImageError("unsupported", "cannot execute RUN: the build has no container runtime");
  }
  const decoders = { stdout: new StringDecoder(), stderr: new StringDecoder() };
  const exit = await executor.run({
    ...request,
    signal,
    onOutput: (stream, data) => step.onOutput(stream, decoders[stream].write(data)),
  });
  if (exit.type === "exited" && exit.code === 0) return;
  const end =
    exit.type === "exited" ? `exited with code ${exit.code}` : `was killed by ${exit.signal}`;
  throw new ImageError("build-failed", `${quote(formatInstruction(instruction))} ${end}`);
}

async function runAndDiff(
  step: StepContext,
  instruction: Run,
  command: Process,
  planned: readonly PlannedMount[],
): Promise<Layer> {
  const { store, signal } = step.options;
  const lowerDirectories = await lowerDirectoriesOf(step, step.state);
  const scratch = await mkdtemp(join(step.scratch, "run-"));
  const root = {
    layers: lowerDirectories.toReversed(),
    upper: join(scratch, "upper"),
    work: join(scratch, "work"),
  };
  const environment = {
    ...command.environment,
    ...proxyVariables(step),
    ...Object.fromEntries(planned.flatMap(({ variable }) => (variable ? [variable] : []))),
  };
  try {
    const missing = await missingWorkingDirectory(step);
    if (missing !== undefined) {
      await mkdir(root.upper);
      await extract(missing.entries(), root.upper, step.pacer);
    }
    const claims = planned.flatMap(({ claim }) => claim ?? []);
    await withCacheMounts(claims, signal, async () => {
      const mounts: RunMount[] = [];
      for (const { create } of planned) if (create) mounts.push(await create(scratch));
      await execute(step, instruction, { ...command, environment, root, mounts });
    });
    return await store.diff({
      upperDirectory: root.upper,
      lowerDirectories,
      maxMtimeSeconds: step.epoch,
      ...layerOptionsOf(step),
    });
  } finally {
    await removeTree(scratch);
  }
}

/** Runs RUN, unless the cache has its layer. */
export async function runStep(step: StepContext, instruction: Run): Promise<StepLayer> {
  const { state } = step;
  const { command, script } = commandOf(instruction);
  const settings: Process = {
    argv: argvOf(state, command),
    environment: Object.fromEntries(variablesOf(state)),
    workingDirectory: posix.resolve("/", state.config.WorkingDir ?? ""),
    user: state.config.User ?? "",
    network: networkOf(step, instruction),
  };
  const mounts = script ? [script] : [];
  const expand = expanderOf(state, instruction);
  for (const flag of instruction.mounts) mounts.push(await planMount(step, flag, expand));
  // A private network has another address in each build.
  const inputs = { ...settings, network: settings.network === "none" };
  return cachedLayer(step, ["run", state.key, inputs, mounts.map(({ key }) => key)], () =>
    runAndDiff(step, instruction, settings, mounts),
  );
}

import { hostname } from "node:os";
import type { JoinRole } from "@flotilla/client";
import type { Command } from "commander";
import type { Context } from "../../../context.js";
import { decodeBundle, storeBundle } from "../../../contexts/context-bundle.js";
import { createOutput } from "../../../create-context.js";
import { CliError } from "../../../errors.js";
import { type Environment, type GlobalOptions, sshOptions } from "../../../global-options.js";
import type { Output } from "../../../output/output.js";
import { printable } from "../../../output/printable.js";
import { inspect, type ServerFacts } from "./inspect.js";
import {
  addEndpoints,
  contextFor,
  freeName,
  problemOf,
  reachable,
  useContext,
} from "./saved-context.js";
import { Server } from "./server.js";
import { chooseSource, type Source, type SourceOptions, type Upload } from "./source.js";
import { installFlotilla, installPackages, runInit, runJoin } from "./steps.js";

/** A token is revoked after its use. This limits one that an interrupted command leaves. */
const TOKEN_TTL_MS = 15 * 60_000;

/** The options of `machine init` and `machine add`. */
export interface SetupOptions extends SourceOptions {
  readonly name?: string;
  readonly publicIp?: string;
  readonly set?: readonly string[];
  readonly role?: JoinRole;
  readonly dryRun?: boolean;
}

/** What will happen on one server. `source` is absent if Flotilla is installed. */
interface Plan {
  readonly server: Server;
  readonly facts: ServerFacts;
  readonly source: Source | undefined;
}

/** A machine as `flotillad init` or `join` has reported it. */
interface SetUpMachine {
  readonly server: string;
  readonly name: string;
  readonly ip: string;
  readonly role: string;
}

/** Runs `flotilla machine init`. */
export async function init(
  label: string,
  options: SetupOptions,
  command: Command,
  environment: Environment,
): Promise<void> {
  const output = createOutput(command);
  const { flags, dataDirectory } = daemonFlags(options);
  const plans = await makePlans([label], options, command, output, "create a cluster");
  const [plan] = plans;
  if (plan === undefined) return;
  await install(plan, new Map(), output);

  const { server, facts } = plan;
  const ssh = sshOptions(command.optsWithGlobals<GlobalOptions>());
  const saved = contextFor(environment, facts.ca);
  const working = saved && !(await problemOf(saved.context, ssh)) ? saved.context : undefined;
  await output.say(`${label}: checking the host and starting flotillad\n`);
  const text = await runInit(server, flags, dataDirectory, working ? undefined : computerName());
  const machine = machineIn(text, server);
  const context =
    working ?? (await reachable(storeBundle(environment, decodeBundle(text)), server, ssh));
  const name = saved?.name ?? freeName(environment, machine.name);
  useContext(environment, name, context);
  const way = context.tunnel && ` It connects through SSH, because ${context.endpoint} is closed.`;
  await output.show(
    { ...machine, context: name },
    () => `${resultLine(machine)}The context ${name} is in use.${way ?? ""}
To add machines, run: flotilla machine add USER@HOST...\n`,
  );
}

/** Runs `flotilla machine add`. */
export async function add(
  labels: readonly string[],
  options: SetupOptions,
  command: Command,
  { api: { membership }, files, output }: Context,
  environment: Environment,
): Promise<void> {
  const { flags } = daemonFlags(options);
  const single = flags.find((flag) => /^--(name|public-ip)=/.test(flag));
  if (labels.length > 1 && single !== undefined) {
    const hint = "add the servers one at a time";
    throw new CliError(`${single} cannot apply to several servers`, { hint, exitCode: 2 });
  }
  // This fails early without a cluster or the role admin.
  await membership.joinTokens();
  const plans = await makePlans([...new Set(labels)], options, command, output, "join the cluster");
  if (plans.length === 0) return;
  const uploads = new Map<string, Upload>();
  await using outcomes = output.outcomes<SetUpMachine>();
  for (const plan of plans) {
    const { server } = plan;
    await install(plan, uploads, output);
    await output.say(`${server.label}: checking the host and its ports, and starting flotillad\n`);
    const role = options.role ?? "auto";
    const { id, token } = await membership.createJoinToken({ role, ttlMs: TOKEN_TTL_MS });
    const text = await runJoin(server, flags, token).finally(() =>
      membership.revokeJoinToken(id).catch(() => undefined),
    );
    const managers = (await membership.members())
      .filter((member) => member.role === "manager" && member.state !== "removed")
      .map(({ api }) => api);
    addEndpoints(environment, files.caFile, managers);
    const machine = machineIn(text, server);
    await outcomes.add(machine, resultLine(machine));
  }
}

function daemonFlags({ name, publicIp, set = [] }: SetupOptions): {
  readonly flags: string[];
  readonly dataDirectory: string;
} {
  const malformed = set.find((setting) => !/^[a-z][a-z-]*=/.test(setting));
  if (malformed !== undefined) {
    const hint = "for example --set metadata=zone=a; docs/reference/options.md lists the options";
    throw new CliError(`--set: "${malformed}" is not OPTION=VALUE`, { hint, exitCode: 2 });
  }
  const settings = [...set];
  if (name !== undefined) settings.push(`name=${name}`);
  if (publicIp !== undefined) settings.push(`public-ip=${publicIp}`);
  const given = set.findLast((setting) => setting.startsWith("data-dir="));
  return {
    flags: settings.map((setting) => `--${setting}`),
    dataDirectory: given?.slice("data-dir=".length) ?? "/var/lib/flotilla",
  };
}

/** Inspects all servers before any is changed, and prints the plans. A dry run returns none. */
async function makePlans(
  labels: readonly string[],
  options: SetupOptions,
  command: Command,
  output: Output,
  goal: string,
): Promise<Plan[]> {
  // The current context's tunnel and user are for that cluster's machines, not for new servers.
  const ssh = sshOptions(command.optsWithGlobals<GlobalOptions>());
  const warn = (line: string): void => void process.stderr.write(`${line}\n`);
  const sources = new Map<string, Source>();
  const plans: Plan[] = [];
  for (const server of labels.map((label) => new Server(label, ssh, warn))) {
    const facts = await inspect(server, daemonFlags(options).dataDirectory);
    const { architecture, installed } = facts;
    if (!installed && !sources.has(architecture)) {
      sources.set(architecture, chooseSource(architecture, options));
    }
    plans.push({ server, facts, source: installed ? undefined : sources.get(architecture) });
  }
  const shown = plans.map(({ server, facts, source }) => ({
    server: server.label,
    system: `${facts.system}, ${facts.architecture}`,
    steps: [
      ...(facts.packages.length > 0 ? [`install the packages ${facts.packages.join(" ")}`] : []),
      source ? `install ${source.description}` : `keep Flotilla ${facts.installed}`,
      facts.ca === undefined ? goal : "keep its data, and complete its set-up",
    ],
  }));
  const text = shown
    .map(
      ({ server, system, steps }) => `Plan for ${server} (${system}):\n  ${steps.join("\n  ")}\n`,
    )
    .join("");
  await (options.dryRun ? output.show(shown, () => text) : output.say(text));
  return options.dryRun ? [] : plans;
}

/** `uploads` keeps the files for the next server with the same CPU. */
async function install(
  { server, facts, source }: Plan,
  uploads: Map<string, Upload>,
  output: Output,
): Promise<void> {
  if (facts.packages.length > 0) {
    await output.say(`${server.label}: installing packages\n`);
    await installPackages(server);
  }
  if (source === undefined) return;
  await output.say(`${server.label}: installing Flotilla\n`);
  const upload = uploads.get(facts.architecture) ?? (await source.load());
  uploads.set(facts.architecture, upload);
  await installFlotilla(server, upload);
}

function machineIn(output: string, { label }: Server): SetUpMachine {
  const [, name, ip = "", role = ""] =
    /^([\w.-]+) \(([\w.:]+)\) is a (\w+) of cluster /m.exec(output) ?? [];
  if (name !== undefined) return { server: label, name, ip, role };
  throw new CliError(`flotillad on ${label} did not report its machine`, {
    details: [printable(output.split("\n")[0] ?? "")],
    hint: "run flotillad check there",
  });
}

function resultLine({ server, name, ip, role }: SetUpMachine): string {
  return `${server}: ${name} (${ip}) is a ${role}.\n`;
}

/** Names the admin certificate in `flotilla context issued`. */
function computerName(): string {
  return /[A-Za-z0-9][\w-]{0,39}/.exec(hostname())?.[0] ?? "laptop";
}

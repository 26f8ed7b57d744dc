import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import {
  CONTEXT_OPTIONS,
  type NamedContext,
  readContexts,
} from "@flotilla/client/internal/context";
import type { Command } from "commander";
import type { ContextOf } from "../../command-context.js";
import { CliError, Exit } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { formatOption } from "../../output/format-option.js";
import type { Output } from "../../output/output.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { deleteStoredFiles } from "../../saved-contexts/context-bundle.js";
import { contextFor } from "../../saved-contexts/context-for.js";
import { writeContexts } from "../../saved-contexts/contexts-file.js";
import { addCertificates } from "./certificates.js";

/** A context without its secrets. */
interface ContextInfo {
  readonly name: string;
  readonly inUse: boolean;
  readonly endpoint?: string;
  readonly tunnel?: string;
  /** The authentication method. */
  readonly as?: "token" | "certificate";
}

const COLUMNS: Columns<ContextInfo> = {
  "in use": ({ inUse }) => (inUse ? "*" : ""),
  name: ({ name }) => name,
  endpoint: ({ endpoint }) => endpoint ?? "",
  tunnel: ({ tunnel }) => tunnel ?? "",
  as: ({ as }) => as ?? "",
};

/** Adds `flotilla context`, which manages named connections to clusters. */
export function addContexts(
  program: Command,
  outputOf: (command: Command) => Output,
  environment: Environment,
  contextOf: ContextOf,
): void {
  const context = program
    .command("context")
    .description("manage contexts: named connections to clusters");
  const report = async (command: Command, name: string, text: string): Promise<void> => {
    const info = infosOf(environment).find((each) => each.name === name);
    await outputOf(command).show(info ?? { name, result: "removed" }, () => text);
  };
  context
    .command("list")
    .alias("ls")
    .description("list contexts; * marks the current one")
    .option("--no-legend", "omit the heading")
    .addOption(formatOption())
    .action(async (_: unknown, command: Command) => {
      const output = outputOf(command);
      await output.show(infosOf(environment), (all) =>
        rowsText(all, COLUMNS, Object.keys(COLUMNS), output),
      );
    });
  context
    .command("set <name>")
    .description(
      "create or update a context from --endpoint, --token, --ca-file, --tunnel, …; an empty value removes one",
    )
    .addOption(formatOption())
    .action(async (name: string, _: unknown, command: Command) => {
      const given = givenOptions(program);
      if (Object.keys(given).length === 0) {
        throw new CliError("no settings were given for the context", {
          hint: `flotilla context set ${name} --endpoint https://HOST:PORT --token TOKEN`,
          exitCode: 2,
        });
      }
      const { current = name, contexts } = readContexts(environment);
      const settings = Object.entries({ ...contexts[name], ...given }).filter(([, value]) => value);
      const changed = { ...contexts, [name]: Object.fromEntries(settings) };
      writeContexts(environment, { current, contexts: changed });
      const inUse = current === name ? " and in use" : "";
      await report(command, name, `Context ${name} is set${inUse}\n`);
    });
  context
    .command("use <context>")
    .description("choose the default context")
    .addOption(formatOption())
    .action(async (name: string, _: unknown, command: Command) => {
      const { contexts } = readContexts(environment);
      if (contexts[name] === undefined) throw unknown(name);
      writeContexts(environment, { current: name, contexts });
      await report(command, name, `Context ${name} is in use\n`);
    });
  context
    .command("remove <context>")
    .alias("rm")
    .description("remove a context")
    .addOption(formatOption())
    .action(async (name: string, _: unknown, command: Command) => {
      const { current, contexts } = readContexts(environment);
      if (contexts[name] === undefined) throw unknown(name);
      const { [name]: _removed, ...rest } = contexts;
      const stays = current === undefined || current === name ? {} : { current };
      writeContexts(environment, { ...stays, contexts: rest });
      deleteStoredFiles(environment, contexts[name], rest);
      await report(command, name, `Removed context ${name}\n`);
    });
  // The guard of `flotilla migrate` calls this, because a user's present context may be another cluster's.
  context
    .command("find <ca-file>", { hidden: true })
    .action(async (file: string, _: unknown, command: Command) => {
      const found = contextFor(environment, await readFile(file, "utf8"));
      if (found === undefined) throw new Exit(1);
      await outputOf(command).write(`${found.name}\n`);
    });
  addCertificates(context, contextOf, outputOf, environment);
}

function infosOf(environment: Environment): ContextInfo[] {
  const { current, contexts } = readContexts(environment);
  return Object.entries(contexts).map(([name, { endpoint, tunnel, token, certFile }]) => {
    const as = token !== undefined ? "token" : certFile !== undefined ? "certificate" : undefined;
    return {
      name,
      inUse: name === current,
      ...(endpoint === undefined ? {} : { endpoint }),
      ...(tunnel === undefined ? {} : { tunnel }),
      ...(as === undefined ? {} : { as }),
    };
  });
}

/**
 * Returns only the options from the command line, because the environment may describe another
 * cluster. File paths are made absolute, so that they work from any directory.
 */
function givenOptions(program: Command): NamedContext {
  const given = CONTEXT_OPTIONS.filter((name) => program.getOptionValueSource(name) === "cli");
  const remembered = (name: string): string => {
    const value = String(program.getOptionValue(name));
    return name.endsWith("File") && value !== "" ? resolve(value) : value;
  };
  return Object.fromEntries(given.map((name) => [name, remembered(name)]));
}

function unknown(name: string): CliError {
  return new CliError(`there is no context "${name}"`, {
    hint: "flotilla context list lists the contexts",
  });
}

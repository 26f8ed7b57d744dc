// Words the reasons why a commit is not deployed. Readers and alerts get these texts.
import { join, relative, resolve } from "node:path";
import { ClientError, type Consequence, type GitObstacle } from "@flotilla/client";
import { acceptOptions, HIDDEN } from "@flotilla/client/internal";
import { ComposeError } from "@flotilla/compose";
import { DeployError } from "@flotilla/deploy";
import { messageOf, printable } from "@flotilla/internal";
import type { Job } from "./protocol.js";

const TEXT_MAX = 2_000;
const CONSEQUENCES_MAX = 50;
/** Shorter values are mostly no secrets, and hiding them would garble every message. */
const HIDDEN_LENGTH_MIN = 4;

/** Describes a commit that waits. */
export function waitingFor(job: Job, commit: string, all: readonly Consequence[]): GitObstacle {
  const distinct = [...new Map(all.map((one) => [one.name, one])).values()];
  const consequences = distinct
    .slice(0, CONSEQUENCES_MAX)
    .map((one) => ({ ...one, message: withoutValues(job, one.message) }));
  const causes = consequences.map(({ message }) => message).join("; ");
  return {
    reason: "consequences",
    message: `commit ${commit} waits: ${causes}`.slice(0, TEXT_MAX),
    hint: `to deploy it anyway, run flotilla git accept ${job.project} ${commit} ${acceptOptions(consequences)}`,
    consequences,
  };
}

/** Describes a commit whose files or deployment have failed. `directory` is the project's in the sandbox. */
export function failureOf(
  job: Job,
  commit: string,
  error: unknown,
  directory?: string,
): GitObstacle {
  const known = [DeployError, ComposeError, ClientError].some((type) => type.is(error));
  const { code, hint, details = [] }: Partial<ClientError> = known ? (error as ClientError) : {};
  const lines = [messageOf(error), ...details].map((line) => line.trim());
  const grants = code === "not-allowed" ? grantsIn(job, [...lines, hint ?? ""]) : [];
  const shown = (text: string): string =>
    withoutValues(job, withRepositoryPaths(job, directory, text, ComposeError.is(error)), grants);

  const cause = lines.filter(
    (line) => !/^hint: an admin can run flotilla project grant/.test(line),
  );
  const message = `commit ${commit} has failed: ${shown(cause.join("; "))}`;
  const again = `flotilla git check ${job.project}`;
  if (code === "not-allowed") {
    const wider = `flotilla git follow ${job.project} --access cluster`;
    const risk = "so that anyone who can push controls the machines";
    const refusals = details.filter((line) => /^\s*hint: /.test(line));
    const isGrantable = refusals.every((line) => grantsIn(job, [line]).length > 0);
    const grant =
      grants.length > 0
        ? `run flotilla project grant ${job.project} ${grants.join(" ")}`
        : "grant the project what it needs";
    const first = isGrantable ? `${grant}, and then ${again}` : "push a fix";
    const advice = `${first}; or let an admin run ${wider}, ${risk}`;
    return { reason: "not-allowed", message, hint: printable(advice).slice(0, TEXT_MAX) };
  }
  // The hints for these would have the user push an env file, with its secrets.
  const lacksVariables = /required variable \w+ is|env_file \S*\/\.env does not exist/.test(
    lines[0]!,
  );
  const store = `store the variables with flotilla git env ${job.project} --env-file FILE`;
  const advice = [
    lacksVariables ? store : hint && shown(hint),
    `push a fix or a revert, or run ${again} to try it again`,
  ];
  return { reason: "deployment", message, hint: advice.filter(Boolean).join("; ") };
}

/** Returns the options of all grants that these lines advise, such as `--port 8080/tcp`. */
function grantsIn({ project }: Job, lines: readonly string[]): string[] {
  const commands = lines.flatMap(
    (line) => line.split(`flotilla project grant ${project} `)[1] ?? [],
  );
  return [...new Set(commands.flatMap((options) => /^--[\w-]+ \S+/.exec(options)?.[0] ?? []))];
}

/**
 * Names the commit's files by their paths in the repository. In the sandbox, they are either below `/git`, or have
 * the paths of the last manual deployment. Such a path may also mean the machine's own file, unless the error is
 * about the project's files (`isOfFiles`) or gives a line.
 */
function withRepositoryPaths(
  job: Job,
  directory: string | undefined,
  text: string,
  isOfFiles: boolean,
): string {
  if (directory === undefined) return text;
  const depth = job.directory === "." ? 0 : job.directory.split("/").length;
  const root = resolve(directory, "../".repeat(depth));
  const prefix = RegExp.escape(root === "/" ? directory : root);
  const isSandboxOnly = directory !== job.earlier.origin?.directory;
  const paths = new RegExp(`(?<![\\w./-])${prefix}(?![\\w-])(?:/[^\\s:;,"']*)?(?=(:\\d)?)`, "g");
  return text.replaceAll(paths, (path, line?: string) =>
    isSandboxOnly || isOfFiles || line ? join(job.directory, relative(directory, path)) : path,
  );
}

/**
 * Hides the stored variables, and the lines of untracked files, which an error may quote. The ports, hosts and
 * other names in `grants` stay, because readers see those of every unit.
 */
function withoutValues(
  { project, variables, earlier }: Job,
  text: string,
  grants: readonly string[] = [],
): string {
  const lines = earlier.files
    .filter(({ path }) => !/\.ya?ml$/.test(path))
    .flatMap(({ content = "" }) => Buffer.from(content, "base64").toString().split("\n"))
    .map((line) => line.replace(/^[\w\s]*=\s*["']?(?=[^=])|["']?(\s+#.*)?\s*$/g, ""));
  const hidden = [...Object.values(variables), ...lines]
    .flatMap((value) => [value, JSON.stringify(value).slice(1, -1)])
    .filter((value) => value.length >= HIDDEN_LENGTH_MIN && value !== project)
    .filter((value) => !grants.some((grant) => grant.split(" ")[1]!.includes(value)))
    .sort((a, b) => b.length - a.length)
    .reduce((rest, value) => rest.replaceAll(value, HIDDEN), text);
  return printable(hidden.replaceAll("\n", " ")).slice(0, TEXT_MAX);
}

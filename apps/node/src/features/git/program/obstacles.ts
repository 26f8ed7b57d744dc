// Words the reasons why a commit is not deployed. Readers and alerts get these texts.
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

/** Describes a commit whose files or deployment have failed. */
export function failureOf(job: Job, commit: string, error: unknown): GitObstacle {
  const known = [DeployError, ComposeError, ClientError].some((type) => type.is(error));
  const { code, hint, details = [] }: Partial<ClientError> = known ? (error as ClientError) : {};
  const cause = [messageOf(error), ...details.map((line) => line.trim())].join("; ");
  const message = `commit ${commit} has failed: ${withoutValues(job, cause)}`;

  const again = `flotilla git check ${job.project}`;
  if (code === "not-allowed") {
    const wider = `flotilla git follow ${job.project} --access cluster`;
    const advice = `grant the project what it needs and run ${again}, or let an admin run ${wider}`;
    return { reason: "not-allowed", message, hint: advice };
  }
  const advice = [
    hint && withoutValues(job, hint),
    `push a fix or a revert, or run ${again} to try it again`,
  ];
  return {
    reason: "deployment",
    message,
    hint: advice.filter(Boolean).join("; "),
  };
}

/** Hides the stored variables, and the lines of untracked files, which an error may quote. */
function withoutValues({ project, variables, earlier }: Job, text: string): string {
  const lines = earlier.files
    .filter(({ path }) => !/\.ya?ml$/.test(path))
    .flatMap(({ content = "" }) => Buffer.from(content, "base64").toString().split("\n"))
    .map((line) => line.replace(/^[\w\s]*=\s*["']?(?=[^=])|["']?(\s+#.*)?\s*$/g, ""));
  const hidden = [...Object.values(variables), ...lines]
    .flatMap((value) => [value, JSON.stringify(value).slice(1, -1)])
    .filter((value) => value.length >= HIDDEN_LENGTH_MIN && value !== project)
    .sort((a, b) => b.length - a.length)
    .reduce((rest, value) => rest.replaceAll(value, HIDDEN), text);
  return printable(hidden.replaceAll("\n", " ")).slice(0, TEXT_MAX);
}

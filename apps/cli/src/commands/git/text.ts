// The texts of `flotilla git`. Subjects, branches and messages come from a repository, and are escaped.
import type { GitCommit, GitFollow, GitObstacle } from "@flotilla/client";
import { describeRefusal } from "@flotilla/client/internal";
import { printable } from "../../output/printable.js";
import type { Columns } from "../../output/rows.js";
import { ago } from "../../output/times.js";

/** As in the cluster's own messages. */
const SHORT_ID = 12;

/** Returns a commit's short ID, and its subject if it has one. */
export function commitText({ id, subject }: Pick<GitCommit, "id" | "subject">): string {
  return `${id.slice(0, SHORT_ID)}${subject ? ` (${printable(subject)})` : ""}`;
}

function idOf(commit: GitCommit | undefined, isFull: boolean): string {
  return commit?.id.slice(0, isFull ? undefined : SHORT_ID) ?? "";
}

/** The columns of `flotilla git ls`. */
export const COLUMNS: Columns<GitFollow> = {
  project: ({ project }) => project,
  state: ({ state }) => state,
  deployed: ({ deployed }, isFull) => idOf(deployed, isFull),
  newest: ({ newest }, isFull) => idOf(newest, isFull),
  branch: ({ branch = "" }) => printable(branch),
  directory: ({ directory }) => printable(directory),
  url: ({ url }) => printable(url),
};

function intervalText(intervalMs: number): string {
  return ago(intervalMs)
    .replace(/ 0(?:s|min)$/, "")
    .replace(/^1 days$/, "24h");
}

/** Says what a project follows. */
export function followingText({ project, url, branch, directory, intervalMs }: GitFollow): string {
  const source = [
    ...(directory === "." ? [] : [`${directory} in`]),
    ...(branch === undefined ? [] : [`branch ${branch} of`]),
    url,
  ];
  return `${project} follows ${printable(source.join(" "))}, every ${intervalText(intervalMs)}\n`;
}

/** Gives the key of a private repository, and the next step. */
export function deployKeyText({ project, deployKey = "", hostKey }: GitFollow): string {
  const pinned = hostKey === undefined ? "" : `The server's host key is ${printable(hostKey)}\n`;
  return `${pinned}Add this deploy key to the repository, with read access only:

${printable(deployKey)}

The next poll then deploys it. To do so at once, run flotilla git check ${project}
`;
}

/** Says why a project waits: in one line, and then each consequence with its own hint. */
export function obstacleLines({ message, consequences = [] }: GitObstacle): string[] {
  if (consequences.length === 0) return [printable(message)];
  const { harms, details } = describeRefusal(consequences);
  return [`the newest commit waits, because it can ${harms}`, ...details].map(printable);
}

/** The output of `flotilla git status`. */
export function statusText(followed: GitFollow): string {
  const { project, url, branch, directory, intervalMs, access, state, obstacle } = followed;
  const { deployed, newest, deployKey, hostKey, hasToken, variables } = followed;
  const dated = (commit: GitCommit | undefined): string =>
    commit === undefined ? "none" : `${commitText(commit)}, ${ago(Date.now() - commit.at)} ago`;
  const fields = {
    Project: project,
    Repository: url,
    Branch: branch,
    Directory: directory,
    Interval: intervalText(intervalMs),
    Access: access,
    Token: hasToken ? "stored" : undefined,
    "Deploy key": deployKey,
    "Host key": hostKey,
    Variables: variables.join(", "),
    Deployed: dated(deployed),
    Newest: newest?.id === deployed?.id ? undefined : dated(newest),
    State: state,
  };
  const lines = Object.entries(fields).flatMap(([label, value]) =>
    value ? `${`${label}:`.padEnd(12)}${printable(value)}` : [],
  );
  if (obstacle !== undefined) {
    const hint = obstacle.hint === undefined ? [] : [`hint: ${printable(obstacle.hint)}`];
    lines.push(...[...obstacleLines(obstacle), ...hint].map((line) => `  ${line}`));
  }
  return `${lines.join("\n")}\n`;
}

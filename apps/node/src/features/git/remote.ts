// Reads a followed branch with `git`, and explains its failures.
import { existsSync } from "node:fs";
import { GIT_LIMITS, type GitObstacle } from "@flotilla/client";
import { HIDDEN } from "@flotilla/client/internal";
import { printable } from "@flotilla/internal";
import type { FollowRecord } from "./records.js";
import { isBranchName } from "./requests.js";
import type { SandboxResult, SandboxRun } from "./sandbox/sandbox.js";
import { fingerprintOf } from "./ssh-keys.js";
import { isSsh } from "./state.js";
import { systemBundle } from "./system-cas.js";
import type { Credentials } from "./vault.js";

/** A project's repository, with all that opens it. */
export interface Remote {
  readonly project: string;
  readonly record: FollowRecord;
  readonly credentials: Credentials;
}

/** The facts that a poll has found. It has either `head` or `obstacle`. */
export interface Poll {
  readonly head?: { readonly branch: string; readonly id: string };
  readonly obstacle?: GitObstacle;
  /** The host's key, if it is to be pinned. */
  readonly pin?: { readonly hostKey: string; readonly knownHost: string };
}

const HOST_ALIAS = "forge";
const SSH_OPTIONS = [
  "BatchMode=yes",
  "IdentitiesOnly=yes",
  "IdentityFile=/tmp/credential",
  "UserKnownHostsFile=/tmp/trust",
  `HostKeyAlias=${HOST_ALIAS}`,
  "UpdateHostKeys=no",
  "ConnectTimeout=15",
  // The first choice of OpenSSH 9.0 to 9.8 costs more CPU time than all the rest of a poll.
  "KexAlgorithms=-sntrup*",
];

/** Returns the inputs with which `git.sh` polls or fetches. */
export function gitInputs(
  command: "poll" | "fetch",
  { record, credentials }: Remote,
): Pick<SandboxRun, "environment" | "credential" | "trust"> {
  const { url, branch, knownHost, ca } = record;
  const common = {
    COMMAND: command,
    URL: url,
    REF: branch === undefined ? "HEAD" : `refs/heads/${branch}`,
    LISTING: branch === undefined ? "--symref" : "--heads",
    GIT_TERMINAL_PROMPT: "0",
  };
  if (isSsh(url)) {
    const options = [...SSH_OPTIONS, `StrictHostKeyChecking=${knownHost ? "yes" : "accept-new"}`];
    const GIT_SSH_COMMAND = `exec ssh -F none ${options.map((one) => `-o '${one}'`).join(" ")}`;
    return {
      environment: {
        ...common,
        GIT_ALLOW_PROTOCOL: "ssh",
        GIT_SSH_COMMAND,
        GIT_SSH_VARIANT: "ssh",
      },
      credential: credentials.privateKey ?? "",
      trust: knownHost ? `${HOST_ALIAS} ${knownHost}\n` : "",
    };
  }

  // The directory of certificates repeats the system's bundle, and reading those is most of a poll's work.
  const bundle = ca ? "/tmp/trust" : systemBundle();
  const settings = bundle ? [`sslCAInfo = ${bundle}`, "sslCAPath = /.flotilla/empty"] : [];
  // After a redirection, git would send the header to the other host.
  if (credentials.token !== undefined) {
    const header = `Authorization: Basic ${basicLogin(credentials.token)}`;
    settings.push(`extraHeader = ${header}`, "followRedirects = false");
  }
  return {
    environment: { ...common, GIT_ALLOW_PROTOCOL: "https", GIT_CONFIG_GLOBAL: "/tmp/credential" },
    credential: ["[http]", ...settings, ""].join("\n"),
    trust: ca ?? "",
  };
}

/** Forges take any user's name with a token. */
function basicLogin(token: string): string {
  return Buffer.from(token.includes(":") ? token : `git:${token}`).toString("base64");
}

/** Returns why this machine cannot run `git` for a URL, if it cannot. */
export function whyNoGit(url: string): GitObstacle | undefined {
  const obstacle = (cause: string, hint: string): GitObstacle => ({
    reason: "no-git",
    message: `cannot read ${url}: ${cause}`,
    hint,
  });
  if (process.getuid?.() !== 0) {
    return obstacle("the leader's flotillad cannot confine git", "run flotillad as root");
  }
  const programs = isSsh(url) ? ["git", "ssh"] : ["git"];
  const missing = programs.find((name) => !existsSync(`/usr/bin/${name}`));
  if (missing === undefined) return undefined;
  const hint = "install the distribution's git and OpenSSH client on all managers";
  return obstacle(`the leader has no /usr/bin/${missing}`, hint);
}

/** Interprets the result of a poll. */
export function readPoll(remote: Remote, result: SandboxResult): Poll {
  const { project, record } = remote;
  const offered = new RegExp(`^${HOST_ALIAS} (\\S+ \\S+)$`, "m").exec(result.stdout)?.[1];
  const pin = offered &&
    !record.knownHost && { hostKey: fingerprintOf(offered), knownHost: offered };
  if (pin && record.hostKey && pin.hostKey !== record.hostKey) {
    return { obstacle: changedHostKey(remote, pin.hostKey) };
  }
  const pinned = pin ? { pin } : {};
  if (result.status !== 0) return { ...pinned, obstacle: explainFailure(remote, result, "poll") };

  const branch = record.branch ?? /^ref: refs\/heads\/(\S+)\tHEAD$/m.exec(result.stdout)?.[1];
  const ref = record.branch === undefined ? "HEAD" : `refs/heads/${branch}`;
  const lines = [...result.stdout.matchAll(/^([\da-f]{40,64})\t(.+)$/gm)];
  const id = lines.find(([, , name]) => name === ref)?.[1];
  if (id && branch && isBranchName(branch)) return { ...pinned, head: { branch, id } };

  const message = `${record.url} has no ${record.branch ? `branch ${branch}` : "default branch"}`;
  const hint = `push it, or run flotilla git follow ${project} --branch NAME`;
  return { ...pinned, obstacle: { reason: "no-branch", message, hint } };
}

/** Explains why `git` has failed. Its messages are in English, because the sandbox has no locale. */
export function explainFailure(
  remote: Remote,
  { status, stderr }: SandboxResult,
  command: "poll" | "fetch",
): GitObstacle {
  const { project, record, credentials } = remote;
  const { url } = record;
  if (stderr.includes("Host key verification failed")) {
    return changedHostKey(remote, /SHA256:[A-Za-z\d+/]{43}/.exec(stderr)?.[0]);
  }
  const limitMs = command === "poll" ? GIT_LIMITS.pollMs : GIT_LIMITS.fetchMs;
  const cause = status === null ? `it took over ${limitMs / 1000} s` : causeIn(stderr, credentials);
  const message = `cannot read ${url}: ${cause}`;
  const follow = `flotilla git follow ${project}`;

  if (
    /Permission denied|could not read Username|error: 40[134]|not found|not appear to be/i.test(
      stderr,
    )
  ) {
    const hint = isSsh(url)
      ? `check the URL, and add the deploy key to the repository; flotilla git status ${project} shows it`
      : `check the URL, and give a token that may read it with ${follow} --token-file FILE`;
    return { reason: "no-access", message, hint };
  }
  if (/error: 30\d/.test(stderr)) {
    const hint =
      "a token is not sent after a redirection; use the final URL, which may end in .git";
    return { reason: "no-access", message, hint };
  }
  const hint = isCertificateFailure(stderr)
    ? `for a private CA, run ${follow} --git-ca-file FILE`
    : "check the URL and the server; polls continue";
  return { reason: "no-connection", message, hint };
}

/** Tells whether a message of `git` says that the server's certificate is not trusted. */
export function isCertificateFailure(message: string): boolean {
  return /certificate/i.test(message);
}

function changedHostKey({ project, record }: Remote, offered: string | undefined): GitObstacle {
  return {
    reason: "host-key",
    message: `cannot read ${record.url}: its host key is ${offered ?? "another"}, and not ${record.hostKey}`,
    hint: `if the server's operator confirms the new key, run flotilla git follow ${project} --host-key ${offered ?? "FINGERPRINT"}`,
  };
}

/** Returns the lines of git's error output that say something, without the token, which a server may repeat. */
function causeIn(stderr: string, { token }: Credentials): string {
  const secrets = token ? [basicLogin(token), token.slice(token.indexOf(":") + 1) || token] : [];
  const lines = secrets
    .reduce((text, secret) => text.replaceAll(secret, HIDDEN), stderr)
    .split(/\r?\n/)
    .filter(
      (line) => !/^(Warning: Permanently|Please make sure|and the repository|\s*$)/.test(line),
    )
    .map((line) => line.replace(/^fatal: (unable to access '.*?': )?/, ""));
  return printable(lines.slice(0, 3).join("; ")).slice(0, 500);
}

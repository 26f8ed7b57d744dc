import { GIT_LIMITS, type PutGitFollow } from "@flotilla/client";
import { NodeError } from "../../errors.js";
import { withChange } from "../../state/writes/settings.js";
import type { FollowRecord } from "./records.js";
import { createDeployKey } from "./ssh-keys.js";
import { isSsh } from "./state.js";
import type { Credentials } from "./vault.js";

/** A project's record, and the values that only the vault has. */
export interface Settings {
  readonly record: FollowRecord;
  readonly credentials: Credentials;
}

/** Returns the settings of a project that begins to follow at a store revision. */
export function newSettings(url: string, since: number): Settings {
  const record: FollowRecord = {
    url,
    directory: ".",
    intervalMs: GIT_LIMITS.intervalDefaultMs,
    access: "project",
    hasToken: false,
    variables: [],
    generation: 0,
    since,
    asked: 0,
    answered: 0,
  };
  return { record, credentials: { variables: {} } };
}

/** Applies a request to a project's settings. Throws NodeError if the result is invalid. */
export function withRequest(project: string, present: Settings, request: PutGitFollow): Settings {
  const { token, variables: changed = {}, ...named } = request;
  const { url = present.record.url, hostKey = present.record.hostKey } = request;
  const misplaced = isSsh(url) ? token || request.ca : request.hostKey;
  if (misplaced) {
    const rule = isSsh(url) ? "a token or a CA needs an HTTPS URL" : "a host key needs an SSH URL";
    throw new NodeError("bad-request", `cannot follow ${url}: ${rule}`);
  }

  let { record, credentials } = present;
  // A token may open more than the repository for which it was given.
  if (url !== record.url) {
    record = withChange(record, { hostKey: null, knownHost: null, newest: null });
    credentials = { ...credentials, token: undefined };
  }
  if (hostKey !== record.hostKey) record = withChange(record, { knownHost: null });
  if (isSsh(url) && credentials.privateKey === undefined) {
    const { publicKey, privateKey } = createDeployKey(`flotilla-${project}`);
    record = { ...record, deployKey: publicKey };
    credentials = { ...credentials, privateKey };
  }

  const variables = withChange<Record<string, string | undefined>>(credentials.variables, changed);
  if (Buffer.byteLength(Object.entries(variables).flat().join("")) > GIT_LIMITS.variablesBytes) {
    const limit = `${GIT_LIMITS.variablesBytes / 1024} KiB`;
    throw new NodeError("bad-request", `the variables of project ${project} exceed ${limit}`, {
      hint: "store large values with flotilla secret set",
    });
  }
  credentials = withChange(credentials, { token, variables: variables as Record<string, string> });
  const shown = { hasToken: Boolean(credentials.token), variables: Object.keys(variables).sort() };
  return { record: withChange(record, { ...named, ...shown }), credentials };
}

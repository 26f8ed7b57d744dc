// The schemas of requests. No message repeats a value, because a mistyped one may be a credential.
import { X509Certificate } from "node:crypto";
import { posix } from "node:path";
import { GIT_LIMITS, type PostGitAccept, type PutGitFollow } from "@flotilla/client";
import * as v from "valibot";

const HOST = String.raw`(\w[\w.-]*|\[[\da-fA-F:.]+\])`;
const PATH = String.raw`[\w.~%+=,/][\w.~%+=,/-]*`;
const USER = String.raw`\w[\w.-]*@`;
/** No part starts with `-`, and none can hold a password or name another transport. */
const URL_FORMS = [
  String.raw`https://${HOST}(:\d{1,5})?/${PATH}`,
  String.raw`ssh://(${USER})?${HOST}(:\d{1,5})?/${PATH}`,
  `${USER}${HOST}:${PATH}`,
];
const URL_RULE =
  "must be https://HOST/PATH, ssh://USER@HOST:PORT/PATH or USER@HOST:PATH; give a token separately";

/** Tells whether Git accepts a branch's name (git-check-ref-format), as far as that matters for a refspec. */
export function isBranchName(name: string): boolean {
  return /^(?!-)[^\p{Cc}\s~^:?*[\\]{1,250}$/u.test(name) && !/\.\.|@\{/.test(name);
}

function isCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0 && !pem.includes("PRIVATE KEY");
  } catch {
    return false;
  }
}

const text = (length: number, isValid: (value: string) => boolean, rule: string) =>
  v.pipe(
    v.string("must be a string"),
    v.maxLength(length, `must have at most ${length} characters`),
    v.check((value) => value.length > length || isValid(value), rule),
  );
const matching = (length: number, pattern: RegExp, rule: string) =>
  text(length, (value) => pattern.test(value), rule);
const optional = v.exactOptional;

const { intervalMinMs, intervalMaxMs, variablesBytes } = GIT_LIMITS;
const INTERVAL_RULE = `must be between ${intervalMinMs / 1000} s and ${intervalMaxMs / 3_600_000} h`;

/** The body that starts following, or changes its settings. */
export const PutFollowSchema: v.GenericSchema<unknown, PutGitFollow> = v.strictObject({
  url: optional(matching(1_000, new RegExp(`^(${URL_FORMS.join("|")})$`), URL_RULE)),
  branch: optional(text(250, isBranchName, "is not a valid name of a branch")),
  directory: optional(
    v.pipe(
      matching(500, /^(?!\/)\P{Cc}*$/u, "must be relative to the repository's root"),
      v.transform((path) => posix.normalize(path).replace(/\/$/, "")),
      v.check((path) => path.split("/")[0] !== "..", "must be inside the repository"),
    ),
  ),
  intervalMs: optional(
    v.pipe(
      v.number(),
      v.minValue(intervalMinMs, INTERVAL_RULE),
      v.maxValue(intervalMaxMs, INTERVAL_RULE),
    ),
  ),
  token: optional(v.nullable(matching(4_096, /^\P{Cc}+$/u, "must be one line that is not empty"))),
  ca: optional(v.nullable(text(16_384, isCertificate, "must be certificates in PEM format"))),
  hostKey: optional(
    matching(50, /^SHA256:[A-Za-z\d+/]{43}$/, "must be SHA256:…, as ssh-keygen -l prints it"),
  ),
  variables: optional(
    v.record(
      matching(256, /^[A-Za-z_]\w*$/, "a name has letters, digits and _, and no digit first"),
      v.nullable(matching(variablesBytes, /^[^\0]*$/, "must not contain a NUL character")),
    ),
  ),
  access: optional(v.picklist(["project", "cluster"])),
});

/** The body that accepts a commit's consequences. */
export const PostAcceptSchema: v.GenericSchema<unknown, PostGitAccept> = v.strictObject({
  commit: matching(64, /^[\da-f]{7,}$/, "must be at least 7 digits of a commit's ID"),
  accept: v.pipe(v.array(v.pipe(v.string(), v.maxLength(1_000))), v.maxLength(100)),
});

import * as v from "valibot";
import { TerminalSchema } from "../../../api/exec/exec-request.js";
import { TAGS_MAX } from "../catalog-writer.js";
import { BUILD_NETWORKS } from "../records.js";

const text = v.exactOptional(v.string());
const flag = v.exactOptional(v.boolean());
const strings = v.exactOptional(v.record(v.string(), v.string()));
const network = v.exactOptional(v.picklist(BUILD_NETWORKS));

const login = v.union(
  [
    v.strictObject({ username: v.string(), password: v.string() }),
    v.strictObject({ identityToken: v.string() }),
    v.strictObject({ registryToken: v.string() }),
  ],
  // The default message would quote the secret.
  "a login must have username and password, identityToken or registryToken",
);
const credentials = v.exactOptional(v.record(v.string(), login));

/** The request bodies of the image routes. */
export const BODIES = {
  login,
  ca: v.strictObject({
    certificates: v.pipe(v.string(), v.maxBytes(64 * 1024, "must be at most 64 KiB")),
  }),
  pull: v.strictObject({ reference: v.string(), platform: text, skipVerify: flag, credentials }),
  aci: v.strictObject({ signature: text, skipVerify: flag }),
  push: v.strictObject({ reference: v.string(), credentials }),
  tag: v.strictObject({ source: v.string(), target: v.string(), built: v.optional(v.boolean()) }),
  prune: v.strictObject({ all: flag }),
  commit: v.strictObject({ reference: v.string(), message: text, author: text, machine: text }),
  reattach: v.strictObject({
    received: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
    remove: flag,
  }),
  run: v.strictObject({
    image: v.string(),
    command: v.exactOptional(v.array(v.string())),
    entrypoint: text,
    environment: strings,
    user: text,
    workingDirectory: text,
    network: text,
    publish: v.exactOptional(v.array(v.string())),
    volumes: v.exactOptional(v.array(v.string())),
    machine: text,
    content: text,
    interactive: flag,
    terminal: v.exactOptional(TerminalSchema),
    held: flag,
    name: text,
    remove: flag,
    credentials,
  }),
  build: v.strictObject({
    dockerfile: text,
    tags: v.exactOptional(v.pipe(v.array(v.string()), v.maxLength(TAGS_MAX))),
    buildArgs: strings,
    labels: strings,
    contexts: strings,
    contextCache: v.exactOptional(v.strictObject({ base: text, keep: text, isPartial: flag })),
    target: text,
    noCache: flag,
    platform: text,
    pull: flag,
    network,
    secrets: strings,
    credentials,
  }),
};

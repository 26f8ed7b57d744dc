// Keeps Docker's results, so that a repeat after a fix runs only Flotilla.
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { DOCKER_ROOT } from "@flotilla/test-support";
import { REPOSITORY } from "../cluster/executables.js";
import type { History } from "./history/history.js";
import { scriptOf } from "./history/script.js";
import { isCurrent, type Recording } from "./record.js";

const CACHE = join(REPOSITORY, ".cache/docker-recordings");
const SOURCES = join(REPOSITORY, "apps/harness/src/comparison");
const RECORDER_FILES = /^(image\/|observe\/|record\.ts|server\.ts)/;

/** Everything but the history and the imitations that a recording depends on. */
const RECORDER = [
  statSync(join(DOCKER_ROOT, "usr/sbin/dockerd"), { throwIfNoEntry: false })?.mtimeMs,
  ...readdirSync(SOURCES, { recursive: true, encoding: "utf8" })
    .filter((file) => RECORDER_FILES.test(file))
    .sort()
    .map((file) => readFileSync(join(SOURCES, file), "utf8")),
].join("\0");

/** Returns the stored recording of a history, or else makes and stores one. */
export async function cached(
  history: History,
  record: () => Promise<Recording>,
): Promise<Recording> {
  const digest = createHash("sha256").update(RECORDER).update(scriptOf(history)).digest("hex");
  const path = join(CACHE, `${digest}.json`);
  if (existsSync(path)) {
    const stored: Recording = JSON.parse(readFileSync(path, "utf8"));
    if (isCurrent(stored)) return stored;
  }

  const recording = await record();
  const temporary = `${path}.${process.pid}`;
  mkdirSync(CACHE, { recursive: true });
  writeFileSync(temporary, JSON.stringify(recording));
  renameSync(temporary, path);
  return recording;
}

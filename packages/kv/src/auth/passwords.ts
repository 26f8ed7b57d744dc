import { Buffer } from "node:buffer";
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { createRequire } from "node:module";
import { Worker } from "node:worker_threads";
import { KvError } from "@flotilla/kv-client";

/** Maximum number of pending hash operations. Further ones are rejected. */
const PENDING_MAX = 64;
/** The worker thread exits after this idle time. */
const IDLE_MS = 30_000;
/** bcrypt ignores further bytes. Longer passwords are rejected, as in Go's bcrypt. */
const PASSWORD_BYTES_MAX = 72;
/** Length of the hash prefix that holds the version, cost and salt. */
const SALT_LENGTH = 29;
const HASH = /^\$2[aby]\$(?:0[4-9]|1[0-6])\$[./A-Za-z0-9]{53}$/;

/** Capacity of the LRU cache of verified passwords. */
const MATCHED_MAX = 1_000;

/** Worker source. bcrypt in JavaScript takes about 100 ms of CPU, too long for the main thread. */
const THREAD = `
const { parentPort, workerData } = require("node:worker_threads");
const bcrypt = require(workerData);
parentPort.on("message", ({ password, salt }) => {
  parentPort.postMessage(bcrypt.hashSync(password, salt));
});
`;

interface Job {
  readonly resolve: (hash: string) => void;
  readonly reject: (error: Error) => void;
}

let pending = 0;
let thread: Worker | null = null;
let ending: NodeJS.Timeout | undefined;
/** Pending jobs in submission order, which is also the order of the worker's replies. */
let jobs: Job[] = [];

/** Hashes with bcrypt, as etcd does, so that users can be migrated. Rejects with KvError. */
export async function hashPassword(password: string, cost: number): Promise<string> {
  if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) throw new KvError("password-too-long");
  return await hash(password, cost);
}

/**
 * Maps a stored hash to an HMAC of the password that last matched it, under a per-process key.
 * Clients that log in for each call, such as etcdctl, pay for bcrypt once. Wrong guesses pay every
 * time.
 */
const matched = new Map<string, Buffer>();
const matchedKey = randomBytes(32);

export async function matchesPassword(password: string, stored: string): Promise<boolean> {
  if (!HASH.test(stored) || Buffer.byteLength(password) > PASSWORD_BYTES_MAX) return false;
  const digest = createHmac("sha256", matchedKey).update(password).digest();
  const known = matched.get(stored);
  const isKnown = known !== undefined && timingSafeEqual(known, digest);
  if (!isKnown) {
    const actual = await hash(password, stored.slice(0, SALT_LENGTH));
    if (!timingSafeEqual(Buffer.from(actual), Buffer.from(stored))) return false;
  }
  matched.delete(stored);
  matched.set(stored, digest);
  const [oldest] = matched.keys();
  if (matched.size > MATCHED_MAX && oldest !== undefined) matched.delete(oldest);
  return true;
}

/** Validates a bcrypt hash, either plain or in base64 as in etcd's log. Throws KvError. */
export function importedHash(text: string): string {
  const hash = text.startsWith("$") ? text : Buffer.from(text, "base64").toString("latin1");
  if (!HASH.test(hash)) throw new KvError("bad-password-hash");
  return hash;
}

/** `salt` is the salt of an existing hash, or the cost for a new one. */
async function hash(password: string, salt: number | string): Promise<string> {
  if (pending >= PENDING_MAX) throw new KvError("too-many-requests");
  pending++;
  try {
    const worker = running();
    if (worker !== null) return await hashAt(worker, password, salt);
    const { default: bcrypt } = await import("bcryptjs");
    return await bcrypt.hash(password, salt);
  } finally {
    pending--;
  }
}

async function hashAt(worker: Worker, password: string, salt: number | string): Promise<string> {
  try {
    return await new Promise<string>((resolve, reject) => {
      jobs.push({ resolve, reject });
      worker.postMessage({ password, salt });
    });
  } finally {
    if (jobs.length === 0) rest(worker);
  }
}

/** Returns null in a bundle without node_modules, where a worker has no file to load. */
function bcryptFile(): string | null {
  try {
    return createRequire(import.meta.url).resolve("bcryptjs");
  } catch {
    return null;
  }
}

/** Returns the worker, starting it if needed, or null if no worker can be used. */
function running(): Worker | null {
  clearTimeout(ending);
  if (thread === null) {
    const bcrypt = bcryptFile();
    if (bcrypt === null) return null;
    const started = new Worker(THREAD, { eval: true, workerData: bcrypt });
    started.on("message", (hash: string) => {
      // A failed thread's last hash can arrive after its error, when `jobs` belongs to a new thread.
      if (thread === started) jobs.shift()?.resolve(hash);
    });
    started.on("error", (error: Error) => {
      if (thread === started) thread = null;
      const waiting = jobs;
      jobs = [];
      for (const { reject } of waiting) reject(error);
    });
    thread = started;
  }
  thread.ref();
  return thread;
}

/** Lets the process exit while the worker is idle, and stops the worker after `IDLE_MS`. */
function rest(worker: Worker): void {
  worker.unref();
  clearTimeout(ending);
  ending = setTimeout(() => {
    if (thread === worker) thread = null;
    void worker.terminate();
  }, IDLE_MS);
  ending.unref();
}

import { messageOf } from "@flotilla/internal";
import { BootstrapError } from "./errors.js";
import type { Registration, Registry } from "./registry.js";

/** How long one request may take, in milliseconds. */
const REQUEST_MS = 5_000;
/** etcd's v2 error codes. */
const KEY_NOT_FOUND = 100;
const NODE_EXISTS = 105;

interface Node {
  readonly key: string;
  readonly value?: string;
  readonly createdIndex?: number;
  readonly nodes?: readonly Node[];
}

interface Answer {
  readonly node?: Node;
  readonly errorCode?: number;
  readonly message?: string;
}

/** etcd's v2 discovery over HTTP, as discovery.etcd.io has it: a folder at `https://host/TOKEN`. */
export function httpRegistry(url: string): Registry {
  const root = url.replace(/\/+$/, "");
  return {
    size: async () => {
      const { node, errorCode } = await request(`${root}/_config/size`);
      if (errorCode === KEY_NOT_FOUND) return null;
      return node?.value ?? null;
    },
    members: async () => {
      const { node } = await request(root);
      return (node?.nodes ?? []).flatMap(registrationOf);
    },
    register: async (id, value) => {
      await request(`${root}/${id}?prevExist=false`, {
        method: "PUT",
        body: new URLSearchParams({ value }),
      });
    },
  };
}

function registrationOf({ key, value, createdIndex }: Node): readonly Registration[] {
  const id = key.slice(key.lastIndexOf("/") + 1);
  if (id.startsWith("_") || value === undefined) return [];
  return [{ id, value, order: createdIndex ?? 0 }];
}

/** "Key not found" and "key exists" are valid answers. Other errors and malformed bodies throw. */
async function request(url: string, init: RequestInit = {}): Promise<Answer> {
  const response = await fetch(url, { ...init, signal: AbortSignal.timeout(REQUEST_MS) }).catch(
    (error: Error) => {
      // Node reports the reason for a failed connection only in `cause`.
      throw new Error(messageOf(error.cause ?? error), { cause: error });
    },
  );
  const text = await response.text();
  const answer = parse(text);
  if (answer?.node !== undefined) return answer;
  if (answer?.errorCode === KEY_NOT_FOUND || answer?.errorCode === NODE_EXISTS) return answer;
  const why = answer?.message ?? `HTTP ${response.status}`;
  // A 5xx may be temporary. Anything else means that this is not a discovery service.
  if (response.status >= 500) throw new Error(`${url}: ${why}`);
  throw new BootstrapError(`${url} is not a discovery URL: ${why}`);
}

function parse(text: string): Answer | null {
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === "object" ? (parsed as Answer | null) : null;
  } catch {
    return null;
  }
}

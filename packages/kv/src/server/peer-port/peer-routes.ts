import type { RequestListener, ServerResponse } from "node:http";
import type { StoreMemberInfo } from "@flotilla/kv-client";
import { CLUSTER_ID } from "@flotilla/kv-client/internal";
import { clusterVersion } from "../../api/version.js";
import { type Backend, toKvError } from "../backend.js";
import { requestUrl } from "../client-port/request-url.js";
import { memberInfo } from "../member-record.js";
import type { Services } from "../services/services.js";
import { answerMember } from "./leader-routes.js";

/** etcd's member list path. This store also accepts `?linearizable=true`. */
export const MEMBERS_PATH = "/members";
/** etcd's HashKV path. This store takes the revision as `?revision=`. */
export const HASH_PATH = "/members/hashkv";

/** The response from {@link HASH_PATH}. */
export interface RemoteHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
}

/**
 * etcd's HTTP routes on the peer port: `/members`, `/version`, the data hash for the leader's
 * corruption check, and the requests of {@link answerMember}. A joining member finds its identity
 * in `/members`. As in etcd, the IDs there are JSON numbers too large for a JavaScript number.
 */
export function peerRoutes(backend: Backend, services: Services): RequestListener {
  const { version } = backend;
  return (request, response) => {
    const { pathname: path, searchParams } = requestUrl(request);
    response.setHeader(CLUSTER_ID, backend.clusterId.toString(16));
    response.setHeader("content-type", "application/json");
    const asked = answerMember(request, path, backend, services);
    if (asked !== null) void answerJson(response, asked);
    else if (request.method !== "GET") response.writeHead(405, { allow: "GET" }).end();
    else if (path === MEMBERS_PATH) {
      void answerMembers(response, backend, searchParams.get("linearizable") === "true");
    } else if (path === "/version") {
      response.end(
        `${JSON.stringify({ etcdserver: version, etcdcluster: clusterVersion(version) })}\n`,
      );
    } else if (path === HASH_PATH) {
      void answerJson(response, backend.store.hash(Number(searchParams.get("revision") ?? 0)));
    } else response.writeHead(404).end();
  };
}

async function answerMembers(
  response: ServerResponse,
  backend: Backend,
  linearizable: boolean,
): Promise<void> {
  try {
    if (linearizable) await backend.readBarrier();
    const members = backend.log.members().map((member) => memberJson(memberInfo(member)));
    response.end(`[${members.join()}]\n`);
  } catch (thrown) {
    answerError(response, thrown);
  }
}

async function answerJson(response: ServerResponse, answer: Promise<unknown>): Promise<void> {
  try {
    response.end(JSON.stringify(await answer));
  } catch (thrown) {
    answerError(response, thrown);
  }
}

/** Responds with status 400 and the error's code and message. */
function answerError(response: ServerResponse, thrown: unknown): void {
  const { code, message } = toKvError(thrown);
  response.writeHead(400).end(JSON.stringify({ code, message }));
}

function memberJson({ id, name, peerUrls, clientUrls, learner }: StoreMemberInfo): string {
  const fields = JSON.stringify({ peerURLs: peerUrls, name, clientURLs: clientUrls });
  return `{"id":${id},${fields.slice(1, -1)}${learner ? ',"isLearner":true' : ""}}`;
}

/** Parses a `/members` response from this store or etcd. Throws for anything else. */
export function parseMembers(text: string): readonly StoreMemberInfo[] {
  // Quote IDs to keep their precision. Quotes in strings are escaped, so names never match.
  const parsed: unknown = JSON.parse(text.replace(/"id":\s*(\d+)/g, '"id":"$1"'));
  if (!Array.isArray(parsed)) throw new TypeError("expected a list of members");
  return parsed.map((one: Record<string, unknown>) => ({
    id: BigInt(String(one["id"])),
    name: typeof one["name"] === "string" ? one["name"] : "",
    peerUrls: strings(one["peerURLs"]),
    clientUrls: strings(one["clientURLs"]),
    learner: one["isLearner"] === true,
  }));
}

function strings(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((one) => typeof one === "string") : [];
}

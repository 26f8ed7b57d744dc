import type { RequestListener, ServerResponse } from "node:http";
import { CLUSTER_ID } from "../../api/metadata.js";
import type { StoreMemberInfo } from "../../api/types.js";
import { clusterVersion } from "../../api/version.js";
import { type Backend, toKvError } from "../backend.js";
import { requestUrl } from "../client-port/request-url.js";
import { memberInfo } from "../member-record.js";
import type { Services } from "../services/services.js";
import { answerMember } from "./leader-routes.js";

/** etcd's path of the list of members; here also with `?linearizable=true`. */
export const MEMBERS_PATH = "/members";
/** etcd's path of a member's HashKV; here with `?revision=`. */
export const HASH_PATH = "/members/hashkv";

/** What a member answers at {@link HASH_PATH}. */
export interface RemoteHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
}

/**
 * etcd's plain HTTP on the peer port, which a member that joins asks who it is: `/members`, with IDs as
 * etcd's JSON has them (numbers beyond what a JavaScript number holds), `/version`, the hash of
 * its data for the leader's check of all members, and what only the leader can do: see {@link answerMember}.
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

/** An error goes with its code and message, and status 400. */
function answerError(response: ServerResponse, thrown: unknown): void {
  const { code, message } = toKvError(thrown);
  response.writeHead(400).end(JSON.stringify({ code, message }));
}

function memberJson({ id, name, peerUrls, clientUrls, learner }: StoreMemberInfo): string {
  const fields = JSON.stringify({ peerURLs: peerUrls, name, clientURLs: clientUrls });
  return `{"id":${id},${fields.slice(1, -1)}${learner ? ',"isLearner":true' : ""}}`;
}

/** Reads what {@link peerRoutes}, or a real etcd, answers at `/members`. Throws for anything else. */
export function parseMembers(text: string): readonly StoreMemberInfo[] {
  // Within a JSON text a quote is written with a backslash: this is never part of a name.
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

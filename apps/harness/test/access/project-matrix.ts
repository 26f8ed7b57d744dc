import { readFileSync } from "node:fs";
import https from "node:https";
import { text as readAll } from "node:stream/consumers";
import type { Client } from "@flotilla/client";
import { expect, onTestFinished } from "vitest";
import { API_OPERATIONS, type Caller } from "./operations.js";
import { type Material, PROJECT_OPERATIONS, type ProjectRequest } from "./project-operations.js";
import { API_ROUTES } from "./routes.js";

/** A credential that is limited to a project, and the API that it calls. */
export interface LimitedCaller extends Pick<Caller, "api" | "ca" | "files" | "token"> {
  readonly project: string;
  readonly role: "read" | "deploy";
  /** Set for a certificate on a worker, which may refer any request to a manager. */
  readonly mayNeedManager?: boolean;
}

/** The cluster that the matrix runs in. The names of all other projects match `foreign`. */
export interface Tenants extends Material {
  readonly admin: Client;
  readonly others: readonly string[];
  readonly foreign: RegExp;
}

/** `outcome` is `ok`, or the code of the error in the response or in the last line of a job. */
export interface Answer {
  readonly outcome: string;
  readonly text: string;
}

/** Sends a request, and reads the whole response. */
export function ask(
  caller: Pick<Caller, "api" | "ca" | "files" | "token" | "agent">,
  route: string,
  given: ProjectRequest = {},
): Promise<Answer> {
  const { api, ca, files, token, agent } = caller;
  const { name = "", id = "", query, body, upload } = given;
  const [method, pattern = ""] = route.split(" ");
  const path =
    pattern
      .replace(/:\w+/, encodeURIComponent(name))
      .replace(":id", id)
      .replace(":revision", "999") + (query ? `?${query}` : "");
  const type = upload ? "application/octet-stream" : "application/json";
  const options = {
    method,
    agent: agent ?? false,
    signal: AbortSignal.timeout(60_000),
    headers: { "content-type": type, ...(token && { authorization: `Bearer ${token}` }) },
    ca: readFileSync(ca!),
    ...(files && { cert: readFileSync(files.cert), key: readFileSync(files.key) }),
  };
  return new Promise((resolve, reject) => {
    const request = https.request(api + path, options, async (response) => {
      const status = response.statusCode ?? 0;
      const text = await readAll(response).catch(() => undefined);
      if (text === undefined) return resolve({ outcome: "aborted", text: "" });
      const code = /^\{(?:"type":"error",)?"error":\{"code":"?([\w-]+)/m.exec(text)?.[1];
      resolve({ outcome: code ?? (status < 300 ? "ok" : String(status)), text });
    });
    let isAnswered = false;
    request.once("response", () => {
      isAnswered = true;
    });
    request.on("error", (error) => {
      // The server may have closed an idle connection just now.
      if (request.reusedSocket && !isAnswered) resolve(ask(caller, route, given));
      else if (!isAnswered) reject(error);
    });
    const head = Buffer.from(body ? `${JSON.stringify(body)}\n` : "");
    request.end(Buffer.concat([head, upload ?? Buffer.alloc(0)]));
  });
}

/** Returns the full name of a route in {@link PROJECT_OPERATIONS}. */
export const fullRoute = (key: string): string =>
  key === "GET /metrics" ? key : key.replace(" ", " /flotilla/v1");

/** Sends every route's request for the caller's project and for the others, and checks the answers. */
export async function expectProjectRights(caller: LimitedCaller, tenants: Tenants): Promise<void> {
  const agent = new https.Agent({ keepAlive: true });
  onTestFinished(() => agent.destroy());
  const problems: string[] = [];
  const check = async (route: string, request: ProjectRequest, allowed: string[]) => {
    const { outcome, text } = await ask({ ...caller, agent }, route, request);
    const what = `${route} ${request.name ?? ""}`;
    if (caller.mayNeedManager && outcome === "needs-manager") return undefined;
    if (!allowed.includes(outcome)) problems.push(`${what}: ${outcome}: ${text.slice(-400)}`);
    return text;
  };
  const open = new Set<string>();
  for (const [key, entry] of Object.entries(PROJECT_OPERATIONS)) {
    const route = fullRoute(key);
    if (entry === "refused") continue;
    open.add(route);
    const needs = API_ROUTES.find((one) => one.route === route)?.role;
    const mayCall = needs === "read" || caller.role === "deploy";
    const own = entry(caller.project, tenants);
    if (mayCall) await own.before?.(tenants.admin);
    const text = await check(route, own, [mayCall ? (own.fails ?? "ok") : "not-allowed"]);
    if (text !== undefined && mayCall && !text.includes(own.shows ?? "")) {
      problems.push(`${route} does not show ${own.shows}: ${text.slice(-400)}`);
    }
    // The audit trail repeats the names in the caller's own refused requests.
    const leak = key === "GET /audit" ? /"project":"[^"]*bank/ : tenants.foreign;
    if (leak.test(text ?? "")) problems.push(`${route} shows another project: ${text}`);
    for (const other of own.listing ? [] : tenants.others) {
      const request = entry(other, tenants);
      const refusal = await check(route, request, ["not-allowed", "not-found", "unknown-unit"]);
      if (/log of|note/.test(refusal ?? "")) problems.push(`${route} shows data: ${refusal}`);
    }
  }
  for (const { route, role, method, path, body } of API_ROUTES) {
    if (role === "none" || open.has(route)) continue;
    await check(`${method} ${path}`, { ...(body && { body }) }, ["not-allowed"]);
  }
  for (const [, request] of API_OPERATIONS) {
    if (/\/fleet\/|\/local\//.test(request)) await check(request, {}, ["not-allowed", "403"]);
  }
  expect(problems, problems.join("\n")).toEqual([]);
}

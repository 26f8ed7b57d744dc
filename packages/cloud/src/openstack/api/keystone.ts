import * as v from "valibot";
import { ProviderError } from "../../providers/provider-error.js";
import type { Credentials, Login } from "../credentials.js";
import type { Send } from "./http.js";
import { decode, failure } from "./responses.js";

/** A service in Keystone's catalog. */
export interface CatalogEntry {
  readonly type: string;
  readonly endpoints: readonly {
    readonly interface: string;
    readonly url: string;
    readonly region_id?: string | null | undefined;
    readonly region?: string | null | undefined;
  }[];
}

/** A token for one project. */
export interface Token {
  readonly value: string;
  /** Measured on Keystone's clock alone, so a wrong local clock does not matter. */
  readonly lifetimeMs: number;
  readonly projectId: string;
  readonly catalog: readonly CatalogEntry[];
}

const time = v.pipe(v.string(), v.transform(Date.parse), v.number());
const endpoint = v.object({
  interface: v.string(),
  url: v.string(),
  region_id: v.nullish(v.string()),
  region: v.nullish(v.string()),
});
const TOKEN = v.object({
  token: v.object({
    issued_at: time,
    expires_at: time,
    project: v.object({ id: v.string() }),
    catalog: v.optional(
      v.array(v.object({ type: v.string(), endpoints: v.optional(v.array(endpoint), []) })),
      [],
    ),
  }),
});

/** Exchanges credentials for a token (Identity API v3). */
export async function authenticate(
  { authUrl, login }: Credentials,
  send: Send,
  signal: AbortSignal | undefined,
): Promise<Token> {
  const action = `authenticate at ${authUrl}`;
  const url = new URL(`${authUrl}/auth/tokens`);
  const response = await send({ action, method: "POST", url, body: bodyOf(login), signal });
  if (response.headers["openstack-auth-receipt"] !== undefined) {
    throw new ProviderError("authentication", `cannot ${action}: a second factor is required`, {
      hint: "use an application credential",
    });
  }
  if (response.status >= 300) {
    // A validation error quotes the request, in an escaped form that cannot be recognized.
    const json = response.status === 400 ? undefined : response.json;
    const error = failure(action, { ...response, json }, [login.secret]);
    // Keystone answers 404 for an application credential that was deleted.
    const isDeleted = response.status === 404 && /application credential/i.test(error.message);
    throw isDeleted
      ? new ProviderError("authentication", error.message, { hint: "create a new one" })
      : error;
  }
  const { token } = decode(action, TOKEN, response.json);
  const value = response.headers["x-subject-token"];
  if (typeof value !== "string" || value === "") {
    throw new ProviderError("unavailable", `cannot ${action}: the response has no token`);
  }
  const lifetimeMs = token.expires_at - token.issued_at;
  return { value, lifetimeMs, projectId: token.project.id, catalog: token.catalog };
}

function bodyOf(login: Login): unknown {
  const methods = [login.method];
  if (login.method === "password") {
    const password = { user: { ...login.user, password: login.secret } };
    return { auth: { identity: { methods, password }, scope: { project: login.project } } };
  }
  // An application credential carries its project, and Keystone refuses a scope.
  const credential = { ...login.credential, secret: login.secret };
  return { auth: { identity: { methods, application_credential: credential } } };
}

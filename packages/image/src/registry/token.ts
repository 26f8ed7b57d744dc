import * as v from "valibot";
import { ImageError } from "../errors.js";
import type { Challenge } from "./challenge.js";
import type { RegistryCredentials } from "./credentials.js";
import { type RedirectPolicy, resolveLocation, sendFollowing } from "./redirects.js";
import { describeResponse, readBody } from "./response.js";
import { throwIfTransient } from "./retry.js";
import type { HttpTransport } from "./transport.js";

const TOKEN_BYTES_MAX = 1024 * 1024;
const TokenResponse = v.object({
  token: v.nullish(v.string()),
  access_token: v.nullish(v.string()),
  expires_in: v.fallback(v.pipe(v.number(), v.minValue(1)), 60),
});

/** Input of {@link fetchToken}. */
export interface TokenRequest {
  readonly transport: HttpTransport;
  /** The registry that sent the challenge. */
  readonly registry: URL;
  readonly challenge: Challenge;
  readonly scopes: readonly string[];
  readonly credentials: Exclude<RegistryCredentials, { registryToken: string }> | undefined;
  readonly allowsPlainHttp: RedirectPolicy["allowsPlainHttp"];
}

/** A bearer token, or the reason why the token service refused one. */
export type TokenResult =
  { readonly token: string; readonly lifetimeMs: number } | { readonly refused: string };

/** Formats an `Authorization` value for basic authentication. */
export function basicAuthorization(username: string, password: string): string {
  return `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
}

function send({ transport, registry, challenge, scopes, credentials, ...policy }: TokenRequest) {
  const url = resolveLocation(challenge.parameters.get("realm"), registry);
  const service = challenge.parameters.get("service");
  if (credentials && "identityToken" in credentials) {
    const form = new URLSearchParams({
      grant_type: "refresh_token",
      refresh_token: credentials.identityToken,
      client_id: "flotilla",
      ...(service === undefined ? {} : { service }),
      ...(scopes.length === 0 ? {} : { scope: scopes.join(" ") }),
    });
    const headers = { "content-type": "application/x-www-form-urlencoded" };
    const request = { url, method: "POST", headers, body: Buffer.from(form.toString()) };
    return sendFollowing(transport, request, { ...policy, sameOrigin: true });
  }
  if (service !== undefined) url.searchParams.set("service", service);
  for (const scope of scopes) url.searchParams.append("scope", scope);
  if (credentials) url.searchParams.set("account", credentials.username);
  const authorization = credentials && {
    origin: url.origin,
    value: basicAuthorization(credentials.username, credentials.password),
  };
  return sendFollowing(transport, { url, method: "GET" }, { ...policy, authorization });
}

/** Requests a bearer token, as in the distribution project's token authentication specification. */
export async function fetchToken(request: TokenRequest): Promise<TokenResult> {
  const response = await send(request);
  await throwIfTransient(response);
  if (response.status !== 200) return { refused: await describeResponse(response) };
  const body = await readBody(response, TOKEN_BYTES_MAX, `the token from ${response.url.host}`);
  try {
    const parsed = v.parse(TokenResponse, JSON.parse(body.toString()));
    const token = parsed.token || parsed.access_token;
    if (token && /^[ -~]+$/.test(token)) return { token, lifetimeMs: parsed.expires_in * 1000 };
  } catch {
    // Reported below without the parser's message, which could quote the token.
  }
  throw new ImageError("registry", `the token service at ${response.url.host} sent no valid token`);
}

import type * as v from "valibot";
import type { Credentials, ServiceType } from "../credentials.js";
import { serviceUrl } from "./catalog.js";
import type { HttpRequest, HttpResponse, Send } from "./http.js";
import { authenticate, type Token } from "./keystone.js";
import { clean, decode, failure } from "./responses.js";

/** Nova passes the token on to other services while it builds a server, so it must last a while. */
const RENEWAL_MARGIN_MS = 10 * 60_000;

/** A request to a service in the catalog. */
export interface Call extends Omit<HttpRequest, "url"> {
  readonly service: ServiceType;
  /** Below the versioned base URL, with any query. */
  readonly path: string;
}

/** Makes authenticated calls, and renews its token as needed. */
export class Session {
  readonly #credentials: Credentials;
  readonly #send: Send;
  readonly #now: () => number;
  #current: { readonly token: Token; readonly renewAt: number } | undefined;

  constructor(credentials: Credentials, send: Send, now: () => number) {
    this.#credentials = credentials;
    this.#send = send;
    this.#now = now;
  }

  async projectId(signal: AbortSignal | undefined): Promise<string> {
    return (await this.#token(signal)).projectId;
  }

  /** Returns the response if it is a success or has one of the statuses `tolerated`. */
  async request(call: Call, tolerated: readonly number[] = []): Promise<HttpResponse> {
    for (let attempt = 1; ; attempt++) {
      const token = await this.#token(call.signal);
      const url = new URL(serviceUrl(call.service, token.catalog, this.#credentials) + call.path);
      const headers = { ...call.headers, "x-auth-token": token.value };
      const response = await this.#send({ ...call, url, headers });
      if (response.status < 300 || tolerated.includes(response.status)) return response;
      if (response.status === 401 && this.#current?.token === token) this.#current = undefined;
      // A service checks the token before it acts, so even a create is safe to repeat after 401.
      if (response.status !== 401 || attempt === 2) {
        throw failure(call.action, response, [this.#credentials.login.secret, token.value]);
      }
    }
  }

  /** Returns the checked body of a GET request, or undefined after 404. */
  async find<Schema extends v.GenericSchema>(
    call: Omit<Call, "method">,
    schema: Schema,
  ): Promise<v.InferOutput<Schema> | undefined> {
    const { status, json } = await this.request({ ...call, method: "GET" }, [404]);
    return status === 404 ? undefined : decode(call.action, schema, json);
  }

  /** Makes a server's text fit for messages. */
  clean(text: string): string {
    const token = this.#current?.token.value;
    return clean(text, [this.#credentials.login.secret, ...(token ? [token] : [])]);
  }

  async #token(signal: AbortSignal | undefined): Promise<Token> {
    const now = this.#now();
    if (this.#current !== undefined && now < this.#current.renewAt) return this.#current.token;
    const token = await authenticate(this.#credentials, this.#send, signal);
    const margin = Math.min(RENEWAL_MARGIN_MS, token.lifetimeMs / 2);
    this.#current = { token, renewAt: now + token.lifetimeMs - margin };
    return token;
  }
}

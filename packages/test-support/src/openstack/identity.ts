import { randomBytes } from "node:crypto";
import { type Caller, fault, ok, type Reply, type Request } from "./http.js";

const newId = (): string => randomBytes(16).toString("hex");

/** A project with one user, who has the project's name and one application credential. */
export interface Tenant extends Caller {
  readonly name: string;
  readonly password: string;
  readonly credentialId: string;
  readonly credentialSecret: string;
}

/** An endpoint in the catalog. */
export interface Endpoint {
  readonly type: string;
  readonly region: string;
  readonly interface: string;
  readonly url: string;
}

export const UNAUTHORIZED: Reply = fault(401, "The request you have made requires authentication.");

/** Keystone's token API, for tests that do not start the real one. */
export class Identity {
  /** Valid tokens. Clear it to revoke them. */
  readonly tokens: Map<string, Caller & { readonly expiresAt: number }> = new Map();
  endpoints: Endpoint[] = [];
  tokenLifetimeMs = 3_600_000;
  now: () => number = Date.now;
  readonly #tenants: Tenant[] = [];

  addTenant(name: string): Tenant {
    const ids = { userId: newId(), projectId: newId(), credentialId: newId() };
    const tenant = { name, ...ids, password: newId(), credentialSecret: newId() };
    this.#tenants.push(tenant);
    return tenant;
  }

  validate(token: string): Caller | undefined {
    const found = this.tokens.get(token);
    return found !== undefined && this.now() < found.expiresAt ? found : undefined;
  }

  handle({ method, url, body }: Request, path: string): Reply | undefined {
    const links = [{ rel: "self", href: `${url.origin}/identity/v3/` }];
    const version = { id: "v3.14", status: "stable", links };
    if (path === "") return { status: 300, body: { versions: { values: [version] } } };
    if (path === "/v3") return ok({ version });
    if (method !== "POST" || path !== "/v3/auth/tokens") return undefined;

    const { identity, scope } = body.auth;
    const { user } = identity.password ?? {};
    const credential = identity.application_credential;
    const tenant = this.#tenants.find((each) =>
      identity.methods[0] === "password"
        ? refersTo(user, each.userId, each.name) &&
          user.password === each.password &&
          refersTo(scope?.project, each.projectId, each.name)
        : credential.id === each.credentialId &&
          credential.secret === each.credentialSecret &&
          scope === undefined,
    );
    return tenant === undefined ? UNAUTHORIZED : this.#issue(tenant, identity.methods);
  }

  #issue({ name, userId, projectId }: Tenant, methods: unknown): Reply {
    const value = `gAAAAA${randomBytes(96).toString("base64url")}`;
    const issuedAt = this.now();
    const expiresAt = issuedAt + this.tokenLifetimeMs;
    this.tokens.set(value, { userId, projectId, expiresAt });
    const domain = { id: "default", name: "Default" };
    const token = {
      methods,
      issued_at: new Date(issuedAt).toISOString(),
      expires_at: new Date(expiresAt).toISOString(),
      user: { id: userId, name, domain },
      project: { id: projectId, name, domain },
      roles: [{ id: "member", name: "member" }],
      catalog: [...new Set(this.endpoints.map(({ type }) => type))].map((type) => ({
        type,
        endpoints: this.endpoints
          .filter((endpoint) => endpoint.type === type)
          .map(({ type: _, ...endpoint }) => ({ ...endpoint, region_id: endpoint.region })),
      })),
    };
    return { status: 201, headers: { "x-subject-token": value }, body: { token } };
  }
}

/** Has a real Keystone validate a token. */
export async function validateAt(authUrl: string, token: string): Promise<Caller | undefined> {
  const headers = { "x-auth-token": token, "x-subject-token": token };
  const response = await fetch(`${authUrl}/auth/tokens?nocatalog`, { headers });
  const body: Request["body"] = await response.json();
  if (response.status >= 500) throw new Error(`Keystone answered ${response.status}`);
  if (!response.ok || body.token.project === undefined) return undefined;
  return { userId: body.token.user.id, projectId: body.token.project.id };
}

function refersTo(reference: Request["body"], id: string, name: string): boolean {
  const isDefault = reference?.domain?.id === "default" || reference?.domain?.name === "Default";
  return reference?.id === id || (reference?.name === name && isDefault);
}

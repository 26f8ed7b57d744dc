import { Buffer } from "node:buffer";
import { createHmac, timingSafeEqual } from "node:crypto";
import { KvError } from "@flotilla/kv-client";
import { TOKEN } from "@flotilla/kv-client/internal";
import type { RpcCall } from "../../server/rpc/rpc.js";

/** Returns the password of a tenant, whose name is also its etcd user name. */
export function tenantPassword(secret: string, tenant: string): string {
  return createHmac("sha256", secret).update(tenant).digest("hex");
}

function isValid(secret: string, tenant: string, password: string): boolean {
  // A slash would put one tenant's prefix inside another's.
  if (tenant === "" || tenant.includes("/")) return false;
  const [given, expected] = [Buffer.from(password), Buffer.from(tenantPassword(secret, tenant))];
  return given.length === expected.length && timingSafeEqual(given, expected);
}

/** Returns a token, which outlasts a restart of the proxy. Throws KvError `auth-failed`. */
export function logIn(secret: string, tenant: string, password: string): string {
  if (!isValid(secret, tenant, password)) throw new KvError("auth-failed");
  return `${password}.${tenant}`;
}

/** Returns the tenant of a call. Throws etcd's errors, on which clients log in again. */
export function tenantOf(secret: string, call: RpcCall): string {
  const token = call.metadata(TOKEN) ?? call.metadata("authorization");
  if (token === undefined) throw new KvError("user-empty");
  const [, password = "", tenant = ""] = /^(?:Bearer )?(\w+)\.(.+)$/.exec(token) ?? [];
  if (!isValid(secret, tenant, password)) throw new KvError("invalid-auth-token");
  return tenant;
}

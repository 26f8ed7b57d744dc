import { readFileSync } from "node:fs";
import { messageOf } from "@flotilla/internal";
import type { MemberOptions } from "@flotilla/kv";
import { durationMs } from "./flags/duration.js";
import { aboveZero, UsageError } from "./flags/spec.js";
import type { Flags } from "./flags/specs.js";

/**
 * Parses etcd's `--auth-token`: `simple`, or `jwt` followed by comma-separated options. Throws
 * {@link UsageError}.
 */
export function tokenOptions(flags: Flags): Pick<MemberOptions, "authTokens"> {
  const value = flags["auth-token"] ?? "simple";
  const ttlSeconds = aboveZero(flags["auth-token-ttl"]);
  if (value === "simple") {
    return ttlSeconds === undefined ? {} : { authTokens: { ttlSeconds } };
  }
  const [kind, ...parts] = value.split(",");
  if (kind !== "jwt")
    throw new UsageError(`-auth-token must be "simple" or "jwt,…", not "${value}"`);
  const given = new Map(parts.map((part) => splitAt(part)));
  const signMethod = given.get("sign-method");
  if (signMethod === undefined) throw new UsageError("-auth-token: jwt needs sign-method=…");
  const [privateKey, publicKey] = [keyOf(given.get("priv-key")), keyOf(given.get("pub-key"))];
  const duration = given.get("ttl");
  return {
    authTokens: {
      jwt: {
        signMethod,
        ...(privateKey === undefined ? {} : { privateKey }),
        ...(publicKey === undefined ? {} : { publicKey }),
        ...(duration === undefined ? {} : { ttlSeconds: secondsOf(duration) }),
      },
    },
  };
}

function splitAt(part: string): readonly [string, string] {
  const at = part.indexOf("=");
  if (at < 0) throw new UsageError(`-auth-token: "${part}" is not of the form name=value`);
  return [part.slice(0, at), part.slice(at + 1)];
}

function keyOf(file: string | undefined): Uint8Array | undefined {
  if (file === undefined) return undefined;
  try {
    return readFileSync(file);
  } catch (error) {
    throw new UsageError(`-auth-token: ${messageOf(error)}`);
  }
}

function secondsOf(duration: string): number {
  const ms = durationMs(duration);
  if (ms === null) throw new UsageError(`-auth-token: "${duration}" is not a duration such as 5m`);
  return ms / 1000;
}

import type { IncomingMessage } from "node:http";
import { describe, expect, it } from "vitest";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { Authenticator } from "./authenticator.js";
import { newPeerKey, PeerKey } from "./peer-key.js";
import { findToken, makeToken } from "./tokens.js";

describe("tokens", () => {
  const { id, token, hash } = makeToken();
  const records = (expiresAt: number) =>
    new Map([
      [id, { value: { name: "ci", role: "deploy", hash, createdAt: 0, expiresAt } as const }],
    ]);

  it("are verified against stored records that do not contain the secret", () => {
    expect(findToken(token, { tokens: records(2) }, 1)?.value).toMatchObject({
      name: "ci",
      role: "deploy",
    });
    expect(JSON.stringify([...records(2)])).not.toContain(token.slice(-43));
  });

  it("of a project are invalid for a reader that ignores the project, or with another one", () => {
    const limited = makeToken("shop");
    const find = (limit: { project?: string }) => {
      const value = { name: "ci", role: "deploy", hash: limited.hash, createdAt: 0 } as const;
      const tokens = new Map([[limited.id, { value: { ...value, ...limit } }]]);
      return findToken(limited.token, { tokens })?.value;
    };
    expect(find({ project: "shop" })).toMatchObject({ project: "shop" });
    expect([find({}), find({ project: "bank" })]).toEqual([undefined, undefined]);
  });

  it("expire, and are invalid with another secret", () => {
    expect(findToken(token, { tokens: records(2) }, 2)).toBeUndefined();
    const other = token.slice(0, -1) + (token.endsWith("x") ? "y" : "x");
    for (const wrong of [other, "", "flotilla_", token.slice(0, -1), makeToken().token]) {
      expect(findToken(wrong, { tokens: records(2) }, 1)).toBeUndefined();
    }
  });
});

describe("peer authentication", () => {
  const key = newPeerKey();
  const authenticator = new Authenticator({ tokens: new Map() } as unknown as ClusterView);
  authenticator.peerKey = new PeerKey(key, () => 10 * 60_000);
  const ask = (now: number): void => {
    const authorization = new PeerKey(key, () => now).sign("GET", "/a");
    const request = { method: "GET", url: "/a", headers: { authorization } };
    authenticator.check(request as IncomingMessage, "peer");
  };

  it("tolerates five minutes of clock skew and reports more", () => {
    for (const minutes of [5, 15]) expect(() => ask(minutes * 60_000)).not.toThrow();
    for (const minutes of [4, 16]) {
      expect(() => ask(minutes * 60_000)).toThrow(
        "its clock differs from the calling machine's by 6",
      );
    }
  });
});

describe("PeerKey", () => {
  const text = newPeerKey();
  const at = (now: number, key = text): PeerKey => new PeerKey(key, () => now);

  it("signs one method and path, and returns the signature's age", () => {
    const signature = at(1_000_000).sign("GET", "/a");
    expect(at(1_000_000 + 301_000).ageOf(signature, "GET", "/a")).toBe(301_000);
    expect(at(1_000_000 - 299_000).ageOf(signature, "GET", "/a")).toBe(-299_000);
    expect(at(1_000_000).ageOf(signature, "POST", "/a")).toBeUndefined();
    expect(at(1_000_000).ageOf(signature, "GET", "/b")).toBeUndefined();
    expect(at(1_000_000, newPeerKey()).ageOf(signature, "GET", "/a")).toBeUndefined();
    expect(at(1_000_000).ageOf("Bearer x", "GET", "/a")).toBeUndefined();
  });
});

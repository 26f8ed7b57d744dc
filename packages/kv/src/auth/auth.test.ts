import { createHmac, generateKeyPairSync, sign } from "node:crypto";
import { KvError } from "@flotilla/kv-client";
import type { AuthAction, Author, Command, PlainCommand } from "@flotilla/kv-client/internal";
import { describe, expect, test, vi } from "vitest";
import { commandCodec } from "../codec/command.js";
import { MvccStore } from "../store/mvcc-store.js";
import { JwtTokens } from "./jwt.js";
import { hashPassword, matchesPassword } from "./passwords.js";
import { SimpleTokens } from "./simple-tokens.js";

const key = Buffer.from("a");
const put: PlainCommand = { type: "put", request: { key, value: Buffer.from("1") } };
const permission = { type: "readwrite", key, rangeEnd: Buffer.alloc(0) } as const;
const SETUP: readonly AuthAction[] = [
  { action: "user-add", user: "root", passwordHash: "r" },
  { action: "user-grant", user: "root", role: "root" },
  { action: "user-add", user: "ann", passwordHash: "" },
  { action: "role-add", role: "staff" },
  { action: "role-grant", role: "staff", permission },
  { action: "user-grant", user: "ann", role: "staff" },
  { action: "enable" },
];

/** Applies commands as they come back from the log. */
function driver(store: MvccStore): (command: Command) => string {
  let index = 0;
  return (command) => {
    index++;
    const read = commandCodec.decode(commandCodec.encode(command));
    const [result] = store.apply([{ index, term: 1, command: read }]);
    return result?.type === "error" ? result.error.code : "ok";
  };
}

function enabledStore(): { store: MvccStore; apply: (command: Command) => string } {
  const store = new MvccStore();
  const apply = driver(store);
  for (const change of SETUP) expect(apply({ type: "auth", change })).toBe("ok");
  return { store, apply };
}

const by = (user: string, revision: number, command: PlainCommand = put): Command => {
  const author: Author = { user, revision, trusted: false };
  return { type: "authored", author, command };
};

describe("commands issued as a user", () => {
  test("are authorized by the users and roles at their log index", () => {
    const { store, apply } = enabledStore();
    const { revision } = store.auth;
    expect(apply(put)).toBe("user-empty");
    expect(apply(by("ann", revision))).toBe("ok");
    expect(apply(by("nobody", revision))).toBe("permission-denied");
    const change: AuthAction = { action: "user-revoke", user: "ann", role: "staff" };
    expect(apply(by("ann", revision, { type: "auth", change }))).toBe("permission-denied");
    expect(apply(by("root", revision, { type: "auth", change }))).toBe("ok");
    // Proposed while it was permitted, and overtaken.
    expect(apply(by("ann", revision))).toBe("auth-old-revision");
    expect(apply(by("ann", revision + 1))).toBe("permission-denied");
    const author: Author = { user: "", revision: 0, trusted: true };
    expect(apply({ type: "authored", author, command: put })).toBe("ok");
    // A lease that ran out is the leader's to revoke.
    expect(apply({ type: "lease-revoke", id: 7n, term: 1 })).toBe("lease-not-found");
  });

  test("a user added without a password cannot log in with one", () => {
    const { store, apply } = enabledStore();
    for (const user of ["root", "ann"]) {
      const change: AuthAction = { action: "user-password", user, passwordHash: "new" };
      expect(apply(by("root", store.auth.revision, { type: "auth", change }))).toBe("ok");
    }
    expect(store.auth.user("root")?.passwordHash).toBe("new");
    expect(store.auth.user("ann")?.passwordHash).toBe("");
  });

  test("a snapshot includes users and roles, and uses the previous format version without them", async () => {
    const { store } = enabledStore();
    const restored = new MvccStore();
    await restored.restore(store.snapshot(), { index: 7, term: 1 });
    expect(restored.auth.enabled).toBe(true);
    expect(restored.auth.revision).toBe(store.auth.revision);
    expect(restored.auth.users()).toEqual(store.auth.users());
    expect(restored.auth.roles().map(({ permissions }) => permissions[0]?.type)).toEqual([
      "readwrite",
    ]);
    const version = async (of: MvccStore): Promise<number> => {
      for await (const chunk of of.snapshot()) {
        return Buffer.from(chunk).readUInt32LE(8 + "flotilla-kv".length);
      }
      return 0;
    };
    expect(await version(store)).toBe(7);
    expect(await version(new MvccStore())).toBe(6);
  });
});

test("passwords match their hash only", async () => {
  const stored = await hashPassword("secret", 4);
  expect(stored).not.toContain("secret");
  expect(await matchesPassword("secret", stored)).toBe(true);
  expect(await matchesPassword("Secret", stored)).toBe(false);
  expect(await matchesPassword("secret", stored)).toBe(true);
});

test("simple tokens are extended by each use, and revoked by a password change", () => {
  let now = 0;
  const tokens = new SimpleTokens(100, () => now);
  tokens.changed({ action: "authenticate", user: "ann", token: "abc" }, 5);
  expect(tokens.indexOf("abc.5")).toBe(5);
  expect(tokens.indexOf("nonsense")).toBe(0);
  for (now = 90; now < 500; now += 90) expect(tokens.owner("abc.5", 3)?.user).toBe("ann");
  now += 100;
  expect(tokens.owner("abc.5", 3)).toBeNull();
  tokens.changed({ action: "authenticate", user: "ann", token: "def" }, 6);
  tokens.changed({ action: "user-password", user: "ann", passwordHash: "" }, 7);
  expect(tokens.owner("def.6", 3)).toBeNull();
});

describe("signed tokens", () => {
  const pem = (key: { export(options: { type: "pkcs8"; format: "pem" }): string | Buffer }) =>
    Buffer.from(key.export({ type: "pkcs8", format: "pem" }));
  const rsa = pem(generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey);
  const ec = pem(generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey);
  const ed = pem(generateKeyPairSync("ed25519").privateKey);

  const ownerOf = async (tokens: JwtTokens, token: string) => {
    await tokens.verify(token);
    return tokens.owner(token);
  };

  test("a verified token still expires", async () => {
    const tokens = new JwtTokens({ signMethod: "RS256", privateKey: rsa });
    const token = await tokens.issue("ann", "", 4);
    expect(await ownerOf(tokens, token)).not.toBeNull();
    using _clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() + 301_000);
    expect(await ownerOf(tokens, token)).toBeNull();
  });

  const shortRsa = pem(generateKeyPairSync("rsa", { modulusLength: 1024 }).privateKey);
  const ed448 = pem(generateKeyPairSync("ed448").privateKey);

  test.each([
    [
      "RS256",
      shortRsa,
      rsa,
      "the RSA key has 1024 bits; replace it with one of at least 2048 bits",
    ],
    ["EdDSA", ed448, ed, "Ed448 keys are not supported; replace the key with an Ed25519 key"],
  ])(
    "%s: refuses an unsupported key, and names its replacement",
    (signMethod, key, good, message) => {
      const refusal = { code: "invalid-options", message: `invalid JWT options: ${message}` };
      for (const keys of [
        { privateKey: key },
        { publicKey: key },
        { privateKey: key, publicKey: good },
      ]) {
        expect(() => new JwtTokens({ signMethod, ...keys })).toThrow(
          expect.objectContaining(refusal),
        );
      }
    },
  );

  test("verifies the tokens of another issuer, and checks their claims", async () => {
    const tokens = new JwtTokens({ signMethod: "RS256", privateKey: rsa });
    const signed = (times: object, alg = "RS256"): string => {
      const body = [
        { alg, typ: "JWT" },
        { username: "ann", revision: 4, ...times },
      ]
        .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
        .join(".");
      return `${body}.${sign(`sha${alg.slice(2)}`, Buffer.from(body), rsa).toString("base64url")}`;
    };
    const now = Math.floor(Date.now() / 1000);
    expect(await ownerOf(tokens, signed({ exp: now + 300 }))).toEqual({ user: "ann", revision: 4 });
    expect(await ownerOf(tokens, signed({}))).toEqual({ user: "ann", revision: 4 });
    expect(await ownerOf(tokens, signed({}, "RS384"))).toBeNull();
    expect(await ownerOf(tokens, signed({}).replace(/[^.]+$/, ""))).toBeNull();
    expect(await ownerOf(tokens, signed({ nbf: now + 300 }))).toBeNull();
    expect(await ownerOf(tokens, signed({ exp: "tomorrow" }))).toBeNull();
  });

  test.each([
    ["RS256", rsa],
    ["PS512", rsa],
    ["ES256", ec],
    ["EdDSA", ed],
    ["HS256", ec],
    ["HS384", Buffer.from("shared")],
  ])(
    "%s: accepts a valid token, but not a tampered or expired one",
    async (signMethod, privateKey) => {
      const tokens = new JwtTokens({ signMethod, privateKey });
      const token = await tokens.issue("ann", "", 4);
      expect(await ownerOf(tokens, token)).toEqual({ user: "ann", revision: 4 });
      expect(await ownerOf(tokens, `${token.slice(0, -4)}AAAA`)).toBeNull();
      const old = new JwtTokens({ signMethod, privateKey, ttlSeconds: 0 });
      expect(await ownerOf(tokens, await old.issue("ann", "", 4))).toBeNull();
    },
  );

  test("the method is the configured one, whatever a token says", async () => {
    const tokens = new JwtTokens({ signMethod: "RS256", privateKey: rsa });
    const [, body] = (await tokens.issue("ann", "", 4)).split(".");
    const head = Buffer.from(JSON.stringify({ alg: "none" })).toString("base64url");
    expect(await ownerOf(tokens, `${head}.${body}.`)).toBeNull();
    expect(() => new JwtTokens({ signMethod: "none" })).toThrow(KvError);
    expect(() => new JwtTokens({ signMethod: "RS256" })).toThrow("neither");
  });

  test("externally signed tokens honour nbf and exp if present", async () => {
    const tokens = new JwtTokens({ signMethod: "HS256", privateKey: Buffer.from("secret") });
    const signed = (times: object): string => {
      const parts = [{ alg: "HS256" }, { username: "ann", revision: 4, ...times }];
      const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
      const signature = createHmac("sha256", "secret").update(text.join(".")).digest("base64url");
      return [...text, signature].join(".");
    };
    const now = Math.floor(Date.now() / 1000);
    const ann = { user: "ann", revision: 4 };
    expect(await ownerOf(tokens, signed({}))).toEqual(ann);
    expect(await ownerOf(tokens, signed({ nbf: now - 9, exp: now + 9 }))).toEqual(ann);
    expect(await ownerOf(tokens, signed({ nbf: now + 9, exp: now + 99 }))).toBeNull();
    expect(await ownerOf(tokens, signed({ exp: now - 9 }))).toBeNull();
    expect(await ownerOf(tokens, signed({ exp: "tomorrow" }))).toBeNull();
  });
});

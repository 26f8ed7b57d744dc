import { generateKeyPairSync } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import { describe, expect, test } from "vitest";
import { startStore } from "../../src/index.js";
import { hasEtcd, NO_ETCD, startRealEtcd } from "../support/etcd.js";
import { type RawAnswer, RawGrpc } from "../support/raw-grpc.js";
import { temporaryDirectory } from "../support/temporary.js";
import {
  AUTH_SETUP,
  authCases,
  type Call,
  deletedUserCase,
  KV_CASES,
  LEASE_CASES,
  type LimitCase,
  login,
  MEMBER_CASES,
  QUOTA_CASE,
  staleTokenCase,
  USER_CASES,
} from "./limit-cases.js";

interface Server extends AsyncDisposable {
  readonly url: string;
}

interface ServerOptions {
  /** Tokens are signed by the key in this file, else simple ones. */
  readonly jwtKeyFile?: string;
  readonly quotaBytes?: number;
}

interface Setup {
  readonly name: string;
  readonly available: boolean;
  readonly isEtcd: boolean;
  readonly start: (options: ServerOptions) => Promise<Server>;
}

const setups: readonly Setup[] = [
  {
    name: "our member",
    available: true,
    isEtcd: false,
    start: async ({ jwtKeyFile, quotaBytes }) => {
      const store = await startStore({
        ...(jwtKeyFile === undefined
          ? {}
          : {
              authTokens: { jwt: { signMethod: "ES256", privateKey: await readFile(jwtKeyFile) } },
            }),
        ...(quotaBytes === undefined ? {} : { quotaBytes }),
      });
      const url = store.clientUrls[0] as string;
      return { url, [Symbol.asyncDispose]: () => store.stop() };
    },
  },
  {
    name: `Debian's etcd${NO_ETCD}`,
    available: hasEtcd,
    isEtcd: true,
    start: async ({ jwtKeyFile, quotaBytes }) => {
      const etcd = await startRealEtcd(1, [
        ...(jwtKeyFile === undefined
          ? []
          : [`--auth-token=jwt,priv-key=${jwtKeyFile},sign-method=ES256`]),
        ...(quotaBytes === undefined ? [] : [`--quota-backend-bytes=${quotaBytes}`]),
      ]);
      const url = etcd.endpoints[0] as string;
      return { url, [Symbol.asyncDispose]: () => etcd[Symbol.asyncDispose]() };
    },
  },
];

const BARRIER = toBinary(
  pb.PutRequestSchema,
  create(pb.PutRequestSchema, { key: Buffer.from("barrier") }),
);

class Prober {
  readonly #raw: RawGrpc;
  readonly #isEtcd: boolean;

  constructor(raw: RawGrpc, isEtcd: boolean) {
    this.#raw = raw;
    this.#isEtcd = isEtcd;
  }

  async run({ path, bytes, metadata }: Call): Promise<RawAnswer> {
    // etcd 3.4 answers a membership change before Raft counts it as applied. Raft drops the next one
    // if it comes that early, and its call never returns. A write in between prevents that.
    if (this.#isEtcd && /\/Member(Add|Remove|Update|Promote)$/.test(path)) {
      await this.#raw.call("/etcdserverpb.KV/Put", BARRIER);
    }
    return this.#raw.call(path, bytes, metadata);
  }

  async succeed(calls: readonly Call[] = []): Promise<void> {
    for (const one of calls) expect(await this.run(one)).toMatchObject({ code: 0 });
  }

  async check(one: LimitCase): Promise<void> {
    const wanted = this.#isEtcd && one.etcd !== undefined ? one.etcd : one;
    // Debian's etcd would be gone for the cases after it.
    if ("ends" in wanted) return;
    await this.succeed(one.before);
    const { code, message } = await this.run(one.call);
    expect({ name: one.name, code, message }).toEqual({
      name: one.name,
      code: wanted.code,
      message: expect.stringMatching(
        typeof wanted.message === "string" ? exactly(wanted.message) : wanted.message,
      ),
    });
  }

  /** Switches authentication on; tokens of its users. */
  async logIn(): Promise<{ root: string; ann: string; bob: string }> {
    await this.succeed(AUTH_SETUP);
    const token = async (name: string, password: string): Promise<string> => {
      const { body } = await this.run(login(name, password));
      return fromBinary(pb.AuthenticateResponseSchema, body).token;
    };
    return {
      root: await token("root", "secret"),
      ann: await token("ann", "ann-secret"),
      bob: await token("bob", "bob-secret"),
    };
  }
}

function exactly(text: string): RegExp {
  return new RegExp(`^${text.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")}$`);
}

async function probe(
  { start, isEtcd }: Setup,
  body: (prober: Prober) => Promise<void>,
  options: ServerOptions = {},
): Promise<void> {
  await using server = await start(options);
  await using raw = new RawGrpc(server.url);
  await body(new Prober(raw, isEtcd));
}

describe.each(setups.filter(({ available }) => available))("$name", (setup) => {
  test.each([
    ["keys", KV_CASES],
    ["leases", LEASE_CASES],
    ["members", MEMBER_CASES],
    ["users and roles", USER_CASES],
  ])("%s", async (_, cases) => {
    await probe(setup, async (prober) => {
      for (const one of cases) await prober.check(one);
    });
  });

  test("authentication", async () => {
    await probe(setup, async (prober) => {
      const { root, ann, bob } = await prober.logIn();
      for (const one of authCases(root, ann, bob)) await prober.check(one);
    });
  });

  test("signed tokens", async () => {
    await using directory = await temporaryDirectory();
    const keyFile = join(directory.path, "jwt.key");
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    await writeFile(keyFile, privateKey.export({ type: "sec1", format: "pem" }));
    await probe(
      setup,
      async (prober) => {
        const { root, ann } = await prober.logIn();
        await prober.check(staleTokenCase(root, ann));
        await prober.check(deletedUserCase(root, ann));
      },
      { jwtKeyFile: keyFile },
    );
  });

  test("the quota", async () => {
    await probe(
      setup,
      async (prober) => {
        // etcd counts what it has written to its file, which it does every 100 ms.
        for (let mib = 0; mib < 200; mib++) {
          if ((await prober.run(QUOTA_CASE.call)).code !== 0) break;
        }
        await prober.check(QUOTA_CASE);
      },
      { quotaBytes: 8 * 1024 * 1024 },
    );
  });
});

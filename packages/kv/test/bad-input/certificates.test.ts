import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { rpcPb as pb } from "@flotilla/kv-client/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type StoreMember, startStore } from "../../src/index.js";
import { authorityOf, type CertificatePair, signedBy } from "../../src/tls/certificate.js";
import { type RawAnswer, RawGrpc } from "../support/raw-grpc.js";
import { temporaryDirectory } from "../support/temporary.js";

const HOSTS = ["localhost"];
const YEAR_MS = 366 * 86_400_000;
const authority = await authorityOf("bad input");

describe("certificates of clients", async () => {
  let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
  let member: StoreMember;

  beforeAll(async () => {
    directory = await temporaryDirectory();
    const file = (name: string): string => join(directory.path, name);
    const { cert, key } = await signedBy(authority, HOSTS);
    await writeFile(file("ca.crt"), authority.cert);
    await writeFile(file("server.crt"), cert);
    await writeFile(file("server.key"), key);
    member = await startStore({
      clientTls: {
        certFile: file("server.crt"),
        keyFile: file("server.key"),
        trustedCaFile: file("ca.crt"),
        clientCertAuth: true,
      },
      listenClientUrls: ["https://localhost:0"],
    });
  });
  afterAll(async () => {
    await member.stop();
    await directory[Symbol.asyncDispose]();
  });

  const ask = async (pair: Partial<CertificatePair>): Promise<RawAnswer> => {
    const url = member.clientUrls[0] as string;
    await using raw = new RawGrpc(url, { ca: authority.cert, ...pair });
    return await raw.invoke("/etcdserverpb.KV/Range", pb.RangeRequestSchema, {
      key: Buffer.from("a"),
    });
  };

  test("one that is valid is let in", async () => {
    expect(await ask(await signedBy(authority, HOSTS, "ann"))).toMatchObject({ code: 0 });
  });

  test.each([
    ["an expired one", await signedBy(authority, HOSTS, "ann", Date.now() - 2 * YEAR_MS)],
    ["one that is not valid yet", await signedBy(authority, HOSTS, "ann", Date.now() + YEAR_MS)],
    ["one of another authority", await signedBy(await authorityOf("strangers"), HOSTS, "ann")],
    ["none", {}],
  ])("%s is refused, and the others are served", async (_, pair) => {
    await expect(ask(pair)).rejects.toThrow();
    expect(await ask(await signedBy(authority, HOSTS))).toMatchObject({ code: 0 });
  });
});

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { fault } from "@flotilla/test-support/openstack";
import { describe, expect, test } from "vitest";
import { createOpenStackProvider } from "../../src/openstack/index.js";
import { scratch, serve, TOKEN } from "../support.js";
import { CREATE, failureOf, LIST, LOGIN, OWNER, request, SETTINGS, startCloud } from "./support.js";

const MINUTE = 60_000;

describe("tokens", () => {
  test("an application credential authenticates without a scope", async () => {
    const { tenant, connect } = await startCloud();
    const provider = await connect(
      {},
      {
        OS_PASSWORD: undefined,
        OS_APPLICATION_CREDENTIAL_ID: tenant.credentialId,
        OS_APPLICATION_CREDENTIAL_SECRET: tenant.credentialSecret,
      },
    );
    expect(await provider.list(OWNER)).toEqual([]);
  });

  test("a token is reused, and renewed before it expires although the clocks differ", async () => {
    const { cloud, connect, count } = await startCloud();
    let elapsed = 0;
    cloud.identity.now = () => 1000 * MINUTE + elapsed;
    const provider = await connect({ now: () => elapsed });
    const logins: number[] = [];
    for (const minutes of [0, 45, 55, 100]) {
      elapsed = minutes * MINUTE;
      await provider.list(OWNER);
      logins.push(count(LOGIN));
    }
    expect(logins).toEqual([1, 1, 2, 2]);
    expect(count(LIST)).toBe(4);
  });

  test("a token that is revoked just before a create is replaced, and one server results", async () => {
    const { cloud, provider, count } = await startCloud();
    cloud.interceptOnce(CREATE, (proceed) => {
      cloud.identity.tokens.clear();
      return proceed();
    });
    const { id } = await provider.create(request());
    expect(cloud.compute.servers).toMatchObject([{ id }]);
    expect(count(LOGIN)).toBe(2);
  });

  test("a service that refuses every token gets two requests", async () => {
    const { cloud, provider } = await startCloud();
    cloud.identity.tokenLifetimeMs = 0;
    expect((await failureOf(provider.list(OWNER))).code).toBe("authentication");
    expect(cloud.requests.filter((line) => !LOGIN.test(line))).toHaveLength(2);
  });

  test("a wrong password is tried once, since Keystone may lock the account", async () => {
    const { cloud, connect } = await startCloud();
    const provider = await connect({}, { OS_PASSWORD: "wrong" });
    expect((await failureOf(provider.check())).code).toBe("authentication");
    expect(cloud.requests).toHaveLength(1);
  });
});

describe("the catalog", () => {
  test("has regions and interfaces, and the provider guesses neither", async () => {
    const { cloud, connect, provider } = await startCloud();
    const reached: string[] = [];
    const url = await serve(({ url }, response) => {
      reached.push(url!);
      response.end('{"servers":[]}');
    });
    cloud.identity.endpoints.push(
      { type: "compute", region: "Two", interface: "public", url: `${url}/public/v2.1/p1/` },
      { type: "compute", region: "Two", interface: "internal", url: `${url}/internal` },
    );
    expect((await failureOf(provider.list(OWNER))).hint).toMatch(/one of: RegionOne, Two$/);
    const absent = await connect({}, { OS_REGION_NAME: "RegionOne", OS_INTERFACE: "internal" });
    expect(await failureOf(absent.list(OWNER))).toMatchObject({
      message: "the catalog has no internal compute endpoint in the region RegionOne",
      hint: "it has: internal in Two, public in RegionOne, public in Two",
    });
    for (const [variables, path] of [
      [{ OS_REGION_NAME: "Two" }, "/public/v2.1/p1"],
      [{ OS_INTERFACE: "internal" }, "/internal/v2.1"],
      [{ OS_COMPUTE_ENDPOINT_OVERRIDE: `${url}/v2` }, "/v2"],
    ] as const) {
      await (await connect({}, variables)).list(OWNER);
      expect(reached.at(-1)).toBe(`${path}/servers/detail`);
    }
  });
});

describe.skipIf(spawnSync("openssl", ["version"]).status !== 0)("TLS", () => {
  test("the cloud's certificate is verified with cacert, and a client's is sent", async () => {
    const directory = scratch();
    const [cert, key] = [join(directory, "cert.pem"), join(directory, "key.pem")];
    spawnSync("openssl", [
      ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"],
      ...[
        "-subj",
        "/CN=cloud",
        "-addext",
        "subjectAltName=IP:127.0.0.1",
        "-out",
        cert,
        "-keyout",
        key,
      ],
    ]);
    const pem = readFileSync(cert);
    const tls = { cert: pem, key: readFileSync(key), ca: pem, requestCert: true };
    const { connect } = await startCloud({ tls });
    const client = { OS_CERT: cert, OS_KEY: key };
    const list = async (variables: Record<string, string>) =>
      (await connect({}, variables)).list(OWNER);

    expect((await failureOf(list(client))).hint).toContain("cacert");
    expect((await failureOf(list({ OS_CACERT: cert }))).code).toBe("unavailable");
    expect(await list({ ...client, OS_CACERT: cert })).toEqual([]);
    expect(await list({ ...client, OS_INSECURE: "true" })).toEqual([]);
    expect((await failureOf(list({ OS_CERT: cert }))).message).toContain("matching");
  });
});

describe("secrets", () => {
  test("appear in no error, even if a service repeats them", async () => {
    const { cloud, tenant, provider } = await startCloud();
    const wanted = request();
    const encoded = Buffer.from(wanted.userData).toString("base64");
    const errors: unknown[] = [];
    for (const status of [400, 401, 500]) {
      cloud.interceptOnce(LOGIN, () => fault(status, `refused ${tenant.password}`));
      errors.push(await failureOf(provider.check()));
    }
    await provider.check();
    const [token] = cloud.identity.tokens.keys();
    for (const text of [token, encoded, wanted.userData]) {
      cloud.interceptOnce(CREATE, () => fault(500, `refused ${text}`));
      errors.push(await failureOf(provider.create(wanted)));
    }
    const credentials = `{"secret": ${tenant.password}`;
    const malformed = async () => createOpenStackProvider({ settings: SETTINGS, credentials });
    errors.push(await failureOf(malformed()));

    const printed = inspect([errors, provider], { depth: null, showHidden: true });
    expect(printed).toContain("refused");
    for (const secret of [tenant.password, token!, encoded, TOKEN]) {
      expect(printed).not.toContain(secret.slice(0, 24));
    }
  });

  test("follow neither a redirect nor a page's link to another host", async () => {
    const { cloud, provider } = await startCloud();
    let visits = 0;
    const elsewhere = await serve((_, response) => response.end(String(++visits)));
    cloud.interceptOnce(LOGIN, () => ({ status: 307, headers: { location: elsewhere } }));
    expect((await failureOf(provider.check())).hint).toContain("redirects are not followed");

    for (const name of ["a", "b", "c"]) await provider.create(request(name));
    cloud.interceptOnce(LIST, async (proceed) =>
      JSON.parse(JSON.stringify(await proceed()).replaceAll(cloud.url, elsewhere)),
    );
    expect(await provider.list(OWNER)).toHaveLength(3);
    expect(visits).toBe(0);
  });
});

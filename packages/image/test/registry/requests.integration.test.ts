import { HttpResponse, http } from "msw";
import { describe, expect, test } from "vitest";
import { ImageError } from "../../src/index.js";
import { digestOf } from "../../src/oci/digest.js";
import { createRegistryClient, type RegistryClientOptions } from "../../src/registry/index.js";
import { file, MemorySource, tar } from "../support/images.js";
import { useScratch } from "../support/stores.js";
import { noWait } from "./fixtures.js";
import { mockTransport } from "./mock-transport.js";

const scratch = useScratch();
const status = (code: number, headers = {}) => new HttpResponse(null, { status: code, headers });

/** A registry with one multi-platform image. `intercept` can answer a request in its place. */
function setUp(
  intercept: (request: Request) => Response | undefined = () => undefined,
  options: RegistryClientOptions = {},
) {
  const content = new MemorySource();
  const publish = (text: string) =>
    content.index("1", [content.image("amd64", [tar([file("a", text)])]).descriptor]).digest;
  const transport = mockTransport(
    http.all("*", ({ request }) => intercept(request)),
    http.all("https://registry.invalid/v2/web/:kind/:name", ({ params }) => {
      const bytes = content.content.get(String(params["name"]));
      if (bytes === undefined) return status(404);
      return new HttpResponse(bytes, { headers: { "docker-content-digest": digestOf(bytes) } });
    }),
  );
  const client = createRegistryClient({ transport, retry: noWait, ...options });
  /** Returns the methods of the manifest requests since the last call. */
  const requests = () =>
    transport.seen.splice(0).flatMap(({ url, method }) => (/manifests/.test(url) ? method : []));
  const web = client.repository("registry.invalid/web");
  return { web, index: publish("one"), publish, requests };
}

describe("manifest requests", () => {
  test("each document is fetched once, and an unchanged tag costs one HEAD", async () => {
    const { web, index, publish, requests } = setUp();
    const store = await scratch.open();
    await store.resolve(web, "1", { cache: true });
    expect(requests()).toEqual(["HEAD", "GET", "GET"]);
    await store.pull(web, index, { unpack: false });
    expect(requests()).toEqual([]);
    expect((await store.pull(web, "1", { unpack: false })).indexDigests).toEqual([index]);
    expect(requests()).toEqual(["HEAD"]);
    const moved = publish("two");
    expect((await store.resolve(web, "1")).indexDigests).toEqual([moved]);
    expect(requests()).toEqual(["HEAD", "GET", "GET"]);
  });

  test.each([200, 403, 404, 405])("GET decides if HEAD gives %i and no digest", async (code) => {
    const { web, index } = setUp(({ method }) => (method === "HEAD" ? status(code) : undefined));
    expect((await (await scratch.open()).resolve(web, "1")).indexDigests).toEqual([index]);
  });

  test("no GET follows a rate limit", async () => {
    const { web, requests } = setUp(() => status(429, { "retry-after": "3600" }));
    const resolving = (await scratch.open()).resolve(web, "1");
    await expect(resolving).rejects.toMatchObject({ code: "rate-limited" });
    expect(requests()).toEqual(["HEAD"]);
  });
});

describe.each(["basic", "bearer"])("fallback credentials with %s authentication", (scheme) => {
  const login = (password: string) => () => ({ username: "ada", password });
  const valid = `Basic ${btoa("ada:valid")}`;
  function guard({ url, headers }: Request) {
    const given = headers.get("authorization");
    if (url.includes("/token")) {
      return given === valid ? HttpResponse.json({ token: "t" }) : status(401);
    }
    if (given === (scheme === "basic" ? valid : "Bearer t")) return undefined;
    const challenge = `${scheme} realm="https://registry.invalid/token"`;
    return given ? status(403) : status(401, { "www-authenticate": challenge });
  }
  const open = (credentials, ...fallbackCredentials) =>
    setUp(guard, { credentials, fallbackCredentials }).web;

  test("a refused login does not hide a later one", async () => {
    const web = open(login("expired"), () => undefined, login("wrong"), login("valid"));
    const manifests = await Promise.all([1, 2, 3].map(() => web.getManifest("1", {})));
    expect(manifests.map(({ bytes }) => bytes.length > 0)).toEqual([true, true, true]);
  });

  test("a later provider is not called while an earlier login works", async () => {
    const web = open(login("valid"), () => expect.fail("the fallback was called"));
    await expect(web.getManifest("1", {})).resolves.toBeDefined();
  });

  test("the refusal is reported, with the failure of a credential helper", async () => {
    await expect(open(login("a"), login("b")).getManifest("1", {})).rejects.toThrow(
      "registry.invalid refused the credentials",
    );
    const broken = () => Promise.reject(new ImageError("invalid-config", "the helper failed"));
    await expect(open(login("a"), broken).getManifest("1", {})).rejects.toMatchObject({
      code: "unauthorized",
      message: expect.stringContaining("the helper failed"),
    });
  });
});

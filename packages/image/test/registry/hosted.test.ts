import { text } from "node:stream/consumers";
import { HttpResponse, http } from "msw";
import { describe, expect, test } from "vitest";
import { digestOf } from "../../src/oci/digest.js";
import { MediaType } from "../../src/oci/media-types.js";
import { createRegistryClient, type RegistryClientOptions } from "../../src/registry/index.js";
import { layer, manifest, noWait } from "./fixtures.js";
import { mockTransport } from "./mock-transport.js";

const HUB = "https://registry-1.docker.io/v2/library/nginx";
const AUTH = "https://auth.docker.io/token";
const user = { username: "ada", password: "p:w" };
const basic = `Basic ${btoa("ada:p:w")}`;

const serveManifest = () =>
  new HttpResponse(manifest.bytes, { headers: { "content-type": manifest.mediaType } });
const status = (code: number, headers = {}) => new HttpResponse(null, { status: code, headers });
const challenge = (realm = AUTH) =>
  status(401, { "www-authenticate": `Bearer realm="${realm}",service="registry.docker.io"` });
const authorizationOf = (request: Request) => request.headers.get("authorization");

function setUp(handlers: Parameters<typeof mockTransport>, options: RegistryClientOptions = {}) {
  const transport = mockTransport(...handlers);
  const client = createRegistryClient({ transport, retry: noWait, ...options });
  const to = (prefix: string) => transport.seen.filter(({ url }) => url.startsWith(prefix));
  return { client, nginx: client.repository("nginx"), to };
}

/** Docker Hub: only the newest token is valid. */
function hub() {
  const state = { issued: 0 };
  const guard = (answer: () => Response) => (info: { request: Request }) =>
    authorizationOf(info.request) === `Bearer t${state.issued}` ? answer() : challenge();
  const handlers = [
    http.all(AUTH, () => HttpResponse.json({ access_token: `t${++state.issued}` })),
    http.get(`${HUB}/manifests/latest`, guard(serveManifest)),
    http.get(
      `${HUB}/blobs/*`,
      guard(() => status(307, { location: "https://cdn.example/blob?signature=1" })),
    ),
    http.get("https://cdn.example/blob", ({ request }) =>
      authorizationOf(request) ? status(400) : new HttpResponse(layer.bytes),
    ),
  ];
  return { state, handlers };
}

test("a request without a handler fails in the mock transport", async () => {
  await expect(setUp([]).nginx.getManifest("latest", {})).rejects.toThrow("unhandled request");
});

describe("Docker Hub", () => {
  test("pulls anonymously with one token, which the CDN does not receive", async () => {
    const { nginx, to } = setUp(hub().handlers);
    expect(await nginx.getManifest("latest", {})).toEqual(manifest);
    const blob = await nginx.openBlob(layer.descriptor, { offset: 4 });
    expect([blob.offset, await text(blob.body)]).toEqual([0, "0123456789"]);
    expect(to("https://cdn.example")[0]!.headers.get("range")).toBe("bytes=4-");
    expect(to(AUTH).map(({ url }) => decodeURIComponent(url))).toEqual([
      `${AUTH}?service=registry.docker.io&scope=repository:library/nginx:pull`,
    ]);
  });

  test("renews a token before its 60 seconds end, and once when it is revoked", async () => {
    let now = 0;
    const { state, handlers } = hub();
    const { nginx, to } = setUp(handlers, { now: () => now });
    await nginx.getManifest("latest", {});
    now = 59_000;
    await nginx.getManifest("latest", {});
    expect([to(AUTH).length, to(HUB).length]).toEqual([2, 3]);
    state.issued++;
    await Promise.all([1, 2, 3].map(() => nginx.openBlob(layer.descriptor, { offset: 0 })));
    expect(to(AUTH)).toHaveLength(3);
  });

  test("sends the password to the token service only", async () => {
    const credentials = (host: string) => (host === "docker.io" ? user : undefined);
    const { nginx, to } = setUp(hub().handlers, { credentials });
    await nginx.getManifest("latest", {});
    expect(to("https://").map(authorizationOf)).toEqual([null, basic, "Bearer t1"]);
  });

  test("exchanges an identity token", async () => {
    const { nginx, to } = setUp(hub().handlers, { credentials: () => ({ identityToken: "r" }) });
    await nginx.getManifest("latest", {});
    expect(Object.fromEntries(new URLSearchParams(await to(AUTH)[0]!.text()))).toMatchObject({
      grant_type: "refresh_token",
      refresh_token: "r",
      scope: "repository:library/nginx:pull",
    });
  });

  test("explains a private or missing repository, and a refused login", async () => {
    const { client, nginx } = setUp([
      http.get(AUTH, ({ request }) =>
        authorizationOf(request)
          ? HttpResponse.json({ details: "incorrect \u001b[31mpassword" }, { status: 401 })
          : HttpResponse.json({ token: "t" }),
      ),
      http.get("https://registry-1.docker.io/*", () => challenge()),
    ]);
    await expect(nginx.getManifest("1", {})).rejects.toMatchObject({
      code: "unauthorized",
      message: expect.stringContaining("nginx:1: docker.io requires a login, or the repository"),
    });
    await expect(client.login("https://index.docker.io/v1/", user)).rejects.toThrow(
      "cannot log in to docker.io: docker.io refused the credentials (HTTP 401: incorrect [31mpassword)",
    );
  });

  test("honours Retry-After, backs off on 5xx, and bounds both", async () => {
    const waits: number[] = [];
    const answers = [status(429, { "retry-after": "7" }), status(503), serveManifest()];
    const { nginx, to } = setUp(
      [
        http.get(`${HUB}/manifests/latest`, () => answers.shift()),
        http.get(`${HUB}/manifests/quota`, () => status(429, { "retry-after": "21600" })),
        http.get(`${HUB}/manifests/down`, () => status(502)),
      ],
      { retry: { sleep: async (ms) => void waits.push(ms) } },
    );
    await nginx.getManifest("latest", {});
    await expect(nginx.getManifest("quota", {})).rejects.toMatchObject({
      code: "rate-limited",
      hint: expect.stringContaining("21600 s"),
    });
    expect(waits).toEqual([7000, 500]);
    await expect(nginx.getManifest("down", {})).rejects.toMatchObject({ code: "unavailable" });
    expect(to(`${HUB}/manifests/down`)).toHaveLength(5);
  });
});

test("GHCR: lists the OCI types, and uploads in one PATCH that restarts after 416", async () => {
  const base = "https://ghcr.io/v2/me/web";
  const patches = [status(416), status(202, { location: "/v2/me/web/blobs/upload/1?s=a%20b" })];
  const { client, to } = setUp([
    http.get(`${base}/manifests/1`, ({ request }) =>
      request.headers.get("accept")?.includes(MediaType.ociIndex) ? serveManifest() : status(404),
    ),
    http.post(`${base}/blobs/uploads/`, () => status(202, { location: `${base}/blobs/upload/1` })),
    http.patch(`${base}/blobs/upload/1`, () => patches.shift()),
    http.put(`${base}/blobs/upload/1`, () => status(201)),
  ]);
  const web = client.repository("ghcr.io/me/web");
  expect(await web.getManifest("1", {})).toEqual(manifest);
  await web.putBlob(layer.descriptor, layer.open, {});
  const sent = to(`${base}/blobs`);
  expect(sent.map(({ method }) => method)).toEqual(["POST", "PATCH", "POST", "PATCH", "PUT"]);
  expect(await sent[3]!.text()).toBe("0123456789");
  expect(sent[3]!.headers.has("content-range")).toBe(false);
  expect(sent[4]!.url).toContain(`?s=a%20b&digest=${encodeURIComponent(layer.descriptor.digest)}`);
});

test("ECR: asks for new credentials when the old expire, and tolerates a refused HEAD", async () => {
  const host = "1.dkr.ecr.eu-west-1.amazonaws.com";
  const asked = status(401, { "www-authenticate": `Basic realm="https://${host}/"` });
  let password = "first";
  const { client } = setUp(
    [
      http.head(`https://${host}/v2/web/blobs/*`, () => asked.clone()),
      http.get(`https://${host}/v2/web/manifests/*`, ({ request }) => {
        if (!authorizationOf(request)) return asked.clone();
        const isCurrent = authorizationOf(request) === `Basic ${btoa(`AWS:${password}`)}`;
        return isCurrent ? serveManifest() : status(403);
      }),
    ],
    { credentials: () => ({ username: "AWS", password }) },
  );
  const web = client.repository(`${host}/web`);
  expect(await web.getManifest("1", {})).toEqual(manifest);
  password = "second";
  expect(await web.getManifest(digestOf(manifest.bytes), {})).toEqual(manifest);
  expect(await web.hasBlob(layer.descriptor, {})).toBe(false);
});

describe("mirrors", () => {
  const mirrors = { "docker.io": ["https://mirror.example"] };
  const MIRROR = "https://mirror.example/v2/library/nginx";

  test("come first, with ns and their own credentials", async () => {
    const { nginx, to } = setUp(
      [
        http.get(`${MIRROR}/manifests/latest`, ({ request }) =>
          authorizationOf(request) ? serveManifest() : status(401, { "www-authenticate": "Basic" }),
        ),
      ],
      { mirrors, credentials: (host) => ({ username: host, password: "x" }) },
    );
    await nginx.getManifest("latest", {});
    expect(to("https://").at(-1)!.url).toBe(`${MIRROR}/manifests/latest?ns=docker.io`);
    expect(authorizationOf(to(MIRROR)[1]!)).toBe(`Basic ${btoa("mirror.example:x")}`);
  });

  test.each([
    ["lacks the image", () => status(404)],
    ["is down", () => status(503)],
    ["sends other content", () => HttpResponse.json({})],
  ])("give way to the origin if one %s", async (_, answer) => {
    const { nginx } = setUp(
      [http.get(`${MIRROR}/*`, answer), http.get(`${HUB}/manifests/*`, serveManifest)],
      { mirrors },
    );
    expect(await nginx.getManifest(digestOf(manifest.bytes), {})).toEqual(manifest);
  });
});

describe("guards", () => {
  const credentials = () => user;

  test("a redirect target's challenge is answered once, and without a login", async () => {
    const [image, token] = [
      "https://other.example/v2/a/manifests/1",
      "https://other.example/token",
    ];
    const { nginx, to } = setUp(
      [
        http.get(`${HUB}/*`, () => status(302, { location: image })),
        http.get(token, () => HttpResponse.json({ token: "public" })),
        http.get(image, ({ request }) =>
          authorizationOf(request) === "Bearer public" ? serveManifest() : challenge(token),
        ),
      ],
      { credentials },
    );
    for (const tag of ["1", "latest"]) await nginx.getManifest(tag, {});
    expect(to(image).map(authorizationOf)).toEqual([null, "Bearer public", null, "Bearer public"]);
    expect(to(token).map(authorizationOf)).toEqual([null]);
  });

  test.each([
    ["a realm without TLS", () => challenge("http://auth.example/token"), "without TLS"],
    ["a redirect to loopback", () => status(302, { location: "http://localhost/" }), "without TLS"],
    ["a redirect loop", () => status(302, { location: "latest" }), "more than 10 times"],
    ["a huge manifest", () => new HttpResponse(Buffer.alloc(5 << 20)), "exceeds the limit"],
  ])("refuses %s", async (_, answer, reason) => {
    const { nginx, to } = setUp([http.get(`${HUB}/*`, answer)], { credentials });
    await expect(nginx.getManifest("latest", {})).rejects.toThrow(reason);
    expect(to("http://")).toEqual([]);
  });

  test("tags and digests cannot change the path", async () => {
    const { nginx, to } = setUp([]);
    const invalid = { code: "invalid-reference" };
    await expect(nginx.getManifest("../../x", {})).rejects.toMatchObject(invalid);
    const blob = { ...layer.descriptor, digest: "sha256:../x" };
    await expect(nginx.openBlob(blob, { offset: 0 })).rejects.toMatchObject(invalid);
    expect(to("http")).toEqual([]);
  });
});

import { readFileSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { HttpResponse, http } from "msw";
import { setupServer } from "msw/node";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { publicKey, releaseFile } from "../../test/releases.js";
import { openRelease } from "../index.js";
import { omahaChannel } from "./index.js";

// msw answers for it. `fetch` refuses some low ports before that.
const ORIGIN = "http://localhost:8000";
const server = setupServer();
beforeAll(() => server.listen({ onUnhandledFrame: "error" }));
afterAll(() => server.close());

const { signal } = new AbortController();
const options = {
  url: `${ORIGIN}/v1/update/`,
  appId: "{app}",
  track: 'a"<b',
  instanceId: "c1",
  architecture: "amd64",
};
const channel = omahaChannel(options);

function answer(body: string, status = 200): string[] {
  const requests: string[] = [];
  server.use(
    http.post(`${ORIGIN}/v1/update/`, async ({ request }) => {
      requests.push(await request.text());
      return new HttpResponse(body, { status });
    }),
  );
  return requests;
}
const app = (content, status = "ok") =>
  `<?xml version="1.0"?><response protocol="3.0"><app appid="{app}" status="${status}">${content}</app></response>`;

it("downloads an offered release from the first mirror that has it", async () => {
  const file = readFileSync(await releaseFile("2.0.0"));
  const requests = answer(
    app(`<updatecheck status="ok">
      <urls><url codebase="${ORIGIN}/gone/"/><url codebase="${ORIGIN}/files/"/></urls>
      <manifest version="2.0.0"><packages><package name="f.release" size="1"/></packages></manifest>
    </updatecheck>`),
  );
  server.use(
    http.get(`${ORIGIN}/gone/f.release`, () => new HttpResponse(null, { status: 404 })),
    http.get(`${ORIGIN}/files/f.release`, () => new HttpResponse(file)),
  );
  const offer = await channel.check("1.0.0", signal);
  expect(requests[0]).toContain(
    '<app appid="{app}" version="1.0.0" track="a&quot;&lt;b" machineid="c1"><ping></ping><updatecheck>',
  );
  expect(offer.id).toBe("2.0.0");
  const { release } = await openRelease(await offer.files[0](), [publicKey]);
  expect(release.version).toBe("2.0.0");

  await channel.report("complete", "2.0.0", signal);
  expect(requests[1]).toContain('<event eventtype="3" eventresult="2">');
});

it.for([
  ["amd64", "x64"],
  ["arm64", "arm"],
])("sends the architecture %s as %s", async ([architecture, name]) => {
  const requests = answer(app('<updatecheck status="noupdate"/>'));
  await omahaChannel({ ...options, architecture }).check("1.0.0", signal);
  expect(requests[0]).toContain(`arch="${name}"`);
});

it.for([app('<updatecheck status="noupdate"/>'), app("", "error-maxUpdatesPerPeriodLimitReached")])(
  "offers nothing if the server has no update or holds it back (%#)",
  async (body) => {
    answer(body);
    expect(await channel.check("1.0.0", signal)).toBeUndefined();
  },
);

it.for([
  [app("", "error-unknownApplication"), 200, /answered "error-unknownApplication"/],
  [app('<updatecheck status="ok"/>'), 200, /invalid Omaha response/],
  ["<html>Sign in</html>", 200, /invalid Omaha response/],
  [" ".repeat(300_000), 200, /exceeds 256 KiB/],
  ["", 503, /status 503/],
])("reports a bad answer (%#)", async ([body, status, message]) => {
  answer(body, status);
  await expect(channel.check("1.0.0", signal)).rejects.toThrow(message);
});

it("gives up on a silent server, although garbage is collected meanwhile", async () => {
  setFlagsFromString("--expose-gc");
  // Not a spy, whose list of results would keep the signal alive.
  const { timeout } = AbortSignal;
  AbortSignal.timeout = () => timeout(500);
  onTestFinished(() => {
    AbortSignal.timeout = timeout;
  });
  server.use(
    http.post(`${ORIGIN}/v1/update/`, async () => {
      await nextTurn();
      runInNewContext("gc")();
      await new Promise(() => {});
    }),
  );
  await expect(channel.check("1.0.0", signal)).rejects.toThrow(/timeout/);
});

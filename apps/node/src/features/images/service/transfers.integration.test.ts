import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openImageStore } from "@flotilla/image";
import { expect, it, onTestFinished } from "vitest";
import { Transfers } from "./transfers.js";

it("asks another machine once for an image that several containers need", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-transfers-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  await using theirs = await openImageStore({ directory: join(directory, "theirs") });
  await using own = await openImageStore({ directory: join(directory, "own") });
  const { digest, id } = await theirs.createImage({ tags: ["web"] });
  const asked = [];
  const daemonSocket = join(directory, "api.sock");
  await using relay = createServer(({ url }, response) => {
    asked.push(/sha256:\w+/.exec(url)[0]);
    response.end(readFileSync(join(theirs.directory, "blobs", asked.at(-1).replace(":", "/"))));
  });
  await once(relay.listen(daemonSocket), "listening");
  const settings = { daemonSocket, missing: [], mirrors: [], insecureRegistries: [] };
  const transfers = new Transfers(own, settings);
  const fetch = (signal = new AbortController().signal) =>
    transfers.fetch({ image: { digest, holders: ["m2"] } }, { signal, report: async () => {} });
  await Promise.all([fetch(), fetch(), fetch()]);
  expect(asked).toEqual([digest, id]);
  expect(await own.get(digest)).toMatchObject({ id });
});

it("lists the platforms' manifests of a stored index, without its attestations", async () => {
  const entry = (digest, os, architecture) => ({ digest, platform: { os, architecture } });
  const manifests = [entry("sha256:1", "linux", "amd64"), entry("sha256:2", "unknown", "unknown")];
  const bytes = Buffer.from(JSON.stringify({ manifests }));
  const store = { source: { getManifest: async () => ({ bytes }) } };
  const settings = { daemonSocket: "/absent", missing: [], mirrors: [], insecureRegistries: [] };
  const request = {
    reference: "localhost:1/app:1",
    digest: "sha256:0",
    credentials: { logins: [], cas: {} },
  };
  expect(
    await new Transfers(store, settings).manifests(request, new AbortController().signal),
  ).toEqual([{ platform: "linux/amd64", digest: "sha256:1" }]);
});

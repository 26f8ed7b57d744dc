import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ClientError } from "@flotilla/client";
import { expect, it, onTestFinished } from "vitest";
import { sendBuild } from "./send-build.js";

/** Builds twice, and returns the kind of each upload. */
async function uploads(refuse, body = {}, content = "FROM scratch\nCOPY . /") {
  const HOME = mkdtempSync(join(tmpdir(), "send-build-"));
  onTestFinished(() => rmSync(HOME, { recursive: true }));
  const source = { directory: mkdtempSync(join(HOME, "context-")), dockerfile: { content } };
  const kinds = [];
  const build = async ({ contextCache }) => {
    const kind = contextCache?.base ? "changes" : "kept";
    kinds.push(contextCache?.isPartial ? "partial" : contextCache ? kind : "plain");
    refuse(contextCache);
  };
  const api = { images: { build } };
  const progress = { count: (tar) => tar, onProgress: () => kinds.push("notice") };
  const options = { body, source, environment: { HOME }, progress };
  await sendBuild(api, options);
  await sendBuild(api, options);
  return kinds;
}

it("sends changes from the second build on, except with --no-cache", async () => {
  expect(await uploads(() => {})).toEqual(["kept", "changes"]);
  expect(await uploads(() => {}, { noCache: true })).toEqual(["kept", "kept"]);
});

it("sends everything if the builder has lost the context", async () => {
  const refuse = ({ base }) => {
    if (base) throw new ClientError("context-not-cached", "");
  };
  expect(await uploads(refuse)).toEqual(["kept", "changes", "kept"]);
});

it("sends the paths that the Dockerfile does not name if the builder needs them", async () => {
  const refuse = ({ isPartial }) => {
    if (isPartial) throw new ClientError("context-incomplete", "");
  };
  const kinds = await uploads(refuse, {}, "FROM base\nCOPY a /");
  expect(kinds).toEqual(["partial", "kept", "partial", "kept"]);
});

it("builds again once the cluster is back, but only if the connection was lost", async () => {
  const failures = [
    new ClientError("unreachable", "lost", { reason: "connection-lost" }),
    new ClientError("unreachable", "refused"),
  ];
  function refuse() {
    if (failures.length > 0) throw failures.shift();
  }
  const kinds = await uploads(refuse, { noCache: true });
  expect(kinds).toEqual(["kept", "notice", "kept", "kept", "kept"]);

  failures.push(new ClientError("unreachable", "refused"));
  await expect(uploads(refuse)).rejects.toThrow("refused");
});

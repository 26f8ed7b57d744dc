import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { readContexts } from "@flotilla/client/internal/context";
import { expect, it, onTestFinished, vi } from "vitest";
import { main } from "../main.js";

/** A mock API server with no machines that records the tokens it receives. */
async function startNode(): Promise<{ readonly url: string; readonly shown: unknown[] }> {
  const shown: unknown[] = [];
  const server = createServer(({ headers }, response) => {
    shown.push(headers.authorization);
    response.setHeader("content-type", "application/json").end("[]");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, shown };
}

/** The environment of a user without contexts, whose commands print nothing. */
function startHome(): { readonly XDG_CONFIG_HOME: string } {
  const folder = mkdtempSync(join(tmpdir(), "flotilla-contexts-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = vi.spyOn(process.stdout, "write").mockImplementation((...given) => {
    const done = given.at(-1);
    if (typeof done === "function") done();
    return true;
  });
  onTestFinished(() => write.mockRestore());
  return { XDG_CONFIG_HOME: folder };
}

it("a named context overrides the environment; the current context's token goes to no other endpoint", async () => {
  const [production, other] = [await startNode(), await startNode()];
  const home = startHome();
  const set = ["context", "set", "--endpoint", production.url];
  expect(await main([...set, "prod", "--token", "secret"], home)).toBe(0);
  expect(await main([...set, "open"], home)).toBe(0);

  const elsewhere = { ...home, FLOTILLA_ENDPOINT: other.url, FLOTILLA_TOKEN: "other" };
  expect(await main(["--context", "prod", "list-machines"], elsewhere)).toBe(0);
  expect([production.shown, other.shown]).toEqual([["Bearer secret"], []]);
  expect(await main(["--context", "open", "list-machines"], elsewhere)).toBe(0);
  expect(production.shown).toEqual(["Bearer secret", undefined]);
  expect(await main(["list-machines"], elsewhere)).toBe(0);
  expect(await main(["--endpoint", other.url, "list-machines"], home)).toBe(0);
  expect(other.shown).toEqual(["Bearer other", undefined]);
  expect(await main(["list-machines"], home)).toBe(0);
  expect(production.shown.at(-1)).toBe("Bearer secret");
});

it("stores a context's file paths as absolute paths, until an empty value removes one", async () => {
  const home = startHome();
  const files = ["--ca-file", "me/ca.crt", "--key-file", "/etc/key"];
  expect(await main(["context", "set", "prod", ...files], home)).toBe(0);
  expect(readContexts(home).contexts["prod"]).toEqual({
    caFile: resolve("me/ca.crt"),
    keyFile: "/etc/key",
  });
  expect(await main(["context", "set", "prod", "--ca-file", ""], home)).toBe(0);
  expect(readContexts(home).contexts["prod"]).toEqual({ keyFile: "/etc/key" });
});

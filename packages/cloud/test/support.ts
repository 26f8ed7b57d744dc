import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { type Metadata, type Plan, parseCloudConfig } from "../src/index.js";

export const KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExample alice@laptop";

const body = Buffer.concat([Buffer.alloc(52, 7), Buffer.from("127.0.0.1:1")]);
const checksum = createHash("sha256").update(body).digest().subarray(0, 3);
export const TOKEN = `flj1_${Buffer.concat([body, checksum]).toString("base64url")}`;

/** A temporary directory with these files. */
export function scratch(files: Record<string, string> = {}): string {
  const root = mkdtempSync(join(tmpdir(), "flotilla-cloud-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
  return root;
}

/** The plan of a cloud-config, given without its header. */
export function planOf(yaml: string, metadata?: Metadata): Plan {
  const { plan, diagnostics } = parseCloudConfig(`#cloud-config\n${yaml}`, metadata);
  expect(diagnostics.filter(({ severity }) => severity === "error")).toEqual([]);
  return plan!;
}

/** Starts a server on loopback, and returns its URL. */
export async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

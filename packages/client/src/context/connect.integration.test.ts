import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { tmpdir } from "node:os";
import { expect, it, onTestFinished } from "vitest";
import { encodeBundle } from "./bundle.js";
import { connectWithContext, connectWithCredential } from "./index.js";

function temporaryDirectory() {
  const directory = mkdtempSync(`${tmpdir()}/contexts-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

async function portOf(server) {
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.address().port;
}

/** A node that answers with its name and the token that it received. */
async function node(name) {
  const server = http.createServer(({ headers }, response) => {
    response.end(JSON.stringify([name, headers.authorization ?? "no token"]));
  });
  return `http://127.0.0.1:${await portOf(server)}`;
}

it("chooses the cluster as the CLI does, and sends no token to another one", async () => {
  const home = temporaryDirectory();
  const contexts = {
    a: { endpoint: await node("a"), token: "A" },
    b: { endpoint: await node("b") },
  };
  mkdirSync(`${home}/flotilla`);
  writeFileSync(`${home}/flotilla/contexts.json`, JSON.stringify({ current: "a", contexts }));
  const ask = (variables, context?) =>
    connectWithContext({ XDG_CONFIG_HOME: home, ...variables }, { context }).cluster();

  expect(await ask({})).toEqual(["a", "Bearer A"]);
  expect(await ask({ FLOTILLA_ENDPOINT: await node("c") })).toEqual(["c", "no token"]);
  expect(await ask({ FLOTILLA_CONTEXT: "b", FLOTILLA_TOKEN: "E" })).toEqual(["b", "Bearer E"]);
  expect(await ask({ FLOTILLA_TOKEN: "E" }, "b")).toEqual(["b", "no token"]);
  for (const name of ["d", "constructor"]) {
    expect(() => ask({}, name)).toThrow(`there is no context "${name}"`);
  }
});

it("authenticates with a credential, and refuses a truncated or empty one", async () => {
  const cwd = temporaryDirectory();
  const request = "req -x509 -newkey ed25519 -nodes -keyout key -out cert -subj /CN=ci";
  const args = [...request.split(" "), "-addext", "subjectAltName=IP:127.0.0.1"];
  execFileSync("openssl", args, { cwd, stdio: "ignore" });
  const [key, cert] = ["key", "cert"].map((name) => readFileSync(`${cwd}/${name}`, "utf8"));
  const server = https.createServer(
    { key, cert, ca: cert, requestCert: true },
    ({ socket }, response) => response.end(JSON.stringify(socket.getPeerCertificate().subject.CN)),
  );
  const endpoints = [`https://127.0.0.1:${await portOf(server)}`];
  const credential = encodeBundle({ name: "ci", endpoints, ca: cert, certificate: cert, key });

  expect(await connectWithCredential(`${credential}\n`).cluster()).toBe("ci");
  for (const text of [credential.slice(0, -20), ""]) {
    expect(() => connectWithCredential(text)).toThrow("incomplete or mistyped");
  }
});

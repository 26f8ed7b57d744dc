import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type RequestListener, request as send } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { startRegistry } from "./support.js";

type Registry = Awaited<ReturnType<typeof startRegistry>>;

/** Creates a CA and a certificate for 127.0.0.1 in `directory`. */
export function privateCa(directory: string) {
  const create = (name: string, more = "") => {
    const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
    const command = `req -x509 ${key} -out ${name}.crt -subj /CN=${name}${more}`;
    execFileSync("openssl", command.split(" "), { cwd: directory, stdio: "ignore" });
  };
  create("ca");
  create("server", " -CA ca.crt -CAkey ca.key -addext subjectAltName=IP:127.0.0.1");
  const read = (name: string) => readFileSync(join(directory, name), "utf8");
  return { file: join(directory, "ca.crt"), cert: read("server.crt"), key: read("server.key") };
}

/** Starts a proxy for pulls from a registry. It records manifest requests, and can refuse them. */
export async function startFront(registry: Registry, tls?: { cert: string; key: string }) {
  const manifestRequests: string[] = [];
  /** Without `password`, access is anonymous. `failure` is the status of every manifest request. */
  const state: { password?: string; failure?: number } = {};
  const basic = (password: string) => `Basic ${btoa(`${registry.login.username}:${password}`)}`;
  const handle: RequestListener = ({ method, url = "", headers }, response) => {
    if (state.password !== undefined && headers.authorization !== basic(state.password)) {
      // ECR answers 403 to an expired password.
      if (headers.authorization) return void response.writeHead(403).end();
      return void response.writeHead(401, { "www-authenticate": 'Basic realm="test"' }).end();
    }
    if (url.includes("/manifests/")) {
      const kind = url.includes("sha256:") ? "digest" : "tag";
      manifestRequests.push(`${method} ${url.includes("sha256-") ? "signature" : kind}`);
      const { failure } = state;
      if (failure) return void response.writeHead(failure, { "retry-after": "30" }).end();
    }
    const authorization = basic(registry.login.password);
    const options = { method, headers: { ...headers, authorization } };
    send(`http://${registry.host}${url}`, options, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    )
      .on("error", () => response.destroy())
      .end();
  };
  const server = tls ? createTlsServer(tls, handle) : createServer(handle);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    state,
    /** Returns the manifest requests since the last call. */
    requests: () => manifestRequests.splice(0),
    close: () => void server.close().closeAllConnections(),
  };
}

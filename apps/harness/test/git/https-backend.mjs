// Serves the repositories of a directory over HTTPS with `git http-backend`, to clients that have the token.
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";

const [directory, address, port] = process.argv.slice(2);
const read = (name) => readFileSync(join(directory, name), "utf8");

createServer({ key: read("tls.key"), cert: read("tls.pem") }, (request, response) => {
  const { pathname, search } = new URL(request.url, "https://forge");
  const login = atob(request.headers.authorization?.replace(/^Basic /, "") ?? "");
  if (!pathname.startsWith("/public") && !login.endsWith(`:${read("token")}`)) {
    response.writeHead(401, { "www-authenticate": 'Basic realm="git"' }).end();
    return;
  }
  const env = {
    PATH: process.env["PATH"],
    GIT_PROJECT_ROOT: directory,
    GIT_HTTP_EXPORT_ALL: "1",
    GIT_PROTOCOL: request.headers["git-protocol"],
    PATH_INFO: pathname,
    QUERY_STRING: search.slice(1),
    REQUEST_METHOD: request.method,
    CONTENT_TYPE: request.headers["content-type"],
    HTTP_CONTENT_ENCODING: request.headers["content-encoding"],
  };
  const backend = spawn("git", ["http-backend"], { env, stdio: ["pipe", "pipe", "inherit"] });
  backend.stdin.on("error", () => undefined);
  request.pipe(backend.stdin);
  backend.stdout.toArray().then((chunks) => {
    const output = Buffer.concat(chunks);
    const end = output.indexOf("\r\n\r\n");
    const lines = output.subarray(0, end).toString().split("\r\n");
    const { Status = "200", ...headers } = Object.fromEntries(lines.map((one) => one.split(": ")));
    response.writeHead(Number.parseInt(Status, 10), headers).end(output.subarray(end + 4));
  });
}).listen(Number(port), address, () => console.log("Server listening"));

// Caddy takes its real configuration from the daemon, and answers anonymous requests by it.
import { posix } from "node:path";
import { text } from "node:stream/consumers";
import { createHttpServer } from "../kernel/node-net.js";
import type { Task } from "./runtime.js";

/** The proxy's own status, or the address of the container that gets the request. */
export type Answer = { status: number } | { backend: string };

const matchesHost = (pattern: string, host: string) =>
  pattern === host || (pattern.startsWith("*.") && pattern.slice(1) === host.replace(/^[^.]+/, ""));
const matchesPath = (pattern: string, path: string) =>
  pattern.endsWith("*") ? path.startsWith(pattern.slice(0, -1)) : pattern === path;

export class Caddy {
  readonly task: Task;
  #config;
  readonly #backends: string;

  constructor(task: Task, onLoad: () => void) {
    const file = task.spec.argv.at(-1);
    this.task = task;
    this.#backends = `${posix.dirname(file)}/backends`;
    this.#config = JSON.parse(task.host.disk.text(file));
    const admin = createHttpServer(task, async (request, response) => {
      if (request.method === "POST") {
        this.#config = JSON.parse(await text(request));
        onLoad();
      }
      response.end(JSON.stringify(this.#config));
    });
    admin.listen(this.#config.admin.listen.slice("unix/".length), () =>
      task.sandbox.notify({ READY: "1" }, task.pid),
    );
  }

  /** Answers a plain HTTP request without a password. */
  answer(host: string, path: string): Answer {
    const routes = this.#config.apps?.http.servers.http.routes ?? [];
    // Matchers of other kinds guard against odd spellings and addresses, which no simulated request has.
    const matches = ({ match }) =>
      match?.some(
        ({ host: hosts, path: paths, ...others }) =>
          Object.keys(others).length === 0 &&
          (hosts?.some((one) => matchesHost(one, host)) ?? true) &&
          (paths?.some((one) => matchesPath(one, path)) ?? true),
      ) ?? true;
    const handlersOf = ({ handle }) =>
      handle.flatMap((one) => one.routes?.filter(matches).flatMap(handlersOf) ?? one);
    const route = routes.find((one) => one.group === "routes" && matches(one));
    for (const { handler, status_code, route: folder } of route ? handlersOf(route) : []) {
      if (handler === "authentication") return { status: 401 };
      if (handler === "static_response") return { status: Number(status_code) };
      if (handler !== "vars" || folder === undefined) continue;
      const address = this.#firstFile(`${folder}.single`) ?? this.#firstFile(folder)?.split(",")[1];
      return address ? { backend: address.split(":")[0] } : { status: 503 };
    }
    return { status: 404 };
  }

  #firstFile(folder: string): string | undefined {
    const [name] = this.task.host.disk.find(`${this.#backends}/${folder}`)?.entries.keys() ?? [];
    return name;
  }
}

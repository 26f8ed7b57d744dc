import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";

/** A proxy's listen addresses. */
export interface Listener {
  readonly ip: string;
  readonly http: number;
  readonly https: number;
}

function open(proxy: Listener, address: string, options: https.RequestOptions) {
  const { protocol, hostname, pathname, search } = new URL(address);
  const isSecure = protocol === "https:";
  return (isSecure ? https : http).request({
    host: proxy.ip,
    port: isSecure ? proxy.https : proxy.http,
    servername: hostname,
    path: pathname + search,
    agent: false,
    ...options,
    headers: { host: hostname, ...options.headers },
  });
}

/** Sends a request for a URL to a proxy, as if the URL's host resolved to it. */
export async function request(proxy: Listener, address: string, { body, ...options } = {}) {
  const method = body === undefined ? "GET" : "POST";
  const [response] = await once(open(proxy, address, { method, ...options }).end(body), "response");
  const serial = response.socket.getPeerCertificate?.().serialNumber;
  const answer = await text(response);
  const echo = answer.startsWith("{") ? JSON.parse(answer) : undefined;
  return { status: response.statusCode, headers: response.headers, text: answer, echo, serial };
}

/** Repeats a request until the answer is 200. */
export function served(proxy: Listener, address: string, options = {}) {
  return waitFor(`${address} on ${proxy.ip}`, async () => {
    const answer = await request(proxy, address, options);
    return answer.status === 200 && answer;
  });
}

/** Opens an upgraded connection. `echo` resolves to the backend's reply, or to "closed". */
export async function upgrade(proxy: Listener, address: string, options = {}) {
  const headers = { connection: "Upgrade", upgrade: "websocket" };
  const [, socket] = await once(open(proxy, address, { ...options, headers }).end(), "upgrade");
  const closed = new Promise((resolve) => socket.on("close", resolve).on("error", resolve));
  return {
    async echo(message: string): Promise<string> {
      socket.write(message);
      return await Promise.race([once(socket, "data").then(String), closed.then(() => "closed")]);
    },
    [Symbol.dispose]: () => socket.destroy(),
  };
}

/** Sends GET and POST requests over persistent connections while `work` runs. Returns the failures. */
export async function underLoad(proxies: Listener[], address: string, options, work) {
  const agent = new https.Agent({ keepAlive: true });
  const failures: string[] = [];
  let answered = 0;
  let isOver = false;
  const client = async (proxy: Listener, body?: string): Promise<void> => {
    while (!isOver) {
      const answer = await request(proxy, address, { ...options, agent, body }).catch(String);
      if (answer.status === 200 && answer.echo.body === (body ?? "")) answered++;
      else failures.push(`${proxy.ip}: ${answer.status ?? answer}`);
      await sleep(20);
    }
  };
  const clients = proxies.flatMap((proxy) => [client(proxy), client(proxy, "order=1")]);
  try {
    await work();
    const before = answered;
    await waitFor("more answers", () => answered > before + 10 || failures.length > 0);
  } finally {
    isOver = true;
    await Promise.all(clients);
    agent.destroy();
  }
  return failures;
}

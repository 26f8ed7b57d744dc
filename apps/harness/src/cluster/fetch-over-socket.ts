import { Agent, request } from "node:http";
import { buffer } from "node:stream/consumers";

/** An HTTP request. The default is GET without a body. */
export interface SocketRequest {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Sends an HTTP request to a unix socket. Rejects if nothing listens or the connection is lost. */
export async function fetchOverSocket(
  socketPath: string,
  path: string,
  { method = "GET", headers = {}, body }: SocketRequest,
): Promise<Response> {
  // The daemon may close a shared connection as idle just when the request is sent.
  const agent = new Agent({ keepAlive: true });
  const { status, fields, content } = await new Promise<Answer>((resolve, reject) => {
    const asked = request({ socketPath, path, method, headers, agent }, (answer) => {
      const { statusCode: status = 0, headersDistinct: fields } = answer;
      buffer(answer).then((content) => resolve({ status, fields, content }), reject);
    });
    asked.once("error", reject);
    asked.end(body);
  }).finally(() => agent.destroy());
  const pairs = Object.entries(fields).flatMap(([name, values = []]) =>
    values.map((value): [string, string] => [name, value]),
  );
  // A Response with such a status takes no body, not even an empty one.
  return new Response(status === 204 ? null : new Uint8Array(content), { status, headers: pairs });
}

interface Answer {
  readonly status: number;
  readonly fields: NodeJS.Dict<string[]>;
  readonly content: Buffer;
}

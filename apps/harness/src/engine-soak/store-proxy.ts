import {
  type ClientHttp2Session,
  connect,
  constants,
  createServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import type { AddressInfo } from "node:net";

/**
 * A point in a write: before the store receives it, or after it is applied but before the writer
 * gets the response.
 */
export type Moment = "before" | "after";

/** The kind of an engine's write: its election, or a later scheduling decision. */
export type EngineWrite = "election" | "decision";

/**
 * Called at the start of each engine write. The returned function is called at both moments, and
 * resolves to whether the engine is still alive.
 */
export type WriteWatcher = (write: EngineWrite) => (moment: Moment) => Promise<boolean>;

/**
 * A proxy between one machine and one store member. It forwards everything, and observes the
 * engine's writes.
 */
export class StoreProxy implements AsyncDisposable {
  readonly #server: Http2Server;
  readonly #target: string;
  readonly #watch: WriteWatcher;
  /** The upstream session of each client session. */
  readonly #onward = new Map<ServerHttp2Session, ClientHttp2Session>();

  private constructor(target: string, watch: WriteWatcher) {
    this.#target = target;
    this.#watch = watch;
    this.#server = createServer();
    this.#server.on("session", (session) => this.#accept(session));
    this.#server.on("stream", (stream: ServerHttp2Stream, headers) => {
      this.#relay(stream, headers).catch(() => stream.close(constants.NGHTTP2_CANCEL));
    });
  }

  /** `target` is the member's client URL, in plain text. */
  static async start(target: string, watch: WriteWatcher): Promise<StoreProxy> {
    const proxy = new StoreProxy(target, watch);
    await new Promise<void>((resolve) => proxy.#server.listen(0, "127.0.0.1", resolve));
    return proxy;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const session of this.#onward.keys()) session.destroy();
    await closed;
  }

  /** Ties both sessions together, so that the client notices when the member goes away. */
  #accept(session: ServerHttp2Session): void {
    const onward = connect(this.#target);
    this.#onward.set(session, onward);
    for (const [one, other] of [
      [session, onward],
      [onward, session],
    ] as const) {
      one.on("error", () => other.destroy());
      one.on("close", () => other.destroy());
    }
    session.on("close", () => this.#onward.delete(session));
  }

  async #relay(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): Promise<void> {
    const onward = stream.session && this.#onward.get(stream.session as ServerHttp2Session);
    stream.on("error", () => undefined);
    const isTransaction = headers[":path"] === "/etcdserverpb.KV/Txn";
    const body = isTransaction ? await bytesOf(stream) : undefined;
    const write = body && engineWrite(body);
    const survives = write && this.#watch(write);
    if (survives && !(await survives("before"))) return;
    if (onward === undefined || stream.destroyed) return;
    const request = onward.request({ ...headers });
    request.on("error", () => undefined);
    stream.on("close", () => request.close(constants.NGHTTP2_CANCEL));
    request.on("close", () => {
      if (request.rstCode !== 0 && !stream.destroyed) stream.close(request.rstCode);
    });
    if (body === undefined) stream.pipe(request);
    else request.end(body);
    let trailers: IncomingHttpHeaders = {};
    request.on("trailers", (given) => {
      trailers = given;
    });
    stream.on("wantTrailers", () => stream.sendTrailers(trailers));
    request.on("response", async (answer, flags) => {
      if (survives && !(await survives("after"))) return;
      if (stream.destroyed) return;
      const isAll = (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0;
      stream.respond(answer, isAll ? { endStream: true } : { waitForTrailers: true });
      if (!isAll) request.pipe(stream);
    });
  }
}

/**
 * Classifies a request. Every engine write checks the leadership key, and an election touches no
 * other key.
 */
function engineWrite(request: Buffer): EngineWrite | undefined {
  if (!request.includes("/flotilla/engine")) return undefined;
  return /\/flotilla\/(?!engine)/.test(request.toString("latin1")) ? "decision" : "election";
}

async function bytesOf(stream: ServerHttp2Stream): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks);
}

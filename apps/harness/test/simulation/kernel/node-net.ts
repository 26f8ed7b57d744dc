// `node:net` and `node:http` between simulated computers. Node's own HTTP code runs on these sockets.
import { EventEmitter } from "node:events";
import http from "node:http";
import net from "node:net";
import { Duplex } from "node:stream";
import type { Event } from "./clock.js";
import type { Host, Process, Slot } from "./host.js";
import { fifoStream } from "./node-fs.js";

const LATENCY_MS = 0.5;
/** Linux gives up on a neighbour that does not answer ARP after this long. */
const UNREACHABLE_MS = 3_000;

const socketError = (code: string, place = "") =>
  Object.assign(new Error(`connect ${code} ${place}`.trim()), { code });

class Socket extends Duplex {
  readonly owner: Process;
  peer: Socket | undefined;
  connecting = false;
  remoteAddress: string | undefined;
  localAddress: string;
  #idle: Event | undefined;
  #idleMs = 0;
  /** A computer that loses power tells its peers nothing. */
  readonly #onOwnerEnd = () => this.owner.host.isOn && this.#send((peer) => peer.push(null));

  constructor(owner: Process) {
    super({ allowHalfOpen: false });
    this.owner = owner;
    this.localAddress = owner.host.address;
    owner.on("end", this.#onOwnerEnd);
  }

  override _read(): void {}

  override _write(chunk, encoding, done): void {
    if (this.connecting) {
      this.once("connect", () => this._write(chunk, encoding, done));
      return;
    }
    this.#touch();
    const { peer, owner } = this;
    if (!peer.owner.isAlive && peer.owner.host.isOn) {
      owner.after(2 * LATENCY_MS, () => this.destroy(socketError("ECONNRESET")));
    }
    this.#send(() => {
      peer.#touch();
      peer.push(chunk);
    });
    done();
  }

  override _final(done): void {
    this.#send((peer) => peer.push(null));
    done();
  }

  override _destroy(error, done): void {
    this.owner.off("end", this.#onOwnerEnd);
    this.setTimeout(0);
    this.#send((peer) => peer.push(null));
    done(error);
  }

  setTimeout(ms: number, listener?: () => void): this {
    this.#idleMs = ms;
    if (listener) this.once("timeout", listener);
    this.#touch();
    return this;
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  setNoDelay = () => this;
  setKeepAlive = () => this;
  ref = () => this;
  unref = () => this;

  #touch(): void {
    if (this.#idle) this.#idle.run = undefined;
    if (this.#idleMs > 0) this.#idle = this.owner.after(this.#idleMs, () => this.emit("timeout"));
  }

  #send(deliver: (peer: Socket) => void): void {
    const { peer } = this;
    peer?.owner.after(LATENCY_MS, () => peer.destroyed || deliver(peer));
  }
}

function connect(owner: Process, options): Socket {
  const socket = new Socket(owner);
  const path = options.socketPath ?? (options.port ? undefined : options.path);
  const isLocal = path !== undefined || /^(127\.|localhost$)/.test(options.host ?? "localhost");
  const target: Host | undefined = isLocal
    ? owner.host
    : owner.host.kernel.hosts.find(({ address }) => address === options.host);
  const place = path ?? `${options.host}:${options.port}`;
  socket.connecting = true;
  const isCut = target !== owner.host && (target?.isPartitioned || owner.host.isPartitioned);
  owner.after(target?.isOn && !isCut ? 2 * LATENCY_MS : UNREACHABLE_MS, () => {
    if (socket.destroyed) return;
    const listener = isCut ? undefined : target?.listeners.get(path ?? Number(options.port));
    if (!listener?.owner.isAlive) {
      socket.destroy(socketError(target?.isOn && !isCut ? "ECONNREFUSED" : "EHOSTUNREACH", place));
      return;
    }
    const accepted = new Socket(listener.owner);
    Object.assign(accepted, { peer: socket, remoteAddress: owner.host.address });
    Object.assign(socket, { peer: accepted, remoteAddress: target.address, connecting: false });
    listener.accept(accepted);
    socket.emit("connect");
  });
  return socket;
}

/** Makes a server listen on its owner's simulated computer. */
function simulated<T extends EventEmitter>(server: T, owner: Process): T {
  const { listeners, kernel } = owner.host;
  const sockets = new Set<Socket>();
  let place: string | number | undefined;
  let address = "0.0.0.0";

  function accept(socket: Socket): void {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    server.emit("connection", socket);
  }

  return Object.assign(server, {
    listen(first, ...rest) {
      const options = typeof first === "object" ? first : { port: first, host: rest[0] };
      const wanted = options.path ?? (options.port || 30_000 + kernel.nextPid());
      if (typeof options.host === "string") address = options.host;
      if (typeof rest.at(-1) === "function") server.once("listening", rest.at(-1));
      owner.after(0, () => {
        if (listeners.get(wanted)?.owner.isAlive) {
          server.emit("error", socketError("EADDRINUSE", wanted));
          return;
        }
        place = wanted;
        listeners.set(place, { owner, accept });
        if (String(place).startsWith("/")) owner.host.disk.write(place, "");
        server.emit("listening");
      });
      return server;
    },
    address: () => ({ address, family: "IPv4", port: place }),
    close(done) {
      if (listeners.get(place)?.owner === owner) listeners.delete(place);
      owner.after(0, () => {
        server.emit("close");
        done?.();
      });
      return server;
    },
    closeAllConnections() {
      for (const socket of sockets) socket.destroy();
    },
    ref: () => server,
    unref: () => server,
  });
}

/** Each request gets a new connection, so an agent has nothing to keep. */
export class Agent {
  destroy(): void {}
}

export function createHttpServer(owner: Process, ...args) {
  // Node's own listener starts a real timer.
  return simulated(http.createServer(...args).removeAllListeners("listening"), owner);
}

export function netModules(slot: Slot) {
  function request(options, onResponse) {
    const owner = slot.process;
    const createConnection = () => connect(owner, options);
    return http.request({ ...options, agent: undefined, createConnection }, onResponse);
  }

  function get(url: URL, options) {
    const target = { host: url.hostname, port: url.port, path: url.pathname };
    return request({ ...target, ...options }).end();
  }

  function createServer(...args) {
    const server = simulated(new EventEmitter(), slot.process);
    return typeof args.at(-1) === "function" ? server.on("connection", args.at(-1)) : server;
  }

  const { isIP, isIPv4, isIPv6, BlockList } = net;
  return {
    net: {
      isIP,
      isIPv4,
      isIPv6,
      BlockList,
      createServer,
      connect: (options) => connect(slot.process, options),
      // biome-ignore lint/complexity/useArrowFunction: it is called with new
      Socket: function ({ fd, readable }) {
        return fifoStream(slot, fd, readable);
      },
      // `Server.prototype.close.call(server)` must reach the simulated server's own method.
      Server: class {
        close() {
          return this.close();
        }
      },
    },
    http: {
      STATUS_CODES: http.STATUS_CODES,
      Agent,
      IncomingMessage: http.IncomingMessage,
      get,
      request,
      createServer: (...args) => createHttpServer(slot.process, ...args),
    },
  };
}

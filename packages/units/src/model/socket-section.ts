import { serviceReference } from "../keys/list-types.js";
import { listen } from "../keys/listen-types.js";
import { boolean, descriptorName, mode, timeout, unsigned } from "../keys/scalar-types.js";
import { LISTENERS } from "../keys/trigger-types.js";
import type { Listener, SocketSection, UnitName } from "../types.js";
import type { Settings } from "./settings.js";
import { ownService } from "./trigger-sections.js";

/** systemd requests the maximum backlog, and the kernel caps it. */
const BACKLOG = 0x7fff_ffff;
const MAX_CONNECTIONS = 64;
const SOCKET_MODE = 0o666;
const DIRECTORY_MODE = 0o755;
const TIMEOUT_MS = 90_000;

export function readSocketSection(settings: Settings, name: UnitName): SocketSection {
  const flag = (key: string) => settings.last(boolean, "Socket", key) ?? false;
  const number = (key: string) => settings.last(unsigned, "Socket", key);
  const bits = (key: string) => settings.last(mode, "Socket", key);
  const accept = flag("Accept");
  const service = settings.last(serviceReference, "Socket", "Service");
  return {
    listeners: settings.list(listen, "Socket", LISTENERS),
    accept,
    service: service ?? (accept ? `${name.prefix}@.service` : ownService(name)),
    backlog: number("Backlog") ?? BACKLOG,
    maxConnections: number("MaxConnections") ?? MAX_CONNECTIONS,
    socketMode: bits("SocketMode") ?? SOCKET_MODE,
    directoryMode: bits("DirectoryMode") ?? DIRECTORY_MODE,
    removeOnStop: flag("RemoveOnStop"),
    flushPending: flag("FlushPending"),
    fileDescriptorName: accept
      ? "connection"
      : (settings.last(descriptorName, "Socket", "FileDescriptorName") ?? name.name),
    timeoutMs: settings.last(timeout, "Socket", "TimeoutSec") ?? TIMEOUT_MS,
  };
}

const CONNECTING: ReadonlySet<Listener["kind"]> = new Set(["stream", "sequential-packet"]);

const ON_FILES: ReadonlySet<Listener["kind"]> = new Set([...CONNECTING, "datagram", "fifo"]);

function isFile({ kind, address }: Listener): boolean {
  return ON_FILES.has(kind) && address.startsWith("/");
}

/** Runs systemd's whole-socket checks. */
export function checkSocket(settings: Settings): void {
  const refuse = (code: string, key: string, message: string, hint: string): void => {
    settings.reportProblem({ code, severity: "error", message, hint }, [`Socket.${key}`]);
  };
  if (!settings.fills("Socket", LISTENERS)) {
    const hint = "Add ListenStream=, ListenDatagram= or another Listen*= key.";
    refuse("missing-listen", "Accept", "The socket has no listen address.", hint);
    return;
  }
  const isAccepting = settings.last(boolean, "Socket", "Accept") === true;
  const isLinked = settings.fills("Socket", "Symlinks");
  if (!isAccepting && !isLinked) return;
  const listeners = settings.list(listen, "Socket", LISTENERS);
  if (isLinked && listeners.filter(isFile).length !== 1) {
    const message = "Symlinks= requires exactly one socket or FIFO in the file system.";
    refuse("bad-symlinks", "Symlinks", message, "Use a separate unit for each socket or FIFO.");
  }
  if (!isAccepting) return;
  if (listeners.some(({ kind }) => !CONNECTING.has(kind))) {
    const message =
      "Accept=yes requires sockets that accept connections, and this unit has one that does not.";
    refuse("bad-accept", "Accept", message, "Use ListenStream=, or Accept=no.");
  } else if (settings.last(unsigned, "Socket", "MaxConnections") === 0) {
    const message = "MaxConnections=0 with Accept=yes would refuse every connection.";
    refuse("bad-accept", "MaxConnections", message, "Write 1 or more.");
  } else if (settings.last(serviceReference, "Socket", "Service") !== undefined) {
    const message =
      "With Accept=yes each connection gets its own instance: Service= cannot be set.";
    refuse("bad-accept", "Service", message, "Remove Service=, or write Accept=no.");
  }
}

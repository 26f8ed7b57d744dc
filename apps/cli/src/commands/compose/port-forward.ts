import { once, setMaxListeners } from "node:events";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { finished } from "node:stream/promises";
import type { ClientError } from "@flotilla/client";
import { messageOf, sleep } from "@flotilla/internal";
import { CliError } from "../../errors.js";
import {
  type ChoiceOptions,
  type Container,
  chooseContainers,
  hasProcess,
  machineOf,
} from "../../projects/containers.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { isServing } from "../../projects/status.js";

/** Connections to one port at a time. Further ones are closed, with a warning. */
const CONNECTIONS_MAX = 1_024;
/** How long a new connection waits for the service, which outlasts a failover. */
const WAIT_MS = 30_000;
const RETRY_MS = 1_000;
/** Connections that are opened within this time share one choice of a container. */
const CHOICE_MS = 1_000;

/** A local port, or 0 for a free one, and the container's port. */
export interface Forwarding {
  readonly local: number;
  readonly remote: number;
}

/** Parses `LOCAL:REMOTE`, `:REMOTE` or `PORT`. */
export function parseForwarding(text: string): Forwarding {
  const [, first, last] = /^(?:(\d{0,5}):)?(\d{1,5})$/.exec(text) ?? [];
  const [local, remote] = [Number(first ?? last), Number(last)];
  if (local <= 65_535 && remote >= 1 && remote <= 65_535) return { local, remote };
  throw new CliError(`invalid ports ${JSON.stringify(text)}`, {
    hint: "write LOCAL:CONTAINER, such as 15432:5432, or :5432 for a free local port",
  });
}

/** `flotilla compose port-forward`. It runs until it is interrupted, or its credential is refused. */
export async function portForward(
  invocation: Invocation,
  [service = "", ...ports]: readonly string[],
  options: ChoiceOptions,
): Promise<void> {
  const { api, output, note } = invocation.context;
  const forwardings = ports.map(parseForwarding);
  const choose = chooser(() => chooseContainers(invocation, service, options));
  const { role, name, project } = await api.membership.whoami();
  if (project !== undefined && project !== (await projectNameOf(invocation))) {
    throw new CliError(`cannot forward a port: ${name} is limited to project ${project}`, {
      code: "not-allowed",
    });
  }
  if (role === "read") {
    throw new CliError(`cannot forward a port: ${name} has the role read`, {
      code: "not-allowed",
      hint: "use a credential with the role deploy",
    });
  }
  await choose();
  const refused = new AbortController();
  setMaxListeners(0, refused.signal);
  let lastWarning = "";

  async function carry(socket: Socket, port: number): Promise<void> {
    const closed = new AbortController();
    socket.on("error", () => undefined).once("close", () => closed.abort());
    const signal = AbortSignal.any([closed.signal, refused.signal]);
    const upload = socket.iterator({ destroyOnReturn: false });
    for (
      const deadline = performance.now() + WAIT_MS;
      !signal.aborted && performance.now() < deadline;
    ) {
      try {
        const container = await choose();
        const target = { port, signal, ...machineOf(container) };
        const incoming = await api.containers.connect(container.unit.name, upload, target);
        if (lastWarning !== "") note(`Connected to ${container.name}`);
        lastWarning = "";
        // A connection that has carried data cannot continue on another container.
        incoming.pipe(socket);
        return await finished(incoming).catch(() => {
          if (!signal.aborted) note(`Lost a connection to ${container.name}`);
          // An orderly close would pass for the end of the data.
          if (!socket.writableEnded) socket.resetAndDestroy();
        });
      } catch (error) {
        const { status, hint } = error as Partial<ClientError>;
        // Waiting helps neither an invalid request nor an invalid credential.
        if (status === 400 || status === 401) refused.abort(error);
        const warning = `Waiting for ${service}: ${messageOf(error)}${hint ? `\n  hint: ${hint}` : ""}`;
        if (!signal.aborted && warning !== lastWarning) note(warning);
        lastWarning = warning;
        await sleep(RETRY_MS, signal);
      }
    }
    if (!signal.aborted)
      note(`Closed a connection that waited ${WAIT_MS / 1_000} s for ${service}`);
    socket.destroy();
  }

  const servers: Server[] = [];
  try {
    for (const { local, remote } of forwardings) {
      const server = await listen({ local, remote }, (socket) => void carry(socket, remote));
      servers.push(server);
      server.on("drop", () => note(`Refused a connection: ${CONNECTIONS_MAX} are open already`));
      const { port } = server.address() as AddressInfo;
      await output.write(`Forwarding 127.0.0.1:${port} to ${service}:${remote}\n`);
    }
    if (!refused.signal.aborted) await once(refused.signal, "abort");
    throw refused.signal.reason;
  } finally {
    for (const server of servers) server.close();
  }
}

/** Returns a function that picks a healthy container, or else a running one. */
function chooser(list: () => Promise<[Container, ...Container[]]>): () => Promise<Container> {
  let choice: Promise<Container> | undefined;
  return () => {
    choice ??= list()
      .then((all) => all.find((one) => hasProcess(one) && isServing(one.status)) ?? all[0])
      .finally(() => {
        setTimeout(() => {
          choice = undefined;
        }, CHOICE_MS).unref();
      });
    return choice;
  };
}

async function listen(
  { local, remote }: Forwarding,
  accept: (socket: Socket) => void,
): Promise<Server> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, accept);
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen(local, "127.0.0.1"), "listening").catch((error: unknown) => {
    const isTaken = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
    throw new CliError(
      `cannot listen on port ${local}: ${isTaken ? "it is in use" : messageOf(error)}`,
      {
        hint: `choose another local port, or write :${remote} to get a free one`,
      },
    );
  });
  return server;
}

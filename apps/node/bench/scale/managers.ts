import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import type { connect } from "@flotilla/kv/client";
import { freePorts, waitFor } from "@flotilla/test-support";
import { certificateIn, clientOptions } from "./certificate.js";
import type { Processes } from "./processes.js";
import type { GroupOptions } from "./protocol.js";

const MANAGERS = 3;

/** The real part of the cluster. */
export interface Managers {
  readonly children: readonly ChildProcess[];
  /** Admits workers. */
  readonly token: string;
  /** Reaches the store with a manager's rights. */
  readonly store: Parameters<typeof connect>[0];
}

/** Sets up three managers with `flotillad init` and `join`. */
export async function startManagers(
  processes: Processes,
  { path, etcdAddress, ttlSeconds }: Pick<GroupOptions, "path" | "etcdAddress" | "ttlSeconds">,
): Promise<Managers> {
  const children: ChildProcess[] = [];
  const clientUrls: string[] = [];

  async function start(
    command: readonly string[],
    more: Record<string, string> = {},
  ): Promise<void> {
    const name = `manager-${children.length}`;
    // Managers need different store addresses, and with etcd their ports cannot be set.
    const ip = `127.0.0.${children.length + 1}`;
    const [api, peer, client] = (await freePorts(3)).map((port) => `${ip}:${port}`);
    const options = {
      name,
      "data-dir": join(path, name),
      "public-ip": ip,
      "listen-api": api,
      ...(etcdAddress === undefined && { "listen-peer": peer, "listen-client": client }),
      network: false,
      ...(ttlSeconds !== undefined && { "machine-ttl": ttlSeconds }),
      ...more,
    };
    const flags = Object.entries(options).map(([option, value]) => `--${option}=${value}`);
    children.push(processes.daemon(name, [...command, "--foreground", ...flags]));
    clientUrls.push(`https://${client}`);
  }

  await start(["init"], etcdAddress === undefined ? {} : clientOptions(path, etcdAddress));
  const first = join(path, "manager-0");
  const { membership } = createClient({ endpoints: [`unix://${first}/api.sock`] });
  const forManagers = await waitFor("a token", () =>
    membership.createJoinToken({ role: "manager" }),
  );
  while (children.length < MANAGERS) await start(["join", forManagers.token]);

  await waitFor("all managers", async () => {
    const members = await membership.members();
    const ready = members.filter(({ state, store }) => state === "up" && store !== "learner");
    return ready.length === MANAGERS;
  });
  const { token } = await membership.createJoinToken({ role: "worker" });

  if (etcdAddress !== undefined) {
    const { cert, key } = certificateIn(path);
    const tls = { caFile: cert, certFile: cert, keyFile: key, serverName: "localhost" };
    return { children, token, store: { endpoints: [`https://${etcdAddress}`], tls } };
  }

  const pki = (file: string): string => join(first, "pki", file);
  const tls = { caFile: pki("ca.crt"), certFile: pki("machine.crt"), keyFile: pki("machine.key") };
  return { children, token, store: { endpoints: clientUrls, tls } };
}

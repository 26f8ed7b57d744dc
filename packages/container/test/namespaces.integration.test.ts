import { readlinkSync } from "node:fs";
import { canCreateCgroups, canMount } from "@flotilla/test-support/abilities";
import { expect, test } from "vitest";
import type { LocalRuntime, LocalSandbox } from "../src/index.js";
import { observe, temporaryDirectory, testRuntime } from "./support.js";

const KINDS = ["net", "ipc"] as const;
const protection = { namespaces: ["network", "ipc"] } as const;

/** The network and the IPC that a new process of the sandbox has. */
async function placeOf(sandbox: LocalSandbox): Promise<readonly string[]> {
  const argv = ["sleep", "1000"];
  const sleep = await sandbox.exec({ path: "sleep", argv, environment: {}, protection });
  expect(await sleep.executed).toBeUndefined();
  return KINDS.map((kind) => readlinkSync(`/proc/${sleep.pid}/ns/${kind}`));
}

const create = (runtime: LocalRuntime, id: string, namespaceGroup: string): Promise<LocalSandbox> =>
  runtime.create({ id, notify: false, namespaceGroup });

test.runIf(canMount)(
  "all processes of a sandbox have the same network, with a loopback",
  async () => {
    const { shell, output } = await observe(await testRuntime());
    const script = `readlink /proc/self/ns/net /proc/self/ns/ipc;
    perl -MSocket -e 'socket(my $s, AF_INET, SOCK_DGRAM, 0); socket(my $t, AF_INET, SOCK_DGRAM, 0);
      bind $s, pack_sockaddr_in(0, INADDR_LOOPBACK);
      print send($t, "x", 0, getsockname $s) ? "up\\n" : "$!\\n"'`;
    await shell(script, { protection });
    await shell("readlink /proc/self/ns/net /proc/self/ns/ipc", { protection });
    const [network, ipc, loopback, ...later] = output.stdout.trim().split("\n");
    expect(loopback).toBe("up");
    expect(later).toEqual([network, ipc]);
    expect(KINDS.map((kind) => readlinkSync(`/proc/self/ns/${kind}`))).not.toContain(network);
  },
);

test.runIf(canMount && canCreateCgroups)(
  "sandboxes of a group have them in common, over the end of the first and of a daemon",
  async () => {
    const options = { directory: await temporaryDirectory(), adoptMs: 60_000 };
    const before = await testRuntime(options);
    const first = await create(before, "first.service", "a");
    const second = await create(before, "second.service", "a");
    const place = await placeOf(second);
    expect(await placeOf(first)).toEqual(place);
    await first.delete();
    await before.detach();
    const after = await testRuntime(options);
    const adopted = await after.adopt("second.service");
    expect(await placeOf(adopted)).toEqual(place);
    expect(await placeOf(await create(after, "third.service", "a"))).toEqual(place);
    for (const other of await placeOf(await create(after, "first.service", "b"))) {
      expect(place).not.toContain(other);
    }
  },
);

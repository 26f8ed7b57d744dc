import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { startDiscoveryService } from "../src/index.js";

const ETCD = "/usr/bin/etcd";

it("creates tokens for a cluster size, and rejects bad sizes and unknown tokens", async () => {
  await using service = await startDiscoveryService();
  const url = await (await fetch(`${service.url}/new?size=2`)).text();
  expect(url).toMatch(new RegExp(`^${service.url}/[0-9a-f]{32}$`));
  expect(await (await fetch(`${url}/_config/size`)).json()).toMatchObject({ node: { value: "2" } });
  expect((await fetch(`${service.url}/new?size=many`)).status).toBe(400);
  expect((await fetch(`${service.url}/strange`)).status).toBe(404);
  expect(() => service.createToken(0)).toThrow("from 1 to 64");
});

it("keeps the first of two members with one ID", async () => {
  await using service = await startDiscoveryService();
  const url = `${service.createToken(2)}/a1`;
  const put = (value: string): Promise<Response> =>
    fetch(`${url}?prevExist=false`, { method: "PUT", body: new URLSearchParams({ value }) });
  expect((await put("n1=http://10.0.0.1:2380")).status).toBe(201);
  expect(await (await put("n2=http://10.0.0.2:2380")).json()).toMatchObject({ errorCode: 105 });
  expect(await (await fetch(url)).json()).toMatchObject({
    node: { value: "n1=http://10.0.0.1:2380" },
  });
});

it.skipIf(!existsSync(ETCD))(
  "brings real etcds together, however late they come (Debian: etcd-server)",
  async () => {
    const arrived: string[] = [];
    await using service = await startDiscoveryService({
      onMember: (member, count, size) => arrived.push(`${member.split("=")[0]} ${count}/${size}`),
    });
    const token = service.createToken(2);
    const folder = await mkdtemp(join(tmpdir(), "flotilla-discovery-"));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const start = async (name: string): Promise<string> => {
      const [client, peer] = await freePorts(2);
      const urls = { client: `http://127.0.0.1:${client}`, peer: `http://127.0.0.1:${peer}` };
      const flags = [
        ...["--name", name, "--data-dir", join(folder, name), "--discovery", token],
        ...["--listen-client-urls", urls.client, "--advertise-client-urls", urls.client],
        ...["--listen-peer-urls", urls.peer, "--initial-advertise-peer-urls", urls.peer],
      ];
      const etcd = spawn(ETCD, flags, { stdio: "ignore" });
      const ended = new Promise((resolve) => etcd.once("exit", resolve));
      onTestFinished(async () => {
        etcd.kill("SIGKILL");
        await ended;
      });
      return urls.client;
    };
    const first = await start("a");
    await expect.poll(() => arrived).toEqual(["a 1/2"]);
    await start("b");
    const members = async (): Promise<string[]> => {
      const answer = await fetch(`${first}/v3/cluster/member/list`, { method: "POST", body: "{}" });
      const { members: list } = (await answer.json()) as { members: { name: string }[] };
      return list.map(({ name }) => name).sort();
    };
    await expect.poll(() => members().catch(() => [])).toEqual(["a", "b"]);
  },
);

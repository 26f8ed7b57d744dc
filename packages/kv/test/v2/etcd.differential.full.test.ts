import { execFile } from "node:child_process";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type StoreMember, startStore } from "../../src/index.js";
import {
  ETCDCTL,
  hasEtcd,
  hasEtcdctl,
  NO_ETCD,
  NO_ETCDCTL,
  type RealEtcd,
  startRealEtcd,
} from "../support/etcd.js";
import { type V2Response, v2Client } from "./client.js";

type Step = readonly [method: string, target: string, form?: string];

/** Replaces what depends on the clock or on the numbering of indexes. */
function comparable({ status, body }: V2Response): string {
  const text = JSON.stringify(body, (name, value: unknown) => {
    if (name === "ttl") return Math.round(Number(value) / 1000);
    if (/^(expiration|index|\w+Index)$/.test(name)) return typeof value;
    return value;
  });
  return `${status} ${text.replaceAll(/\d{20}/g, "N").replaceAll(/ != \d+\]/g, " != N]")}`;
}

describe.skipIf(!hasEtcd)(`the v2 API compared with etcd${NO_ETCD}`, () => {
  let etcd: RealEtcd;
  let store: StoreMember;
  beforeAll(async () => {
    [etcd, store] = await Promise.all([
      startRealEtcd(1, ["--enable-v2"]),
      startStore({ enableV2: true }),
    ]);
  });
  afterAll(async () => {
    await Promise.all([etcd[Symbol.asyncDispose](), store.stop()]);
  });

  const both = async <T>(run: (url: string) => Promise<T>): Promise<void> => {
    const urls = [store.clientUrls[0] ?? "", etcd.endpoints[0] ?? ""];
    const [ours, theirs] = await Promise.all(urls.map(run));
    expect(ours).toEqual(theirs);
  };

  /** Runs the steps, then replays the history below `top` through a watch. */
  const transcript = async (
    url: string,
    top: string,
    steps: readonly Step[],
  ): Promise<string[]> => {
    const send = v2Client(url);
    let { index } = await send("GET", "/");
    const lines: string[] = [];
    for (const step of [...steps, ["PUT", `${top}/end`, "value=end"] as const]) {
      lines.push(`${step.join(" ")}: ${comparable(await send(step[0], step[1], step[2]))}`);
    }
    for (;;) {
      const event = await send("GET", `${top}?wait=true&recursive=true&waitIndex=${index + 1}`);
      lines.push(comparable(event));
      if (event.body.node.key === `${top}/end`) return lines;
      index = event.body.node.modifiedIndex;
    }
  };

  test("random requests get the same responses and events", async () => {
    const path = fc
      .array(fc.constantFrom("a", "a", "a", "a-b", "_h"), { minLength: 1, maxLength: 3 })
      .map((names) => names.join("/"));
    const fields = (...choices: string[]) =>
      fc
        .subarray(choices, { maxLength: Math.min(2, choices.length) })
        .map((list) => list.join("&"));
    const value = fc.constantFrom("value=x", "value=y", "dir=true", "refresh=true&ttl=9000");
    const conditions = ["prevValue=x", "prevIndex=999999"];
    const step = fc.oneof(
      {
        weight: 4,
        arbitrary: fc.tuple(fc.constant("PUT"), path, fc.constantFrom("", "ttl=5000"), value),
      },
      {
        weight: 3,
        arbitrary: fc.tuple(
          fc.constant("PUT"),
          path,
          fields("prevExist=true", "prevExist=false", ...conditions),
          value,
        ),
      },
      { weight: 1, arbitrary: fc.tuple(fc.constant("POST"), path, fields("ttl=5000"), value) },
      {
        weight: 2,
        arbitrary: fc.tuple(
          fc.constant("DELETE"),
          path,
          fields("dir=true", "recursive=true", ...conditions),
        ),
      },
      {
        weight: 2,
        arbitrary: fc.tuple(fc.constant("GET"), path, fields("recursive=true", "quorum=true")),
      },
    );
    let run = 0;
    await fc.assert(
      fc.property(fc.array(step, { minLength: 20, maxLength: 30 }), async (generated) => {
        const top = `/run${run++}`;
        const steps = generated.map(([method, key, query, form]): Step => {
          const target = `${top}/${key}?sorted=true&${query}`;
          return form === undefined ? [method, target] : [method, target, form];
        });
        steps.push(["GET", `${top}?recursive=true&sorted=true`]);
        await both((url) => transcript(url, top, steps));
      }),
      {
        seed: Number(process.env["SEED"] ?? 1),
        numRuns: Number(process.env["FUZZ_RUNS"] ?? 8),
        endOnFailure: true,
      },
    );
  }, 600_000);

  test("unusual and invalid requests get the same responses", async () => {
    const queries = [
      "ttl=-1",
      "ttl=1.5",
      "ttl=",
      "prevIndex=x",
      "prevValue=",
      "prevExist=maybe",
      "dir=yes",
      "wait=true",
      "refresh=true",
      "refresh=2",
      "noValueOnSuccess=true",
      "value=query",
    ];
    const steps: Step[] = [
      ...queries.map((query): Step => ["PUT", `/odd/k?${query}`, "value=v"]),
      ["PUT", "/odd/k?refresh=true"],
      ["PUT", "/odd/empty"],
      ["PUT", "/odd/a%20b%3F%C3%A9/", "value=%22%0A%E2%82%AC+x"],
      ["PUT", "/", "value=v"],
      ["DELETE", "/?recursive=true"],
      ["GET", "/odd/?sorted=true"],
    ];
    await both((url) => transcript(url, "/odd", steps));
  });

  test.skipIf(!hasEtcdctl)(`etcdctl prints the same${NO_ETCDCTL}`, async () => {
    const commands = [
      "set /announce/web1 up --ttl 600",
      "get /announce/web1",
      "mk /announce/web1 again",
      "mk /announce/web2 up",
      "set /announce/web2 down --swap-with-value up",
      "set /announce/web2 down --swap-with-value up",
      "update /announce/web3 up",
      "mkdir /announce/dir --ttl 600",
      "updatedir /announce/dir --ttl 900",
      "ls --sort --recursive -p /announce",
      "watch --after-index 1 /announce/web2",
      "rmdir /announce",
      "rm /announce/web1",
      "rm --recursive /announce",
      "get /announce",
    ];
    const etcdctl = (url: string, command: string): Promise<string> =>
      new Promise((resolve) => {
        const args = [
          "--endpoints",
          url,
          "--timeout=30s",
          "--total-timeout=30s",
          ...command.split(" "),
        ];
        execFile(ETCDCTL, args, { env: { ETCDCTL_API: "2" } }, (error, stdout, stderr) => {
          resolve(`${command}: ${error?.code ?? 0} ${stdout}${stderr.replace(/\[\d+\]$/m, "")}`);
        });
      });
    await both(async (url) => {
      const lines: string[] = [];
      // Keeps the watched events after index 1.
      await v2Client(url)("PUT", "/first");
      for (const command of commands) lines.push(await etcdctl(url, command));
      expect(lines[1]).toBe("get /announce/web1: 0 up\n");
      return lines;
    });
  });
});

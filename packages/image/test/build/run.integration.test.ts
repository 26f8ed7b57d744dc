import { readdirSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { checkContainerSupport, createRuntime, type LocalRuntime } from "@flotilla/container";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createRuntimeExecutor, pruneBuildCache } from "../../src/build/index.js";
import { hasBusybox, useBuilder } from "./support.js";

const { available } = await checkContainerSupport();

describe.skipIf(!available || !hasBusybox)("RUN", () => {
  let runtime: LocalRuntime;
  let secretsDirectory: string;
  const { directoryOf, build, filesOf, read, store } = useBuilder(() => ({
    executor: createRuntimeExecutor(runtime, { secretsDirectory }),
    resolveImage: async (reference) => reference.replace("docker.io/library/", "local/"),
  }));

  beforeAll(async () => {
    runtime = await createRuntime({ directory: directoryOf({}, "chmod 755 .") });
    secretsDirectory = directoryOf();
    const context = directoryOf(
      { "etc/passwd": "root:x:0:0::/root:\napp:x:10:20::/home/app:\n", "old/file": "" },
      "mkdir bin; mkdir -m 1777 tmp; cp /bin/busybox bin",
    );
    await build('FROM scratch\nCOPY . /\nRUN ["/bin/busybox", "--install", "-s", "/bin"]', {
      context,
      tags: ["local/base:latest"],
    });
  });
  afterAll(() => runtime[Symbol.asyncDispose]());

  test("runs with the stage's user, directory and variables, and records changes", async () => {
    const { image, output } = await build(`FROM base AS first
RUN rm -r /old && mkdir /old && touch /old/new
ARG WHO=world
USER app
WORKDIR /work
RUN echo "hello $WHO in $PWD" | tee greeting
FROM scratch
COPY --from=first /old /work /`);
    expect(output).toBe("hello world in /work\n");
    expect(await filesOf(image)).toEqual({ "/greeting": "644 10:20", "/new": "644 0:0" });
  });

  test("runs heredocs as scripts, as programs and as input", async () => {
    const { output } = await build(`FROM base
ENV A=1
RUN <<EOF
echo one
echo $A
EOF
RUN <<EOF
#!/bin/awk -f
BEGIN { print "awk" }
EOF
RUN cat <<A && cat <<-'B'
$A
A
\t$A
\tB`);
    expect(output).toBe("one\n1\nawk\n1\n$A\n");
  });

  test("mounts leave nothing in the image, and a cache lasts until it is pruned", async () => {
    const content = `FROM base
RUN --mount=type=cache,target=/cache,sharing=locked \\
    --mount=type=secret,id=token --mount=type=secret,id=token,env=TOKEN \\
    --mount=type=secret,id=optional --mount=type=tmpfs,target=/scratch,size=1m \\
    --mount=target=/src,rw --mount=from=base,source=/etc/passwd,target=/passwd \\
    printf x >>/cache/n && touch /scratch/a /src/new && ! touch /passwd 2>/dev/null && \\
    echo $(cat /cache/n /run/secrets/*) $TOKEN /src/* $(head -c4 /passwd)`;
    const context = directoryOf({ a: "", hidden: "", ".dockerignore": "hidden" });
    const options = { context, secrets: { token: Buffer.from("s3") }, noCache: true };
    const first = await build(content, options);
    expect(first.output).toBe("xs3 s3 /src/a /src/new root\n");
    expect(first.image.layers).toHaveLength(2);
    expect(readdirSync(secretsDirectory)).toEqual([]);
    expect(readdirSync(context)).not.toContain("new");
    await pruneBuildCache(store());
    expect((await build(content, options)).output).toMatch(/^xxs3/);
    expect(await pruneBuildCache(store(), { all: true })).toBeGreaterThan(0);
    expect((await build(content, options)).output).toMatch(/^xs3/);
  });

  test("the cache key covers arguments and bound files, but not proxies", async () => {
    const content = "FROM base\nARG V\nRUN --mount=target=/c echo $V $(cat /c/f) $http_proxy >/out";
    const run = async (f: string, buildArgs: Record<string, string>) => {
      const { image } = await build(content, { context: directoryOf({ f }), buildArgs });
      return read(image, "/out");
    };
    expect(await run("a", { V: "1", http_proxy: "p" })).toBe("1 a p\n");
    expect(await run("a", { V: "1", http_proxy: "q" })).toBe("1 a p\n");
    expect(await run("a", { V: "2" })).toBe("2 a\n");
    expect(await run("b", { V: "2" })).toBe("2 b\n");
  });

  test("SOURCE_DATE_EPOCH makes uncached builds equal", async () => {
    const options = { buildArgs: { SOURCE_DATE_EPOCH: "1000" }, noCache: true };
    const first = await build("FROM base\nRUN touch /tmp/a\nRUN stat -c %Y /tmp/a", options);
    const second = await build("FROM base\nRUN touch /tmp/a\nRUN stat -c %Y /tmp/a", options);
    expect([second.output, second.image.digest]).toEqual(["1000\n", first.image.digest]);
  });

  test("--network=none has its own network, and the default has the host's", async () => {
    const command = "readlink /proc/self/ns/net";
    const { output } = await build(`FROM base\nRUN ${command}\nRUN --network=none ${command}`);
    const host = readlinkSync("/proc/self/ns/net");
    const names = output.trim().split("\n");
    expect(names.map((name) => name === host)).toEqual([true, false]);
  });

  test("--network=host leaves a private network only if allowed, and never in a trigger", async () => {
    const network = { namespacePath: "/absent", address: "192.0.2.1", dnsServers: [] };
    const allowed = { network, allowsHostNetwork: true };
    const step = "RUN --network=host readlink /proc/self/ns/net";
    await expect(build(`FROM base\n${step}`, { network })).rejects.toThrow("is not allowed");
    const { output } = await build(`FROM base\n${step}`, { ...allowed, noCache: true });
    expect(output.trim()).toBe(readlinkSync("/proc/self/ns/net"));
    const triggered = `FROM base AS parent\nONBUILD ${step}\nFROM parent`;
    await expect(build(triggered, allowed)).rejects.toThrow("is not allowed");
  });

  test.each([
    ["RUN exit 3", '"RUN exit 3" exited with code 3'],
    ['RUN ["absent"]', "cannot start absent"],
    ["RUN --mount=type=secret,id=a,required true", 'the required secret "a" was not given'],
  ])("%s fails with its line", async (line, message) => {
    await expect(build(`FROM base\n${line}`)).rejects.toThrow(`Dockerfile:2: ${message}`);
  });

  test("an abort kills the step and removes its files", async () => {
    const abort = new AbortController();
    const reason = new Error("cancelled");
    const running = build("FROM base\nRUN echo started; sleep 1000", {
      signal: abort.signal,
      onProgress: ({ type }) => type === "output" && abort.abort(reason),
    });
    await expect(running).rejects.toBe(reason);
    expect(readdirSync(join(store().directory, "build/scratch"))).toEqual([]);
  });
});

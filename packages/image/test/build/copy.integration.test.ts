import { spawnSync } from "node:child_process";
import { readdirSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { canMount } from "@flotilla/test-support/abilities";
import { HttpResponse, http } from "msw";
import { describe, expect, test } from "vitest";
import { packContext } from "../../src/build/index.js";
import { digestOf } from "../../src/oci/digest.js";
import { readXattrs } from "../../src/system/syscalls.js";
import type { TarHeader } from "../../src/tar/header.js";
import { encodeEnd, encodeHeader } from "../../src/tar/writer.js";
import { mockTransport } from "../registry/mock-transport.js";
import { useBuilder } from "./support.js";

function tarOf(...headers: (Partial<TarHeader> & { path: string })[]) {
  const base = { type: "file", mode: 0o644, uid: 0, gid: 0, size: 0, mtime: 0 } as const;
  return Buffer.concat([...headers.map((one) => encodeHeader({ ...base, ...one })), encodeEnd()]);
}

describe.skipIf(!canMount)("builds without RUN", () => {
  const { directoryOf, build, filesOf, read, store } = useBuilder();

  test("writes the configuration, and inherits it in a child image", async () => {
    const { image, events } = await build(
      `ARG PORT=80
FROM scratch
ARG PORT NAME=default
ENV A=1 NAME=env
ENV A=2 B="$A $NAME"
LABEL "a.b"=$PORT
EXPOSE $PORT 53-54/UDP
VOLUME ["/data"]
WORKDIR /srv
WORKDIR app
USER 7:8
STOPSIGNAL SIGQUIT
SHELL ["/bin/bash", "-ec"]
HEALTHCHECK --timeout=2s CMD ["check"]
ONBUILD ENV CHILD=yes
CMD serve $A`,
      { buildArgs: { PORT: "81", TYPO: "" }, labels: { c: "d" }, tags: ["docker.io/library/p:1"] },
    );
    expect(image.config.config).toEqual({
      Env: [expect.stringMatching(/^PATH=/), "A=2", "NAME=env", "B=1 env"],
      Labels: { "a.b": "81", c: "d" },
      ExposedPorts: { "81/tcp": {}, "53/udp": {}, "54/udp": {} },
      Volumes: { "/data": {} },
      WorkingDir: "/srv/app",
      User: "7:8",
      StopSignal: "SIGQUIT",
      Shell: ["/bin/bash", "-ec"],
      Healthcheck: { Test: ["CMD", "check"], Timeout: 2e9 },
      OnBuild: ["ENV CHILD=yes"],
      Cmd: ["/bin/bash", "-ec", "serve $A"],
    });
    expect(events[0]).toEqual({ type: "warning", message: expect.stringContaining("TYPO") });
    expect(events.at(-2)).toMatchObject({ type: "step", step: 15, total: 15, line: 16 });

    const child = (await build('FROM p:1\nENTRYPOINT ["e"]\nWORKDIR own')).image;
    const { Cmd, OnBuild, Env } = child.config.config!;
    expect([Cmd, OnBuild, Env?.at(-1)]).toEqual([undefined, undefined, "CHILD=yes"]);
    expect(await filesOf(child)).toEqual({
      "/srv": "755 0:0",
      "/srv/app": "755 0:0",
      "/srv/app/own": "755 7:8",
    });
  });

  test("copies files, directories, wildcards and heredocs with owners and modes", async () => {
    const context = directoryOf(
      { "a.txt": "a", "é b.txt": "b", "d/x": "x", "d/sub/y.md": "y", "root/tmp/.k": "" },
      "chown -R 5:5 .; chmod 1777 root/tmp; chmod 4755 d/x; ln -s ../a.txt d/link",
    );
    const { image } = await build(
      `FROM scratch
COPY root /
COPY <<passwd <<"group" /etc/
app:x:10:20::/:
passwd
staff:x:30:$KEPT
group
COPY --chown=app *.txt none-* /tmp/new/
COPY --link --exclude=**/*.md d /d
COPY --chown=3:staff --chmod=go-r,u+X d/link /renamed
COPY --chmod=600 a.txt /tmp
COPY --parents d/./**/*.md /kept`,
      { context },
    );
    expect(await filesOf(image)).toEqual({
      "/d": "755 0:0",
      "/d/link": "-> ../a.txt",
      "/d/sub": "755 0:0",
      "/d/x": "4755 0:0",
      "/etc": "755 0:0",
      "/etc/group": "644 0:0",
      "/etc/passwd": "644 0:0",
      "/kept": "755 0:0",
      "/kept/sub": "755 0:0",
      "/kept/sub/y.md": "644 0:0",
      "/renamed": "600 3:30",
      "/tmp": "1777 0:0",
      "/tmp/.k": "644 0:0",
      "/tmp/a.txt": "600 0:0",
      "/tmp/new": "755 10:20",
      "/tmp/new/a.txt": "644 10:20",
      "/tmp/new/é b.txt": "644 10:20",
    });
    expect(await read(image, "/renamed")).toBe("a");
    expect(await read(image, "/etc/group")).toBe("staff:x:30:$KEPT\n");
  });

  test("--parents keeps the modes of the source's directories", async () => {
    const context = directoryOf({ "a/b/file": "", "a/c/file": "" }, "chmod 700 a; chmod 2750 a/*");
    const { image } = await build(
      `FROM scratch
WORKDIR /existing/a
COPY --parents a/b/file /existing/
COPY --parents --chown=1:2 a/b/file a/./c /new/`,
      { context },
    );
    expect(await filesOf(image)).toMatchObject({
      "/existing/a": "755 0:0",
      "/existing/a/b": "2750 0:0",
      "/new": "755 1:2",
      "/new/a": "700 1:2",
      "/new/a/b": "2750 1:2",
      "/new/c": "2750 1:2",
    });
  });

  test("the later of ARG and ENV applies, and an unused stage may use any feature", async () => {
    const { image } = await build(
      `FROM scratch AS base
ENV MODE=production VERSION=0
FROM base AS unused
RUN --mount=type=ssh --security=insecure true
FROM base AS last
ARG MODE=development VERSION TARGETSTAGE
LABEL before="$MODE $VERSION $TARGETSTAGE"
ENV MODE=final
LABEL after=$MODE`,
      { buildArgs: { VERSION: "7" } },
    );
    expect(image.config.config?.Labels).toEqual({ before: "development 7 last", after: "final" });
  });

  test("links lead out of neither the context nor the image", async () => {
    const outside = directoryOf({ secret: "host" });
    const context = directoryOf(
      { file: "f", hidden: "h", ".dockerignore": "hidden", "tree/out/nested": "" },
      `mkdir links; ln -s ${outside} links/out; ln -s ../../../../..${outside} links/up
       ln -s hidden alias; ln -s loop loop`,
    );
    for (const source of ["links/out/secret", "links/up/secret", `../..${outside}`, "alias"]) {
      await expect(build(`FROM scratch\nCOPY ${source} /x`, { context })).rejects.toThrow(
        `Dockerfile:2: "${source}" is not in the build context`,
      );
    }
    await expect(build("FROM scratch\nCOPY loop /", { context })).rejects.toThrow(
      "too many levels",
    );
    const { image } = await build("FROM scratch\nCOPY links /\nCOPY file /up/\nCOPY tree /", {
      context,
    });
    expect(await filesOf(image)).toMatchObject({
      "/out": `-> ${outside}`,
      [`${outside}/file`]: "644 0:0",
      [`${outside}/nested`]: "644 0:0",
    });
    expect(readdirSync(outside)).toEqual(["secret"]);
  });

  test("an uploaded context cannot write to the host", async () => {
    const outside = directoryOf();
    const link = tarOf({ path: "l", type: "symlink", linkTarget: outside }, { path: "l/x" });
    const { image } = await build("FROM scratch\nCOPY l/x /", {
      context: Readable.from([gzipSync(link)]),
    });
    expect([await read(image, "/x"), readdirSync(outside)]).toEqual(["", []]);
    for (const [tar, message] of [
      [tarOf({ path: "../x" }), "outside the archive's root"],
      [tarOf({ path: "x", type: "hardlink", linkTarget: join(outside, "y") }), "has no target"],
      [tarOf({ path: "x", size: 9999 }), "truncated"],
    ] as const) {
      await expect(build("FROM scratch", { context: Readable.from([tar]) })).rejects.toMatchObject({
        code: "invalid-context",
        message: expect.stringContaining(message),
      });
    }
  });

  test("an abort ends a stalled upload", async () => {
    const abort = new AbortController();
    async function* context() {
      yield tarOf({ path: "x", size: 9999 });
      abort.abort(new Error("cancelled"));
      await new Promise(() => {});
    }
    await expect(build("", { context: context(), signal: abort.signal })).rejects.toThrow(
      "cancelled",
    );
  });

  test("the cache follows content, and a packed context gives the same image", async () => {
    const content = "FROM scratch\nCOPY one /\nCOPY two /";
    const files = { one: "cache 1", two: "cache 2", Dockerfile: content, ".dockerignore": "D*" };
    const context = directoryOf(files);
    const options = { context, buildArgs: { SOURCE_DATE_EPOCH: "1000" } };
    const first = await build(content, options);
    expect([first.cachedSteps, first.image.config.created]).toEqual([0, "1970-01-01T00:16:40Z"]);
    utimesSync(join(context, "one"), 2000, 2000);
    expect((await build(content, options)).cachedSteps).toBe(2);
    const packed = await build("", {
      ...options,
      context: await packContext({ directory: context }),
      dockerfile: undefined,
      noCache: true,
    });
    expect([packed.cachedSteps, packed.image.digest]).toEqual([0, first.image.digest]);
    writeFileSync(join(context, "one"), "cache 3");
    const changed = await build(content, options);
    expect([changed.cachedSteps, await read(changed.image, "/one")]).toEqual([1, "cache 3"]);
  });

  const formats = ["cat", "gzip", "zstd", "xz", "bzip2"];
  test.each(formats.filter((name) => !spawnSync(name, ["--help"]).error))(
    "ADD unpacks a tar that went through %s, and copies other files",
    async (program) => {
      const context = directoryOf(
        { "d/x": program },
        `tar c --owner=4 --group=5 d | ${program} >archive; ${program} <d/x >plain.tar`,
      );
      const { image } = await build("FROM scratch\nADD archive plain.tar /o/", { context });
      expect(await filesOf(image)).toEqual({
        "/o": "755 0:0",
        "/o/d": "755 4:5",
        "/o/d/x": "644 4:5",
        "/o/plain.tar": "644 0:0",
      });
    },
  );

  test("COPY --from keeps owners, hard links and file capabilities", async () => {
    const context = directoryOf();
    const capability = `\x01\0\0\x02\0\x04${"\0".repeat(14)}`;
    const xattrs = new Map([["security.capability", capability]]);
    const archive = tarOf(
      { path: "bin/a", uid: 4, xattrs },
      { path: "bin/b", type: "hardlink", linkTarget: "bin/a" },
    );
    writeFileSync(join(context, "t"), archive);
    const { image } = await build("FROM scratch\nADD t /\nFROM scratch\nCOPY --from=0 /bin /opt", {
      context,
    });
    const [layer] = (await store().unpack(image.digest)).lowerDirectories;
    const path = join(layer!, "opt/b");
    expect(statSync(path)).toMatchObject({ uid: 4, nlink: 2 });
    expect((await readXattrs([path])).get(path)).toEqual(xattrs);
  });

  test("ADD downloads a URL and verifies its checksum", async () => {
    const url = "https://files.example/a%20b";
    const transport = mockTransport(
      http.get("https://files.example/missing", () => new HttpResponse(null, { status: 404 })),
      http.get("https://files.example/*", () => HttpResponse.text("data")),
    );
    const add = (text: string) => build(`FROM scratch\nADD ${text} /d/`, { transport });
    const { image } = await add(`--checksum=${digestOf("data")} ${url}`);
    expect(await filesOf(image)).toEqual({ "/d": "755 0:0", "/d/a b": "600 0:0" });
    await add(`--checksum=${digestOf("data")} ${url}`);
    expect(transport.seen).toHaveLength(1);
    await expect(add(`--checksum=${digestOf("")} ${url}`)).rejects.toThrow("its checksum is");
    await expect(add("https://files.example/missing")).rejects.toThrow("HTTP 404");
  });

  test.each([
    ["COPY a b /x", "cannot copy 2 files"],
    ["COPY --chown=nobody a /", 'the user "nobody" is not in'],
    ["COPY --chmod=999 a /", 'invalid mode "999"'],
    ["COPY a /.wh.x", "a layer cannot hold"],
    ["COPY --from=other:1 a /", "the image docker.io/library/other:1 is not in the store"],
    ["EXPOSE 70000", "invalid port"],
    ["STOPSIGNAL NOPE", "invalid signal"],
    ["RUN true", "cannot execute RUN"],
  ])("%s fails with its line", async (line, message) => {
    const context = directoryOf({ a: "", b: "" });
    await expect(build(`FROM scratch\n${line}`, { context })).rejects.toThrow(
      `Dockerfile:2: ${message}`,
    );
    expect(readdirSync(join(store().directory, "build/scratch"))).toEqual([]);
  });
});

import { describe, expect, test } from "vitest";
import { busyboxLayer, IMAGE_RUNTIMES, layerOf, observeImage } from "./images.js";

if (IMAGE_RUNTIMES.length === 0) test.skip("no container can be made here", () => {});

const PROGRAMS = String.raw`
  mkdir -p usr/bin
  ln -s /tools link
  printf '#!/bin/bash\n' > usr/bin/script
  printf '#!/bin/sh\r\n' > crlf
  printf '#!/link/bin/sh\necho mounted\n' > mounted
  printf '\177ELF damaged' > damaged
  cp /bin/true dynamic
  chmod 755 usr/bin/script crlf mounted damaged dynamic`;

describe.each(IMAGE_RUNTIMES)("a program that %s cannot execute", (oci) => {
  test("is reported with its cause, unless a mount provides the interpreter", async () => {
    const busybox = await busyboxLayer();
    const layers = [busybox, await layerOf(PROGRAMS)];
    const { text } = await observeImage({ oci }, { layers });
    const mounts = [{ kind: "bind", source: busybox, path: "/tools" }] as const;
    const run = (path: string) => text("", { mounts, process: { path, argv: [path] } });

    await expect(run("script")).rejects.toMatchObject({
      step: "EXEC",
      message: 'script needs the interpreter "/bin/bash", which is not in the image',
    });
    await expect(run("/crlf")).rejects.toThrow("/crlf has Windows line endings");
    await expect(run("/dynamic")).rejects.toThrow(/needs the dynamic loader "\/lib.*ld-/);
    expect(await run("/mounted")).toBe("mounted\n");
    const late = await run("/damaged").catch((error) => error.message);
    expect(late).toMatch(/^exec .*exec format error\s*$/i);
  });
});

import { crc32c } from "node:zlib";
import { describe, expect, it } from "vitest";
import { MemoryDisk, verifyFolder } from "../../src/node/index.js";
import { recordFolder } from "./recorded-folder.js";

/** Bytes of a frame's head, and of a piece's. */
const [FRAME, PIECE] = [32, 8];

async function damagesAfter(
  suffix: string,
  change: (bytes: Uint8Array, view: DataView) => void,
): Promise<string[]> {
  const disk = new MemoryDisk();
  await recordFolder(disk, "data");
  for (const path of disk.paths().filter((name) => name.endsWith(suffix))) {
    const bytes = disk.content(path);
    change(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
    disk.overwrite(path, bytes);
  }
  const { damages } = await verifyFolder("data", { disk });
  return damages.filter(({ file }) => file.endsWith(suffix)).map(({ what }) => what);
}

describe("what an older release wrote is called old, not damaged", () => {
  it("a log, whose layout 2 had CRC-32C for checksums", async () => {
    const reported = await damagesAfter(".wal", (bytes, view) => {
      view.setUint32(FRAME, 2, true);
      view.setUint32(0, crc32c(bytes.subarray(4, FRAME + view.getUint32(4, true))), true);
    });
    expect(reported[0]).toMatch(
      /layout version 2; this program reads 3: written by an older release/,
    );
  });

  it("a snapshot, whose layout 1 had them, too", async () => {
    const reported = await damagesAfter(".snap", (bytes, view) => {
      view.setUint32(4, crc32c(bytes.subarray(PIECE, PIECE + view.getUint32(0, true))), true);
    });
    expect(reported[0]).toMatch(/layout version 1: written by an older release/);
  });

  it("but a head with any other checksum is damaged", async () => {
    const reported = await damagesAfter(".wal", (_, view) => view.setUint32(0, 1, true));
    expect(reported[0]).toBe("the segment header is damaged");
  });
});

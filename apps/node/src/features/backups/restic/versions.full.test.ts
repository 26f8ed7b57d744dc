import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { expect, it, onTestFinished, vi } from "vitest";
import { installedBuilds } from "../../../../../../scripts/tested-programs.mjs";
import { Restic } from "./restic.js";
import { restoreSparse } from "./sparse.js";
import { savePath } from "./transfer.js";

const RESTICS = installedBuilds("restic");
const PAIRS = RESTICS.flatMap((writer) => RESTICS.map((reader) => ({ writer, reader })));
const HOLE_BYTES = 16 << 20;
const { signal } = new AbortController();

it.runIf(canChangeUser).each(PAIRS)(
  "restores with restic $reader.version what $writer.version has saved",
  { timeout: 300_000 },
  async ({ writer, reader }) => {
    const work = mkdtempSync(join(tmpdir(), "restic-"));
    onTestFinished(() => {
      vi.unstubAllEnvs();
      rmSync(work, { recursive: true });
    });
    const [source, target] = [join(work, "source"), join(work, "target")];
    for (const directory of [source, target]) mkdirSync(directory);
    writeFileSync(join(source, "rows"), "one\n");
    writeFileSync(join(source, "disk"), "");
    truncateSync(join(source, "disk"), HOLE_BYTES);
    const access = { location: join(work, "repository"), password: "p" };

    vi.stubEnv("PATH", writer.PATH);
    await using saving = await Restic.open(access, join(work, "writer"));
    await saving.run(["init"], { signal });
    const job = { signal, report: async () => undefined, label: "data", tags: {}, isUrgent: true };
    const { snapshot } = await savePath(saving, source, job);

    vi.stubEnv("PATH", reader.PATH);
    await using restoring = await Restic.open(access, join(work, "reader"));
    const reserve = vi.fn(async () => undefined);
    await restoreSparse(restoring, snapshot, target, signal, reserve);
    expect(reserve).toHaveBeenCalledWith("one\n".length);
    expect(readFileSync(join(target, "rows"), "utf8")).toBe("one\n");
    expect(statSync(join(target, "disk"))).toMatchObject({ size: HOLE_BYTES, blocks: 0 });
  },
);

import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, expect, it, onTestFinished } from "vitest";
import { findDifference } from "./compare-trees.js";
import { replaceDirectory } from "./places.js";
import { VolumeCopy } from "./volume-copy.js";

const canSetAttributes =
  process.getuid?.() === 0 && spawnSync("setfattr", ["--version"]).status === 0;

/** An ACL that lets user 1000 read, in the kernel's form. */
const ACL =
  "0x0200000001000600ffffffff02000400e803000004000400ffffffff10000400ffffffff20000000ffffffff";

function setUp(script: string) {
  const root = realpathSync(mkdtempSync(`${tmpdir()}/flotilla-volume-copy-`));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (text: string) =>
    execFileSync("sh", ["-ec", text], { cwd: root, encoding: "utf8" }).trim();
  sh(`mkdir -p source work/_data; cd source; ${script}`);

  async function open(moveId = "first"): Promise<VolumeCopy> {
    const install = (copy: string) => replaceDirectory(`${root}/work/_data`, copy);
    const places = { source: `${root}/source`, workDirectory: `${root}/work`, install };
    const copy = new VolumeCopy("data", places, moveId);
    await copy.open();
    return copy;
  }
  return { root, sh, open };
}

async function finish(copy: VolumeCopy): Promise<string | undefined> {
  await copy.complete();
  return copy.install();
}

describe("a volume's copy", () => {
  it.runIf(canSetAttributes)(
    "keeps all metadata, and changes that keep size and time",
    async () => {
      const { sh, open } = setUp(`echo one >rows; touch -d @1000 rows gone "$(printf 'a\\377\\nb')"
      ln rows twin; ln -s /nowhere link; mkfifo pipe; truncate -s 1G sparse
      chown 70:71 . rows; chmod 700 .
      setfattr -n user.note -v kept rows; setfattr -n system.posix_acl_access -v ${ACL} rows`);
      await using copy = await open();
      await copy.copyLive();
      sh("cd source; echo two >rows; touch -d @1000 rows; rm gone");
      expect(await finish(copy)).toBeUndefined();

      const list = "stat -c '%N %F %a %u:%g %h' . *; getfattr -dm- -e hex rows; cat twin";
      expect(sh(`cd work/_data; ${list}`)).toBe(sh(`cd source; ${list}`));
      expect(sh("stat -c %b work/_data/sparse")).toBe("0");
    },
  );

  it("keeps replaced data, and deletes the draft of an interrupted command", async () => {
    const { sh, open } = setUp("echo new >rows; echo old >../work/_data/rows");
    await (await open()).complete();
    expect(sh("cat work/_data/rows")).toBe("old");

    const kept = await finish(await open());
    expect(sh(`cat work/_data/rows ${kept}/rows`)).toBe("new\nold");
    expect(sh("find work -name rows | wc -l")).toBe("2");
  });

  it("continues after a crash between the two renames", async () => {
    const { sh, open } = setUp("echo new >rows; rmdir ../work/_data");
    await finish(await open());
    expect(sh("cat work/_data/rows")).toBe("new");
  });

  it("is repeated only for a changed source or another move", async () => {
    const { sh, open } = setUp("echo one >rows");
    await finish(await open());
    sh("echo later >work/_data/rows");
    await finish(await open());
    expect(sh("cat work/_data/rows")).toBe("later");

    await finish(await open("second"));
    expect(sh("cat work/_data/rows")).toBe("one");
    sh("echo changed >source/rows");
    await finish(await open("second"));
    expect(sh("cat work/_data/rows")).toBe("changed");
  });
});

it.each([
  ["true", undefined],
  ["rm rows", "./rows"],
  ["touch extra", "./extra"],
  ["chmod +x rows", "./rows"],
  ["ln -sfn other link", "./link"],
  ["echo two >rows; touch -r ../source/rows rows", "./rows"],
])("compares trees after: %s", async (change, path) => {
  const { root } = setUp(`echo one >rows; ln -s rows link; cp -a . ../copy; cd ../copy; ${change}`);
  expect(await findDifference(`${root}/source`, `${root}/copy`)).toBe(path);
});

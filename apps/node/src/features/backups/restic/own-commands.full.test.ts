import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { installedBuilds } from "../../../../../../scripts/tested-programs.mjs";
import { Restic } from "./restic.js";
import { backupsOf, readListing, withoutIncomplete } from "./snapshots.js";
import { saveNote, savePath } from "./transfer.js";
import { judge, verdictsTag } from "./verdicts.js";

const { signal } = new AbortController();
const JOB = { signal, report: async () => undefined, label: "data", isUrgent: true };
const TAGS = { cluster: "c", lineage: "l", backup: "b", began: "2030-01-01", items: "2" };
const VERDICTS = { good: "good", bad: "rejected" };

/** Makes a backup with a confirmed and a rejected snapshot. Release 0.6.0 saved no copies of tags, and no verdicts. */
async function backUp(PATH: string, { asOldRelease = false } = {}) {
  const work = mkdtempSync(join(tmpdir(), "restic-"));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(work, { recursive: true });
  });
  vi.stubEnv("PATH", PATH);
  const source = join(work, "source");
  mkdirSync(source);
  for (const name of ["photo", "secret"]) writeFileSync(join(source, name), name);
  writeFileSync(join(work, "password"), "p");

  const open = (name: string) => Restic.open({ location: join(work, name), password: "p" }, work);
  const restic = await open("repository");
  const run = restic.run.bind(restic);
  const command = (line: string) => run(line.split(" "), { signal });
  const isCopy = (args, index) => args[index] === "--exclude" || args[index - 1] === "--exclude";
  const withoutCopies = (args) => args.filter((_, index) => !isCopy(args, index));
  if (asOldRelease) restic.run = (args, options) => run(withoutCopies(args), options);
  const save = async (tags) =>
    (await savePath(restic, source, { ...JOB, tags: { ...TAGS, ...tags } })).snapshot;
  const note = (name, tags) => saveNote(restic, name, { ...TAGS, item: "draft", ...tags }, JOB);

  await command("init");
  await note("confirmed", { confirms: await save({ item: "good", provisional: "yes" }) });
  await note("rejected", { rejects: await save({ item: "bad" }) });
  const verdicts = verdictsTag(judge((await readListing(restic, signal)).snapshots, []));
  await save({ item: "cluster", ...(!asOldRelease && { verdicts }) });

  async function look(repository = restic) {
    const { snapshots, unlabelled } = await readListing(repository, signal);
    const data = judge(snapshots, []).filter(({ item }) => item in VERDICTS);
    const offered = withoutIncomplete(snapshots, []);
    return {
      verdicts: Object.fromEntries(data.map(({ item, verdict }) => [item, verdict])),
      content: offered.filter(({ item }) => item === "good").map(({ content }) => content),
      complete: backupsOf(offered).map(({ complete }) => complete),
      notes: snapshots.filter(({ item }) => item === "draft").map(({ id }) => id),
      unlabelled: unlabelled.length,
    };
  }
  async function copy() {
    const other = await open("copy");
    await other.run(["init"], { signal });
    const from = ["--from-repo", restic.location, "--from-password-file", join(work, "password")];
    await other.run(["copy", ...from], { signal });
    return other;
  }
  return { command, look, copy, canRewrite: restic.version >= 17 };
}

const whole = (content: string) => ({ verdicts: VERDICTS, content: [content], complete: [true] });

describe.runIf(canChangeUser).each(installedBuilds("restic"))(
  "after the commands of restic $version",
  { timeout: 600_000 },
  ({ PATH }) => {
    it("a backup is as complete as before", async () => {
      const { command, look, copy, canRewrite } = await backUp(PATH);
      await command("tag --add keep,item=other --remove provisional=yes");
      await command("tag --set mine");
      if (canRewrite) await command("rewrite --forget --new-host other");
      await command(`forget --prune ${(await look()).notes.join(" ")}`);
      expect(await look()).toMatchObject(whole("intact"));
      expect(await look(await copy())).toMatchObject(whole("intact"));
      if (!canRewrite) return;

      await command("repair snapshots --forget");
      await command("rewrite --exclude secret");
      expect(await look()).toMatchObject(whole("intact"));
      await command("rewrite --forget --exclude secret");
      expect(await look()).toMatchObject({ ...whole(""), content: ["rewritten", "rewritten"] });
    });

    it("so is one of release 0.6.0, until its tags are gone", async () => {
      const { command, look, copy, canRewrite } = await backUp(PATH, { asOldRelease: true });
      if (canRewrite) await command("rewrite --forget --exclude secret");
      await command("tag --add keep,item=other");
      await command("tag --remove keep");
      expect(await look()).toMatchObject(whole("unproved"));
      expect(await look(await copy())).toMatchObject(whole("unproved"));

      await command("tag --set mine");
      expect(await look()).toMatchObject({ complete: [], unlabelled: 3 });
    });
  },
);

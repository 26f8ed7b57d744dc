import { execFile } from "node:child_process";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { canMount } from "@flotilla/test-support/abilities";
import { expect, test } from "vitest";
import { Helper } from "../src/helper/client.js";
import { HELPER } from "./built.js";
import { withoutDescriptors } from "./descriptors.js";
import { exists, temporaryDirectory } from "./support.js";

const run = promisify(execFile);
const TRIPLETS = ["x86_64-linux-gnu", "aarch64-linux-gnu", "riscv64-linux-gnu"];

test("the helper needs no module but perl-base's", async ({ skip }) => {
  const bases = TRIPLETS.map((triplet) => `/usr/lib/${triplet}/perl-base`);
  const present = await Promise.all(bases.map(exists));
  const base = bases.find((_, index) => present[index]);
  if (base === undefined) return skip("no perl-base directory: not Debian");
  // Nothing but perl-base and the helper's own directory is searched.
  const restrict = `BEGIN { @INC = ("${base}") }`;
  const script = `${restrict} $0 = shift; @ARGV = ("lock=/nonexistent"); do $0; print $@`;
  const { stdout } = await run("/usr/bin/perl", ["-e", script, HELPER]).catch(
    (error: { stdout: string }) => error,
  );
  expect(stdout).toContain("/nonexistent: No such file or directory");
});

test("each part compiles without a warning", async () => {
  const directory = join(HELPER, "..");
  // Perl warns of a locale that the machine lacks, too.
  const env = { LC_ALL: "C" };
  for (const file of await readdir(directory)) {
    const options = ["-I", directory, "-wc", join(directory, file)];
    const { stderr } = await run("/usr/bin/perl", options, { env });
    expect(stderr.trim()).toBe(`${join(directory, file)} syntax OK`);
  }
});

test("running out of file descriptors gives an error and does not crash the daemon", async () => {
  const options = { locks: [], graceMs: 0, lockWaitMs: 0, perl: "/usr/bin/perl", script: HELPER };
  await withoutDescriptors(async () => {
    await expect(Helper.start(options)).rejects.toMatchObject({ code: "resources" });
    // An unhandled error would surface in a later turn of the event loop.
    await new Promise((resolve) => setImmediate(resolve));
  });
});

/** Runs a Perl script with a helper module loaded and a directory as argument; returns stdout. */
async function withPart(part: string, script: string, directory: string): Promise<string> {
  const options = ["-I", join(HELPER, ".."), `-M${part}`];
  return (await run("/usr/bin/perl", [...options, "-e", script, directory])).stdout;
}

test("RemoveIPC= follows no link that comes into a directory's place meanwhile", async () => {
  const directory = await temporaryDirectory();
  for (const name of ["shm/a/b", "other"]) {
    await mkdir(join(directory, name), { recursive: true });
    await writeFile(join(directory, name, "file"), "");
  }
  const script = `
    BEGIN { *CORE::GLOBAL::lstat = sub (_) {
      my @found = CORE::lstat($_[0]);
      if ($_[0] =~ m{/b$}) { rename $_[0], "$_[0]-was"; symlink "$ARGV[0]/other", $_[0] }
      return @found;
    } }
    require Accounts;
    Accounts::remove_files(4, $<, "$ARGV[0]/shm", \\(my $left = 100), 9);
  `;
  await withPart("strict", script, directory);
  expect(await exists(join(directory, "shm/a/file"))).toBe(false);
  expect(await exists(join(directory, "other/file"))).toBe(true);
});

test("a filter of which a part is refused counts as not enforced", async () => {
  const script = `
    my $calls = 0;
    { no warnings 'redefine'; *Cgroup::attach_program = sub { ++$calls != 2 } }
    my @programs = map { ($_, $ARGV[0], 'program', '', $ARGV[0]) } qw(binds binds addresses addresses);
    print join ' ', @{ (make_cgroups($ARGV[0], '', @programs))[1] };
  `;
  expect(await withPart("Cgroup", script, await temporaryDirectory())).toBe("binds");
});

test.runIf(canMount)(
  "what is writable below a bound path leaves the machine's read-only mounts there as they are",
  async () => {
    const directory = await temporaryDirectory();
    const script = `
      system "cd $ARGV[0] && mkdir -p from/in/below to && mount -t tmpfs none from/in/below &&
        mount -o remount,bind,ro from/in/below";
      my @rules = (['bind-read-only', "$ARGV[0]/to", "$ARGV[0]/from", ''], ['keep', "$ARGV[0]/to/in", '', '']);
      enter_namespaces(sub { die "@_" }, [], [map { @$_ } @rules], undef, '');
      for (qw(to to/in to/in/below)) { print "$_ " if mkdir "$ARGV[0]/$_/new" }
    `;
    const options = ["-m", "/usr/bin/perl", "-I", join(HELPER, ".."), "-MProtection"];
    const { stdout } = await run("unshare", [...options, "-e", script, directory]);
    expect(stdout).toBe("to/in ");
  },
);

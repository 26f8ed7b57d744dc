// `npm run os-image -- [OPTIONS]` builds the disk image and its release: see docs/advanced/os-image.md.
import { createReadStream, statSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { buildArchive, buildArchiveWithLatestNode } from "../package/archives.mjs";
import { manifestOf, ROOT } from "../package/stage.mjs";
import { run as runTool } from "../run.mjs";
import { buildDisk } from "./disk.mjs";
import { checkHost, run } from "./programs.mjs";
import { bootstrap, buildSystem, hostSources } from "./system.mjs";

const OPTIONS = {
  "release-version": { type: "string", default: manifestOf(ROOT).version },
  "signing-key": { type: "string" },
  "stored-format": { type: "string", default: "1" },
  archive: { type: "string" },
  node: { type: "string" },
  "metadata-url": { type: "string" },
  include: { type: "string", multiple: true, default: [] },
  "kernel-option": { type: "string", multiple: true, default: [] },
  "apt-source": { type: "string", multiple: true },
  cache: { type: "string" },
  fast: { type: "boolean" },
  out: { type: "string", default: join(ROOT, "dist") },
  help: { type: "boolean", short: "h" },
};

const USAGE = `Usage: npm run os-image -- [options]

build the experimental OS image and its release, as root; see docs/advanced/os-image.md

Options:
  --release-version VERSION  version of the image and the release (default: Flotilla's)
  --signing-key FILE         private key for the release; without it, only the image is written
  --include PACKAGE          Debian package to add; repeatable
  --kernel-option OPTION     addition to the kernel's command line; repeatable
  --apt-source LINE          "deb URL trixie main" (default: this machine's); repeatable
  --archive FILE             Flotilla's archive with Node (default: built from the clone)
  --node PATH                Node binary for that archive (default: download Node 26)
  --metadata-url URL         OpenStack metadata service for machines without a config drive
  --stored-format N          newest format of stored data that the release reads (default: 1)
  --out DIRECTORY            output directory (default: dist)
  --cache DIRECTORY          reuse an earlier build's packages, without newer security updates
  --fast                     compress less
  -h, --help                 display this help`;

const step = (what) => console.log(`… ${what}`);
/** npm runs a script in the repository's root, and names the user's directory in INIT_CWD. */
// biome-ignore lint/suspicious/noUndeclaredEnvVars: turbo does not run this script
const userPath = (path) => path && resolve(process.env.INIT_CWD ?? "", path);

/** Returns a function that signs a payload. Without a key, the result only provides the release's ID. */
async function signerOf(options) {
  const { createSigningKey, openRelease, writeRelease } = await import(
    "../../packages/update/dist/index.js"
  );
  const temporary = createSigningKey();
  const keyFile = userPath(options["signing-key"]);
  const privateKey = keyFile ? await readFile(keyFile, "utf8") : temporary.privateKey;
  const manifest = {
    version: options["release-version"],
    format: Number(options["stored-format"]),
    architecture: "amd64",
    kind: "os",
  };
  return async (payload, output) => {
    // The ID does not depend on the key.
    await writeRelease({ ...manifest, payload, output, privateKey: temporary.privateKey });
    const stream = createReadStream(output);
    const { release } = await openRelease(stream, [temporary.publicKey]);
    stream.destroy();
    if (keyFile) await writeRelease({ ...manifest, payload, output, privateKey });
    return release;
  };
}

function archiveOf({ archive, node }, work) {
  if (archive !== undefined) return userPath(archive);
  if (node !== undefined) return buildArchive(work, userPath(node));
  return buildArchiveWithLatestNode(work, "x64");
}

/** Builds the files in the directory `work`, and returns the suffixes of those to keep. */
async function build(options, work) {
  const [root, payload, boot] = ["root", "payload", "boot"].map((name) => join(work, name));
  const [tarball, disk] = [join(work, "payload.tar.gz"), join(work, "img")];
  if (options.archive === undefined) {
    await runTool("building Flotilla", ["turbo", "run", "build:js", "--output-logs=errors-only"]);
  }
  const sign = await signerOf(options);
  // A bad key or version is reported before the slow steps.
  await writeFile(tarball, "trial");
  await sign(tarball, join(work, "release"));
  const archive = await archiveOf(options, work);
  await run("tar", ["-tzf", archive, "--wildcards", "*/lib/flotilla/node"]);

  step("installing Debian's packages");
  const sources = options["apt-source"] ?? (await hostSources());
  await bootstrap(root, { sources, include: options.include, cache: userPath(options.cache) });

  step("compressing the system");
  const version = options["release-version"];
  const [level, kernelOptions] = [options.fast ? 1 : 15, options["kernel-option"]];
  if (options["metadata-url"] !== undefined) {
    await mkdir(join(root, "etc/flotilla"), { recursive: true });
    const setting = `METADATA_URL=${options["metadata-url"]}\n`;
    await writeFile(join(root, "etc/flotilla/metadata.env"), setting);
  }
  await buildSystem(root, { archive, version, payload, boot, level, kernelOptions });
  await run("tar", ["-cf", tarball, "--use-compress-program=gzip -1", "-C", work, "payload"]);
  const release = await sign(tarball, join(work, "release"));

  step("writing the disk image");
  const { installFirstSlot } = await import("../../packages/update/dist/os.js");
  await installFirstSlot(boot, payload, release);
  await buildDisk(disk, { boot, system: join(payload, "system"), data: root });
  await run("zstd", ["--quiet", disk]);
  return options["signing-key"] ? ["img.zst", "release"] : ["img.zst"];
}

let work;
try {
  const { values: options } = parseArgs({ options: OPTIONS });
  if (options.help) {
    console.log(USAGE);
    process.exit(0);
  }
  if (!/^https?:\/\/[\w.:/[\]%~-]+$/.test(options["metadata-url"] ?? "http://unset")) {
    throw new Error("--metadata-url must be an HTTP or HTTPS URL without a query");
  }
  checkHost();
  process.umask(0o022);
  const out = userPath(options.out);
  await mkdir(out, { recursive: true });
  work = await mkdtemp(join(out, ".os-image-"));
  for (const suffix of await build(options, work)) {
    const file = join(out, `flotilla-os-${options["release-version"]}-amd64.${suffix}`);
    await rename(join(work, suffix), file);
    console.log(`${file} (${(statSync(file).size / 1e6).toFixed(1)} MB)`);
  }
} catch (error) {
  console.error(`cannot build the OS image: ${error.message}`);
  if (String(error.code).startsWith("ERR_PARSE_ARGS")) {
    console.error("  hint: npm run os-image -- --help lists the options");
  }
  process.exitCode = 1;
} finally {
  if (work) await rm(work, { recursive: true, force: true });
}

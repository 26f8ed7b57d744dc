// `install-tested-programs.mjs [--list] TIER|COMMAND…` installs these tiers' or commands' builds of
// tested-programs.mjs below .cache. `--list` only prints those that are missing, and that this machine can install.
import { spawnSync } from "node:child_process";
import { existsSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { root } from "./run.mjs";
import { buildsOf, PROGRAMS } from "./tested-programs.mjs";

const run = (command, ...args) => spawnSync(command, args, { stdio: "inherit" }).status === 0;
const script = (name, ...args) => run("sh", join(root, "scripts", name), ...args);

/** By source: the command that it needs, and the installation of one build. */
const INSTALLERS = {
  "conda-forge": {
    needs: "micromamba",
    install: ({ packageName, version, command }) =>
      script("conda-install.sh", packageName, version, command),
  },
  "Debian forky": {
    needs: "apt-get",
    install: ({ packageName, prefix }) => script("unpack-debian-package.sh", packageName, prefix),
  },
  "Debian 13": {
    needs: "apt-get",
    install: ({ packageName, prefix }) =>
      script("unpack-debian-package.sh", packageName, prefix, "trixie"),
  },
  npm: {
    needs: "npm",
    install({ packageName, version, prefix }) {
      const options = ["--prefix", prefix, "--no-save", "--ignore-scripts", "--loglevel=error"];
      if (!run("npm", "install", ...options, `${packageName}@${version}`)) return false;
      symlinkSync("node_modules/.bin", join(prefix, "bin"));
      return true;
    },
  },
};

const words = process.argv.slice(2);
const missing = Object.keys(PROGRAMS)
  .flatMap(buildsOf)
  .filter(({ tier, command }) => tier && (words.includes(tier) || words.includes(command)))
  .filter(({ path }) => !existsSync(path));
for (const build of missing) {
  const { needs, install } = INSTALLERS[build.source];
  const name = `${build.packageName}-${build.version}`;
  const canInstall = spawnSync("sh", ["-c", `command -v ${needs}`]).status === 0;
  if (words.includes("--list")) {
    if (canInstall) console.log(name);
  } else if (!canInstall) {
    console.log(`${name} needs ${needs} to be installed, so its tests are skipped`);
  } else if (!install(build)) {
    console.log(`could not install ${name}`);
    process.exitCode = 1;
  }
}

import * as fc from "fast-check";

const { constantFrom: pick, oneof, tuple } = fc;

type Text = fc.Arbitrary<string>;

function line(...parts: (string | Text)[]): Text {
  const words = parts.map((part) => (typeof part === "string" ? fc.constant(part) : part));
  return tuple(...words).map((chosen) => chosen.filter(Boolean).join(" "));
}

const maybe = (...choices: string[]): Text => oneof(fc.constant(""), pick(...choices));
const name = pick("A", "B", "MODE", "VERSION");
const value = pick("1", '"two words"', "$A", `\${B:-none}`, `\${MODE:+set}`, "x$VERSION", "'$A'");
const pair = tuple(name, value).map((parts) => parts.join("="));
const directory = pick("/out/", "/out/deep/er/", "./", "relative/", "/srv/", "/lib/", "/tmp/");
const chown = maybe("--chown=app", "--chown=7", "--chown=app:extra", "--chown=3:staff");
const chmod = maybe("--chmod=755", "--chmod=0640", "--chmod=g+w,o=", "--chmod=a+rX");
const source = pick(
  "a.txt",
  "b.txt tool.sh",
  "dir",
  "dir/sub",
  "private",
  "*.md",
  "link",
  "dirlink",
);
const exclude = maybe("--exclude=two.*", "--exclude=**/deep", "--exclude=inner");
const mount = maybe(
  "--mount=type=bind,source=dir,target=/mnt/dir",
  "--mount=source=a.txt,target=/mnt/a,rw",
  "--mount=type=cache,target=/mnt/cache,sharing=locked",
  "--mount=type=tmpfs,target=/mnt/tmp",
  "--mount=type=secret,id=token,env=B",
  "--mount=type=secret,id=token,target=/mnt/token",
);
/** `@` becomes a name that is unique to the step. Commands may fail as another user than root. */
const command = pick(
  'echo "$A,$B,$MODE,$VERSION,$PWD,$HOME" >/tmp/@',
  "id >/tmp/@; ls /mnt >>/tmp/@",
  "mkdir -p made/@ && ln -s .. made/@/up",
  "rm -rf /srv/old /out/deep",
  "chmod -R g+w /out; chown -R app /srv",
  "cp -a /out /tmp/@ && ln /tmp/@/a.txt /tmp/@.link",
).map((text) => `echo ran @; (${text}) 2>/dev/null; true`);

const run = line("RUN", mount, maybe("--network=none"), command);
const copy = line(pick("COPY", "ADD"), chown, chmod, exclude, maybe("--link"), source, directory);
const setting = oneof(
  line("ENV", pair, oneof(fc.constant(""), pair)),
  line("ARG", oneof(name, pair)),
  line("LABEL", pair),
  line("WORKDIR", pick("/out", "sub", "/lib/work", "/w$VERSION", "..")),
  line("USER", pick("app", "root", "0", "7:8", "app:extra")),
  line(pick("CMD", "ENTRYPOINT"), pick('["a", "$A"]', "b $A", "[]")),
  line("HEALTHCHECK", maybe("--retries=2", "--timeout=3s"), "CMD", pick('["a"]', "b c")),
  pick("EXPOSE 80 53/udp", "VOLUME /v", "STOPSIGNAL SIGINT", 'SHELL ["/bin/sh", "-ac"]'),
  line("ONBUILD", pick("ENV B=trigger", "COPY notes.md /out/", "WORKDIR /triggered")),
);
const other = oneof(
  line("ADD", chown, chmod, pick("tree.tar", "tree.tar.gz", "dot.tar"), directory),
  line("COPY", chown, chmod, "<<NOTE", directory).map((text) => `${text}\n$A $MODE\nNOTE`),
);
const body = (...more: Text[]): Text =>
  fc
    .array(oneof(run, run, copy, copy, setting, setting, setting, other, ...more), {
      minLength: 5,
      maxLength: 9,
    })
    .map((lines) => lines.join("\n"));

const base = pick("localhost/base", "localhost/rich");
const fromFirst = line(
  "COPY --from=first",
  chown,
  chmod,
  pick("/tmp", "/srv", "/etc/group"),
  directory,
);
const dockerfile = tuple(
  base,
  body(),
  oneof(base, fc.constant("first")),
  body(fromFirst, fromFirst),
);

/** A change between two builds: a shell script for the context, and build arguments. */
interface Change {
  readonly script: string;
  readonly args: Record<string, string>;
}

const change = fc.record({
  script: pick(
    "echo changed >a.txt",
    "echo changed >dir/sub/two.md",
    "chmod 755 dir/one.txt",
    "echo new >dir/new; echo new >new.md",
    "touch a.txt dir/one.txt; echo changed >debug.log",
  ),
  args: pick<Record<string, string>[]>({}, {}, { A: "given" }, { VERSION: "2", HTTP_PROXY: "x" }),
});

/** Returns a Dockerfile of two stages, and a change to build it again with. */
export async function generate(seed: number): Promise<{ dockerfile: string; change: Change }> {
  const [sample] = await fc.sample(fc.noBias(tuple(dockerfile, change)), { seed, numRuns: 1 });
  const [[from, first, second, last], changed] = sample;
  const text = `ARG B=global\nFROM ${from} AS first\n${first}\nFROM ${second}\n${last}\n`;
  const lines = text.split("\n").map((each, index) => each.replaceAll("@", `${seed}-${index + 1}`));
  return { dockerfile: lines.join("\n"), change: changed };
}

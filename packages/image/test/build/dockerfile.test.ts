import { describe, expect, test } from "vitest";
import { expandHeredoc, expandWord } from "../../src/build/dockerfile/expand.js";
import { type PlanOptions, planBuild } from "../../src/build/dockerfile/plan.js";

const platform = { os: "linux", architecture: "amd64" };
const plan = (text: string, options: Partial<PlanOptions> = {}) =>
  planBuild(text, { platform, ...options });
const parse = (body: string) => plan(`FROM scratch\n${body}`).target.instructions;

describe("syntax", () => {
  const text = `# escape=\`
from base
RUN a \`
  # comment

  b c:\\
RUN cat 3<<A <<-"B"
# kept
A
\tx
\tB
cmd ["a"]
`;

  test("joins continuations and reads heredocs", () => {
    expect(plan(text).target.instructions).toMatchObject([
      { line: 3, command: "a   b c:\\" },
      {
        line: 7,
        heredocs: [
          { content: "# kept\n", expands: true },
          { content: "x\n", expands: false },
        ],
      },
      { line: 12, keyword: "CMD", command: ["a"] },
    ]);
  });

  test("CRLF and a BOM change nothing", () => {
    const windows = `\uFEFF${text.replaceAll("\n", "\r\n")}`;
    expect(plan(windows)).toEqual(plan(text));
  });

  test.each(['echo "a <<EOF b"', "echo $(( 1 << 2 ))", "cat <<<word", '["a", "x <<EOF y"]'])(
    "RUN %s has no heredoc",
    (command) => expect(parse(`RUN ${command}\nUSER a`)).toHaveLength(2),
  );

  test("reads both forms of ENV, mounts and health checks", () => {
    expect(
      parse(`ENV a=1 b="x y"
ENV c x = y
RUN --mount=type=cache,dst=/a,readonly --mount="target=/b c" x --y
HEALTHCHECK --interval=1m30s --retries=2 CMD a || b`),
    ).toMatchObject([
      { pairs: Object.entries({ a: "1", b: '"x y"' }) },
      { pairs: [["c", "x = y"]] },
      {
        command: "x --y",
        mounts: [
          { type: "cache", options: new Map(Object.entries({ target: "/a", ro: "true" })) },
          { type: "bind", options: new Map([["target", "/b c"]]) },
        ],
      },
      { check: { Test: ["CMD-SHELL", "a || b"], Interval: 90e9, Retries: 2 } },
    ]);
  });

  test.each([
    ["RUNN x", 'unknown instruction "RUNN"'],
    ["COPY a", "COPY needs at least one source and a destination"],
    ["COPY --form=a b c", 'COPY does not support the flag "--form"'],
    ["COPY --from a b c", "--from needs a value"],
    ["COPY --from=0 b c", 'the stage "0" must be defined before'],
    ["RUN --mount=type=ssh x", 'unsupported mount type "ssh"'],
    ["RUN <<EOF\nx\n EOF", 'the heredoc "EOF" does not end'],
    ["ENV a=1 b", 'expected NAME=VALUE, found "b"'],
    ['CMD ["sleep", 1]', "a JSON array must contain only strings"],
    ["HEALTHCHECK --timeout=5 CMD x", 'invalid duration "5"'],
    ["FROM --platform=linux/arm64 a", "cannot build for linux/arm64 on linux/amd64"],
    ["FROM $UNSET", 'the image name "$UNSET" is empty'],
    ["FROM Debian", 'invalid image reference "Debian"'],
  ])("names the line of %j", (body, message) => {
    expect(() => parse(body)).toThrow(`Dockerfile:2: ${message}`);
  });
});

describe("planning", () => {
  const text = `ARG VERSION=1
ARG BASE=node:$VERSION
FROM --platform=$BUILDPLATFORM $BASE AS Build
FROM --platform=linux/s390x unused AS unused
FROM build AS for-amd64
FROM for-$TARGETARCH
RUN --mount=from=tools:2,target=/t x`;

  test("selects only the stages and images that the target needs", () => {
    const { needed, images } = plan(text, { buildArgs: { VERSION: "22" } });
    expect(needed.map(({ index }) => index)).toEqual([0, 2, 3]);
    expect(images).toEqual(["docker.io/library/tools:2", "docker.io/library/node:22"]);
    expect(plan(text, { target: "BUILD" }).images).toEqual(["docker.io/library/node:1"]);
    expect(() => plan(text, { target: "x" })).toThrow('has no stage named "x"');
  });
});

describe("expansion", () => {
  const variables = new Map(Object.entries({ A: "a.b.c", EMPTY: "", RAW: "$A '" }));
  const braces = (text: string) => text.replaceAll("{", "${");

  test.each([
    ["$A-{A}x$NONE", "a.b.c-a.b.cx"],
    [`'$A' "$A \\" \\n" \\$A`, '$A a.b.c " \\n $A'],
    ["$RAW", "$A '"],
    ["{EMPTY:-x},{EMPTY-x},{NONE-{A}}", "x,,a.b.c"],
    ["{EMPTY:+x},{EMPTY+x},{NONE+x}", ",x,"],
    ["{A#*.} {A##*.} {A%.*} {A%%.*}", "b.c c a.b a"],
    ["{A/./-} {A//./-} {A//.}", "a-b.c a-b-c abc"],
    ["{A:-{NONE:?}}", "a.b.c"],
  ])("%s", (word, expected) => {
    expect(expandWord(braces(word), variables, "\\")).toBe(expected);
  });

  test.each([
    ["{NONE:?give one}", "NONE: give one"],
    ["{A", "missing closing }"],
    ["it's", "missing closing '"],
    ["{A:0:1}", "unsupported modifier"],
    ["{X:-".repeat(100), "nested variables"],
  ])("refuses %s", (word, message) => {
    expect(() => expandWord(braces(word), variables, "\\")).toThrow(message);
  });

  test("a heredoc keeps quotes and other backslashes", () => {
    expect(expandHeredoc(`it's "$A" \\$A \\n`, variables)).toBe(`it's "a.b.c" $A \\n`);
  });
});

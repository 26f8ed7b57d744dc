/** Reads the archives that the CLI writes. Those of the simulated projects have only short names. */
export function* entriesOf(archive: Buffer) {
  for (let at = 0; at < archive.length && archive[at] !== 0;) {
    const field = (start: number, end: number) =>
      archive.toString("utf8", at + start, at + end).split("\0")[0];
    const size = Number.parseInt(field(124, 136), 8);
    const type = { "0": "file", "5": "directory" }[field(156, 157)];
    yield { path: field(0, 100), type, content: archive.subarray(at + 512, at + 512 + size) };
    at += 512 * (1 + Math.ceil(size / 512));
  }
}

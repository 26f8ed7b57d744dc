/**
 * Diffs `before` (`- line`) and `after` (`+ line`) by longest common subsequence. Each difference
 * is shown with the unindented command line that it belongs to.
 */
export function lineDifferences(
  before: readonly string[],
  after: readonly string[],
): readonly string[] {
  const longest = commonLengths(before, after);
  const at = (i: number, j: number): number => longest[i]?.[j] ?? 0;
  const differences: string[] = [];
  let shown = "";
  let i = 0;
  let j = 0;
  const add = (sign: string, line: string, lines: readonly string[], place: number): void => {
    const command = lines.slice(0, place + 1).findLast((one) => !one.startsWith(" ")) ?? "";
    if (command !== shown && command !== line) differences.push(`  ${command}`);
    shown = command;
    differences.push(`${sign} ${line}`);
  };
  while (i < before.length || j < after.length) {
    if (i < before.length && before[i] === after[j]) {
      i++;
      j++;
    } else if (j >= after.length || (i < before.length && at(i + 1, j) >= at(i, j + 1))) {
      add("-", before[i] as string, before, i);
      i++;
    } else {
      add("+", after[j] as string, after, j);
      j++;
    }
  }
  return differences;
}

/** Returns the length of the longest common subsequence for each pair of suffixes. */
function commonLengths(before: readonly string[], after: readonly string[]): readonly number[][] {
  const lengths = Array.from({ length: before.length + 1 }, () =>
    new Array<number>(after.length + 1).fill(0),
  );
  for (let i = before.length - 1; i >= 0; i--) {
    const [row, next] = [lengths[i] as number[], lengths[i + 1] as number[]];
    for (let j = after.length - 1; j >= 0; j--) {
      row[j] =
        before[i] === after[j]
          ? (next[j + 1] as number) + 1
          : Math.max(next[j] as number, row[j + 1] as number);
    }
  }
  return lengths;
}

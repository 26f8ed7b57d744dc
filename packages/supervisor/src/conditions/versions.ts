/**
 * Compares versions by the UAPI group's version format specification, as systemd's conditions do.
 * Digits compare as numbers and letters as text. `~` sorts first, then `-`, `^` and `.`. A version
 * sorts after its own prefix.
 */
export function compareVersions(a: string, b: string): number {
  let [left, right] = [clean(a), clean(b)];
  while (left !== "" || right !== "") {
    for (const separator of ["~", "-", "^", "."]) {
      const [has, other] = [left.startsWith(separator), right.startsWith(separator)];
      if (has !== other && (separator === "~" || (left !== "" && right !== ""))) {
        return has ? -1 : 1;
      }
      if (has && other) [left, right] = [left.slice(1), right.slice(1)];
    }
    if (left === "" || right === "") break;
    const numbers = /^\d/.test(left) || /^\d/.test(right);
    const run = numbers ? /^\d*/ : /^[A-Za-z]*/;
    const [one, two] = [run.exec(left)?.[0] ?? "", run.exec(right)?.[0] ?? ""];
    const difference = numbers ? Number(one) - Number(two) : one < two ? -1 : one > two ? 1 : 0;
    if (difference !== 0) return Math.sign(difference);
    [left, right] = [left.slice(one.length), right.slice(two.length)];
    if (one === "" && two === "") return 0;
  }
  return left === right ? 0 : left === "" ? -1 : 1;
}

/** Treats all other characters as separators. */
function clean(version: string): string {
  return version.replace(/[^0-9A-Za-z~^.-]/g, ".");
}

/** Applies a comparison operator to a difference. The default is equality. */
export function compared(operator: string, difference: number): boolean {
  switch (operator) {
    case "<":
      return difference < 0;
    case "<=":
      return difference <= 0;
    case ">":
      return difference > 0;
    case ">=":
      return difference >= 0;
    case "!=":
    case "<>":
      return difference !== 0;
    default:
      return difference === 0;
  }
}

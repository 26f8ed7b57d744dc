import { type IngressRule, readIngressRule } from "../values/ingress-rule.js";
import { place, readWords } from "./list-types.js";
import type { ValueType } from "./value-type.js";

/** Host names are routed by the whole cluster, so a machine's specifiers cannot be part of them. */
const SPECIFIERS = "nNpPiIjJ";

/** `Ingress=` in [X-Flotilla]: one rule per line. */
export const ingressRules: ValueType<readonly IngressRule[]> = {
  name: "host name, port and options",
  empty: "reset",
  list: true,
  read(value, context) {
    const words = readWords(value, context, undefined, { severity: "error" });
    const texts: string[] = [];
    for (const word of words) {
      const where = { ...place(word), allowed: SPECIFIERS, severity: "error" } as const;
      const text = context.expand(word.text, where);
      if (text === undefined) return undefined;
      texts.push(text);
    }
    const rule = readIngressRule(texts);
    if (!("message" in rule)) return [rule];
    const { message, hint } = rule;
    const word = words[rule.word];
    return context.report({ message, hint, severity: "error", ...(word && place(word)) });
  },
};

import { expect, it } from "vitest";
import { createProgram } from "../program.js";
import { separatePassedOn } from "./passed-on.js";

it.each([
  ["exec web@1 python3 -m http.server", "exec web@1 -- python3 -m http.server"],
  ["exec -m n1 web@1 ls --debug=true", "exec -m n1 web@1 -- ls --debug=true"],
  ["--endpoint http://a:1 exec web ls", "--endpoint http://a:1 exec web -- ls"],
  ["exec web@1 -- ls", "exec web@1 -- ls"],
  ["ssh n1 ps -u root", "ssh n1 -- ps -u root"],
  ["ssh --unit=web uptime -p", "ssh --unit=web -- uptime -p"],
  ["ssh -A -m n1 uptime", "ssh -A -m n1 -- uptime"],
  ["ssh n1", "ssh n1"],
  ["run --rm -e A=b -u web alpine ls -e --rm", "run --rm -e A=b -u web alpine -- ls -e --rm"],
  ["compose -f a exec --index 2 web ls -f", "compose --file=a exec --index=2 web -- ls -f"],
  ["compose -f logs logs -f web", "compose --file=logs logs --follow web"],
  ["compose rm -fsv web", "compose rm --force --stop --volumes web"],
  ["compose run -p80 -T app ls -p", "compose run --publish=80 --no-tty app -- ls -p"],
  ["compose exec -Te -f app ls -fl", "compose exec --no-tty --env=-f app -- ls -fl"],
  ["compose run --entrypoint sh app -ec ls", "compose run --entrypoint=sh app -- -ec ls"],
  ["compose --endpoint run ps", "compose --endpoint run ps"],
  ["run --entrypoint sh alpine --rm -c ls", "run --entrypoint sh alpine --rm -- -c ls"],
  ["run -itv a:/a alpine sh -it", "run -i -t -v a:/a alpine -- sh -it"],
  ["stop exec ssh -o json", "stop exec ssh -o json"],
])("passes a program's own options through: %s", (line, separated) => {
  expect(separatePassedOn(createProgram({}), line.split(" "))).toEqual(separated.split(" "));
});

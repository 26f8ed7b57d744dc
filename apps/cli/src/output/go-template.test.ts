import { expect, it } from "vitest";
import { compileTemplate } from "./go-template.js";

const DATA = {
  Name: "/web",
  State: { Running: true, ExitCode: 0, Health: undefined },
  Mounts: [
    { Name: "data", Destination: "/data" },
    { Name: "", Destination: "/etc/app" },
  ],
  Args: ["a", "b"],
  Labels: new Map([["tier", "front\u001b"]]),
  Ports: new Map([["80/tcp", [{ HostPort: "8080" }]]]),
};

it.each([
  ["{{.Name}} {{ .State.Running }} {{.State.ExitCode}} {{.Args}}", "/web true 0 [a b]"],
  ['{{(index (index .Ports "80/tcp") 0).HostPort}}', "8080"],
  ["{{range $port, $all := .Ports}}{{$port}}>{{(index $all 0).HostPort}}{{end}}", "80/tcp>8080"],
  ['{{range .Mounts}}{{if eq .Destination "/data"}}{{.Name}}{{$.Name}}{{end}}{{end}}', "data/web"],
  ["{{if .State.Health}}a{{else if .State.Running}}b{{else}}c{{end}}", "b"],
  ["{{with .State.Health}}{{.Status}}{{else}}none{{end}}", "none"],
  ["{{and .State.Health .State.Health.Status}}", "<nil>"],
  ['{{join .Args ","}} {{.Args | len}} {{printf "%-4s|%.2s" "x" .Name}}', "a,b 2 x   |/w"],
  ['a  {{- "}}" -}}  b', "a}}b"],
  ['[{{index .Labels "absent"}}] {{.Labels.tier}}', "[] front\\x1b"],
  ["{{json .Ports}} {{json .State.Health}}", '{"80/tcp":[{"HostPort":"8080"}]} null'],
  ["{{slice .Name 1}}{{range .Args}}{{println .}}{{end}}", "weba\nb\n"],
])("renders %s", (template, text) => {
  expect(compileTemplate(template)(DATA)).toBe(text);
});

it.each([
  ["{{.State.Colour}}", "there is no field Colour"],
  ['{{index .State "Colour"}}', "there is no field Colour"],
  ["{{.State.Health.Status}}", "there is no field Status"],
  ["{{.Name.length}}", "there is no field length"],
  ["{{.constructor}}", "there is no field constructor"],
  ["{{.Labels.absent}}", "there is no key absent"],
  ["{{index .Args 2}}", "the list has no element 2"],
  ["{{$other}}", "$other is not defined"],
  ["{{title .Name}}", "title is neither a value nor a function"],
  ["{{if .Name}}", "has no {{end}}"],
  ["{{end}}", "unexpected {{end}}"],
  ["{{.Name", "an action is not closed"],
  ["{{(.Name}}", "a parenthesis is not closed"],
  ["{{}}", "an action has no value"],
])("refuses %s", (template, message) => {
  expect(() => compileTemplate(template)(DATA)).toThrow(message);
});

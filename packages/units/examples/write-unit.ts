import { addAssignment, parseUnitFile, quoteCommand, quoteVariable } from "@flotilla/units";

let file = parseUnitFile("");
file = addAssignment(file, "Service", "ExecStart", quoteCommand(["/opt/my app/web", "--cpu=50%"]));
file = addAssignment(file, "Service", "Environment", quoteVariable("GREETING", 'say "hi"'));
console.log(file.text);

import { loadProject } from "@flotilla/compose";
import { convertProject, localFiles } from "@flotilla/compose/convert";

const project = await loadProject({ cwd: process.cwd(), environment: process.env });
for (const [name, service] of Object.entries(project.services)) {
  if (!service.image?.endsWith(":latest")) continue;
  const { file, line } = project.locate(["services", name, "image"]);
  console.warn(`${file}:${line}: give ${name} a fixed version`);
}

const { services, notices } = await convertProject(project, { files: localFiles });
for (const { key, message } of notices) console.warn(`${key}: ${message}`);
for (const { file, content } of services) console.log(`# ${file}\n${content}`);
